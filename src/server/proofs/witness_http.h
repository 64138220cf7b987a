/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP client for a transparency-log witness: POST URL/add-checkpoint (witness_request.h).
 *
 * Thread   any; blocks for at most WITNESS_HTTP_SECONDS.
 * Limit    WITNESS_RESPONSE_MAX bytes per response; redirects are not followed.
 */
#ifndef SERVER_PROOFS_WITNESS_HTTP_H
#define SERVER_PROOFS_WITNESS_HTTP_H

#include "base/beacon.h"
#include "server/proofs/witness_request.h"

#define WITNESS_HTTP_SECONDS 10
#define WITNESS_RESPONSE_MAX (64u << 10)

/*
 * Send the encoded `request` to the witness at `url`, whose `key` may be NULL. Returns within a
 * second once `stop` is set.
 */
void witness_http_submit(const char *url, const struct note_key *key, struct bytes request,
    const struct beacon *stop, struct witness_response *out_answer);

#endif
