/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A sieve: of the log only the operations that changed objects of a scope, by somebody. Entries of
 * which catalogs say that they have none are not read.
 *
 * Owner    the caller's storage; deinit accepts a zeroed one. Log, hindsight, scope and who are
 *          borrowed, and stay as they are.
 * Thread   one at a time, any that may call the archive's R functions.
 * Errors   as hindsight_effect().
 */
#ifndef RECORD_SIEVE_H
#define RECORD_SIEVE_H

#include "record/hindsight.h"
#include "record/recall_scope.h"

struct sieve {
    const struct recall_log *log;
    struct hindsight *hindsight;
    const struct recall_scope *scope;
    const struct recall_who *who; /* NULL: everybody. */
    struct catalog_shelf shelf;   /* Private. */
    uint32_t blocks;              /* Private: of its catalog. */
    struct buffer caught;         /* Private. */
};

struct sieve_operation {
    struct operation operation; /* Without a payload where the entry's body was purged. */
    uint64_t revision;
};

/* What is left of one entry. All of it lives until the call ends. */
struct sieve_catch {
    const struct archive_entry *entry;
    const struct entry_header *header;
    struct bytes origin; /* Encoded; empty: the entry does not say. */
    const struct sieve_operation *operations;
    uint32_t count; /* Not 0. */
};

typedef enum err (*sieve_catch_fn)(void *data, const struct sieve_catch *caught);

void sieve_deinit(struct sieve *sieve);

/* Call `on_catch` for the entries from `first` up to `last`, which is there, until it fails: that
 * code is returned. */
MUST_USE enum err sieve_read(
    struct sieve *sieve, uint64_t first, uint64_t last, sieve_catch_fn on_catch, void *data);

/* The last entry from `first` up to `last` that may have something; `first` - 1: none may. */
MUST_USE enum err sieve_last(
    struct sieve *sieve, uint64_t first, uint64_t last, uint64_t *out_last);

#endif
