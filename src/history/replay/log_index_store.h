/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The catalogs that the archive has (log_index.h), one at a time: of each only what is asked for is
 * read. Entries that have none, as the newest ones, may have anything.
 *
 * Owner    the caller's storage: a zeroed one with its log, which outlives it.
 * Thread   one at a time, any that may call the archive's R functions.
 * Errors   ERR_IO, ERR_NO_MEMORY. A catalog that is damaged, or of a newer format, is none.
 */
#ifndef HISTORY_REPLAY_LOG_INDEX_STORE_H
#define HISTORY_REPLAY_LOG_INDEX_STORE_H

#include "history/replay/log_index.h"
#include "history/replay/past_log.h"

struct log_index_store {
    const struct past_log *log;
    uint64_t last; /* Of the catalog at hand; 0: none was looked for. */
    bool is_there;
    bool has_body;
    struct log_index_head head;
    struct log_index_body body;
    struct buffer read;
};

/* Entries up to one, and what is true of them together. */
struct log_index_stretch {
    uint64_t index;    /* The last of them. */
    uint64_t revision; /* Last one that was taken up to there. */
    uint64_t time_ms;  /* The greatest. */
    uint64_t size;     /* Bytes of headers and bodies, roughly. */
};

void log_index_store_deinit(struct log_index_store *shelf);

/* Turn to the catalog of entry `index`: `is_there` tells whether it has one. */
MUST_USE enum err log_index_store_open(struct log_index_store *shelf, uint64_t index);

/* The blocks of the catalog at hand that may have a term. */
MUST_USE enum err log_index_store_find(struct log_index_store *shelf, enum log_index_word word,
    struct bytes text, uint32_t *out_blocks);

/* Whether the entry at `index` changed objects. ERR_NOT_FOUND: it has no catalog. */
MUST_USE enum err log_index_store_effect(
    struct log_index_store *shelf, uint64_t index, bool *out_has_effect);

/* As past_log_read_to(), but for entries of which catalogs say that they lack `word`, one whose
 * text is empty. */
MUST_USE enum err log_index_store_read(const struct past_log *log, enum log_index_word word,
    uint64_t first, uint64_t last, archive_entry_fn on_entry, void *data);

/* Have `stretch` take in the blocks behind it, without a look at their entries, as long as there
 * are catalogs and neither its index, its revision nor its time goes beyond those of `bound`. */
MUST_USE enum err log_index_store_pass(const struct past_log *log,
    const struct log_index_stretch *bound, struct log_index_stretch *stretch);

#endif
