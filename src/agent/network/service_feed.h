/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A shared informer for Services and EndpointSlices: all of a node's components use one cache and
 * one watch per kind.
 *
 * Owner    create/destroy, before the client; followers are the callers' storage.
 * Thread   loop thread.
 * Promise  a follower is notified of every addition, update and deletion. A document stays valid
 *          until the next call for its key has returned.
 */
#ifndef AGENT_NETWORK_SERVICE_FEED_H
#define AGENT_NETWORK_SERVICE_FEED_H

#include "api/client/reflector.h"

struct service_feed;

/* A subscriber, embedded in its owner. Callbacks may be NULL, and must not destroy the feed. */
struct service_follower {
    /* `key` is "namespace/name". `before` is NULL if the object is new to the follower, and `now`
     * is NULL if it was deleted. */
    void (*on_service_changed)(
        void *data, struct bytes key, const struct doc *before, const struct doc *now);
    void (*on_slice_changed)(
        void *data, struct bytes key, const struct doc *before, const struct doc *now);
    /* Called once after the initial lists; immediately if the feed is already synced. */
    void (*on_synced)(void *data);
    void *data;
    struct list link; /* Private. */
};

/* Starts watching immediately. Fails with ERR_NO_MEMORY. */
MUST_USE enum err service_feed_create(
    struct env *env, struct api_client *client, struct service_feed **out_feed);

/* Frees `*feed` and sets it to NULL. It may already be NULL. */
void service_feed_destroy(struct service_feed **feed);

/* Subscribe. All cached objects are delivered before this call returns. */
void service_feed_follow(struct service_feed *feed, struct service_follower *follower);
void service_follower_leave(struct service_follower *follower);

/* Direct access to the caches. */
const struct reflector *service_feed_services(const struct service_feed *feed);
const struct reflector *service_feed_slices(const struct service_feed *feed);
bool service_feed_is_synced(const struct service_feed *feed);

#endif
