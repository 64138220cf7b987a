/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls the authentication and authorization webhooks, and caches their responses.
 *
 *   request ──▶ cache ──▶ the webhook's queue ──▶ one of its threads ──▶ cache ──▶ answer
 *
 * Requests with the token of a running call share its result.
 *
 * Owner    create/destroy. It has a thread of its own.
 * Thread   the creator's; review_host_client() any.
 * Limit    for each webhook: REVIEW_HOST_CALLS_MAX calls at once, REVIEW_HOST_QUEUE_MAX requests
 *          that wait, and REVIEW_HOST_SECONDS for waiting and again for each call. A temporary
 *          failure is retried for that long, with at most REVIEW_HOST_ATTEMPTS_MAX calls.
 * Promise  failures are not cached. The cache holds hashes of tokens, never tokens.
 */
#ifndef SERVER_REVIEW_REVIEW_HOST_H
#define SERVER_REVIEW_REVIEW_HOST_H

#include "api/identity/review_client.h"

#define REVIEW_HOST_CALLS_MAX 16
#define REVIEW_HOST_QUEUE_MAX 512
#define REVIEW_HOST_ATTEMPTS_MAX 5
#define REVIEW_HOST_SECONDS 10

struct review_settings {
    const char *path; /* The webhook's kubeconfig, borrowed; NULL if there is no webhook. */
    bool is_v1beta1;
    uint64_t accepted_ttl_ms, rejected_ttl_ms;
};

struct review_host;

/* Does nothing if no webhook is configured. Fails like json_poster_init(). */
MUST_USE enum err review_host_create(const struct review_settings settings[REVIEW_KINDS],
    struct review_host **out_host, struct error *error);

/* Returns NULL if `host` is NULL. */
struct review_client *review_host_client(struct review_host *host);

/* Fail all pending and future requests. Accepts NULL. */
void review_host_close(struct review_host *host);

/* The `home` event loops of pending requests must still exist. Frees `*host` and sets it to NULL.
 * It may already be NULL. */
void review_host_destroy(struct review_host **host);

#endif
