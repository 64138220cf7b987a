/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules out, without decoding them, the log entries that a redaction need not look at. Most entries
 * differ from an earlier one of the same size only in a few strings and numbers, such as the times
 * of a Lease, so only those strings are searched.
 *
 * Owner    init/deinit; the caller's storage. The searched values must not change.
 * Thread   one at a time.
 * Promise  an entry is ruled out only if none of its strings has a value, is encrypted, or equals
 *          a watched name.
 */
#ifndef HISTORY_REDACT_ENTRY_FILTER_H
#define HISTORY_REDACT_ENTRY_FILTER_H

#include "history/redact/value_search.h"
#include "log/archive.h"

struct entry_filter {
    struct value_search search;
    struct value_set names;
    uint64_t name_sizes; /* A bit for each size, modulo 64; saves most look-ups. */
    struct entry_filter_sample *samples;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err entry_filter_init(struct entry_filter *filter, const struct value_search *search);

/* Accepts a zeroed struct. */
void entry_filter_deinit(struct entry_filter *filter);

/* Let all later entries pass that mention the name of the object with this encoded key.
 * ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err entry_filter_watch(struct entry_filter *filter, struct bytes key);

bool entry_filter_rules_out(struct entry_filter *filter, const struct archive_entry *entry);

#endif
