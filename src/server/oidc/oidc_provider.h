/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys of one OpenID Connect provider, and when they are downloaded again.
 *
 * Owner    create/destroy.
 * Thread   loop thread. Each provider downloads on a worker of its own.
 * Promise  one download at a time, and at least OIDC_PROVIDER_PAUSE_MS between two, whatever tokens
 *          arrive. A failed download keeps the present keys.
 */
#ifndef SERVER_OIDC_OIDC_PROVIDER_H
#define SERVER_OIDC_OIDC_PROVIDER_H

#include "base/env.h"
#include "server/oidc/oidc_config.h"
#include "server/oidc/oidc_fetch.h"

#define OIDC_PROVIDER_PAUSE_MS 2000
#define OIDC_PROVIDER_RETRY_MS 5000
#define OIDC_PROVIDER_REFRESH_MS 300000

struct oidc_provider {
    struct list link; /* For the owner's use. */
    struct oidc_fetch fetch;
    struct jws_keys *keys;      /* NULL until a download has succeeded. */
    uint64_t started, finished; /* Counts of downloads. */
    struct error failure;       /* The last download's error; ERR_OK if it succeeded. */
    unsigned waiting;           /* Tokens that wait for a download; maintained by the owner. */
    /* Private. */
    struct env *env;
    struct arena arena;
    struct env_worker *worker;
    struct env_timer *timer;
    struct env_job job;
    struct jws_keys *next_keys;
    struct error next_failure;
    uint64_t finished_ms;
    bool is_wanted;
    void (*on_finished)(void *data);
    void *data;
};

/* Starts the first download. `on_finished` is called after each download. Returns NULL if memory or
 * threads run out. */
struct oidc_provider *oidc_provider_create(struct env *env, const struct libcurl *lib,
    const struct oidc_issuer *issuer, void (*on_finished)(void *data), void *data);

/* Abort the current download, and stop further downloads and callbacks. */
void oidc_provider_stop(struct oidc_provider *provider);

/* Wait for the download to stop, free the provider and set the pointer to NULL. It may already be
 * NULL. Must not be called from a callback. */
void oidc_provider_destroy(struct oidc_provider **provider);

/* Whether its keys are those of `issuer`: the URLs and the CA are the same. */
bool oidc_provider_serves(const struct oidc_provider *provider, const struct oidc_issuer *issuer);

/* Start another download as early as allowed. Returns the value of `finished` after it. */
uint64_t oidc_provider_refresh(struct oidc_provider *provider);

#endif
