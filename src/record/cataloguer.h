/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cataloguer makes the catalogs that a log lacks (catalog.h), one at a time: first those of the
 * newest entries, whose effects the server has noted, then the others, for which the log is played.
 *
 * Owner    the caller's storage; a zeroed one has seen nothing, and deinit makes it one.
 * Thread   one at a time: cataloguer_draft() any that may call the archive's R functions,
 *          cataloguer_shelve() the archive worker.
 * Limit    one whole state while there are older catalogs to be made.
 */
#ifndef RECORD_CATALOGUER_H
#define RECORD_CATALOGUER_H

#include "record/hindsight.h"

struct cataloguer {
    uint64_t last;         /* Entry of the draft; 0: there is none. */
    struct buffer draft;   /* Encoded. */
    struct effects learnt; /* For who notes effects: of the entries before the first that it saw. */
    uint64_t newer;        /* Private: the noted entries up to this one have catalogs, */
    uint64_t older;        /* private: and so have those from the oldest state on up to this, */
    uint64_t base;         /* private: which was behind this one. */
    struct hindsight hindsight; /* Private. */
};

/* Make the next catalog, or learn effects, or find that nothing is missing. Errors as
 * hindsight_effect(). */
MUST_USE enum err cataloguer_draft(struct cataloguer *cataloguer, const struct recall_log *log);

/* Put the draft into the archive. */
MUST_USE enum err cataloguer_shelve(
    struct cataloguer *cataloguer, const struct archive_ops *ops, struct archive *archive);

void cataloguer_deinit(struct cataloguer *cataloguer);

#endif
