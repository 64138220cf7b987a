/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves a read-only copy through the API front and the history readers of a server. It stands in
 * for log_core.h: there is no replica, which would append entries, and the state never changes.
 *
 * Owner    create/destroy; the options' pointers outlive it. Destroy it only after on_stopped.
 * Thread   loop thread, which the front shares.
 */
#ifndef SERVER_COPY_COPY_HOST_H
#define SERVER_COPY_COPY_HOST_H

#include "server/authority.h"
#include "server/copy/history_copy.h"

struct copy_host;

struct copy_host_options {
    struct env *env;
    const struct history_copy *copy;
    const struct authority *authority; /* Not the cluster's: it lasts as long as the process. */
    const char *listen;                /* "host:port". */
};

/* Load the newest state, and begin to serve. */
MUST_USE enum err copy_host_create(
    const struct copy_host_options *options, struct copy_host **out_host, struct error *error);

/* The bound address; lives as long as the host. */
const char *copy_host_address(const struct copy_host *host);

/* Close all connections, and call `on_stopped` later. Once. */
void copy_host_stop(struct copy_host *host, void (*on_stopped)(void *data), void *data);

void copy_host_destroy(struct copy_host **host);

#endif
