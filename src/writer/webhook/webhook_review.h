/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The bodies of webhook calls: AdmissionReview and ConversionReview, each in v1 and v1beta1.
 *
 * Thread   any: pure functions.
 * Limit    WEBHOOK_RESPONSE_SIZE_MAX bytes of a response.
 * Promise  a result that is recorded in the log holds no text that a webhook could have copied from
 *          a Secret, apart from the labels and annotations that it sets on that Secret.
 */
#ifndef WRITER_WEBHOOK_WEBHOOK_REVIEW_H
#define WRITER_WEBHOOK_WEBHOOK_REVIEW_H

#include "writer/secret.h"
#include "writer/webhook/webhook_cache.h"

#define WEBHOOK_RESPONSE_SIZE_MAX (16u << 20)

/* Append the body of an open call. `keys` decrypt Secrets. ERR_UNAVAILABLE: a key is missing.
 * ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT. */
MUST_USE enum err webhook_review_encode(const struct webhook_call *call, struct bytes uid,
    const struct secret_keys *keys, struct buffer *out);

/* Complete a pending call with the HTTP status and body of its response. An invalid response fails
 * the call with the same message as in Kubernetes. */
void webhook_review_decode(struct webhook_cache *cache, struct webhook_call *call, struct bytes uid,
    unsigned code, struct bytes body);

/* Whether the first version in `versions` that the server knows is v1beta1. */
bool webhook_review_prefers_v1beta1(const struct doc *versions);

#endif
