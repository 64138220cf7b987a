/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds what must be erased to redact an object's data: the entries up to a revision that contain a
 * version of the object or part of one. It scans the log once.
 *
 * The erased values are collected during the scan, because any other object that still contains one
 * would preserve the data.
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   one at a time.
 * Limit    REDACTION_ENTRIES_MAX entries, REDACTION_SIZE_MAX bytes of values.
 */
#ifndef HISTORY_REDACT_REDACTION_H
#define HISTORY_REDACT_REDACTION_H

#include "base/arena.h"
#include "history/redact/value_set.h"
#include "log/archive.h"
#include "state/object.h"
#include "state/object_key.h"

#define REDACTION_ENTRIES_MAX 4096
#define REDACTION_SIZE_MAX (256u << 20)

struct redaction_entry {
    uint64_t index;
    uint64_t revision;  /* Of the last version in it. */
    uint32_t others;    /* Operations on other objects, whose data is erased with it. */
    struct bytes taken; /* What remains of its operations (command_strip()). */
};

struct redaction {
    struct object_key_bytes key;
    uint64_t to; /* The last revision to erase; 0: all. */
    struct redaction_entry entries[REDACTION_ENTRIES_MAX];
    uint32_t count;
    uint64_t oldest;         /* Revision to erase from before the retained entries; 0: none. */
    uint64_t later;          /* A revision after `to` that has an erased value; 0: none. */
    struct arena arena;      /* Private. */
    struct value_set values; /* Private. */
};

void redaction_init(struct redaction *redaction, const struct object_key_bytes *key, uint64_t to);
void redaction_deinit(struct redaction *redaction);

/* Call first, with the object as it is in the oldest retained state. Errors as below. */
MUST_USE enum err redaction_see_oldest(struct redaction *redaction, const struct object *object);

/* Examine the next entry; entries must come in order. ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err redaction_see(struct redaction *redaction, const struct archive_entry *entry);

/*
 * Whether the object's current version, a body of `revision`, contains data that is to be erased.
 */
bool redaction_is_present(const struct redaction *redaction, struct bytes body, uint64_t revision);

#endif
