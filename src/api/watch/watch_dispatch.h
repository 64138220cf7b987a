/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which watches of an API thread process new changes, and when.
 *
 * A watch that is up to date is parked under a hash of its selector, so a change wakes only the
 * watches that it may affect. During a burst, when many watches each get several events, delivery
 * is batched every WATCH_DISPATCH_BURST_MS, which saves most system calls.
 *
 * Owner    the caller allocates the dispatcher and the subscriptions.
 * Thread   the API thread.
 * Promise  on_woken comes before any change that may affect a parked watch.
 */
#ifndef API_WATCH_WATCH_DISPATCH_H
#define API_WATCH_WATCH_DISPATCH_H

#include "api/feed.h"
#include "base/buffer.h"
#include "base/env.h"
#include "base/list.h"
#include "state/change.h"
#include "state/object_key.h"

#define WATCH_DISPATCH_BURST_MS 20
/* Batching starts when this many watches get events at once. */
#define WATCH_DISPATCH_BURST_WATCHES 16

struct watch_subscription {
    struct list link;
    uint64_t hash; /* Of its resource and selector. */
    bool is_parked;
};

struct watch_dispatch_ops {
    /* The subscription was unparked. It can skip the changes that happened while it was parked. */
    void (*on_woken)(struct watch_subscription *subscription);
    /* Process the new changes, and return the number of events sent. The callback may park or
     * remove the subscription. */
    uint32_t (*on_due)(struct watch_subscription *subscription);
};

struct schema_kind;

/* Encoded events, and which watches they are for (exchange_shared_events.h). */
struct watch_events {
    const struct schema_kind *kind; /* NULL: there are none. */
    uint8_t namespace[OBJECT_KEY_NAMESPACE_MAX];
    size_t namespace_size;
    bool is_protobuf;
    bool ends_with_namespace;
    struct feed_cursor from;
    uint32_t count;
    struct buffer text;
};

struct watch_dispatch {
    struct env *env;
    const struct watch_dispatch_ops *ops;
    struct list awake;
    struct list *buckets;     /* NULL until a watch is parked. */
    struct env_timer *timer;  /* NULL except during a burst. */
    uint32_t count;           /* The number of subscriptions. */
    bool is_serving;          /* A round of on_due calls is running. */
    struct watch_events last; /* The events most recently encoded in the current round. */
};

void watch_dispatch_init(
    struct watch_dispatch *dispatch, struct env *env, const struct watch_dispatch_ops *ops);

/* All subscriptions must have been removed. */
void watch_dispatch_deinit(struct watch_dispatch *dispatch);

/* Add an unparked subscription for the resource of `key`. A non-empty namespace or name in `key`
 * narrows it. If `node` is not NULL, only pods with that spec.nodeName match. */
void watch_dispatch_add(struct watch_dispatch *dispatch, struct watch_subscription *subscription,
    const struct object_key *key, const struct bytes *node);
void watch_dispatch_remove(
    struct watch_dispatch *dispatch, struct watch_subscription *subscription);

/* Park a subscription that is up to date. It stays awake if memory runs out. */
void watch_dispatch_park(struct watch_dispatch *dispatch, struct watch_subscription *subscription);

/* Wake the watches that `changes` may affect, or all watches if it is NULL. Deleting a Namespace or
 * changing a CRD wakes all watches, because it can end those of other resources. */
void watch_dispatch_wake(struct watch_dispatch *dispatch, const struct change_list *changes);

/* Call on_due for every awake subscription. During a burst the calls are briefly delayed. */
void watch_dispatch_run(struct watch_dispatch *dispatch);

#endif
