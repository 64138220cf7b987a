/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The connections of one API thread to one webhook.
 *
 * Owner    the webhook client; only the files webhook_client*.c include this.
 * Thread   loop thread.
 */
#ifndef API_WEBHOOK_WEBHOOK_CLIENT_IMPL_H
#define API_WEBHOOK_WEBHOOK_CLIENT_IMPL_H

#include "api/backend/backend.h"
#include "api/webhook/webhook_client.h"
#include "base/sha256.h"

struct pool_connection {
    struct list link; /* In webhook_pool.idle while no call uses it. */
    struct api_connection *connection;
    char address[ENV_ADDRESS_MAX];
    uint64_t since_ms; /* When it was opened, or became idle. */
    bool is_reused;
};

struct webhook_pool {
    uint8_t key[SHA256_SIZE];
    const struct webhook_client_options *options;
    const struct api_connection_hooks *hooks;
    struct list queue; /* Transfers that wait for a connection. */
    struct list idle;
    unsigned connections_count; /* Idle or in use. */
    unsigned connect_failures;  /* Consecutive slow connection failures. */
    struct pool_connection *probe;
    uint64_t used_ms;
    struct arena arena;           /* Holds the values read from the clientConfig. */
    struct bytes authority, path; /* The Host header and path of requests. */
    /* Empty for a webhook with a URL, whose host is in `backends`. */
    struct backend_service service;
    struct backend_list backends;
    struct arena backends_arena;
    uint64_t resolved_ms;
    uint32_t next_backend;
    struct tls_context *tls;
    struct bytes authorization; /* The Authorization header's value; may be empty. */
    struct error error;         /* Why the clientConfig is unusable, if it is. */
};

/* Hash the target's name, type and clientConfig. Targets with equal keys share a pool. */
void webhook_pool_key(const struct webhook_target *target, uint8_t out_key[SHA256_SIZE]);

/* NULL if memory runs out. */
struct webhook_pool *webhook_pool_create(const struct webhook_client_options *options,
    const struct api_connection_hooks *hooks, const struct webhook_target *target);

/* No connection may be in use. */
void webhook_pool_destroy(struct webhook_pool *pool);

/* Take an idle connection to a ready endpoint, or open one. Returns ERR_BUSY at the connection
 * limit; other failures are described in `error`. */
MUST_USE enum err webhook_pool_take(
    struct webhook_pool *pool, struct pool_connection **out_connection, struct error *error);

/* Keep a connection whose call has completed. */
void webhook_pool_keep(struct webhook_pool *pool, struct pool_connection *connection);

/* Close a connection. `has_failed`: its call failed, so the Service is resolved again. */
void webhook_pool_close(
    struct webhook_pool *pool, struct pool_connection *connection, bool has_failed);

bool webhook_pool_is_unreachable(const struct webhook_pool *pool);

/* Every second: close idle connections and probe. Returns whether the pool is still needed. */
bool webhook_pool_tick(struct webhook_pool *pool, uint64_t now_ms);

#endif
