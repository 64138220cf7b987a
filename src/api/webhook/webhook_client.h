/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes the open calls of a webhook cache (writer/webhook/webhook_cache.h) over HTTPS, all at once.
 *
 *   batch ──▶ one transfer for each call ──▶ the queue of its webhook ──▶ a pooled connection
 *
 * Each webhook has its own queue and connections, so one that hangs delays no other. A call's
 * timeout starts when it gets a connection; while calls to the webhook time out, the time in the
 * queue counts too.
 *
 * Owner    create/destroy; each API thread has one.
 * Thread   loop thread.
 * Limit    WEBHOOK_CLIENT_CONNECTIONS_MAX connections to one webhook.
 * Promise  on_done is called once for each batch that is not cancelled, and never before
 *          webhook_client_send() has returned.
 */
#ifndef API_WEBHOOK_WEBHOOK_CLIENT_H
#define API_WEBHOOK_WEBHOOK_CLIENT_H

#include "api/encryption/seal_keys.h"
#include "api/webhook/webhook_client_metrics.h"
#include "api/webhook/webhook_credentials.h"
#include "base/env.h"
#include "security/tls.h"
#include "writer/webhook/webhook_cache.h"

#define WEBHOOK_CLIENT_CONNECTIONS_MAX 64
#define WEBHOOK_CLIENT_IDLE_MS 30000

/* A circuit breaker. After this many consecutive connection attempts have failed, each taking at
 * least WEBHOOK_CLIENT_SLOW_CONNECT_MS, calls with the failurePolicy Ignore are skipped until a
 * probe connects. Faster failures do not count: they delay nobody, and skipping could bypass a
 * webhook that has recovered. */
#define WEBHOOK_CLIENT_CONNECT_FAILURES_MAX 3
#define WEBHOOK_CLIENT_SLOW_CONNECT_MS 250

struct webhook_client;

/* Everything that these fields point to must outlive the client. */
struct webhook_client_options {
    struct env *env;
    struct view *const *view;     /* Where the newest view is kept, for Services and nodes. */
    struct tls_context *node_tls; /* For tunnels. NULL: no connection uses TLS, for tests. */
    struct seal_keys *seal_keys;
    struct webhook_client_metrics *metrics;
    const struct webhook_credentials *credentials; /* May be NULL. */
};

/* The pending calls of one cache. The caller allocates it; a zeroed batch is idle. */
struct webhook_batch {
    struct webhook_cache *cache; /* Must not be touched until on_done runs. */
    uint64_t timeout_ms;
    /* ERR_OK means that every call has a result. After ERR_TIMEOUT, ERR_CANCELED or ERR_NO_MEMORY
     * some are still pending. */
    void (*on_done)(struct webhook_batch *batch, enum err result);
    /* Polled every second; true ends the batch with ERR_CANCELED. May be NULL. */
    bool (*is_unwanted)(struct webhook_batch *batch);
    /* Private. */
    struct list link, transfers;
    struct env_timer *timer;
    enum err result;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err webhook_client_create(
    const struct webhook_client_options *options, struct webhook_client **out_client);

/* Free the client, if any, and set the caller's pointer to NULL. Pending batches end with
 * ERR_CANCELED. */
void webhook_client_destroy(struct webhook_client **client);

/* Start the batch. After ERR_NO_MEMORY on_done is not called. */
MUST_USE enum err webhook_client_send(struct webhook_client *client, struct webhook_batch *batch);

/* Stop a batch without calling on_done; nothing if it is not under way. */
void webhook_client_cancel(struct webhook_batch *batch);

#endif
