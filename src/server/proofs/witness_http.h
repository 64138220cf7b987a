/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A witness that is asked by HTTP: POST URL/add-checkpoint (witness_request.h).
 *
 * Thread   any; blocking, for WITNESS_HTTP_SECONDS at most.
 * Limit    WITNESS_ANSWER_MAX bytes of an answer; redirections are not followed.
 */
#ifndef SERVER_PROOFS_WITNESS_HTTP_H
#define SERVER_PROOFS_WITNESS_HTTP_H

#include "base/beacon.h"
#include "server/proofs/witness_request.h"

#define WITNESS_HTTP_SECONDS 10
#define WITNESS_ANSWER_MAX (64u << 10)

/* Hand `request`, encoded, to the witness at `url`. Ends within a second once `stop` shows
 * anything.
 */
void witness_http_take(const char *url, struct bytes request, const struct beacon *stop,
    struct witness_answer *out_answer);

#endif
