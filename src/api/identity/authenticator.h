/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies the tokens of identity providers outside the API I/O threads.
 *
 * Owner    the server; it outlives the API I/O threads.
 * Thread   any.
 * Promise  each request completes exactly once, on its `home` event loop, after the call returns.
 */
#ifndef API_IDENTITY_AUTHENTICATOR_H
#define API_IDENTITY_AUTHENTICATOR_H

#include "base/doc.h"
#include "base/env.h"

/* Allocated by the caller, which must not touch it until on_done runs. */
struct authenticator_request {
    struct bytes token;
    struct env *home;
    void (*on_done)(struct env_job *job); /* Called with `job`. */
    struct arena arena;                   /* Initialized by the caller, for `user`. */
    struct error error;                   /* Why the token is rejected; ERR_OK if it is not. */
    struct doc user;                      /* username, uid, groups, extra, issuer and subject. */
    /* Private to the authenticator. */
    struct env_job job;
    struct authenticator *authenticator;
    struct list link;
    void *awaited;
    uint64_t download, deadline_ms;
};

struct authenticator {
    void (*verify)(struct authenticator *authenticator, struct authenticator_request *request);
    /* Whether the current configuration has this issuer. */
    bool (*has_issuer)(struct authenticator *authenticator, struct bytes issuer);
    /* Whether it allows anonymous requests for this path. NULL: it does. */
    bool (*allows_anonymous)(struct authenticator *authenticator, struct bytes path);
};

#endif
