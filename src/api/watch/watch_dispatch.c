/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/watch_dispatch.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/siphash.h"
#include "base/text.h"
#include "state/object_peek.h"

enum { BUCKETS = 4096 };

/* The part of a watch's selector that is hashed together with its resource. */
enum scope { SCOPE_ALL, SCOPE_NAMESPACE, SCOPE_NAME, SCOPE_NODE };

/* A fixed seed is enough, because a collision only causes a spurious wake-up. */
static uint64_t hash_of(struct bytes text)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];

    return siphash(seed, text);
}

static uint64_t hash_scope(uint64_t resource, enum scope scope, struct bytes value)
{
    return resource + scope + (value.size == 0 ? 0 : hash_of(value));
}

/* The hash includes the namespace, because kubelets watch the same name, kube-root-ca.crt, in many
 * namespaces. */
static uint64_t hash_name(uint64_t resource, struct bytes namespace, struct bytes name)
{
    return hash_scope(resource + (namespace.size == 0 ? 0 : hash_of(namespace)), SCOPE_NAME, name);
}

void watch_dispatch_init(
    struct watch_dispatch *dispatch, struct env *env, const struct watch_dispatch_ops *ops)
{
    *dispatch = (struct watch_dispatch){.env = env, .ops = ops};
    list_init(&dispatch->awake);
}

void watch_dispatch_deinit(struct watch_dispatch *dispatch)
{
    CHECK(dispatch->count == 0);
    free(dispatch->buckets);
    dispatch->buckets = NULL;
}

void watch_dispatch_add(struct watch_dispatch *dispatch, struct watch_subscription *subscription,
    const struct object_key *key, const struct bytes *node)
{
    uint64_t resource = hash_of(key->resource);

    if (key->name.size > 0) {
        subscription->hash = hash_name(resource, key->namespace, key->name);
    } else if (node != NULL) {
        subscription->hash = hash_scope(resource, SCOPE_NODE, *node);
    } else {
        subscription->hash = hash_scope(
            resource, key->namespace.size > 0 ? SCOPE_NAMESPACE : SCOPE_ALL, key->namespace);
    }
    subscription->is_parked = false;
    list_push_back(&dispatch->awake, &subscription->link);
    dispatch->count++;
}

void watch_dispatch_remove(struct watch_dispatch *dispatch, struct watch_subscription *subscription)
{
    list_remove(&subscription->link);
    subscription->is_parked = false;
    if (--dispatch->count == 0) {
        env_timer_destroy(&dispatch->timer);
    }
}

void watch_dispatch_park(struct watch_dispatch *dispatch, struct watch_subscription *subscription)
{
    if (dispatch->buckets == NULL) {
        dispatch->buckets = malloc(BUCKETS * sizeof *dispatch->buckets);
        if (dispatch->buckets == NULL) {
            return;
        }
        for (uint32_t i = 0; i < BUCKETS; i++) {
            list_init(&dispatch->buckets[i]);
        }
    }
    list_remove(&subscription->link);
    list_push_back(&dispatch->buckets[subscription->hash % BUCKETS], &subscription->link);
    subscription->is_parked = true;
}

static void wake(struct watch_dispatch *dispatch, struct list *link)
{
    struct watch_subscription *subscription = LIST_ITEM(link, struct watch_subscription, link);

    subscription->is_parked = false;
    list_remove(link);
    list_push_back(&dispatch->awake, link);
    dispatch->ops->on_woken(subscription);
}

/* A large entry touches most buckets, and each woken watch reads all its changes. The others in a
 * bucket therefore stay parked. */
static void wake_equal(struct watch_dispatch *dispatch, uint64_t hash)
{
    struct list *bucket = &dispatch->buckets[hash % BUCKETS];

    for (struct list *link = bucket->next, *next; link != bucket; link = next) {
        next = link->next;
        if (LIST_ITEM(link, struct watch_subscription, link)->hash == hash) {
            wake(dispatch, link);
        }
    }
}

static void wake_node(struct watch_dispatch *dispatch, uint64_t resource, const struct object *pod)
{
    if (pod != NULL) {
        wake_equal(
            dispatch, hash_scope(resource, SCOPE_NODE, object_peek_text(pod, "spec", "nodeName")));
    }
}

/* Wake the watches that `change` may affect. Returns false if the caller must wake all watches. */
static bool wake_some(struct watch_dispatch *dispatch, const struct change *change)
{
    struct object_key key;
    uint64_t resource;

    if (object_key_decode(change_key(change), &key) != ERR_OK ||
        text_is(key.resource, "customresourcedefinitions") ||
        (change->after == NULL && text_is(key.resource, "namespaces"))) {
        return false;
    }
    resource = hash_of(key.resource);
    wake_equal(dispatch, hash_scope(resource, SCOPE_ALL, bytes_of(NULL, 0)));
    wake_equal(dispatch, hash_scope(resource, SCOPE_NAMESPACE, key.namespace));
    wake_equal(dispatch, hash_name(resource, bytes_of(NULL, 0), key.name));
    wake_equal(dispatch, hash_name(resource, key.namespace, key.name));
    if (key.group.size == 0 && text_is(key.resource, "pods")) {
        wake_node(dispatch, resource, change->before);
        wake_node(dispatch, resource, change->after);
    }
    return true;
}

void watch_dispatch_wake(struct watch_dispatch *dispatch, const struct change_list *changes)
{
    bool is_for_all = changes == NULL;

    if (dispatch->buckets == NULL || dispatch->count == 0) {
        return;
    }
    for (uint32_t i = 0; !is_for_all && i < changes->count; i++) {
        is_for_all = !wake_some(dispatch, &changes->items[i]);
    }
    for (uint32_t bucket = 0; is_for_all && bucket < BUCKETS; bucket++) {
        while (!list_is_empty(&dispatch->buckets[bucket])) {
            wake(dispatch, dispatch->buckets[bucket].next);
        }
    }
}

static void serve(void *data)
{
    struct watch_dispatch *dispatch = data;
    uint64_t watches = 0, events = 0;
    struct list due, *link;

    list_init(&due);
    while ((link = list_pop_front(&dispatch->awake)) != NULL) {
        list_push_back(&due, link);
    }
    dispatch->is_serving = true;
    while ((link = list_pop_front(&due)) != NULL) {
        uint32_t count;

        list_push_back(&dispatch->awake, link);
        count = dispatch->ops->on_due(LIST_ITEM(link, struct watch_subscription, link));
        watches += count > 0;
        events += count;
    }
    dispatch->is_serving = false;
    buffer_deinit(&dispatch->last.text);
    dispatch->last.kind = NULL;
    if (dispatch->count == 0 || watches < WATCH_DISPATCH_BURST_WATCHES || events < 2 * watches) {
        env_timer_destroy(&dispatch->timer);
    } else if (dispatch->timer != NULL ||
               env_timer_create(dispatch->env, serve, dispatch, &dispatch->timer) == ERR_OK) {
        env_timer_start(dispatch->timer, WATCH_DISPATCH_BURST_MS, 0);
    }
}

void watch_dispatch_run(struct watch_dispatch *dispatch)
{
    if (dispatch->timer == NULL) {
        serve(dispatch);
    }
}
