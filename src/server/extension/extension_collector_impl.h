/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of a pass, which the files extension_collector*.c share.
 *
 * Owner    the collector.
 * Thread   loop thread.
 */
#ifndef SERVER_EXTENSION_EXTENSION_COLLECTOR_IMPL_H
#define SERVER_EXTENSION_EXTENSION_COLLECTOR_IMPL_H

#include "api/client/api_resources.h"
#include "server/extension/extension_collector.h"
#include "server/extension/extension_prober.h"

enum { COLLECTOR_NAMESPACES_MAX = 8, COLLECTOR_DEPENDENTS_MAX = 128 };

struct extension_collector {
    struct extension_collector_options options;
    struct api_client *client;
    struct extension_prober *prober;
    struct env_timer *timer;
    struct api_resources *resources;
    uint64_t discovered_ms;       /* When discovery completed; 0 until then. */
    uint64_t discovered_revision; /* The sum of the APIServices' revisions at that time. */
    struct object_key_bytes last_namespace, last_object; /* Where the next pass continues. */
    /* The current pass. It ends when no request is pending. */
    struct view *view;
    struct arena arena;
    unsigned pending;
    const struct object *namespaces[COLLECTOR_NAMESPACES_MAX];
    const struct object *dependents[COLLECTOR_DEPENDENTS_MAX];
    unsigned namespaces_count, dependents_count;
};

/* The APIService of a group version that an extension serves; else NULL. */
const struct object *extension_find_service(
    const struct view *view, struct bytes group, struct bytes version);

/* Send a request of the current pass. Its callback must decrement `pending`. */
bool extension_send(struct extension_collector *collector, const struct api_ask *ask);

/* Fill `namespaces` and `dependents`. */
void extension_find_namespaces(struct extension_collector *collector);
void extension_find_dependents(struct extension_collector *collector);

/* Start the requests for one terminating namespace, or for one dependent object. */
void extension_empty_namespace(
    struct extension_collector *collector, const struct object *namespace);
void extension_check_owners(struct extension_collector *collector, const struct object *dependent);

#endif
