/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From decisions to the body of one command: what the API does with the same requests of a client.
 *
 * What they mean stands in writer/writing.h.
 *
 * Owner    what is made on the way belongs to the arena.
 * Thread   any: pure functions of their input.
 * Limit    COMMAND_SIZE_MAX, and what the arena allows.
 */
#ifndef CONTROLLERS_DECISION_H
#define CONTROLLERS_DECISION_H

#include "base/buffer.h"
#include "controllers/reactor.h"
#include "writer/writing.h"

/* Why something that was decided is refused. */
struct decision_refusal {
    struct bytes why;  /* In the words of the API; empty: nothing is. Belongs to the arena. */
    uint32_t admitted; /* New objects of its kind that came before it. */
};

/* Append to `out_body` the salt and the operations that carry out all of `decisions`; nothing where
 * they change nothing. ERR_MALFORMED: a document is no object of its kind; ERR_INVALID: one that
 * breaks its rules. ERR_CONFLICT, ERR_NOT_FOUND, ERR_EXISTS: the view does not have what is
 * expected. ERR_FORBIDDEN: the namespace that something is to be created in is not there or being
 * deleted, or admission refuses it. ERR_PENDING: the webhook calls of all decisions are open.
 * ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT.
 * `out_refusal`, where it is not NULL, is filled in when the rules or admission refuse an object or
 * its change. */
MUST_USE enum err decision_encode(const struct writing_source *source,
    const struct decision *decisions, uint32_t count, struct buffer *out_body,
    struct decision_refusal *out_refusal);

#endif
