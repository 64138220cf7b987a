/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Namespace deletion and garbage collection for the objects of extension API servers (APIService).
 *
 * Controllers see only the replicated state, so the leader does this work as a client of its own
 * API. It empties each terminating namespace in the extensions, and then sets the namespace's
 * condition NamespaceExtensionContentRemaining to False, for which the namespace controller waits.
 * It also scans the state for objects with an owner in an extension, and deletes them when that
 * owner is gone. A sweep lists the extensions' own objects, treats them in the same way, and ends
 * their foreground and orphan deletions. Its timer also drives the probes (extension_prober.h).
 *
 * Owner    create/destroy.
 * Thread   loop thread. Nothing is done while the cluster has no APIService with a Service.
 * Limit    each pass scans EXTENSION_COLLECTOR_SCAN_MAX objects, and continues where the last
 * ended.
 */
#ifndef SERVER_EXTENSION_EXTENSION_COLLECTOR_H
#define SERVER_EXTENSION_EXTENSION_COLLECTOR_H

#include "api/client/api_client.h"
#include "state/view.h"

#define EXTENSION_COLLECTOR_PASS_MS 1000
#define EXTENSION_COLLECTOR_SWEEP_MS 10000 /* Or ten times the duration of the last sweep. */
#define EXTENSION_COLLECTOR_SCAN_MAX 2000

struct extension_collector;

struct extension_collector_options {
    /* Connects to this server's API as a cluster administrator. */
    struct api_client_options client;
    /* A reference to the current state while this server leads; else NULL. */
    struct view *(*on_view_wanted)(void *data);
    void *data;
};

/* Fails like api_client_create(). */
MUST_USE enum err extension_collector_create(
    const struct extension_collector_options *options, struct extension_collector **out_collector);

/* Frees `*collector` and sets it to NULL. It may already be NULL. */
void extension_collector_destroy(struct extension_collector **collector);

#endif
