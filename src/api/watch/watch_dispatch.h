/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which watches of an API thread look at new changes, and when.
 *
 * A watch that has seen all changes is parked under a hash of what it selects, so a change costs
 * only the watches that it may concern. While many watches each get several events at a time, they
 * are served once in WATCH_DISPATCH_BURST_MS, which saves most of the system calls.
 *
 * Owner    the caller's storage, also of the subscriptions.
 * Thread   the API thread.
 * Promise  on_woken comes before any change that may concern a parked watch.
 */
#ifndef API_WATCH_WATCH_DISPATCH_H
#define API_WATCH_WATCH_DISPATCH_H

#include "base/env.h"
#include "base/list.h"
#include "state/change.h"
#include "state/object_key.h"

#define WATCH_DISPATCH_BURST_MS 20
#define WATCH_DISPATCH_BURST_WATCHES 16 /* Served at once, from which on events are collected. */

struct watch_subscription {
    struct list link;
    uint32_t bucket;
    bool is_parked;
};

struct watch_dispatch_ops {
    /* It is no longer parked. No change since it was parked has concerned it. */
    void (*on_woken)(struct watch_subscription *subscription);
    /* Look at the new changes. It may park or remove the subscription. Returns the events sent. */
    uint32_t (*on_due)(struct watch_subscription *subscription);
};

struct watch_dispatch {
    struct env *env;
    const struct watch_dispatch_ops *ops;
    struct list awake;
    struct list *buckets;    /* NULL until a watch is parked. */
    struct env_timer *timer; /* NULL except during a burst. */
    uint32_t count;          /* Of subscriptions. */
};

void watch_dispatch_init(
    struct watch_dispatch *dispatch, struct env *env, const struct watch_dispatch_ops *ops);

/* After all subscriptions were removed. */
void watch_dispatch_deinit(struct watch_dispatch *dispatch);

/* Add an awake subscription to objects with the group and resource of `key`, and with its namespace
 * and name unless they are empty. `node`: the spec.nodeName that pods must have; may be NULL. */
void watch_dispatch_add(struct watch_dispatch *dispatch, struct watch_subscription *subscription,
    const struct object_key *key, const struct bytes *node);
void watch_dispatch_remove(
    struct watch_dispatch *dispatch, struct watch_subscription *subscription);

/* It has seen all changes. Without memory it stays awake. */
void watch_dispatch_park(struct watch_dispatch *dispatch, struct watch_subscription *subscription);

/* Wake the watches that `changes` may concern; NULL: all. A deleted Namespace and a changed
 * CustomResourceDefinition concern all, because they end watches of other resources. */
void watch_dispatch_wake(struct watch_dispatch *dispatch, const struct change_list *changes);

/* Call on_due for all that are awake: now, or soon during a burst. */
void watch_dispatch_run(struct watch_dispatch *dispatch);

#endif
