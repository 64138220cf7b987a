/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/pod_drain.h"

#include <stdlib.h>

#include "base/list.h"
#include "schema/field/field.h"

#define POLL_MS 20

enum { ADDRESSES = 2 }; /* One of each family. */

struct pod {
    struct list link;
    uint64_t since_ms, due_ms;
    bool has_left; /* No Service on this node routes to the pod any more. */
    struct bytes key, addresses[ADDRESSES];
    uint8_t texts[];
};

struct pod_drain {
    struct pod_drain_options options;
    struct env_timer *timer; /* Runs while there are pods. */
    struct list pods;
};

static struct pod *find(struct pod_drain *pod_drain, struct bytes key)
{
    for (struct list *link = pod_drain->pods.next; link != &pod_drain->pods; link = link->next) {
        struct pod *pod = LIST_ITEM(link, struct pod, link);

        if (bytes_are_equal(pod->key, key)) {
            return pod;
        }
    }
    return NULL;
}

/* Whether the predicate holds for any of the pod's addresses. */
static bool is_any(const struct pod_drain *pod_drain, const struct bytes addresses[ADDRESSES],
    bool (*is)(void *data, struct bytes address))
{
    for (int i = 0; i < ADDRESSES; i++) {
        if (addresses[i].size > 0 && is(pod_drain->options.data, addresses[i])) {
            return true;
        }
    }
    return false;
}

/* Whether new connections may still reach the pod. */
static bool is_awaited(const struct pod_drain *pod_drain, const struct pod *pod, uint64_t now_ms)
{
    return pod->due_ms > now_ms ||
           (now_ms < pod->since_ms + POD_DRAIN_TOTAL_MAX_MS &&
               is_any(pod_drain, pod->addresses, pod_drain->options.is_asked));
}

static void on_timer_expired(void *data)
{
    struct pod_drain *pod_drain = data;
    struct list *next;

    for (struct list *link = pod_drain->pods.next; link != &pod_drain->pods; link = next) {
        struct pod *pod = LIST_ITEM(link, struct pod, link);
        uint64_t now_ms = env_now_ms(pod_drain->options.env);
        uint64_t spread_ms = POD_DRAIN_SPREAD_TIMES * (now_ms - pod->since_ms);
        uint64_t left_ms =
            now_ms + (spread_ms > POD_DRAIN_SPREAD_MS ? spread_ms : POD_DRAIN_SPREAD_MS);

        next = link->next;
        if (!pod->has_left && !is_any(pod_drain, pod->addresses, pod_drain->options.is_served)) {
            pod->has_left = true;
            pod->due_ms = pod->due_ms < left_ms ? pod->due_ms : left_ms;
        }
        if (!is_awaited(pod_drain, pod, now_ms)) {
            list_remove(link);
            pod_drain->options.on_due(pod_drain->options.data, pod->key);
            free(pod);
        }
    }
    if (!list_is_empty(&pod_drain->pods)) {
        env_timer_start(pod_drain->timer, POLL_MS, 0);
    }
}

enum err pod_drain_create(const struct pod_drain_options *options, struct pod_drain **out_pod_drain)
{
    struct pod_drain *pod_drain = calloc(1, sizeof *pod_drain);
    enum err err;

    if (pod_drain == NULL) {
        return ERR_NO_MEMORY;
    }
    pod_drain->options = *options;
    list_init(&pod_drain->pods);
    err = env_timer_create(options->env, on_timer_expired, pod_drain, &pod_drain->timer);
    if (err != ERR_OK) {
        pod_drain_destroy(&pod_drain);
        return err;
    }
    *out_pod_drain = pod_drain;
    return ERR_OK;
}

void pod_drain_destroy(struct pod_drain **pointer)
{
    struct pod_drain *pod_drain = *pointer;
    struct list *link;

    *pointer = NULL;
    if (pod_drain == NULL) {
        return;
    }
    while ((link = list_pop_front(&pod_drain->pods)) != NULL) {
        free(LIST_ITEM(link, struct pod, link));
    }
    env_timer_destroy(&pod_drain->timer);
    free(pod_drain);
}

bool pod_drain_hold(struct pod_drain *pod_drain, struct bytes key, const struct doc *doc)
{
    const struct doc *metadata = GET(doc, Pod.metadata);
    const struct doc *second = tree_at(doc, "status.podIPs.1");
    const struct bytes addresses[ADDRESSES] = {
        GET_TEXT(doc, Pod.status.podIP), GET_TEXT(second, PodIP.ip)};
    uint8_t *at;
    struct pod *pod;

    if (!HAS(metadata, ObjectMeta.deletionTimestamp) ||
        GET_INT(metadata, ObjectMeta.deletionGracePeriodSeconds) == 0) {
        return false;
    }
    if (find(pod_drain, key) != NULL) {
        return true;
    }
    if (!is_any(pod_drain, addresses, pod_drain->options.is_served)) {
        return false;
    }
    pod = malloc(sizeof *pod + key.size + addresses[0].size + addresses[1].size);
    if (pod == NULL) {
        return false;
    }
    *pod = (struct pod){.since_ms = env_now_ms(pod_drain->options.env),
        .due_ms = env_now_ms(pod_drain->options.env) + POD_DRAIN_WAIT_MAX_MS,
        .key = bytes_of(pod->texts, key.size)};
    memcpy(pod->texts, key.base, key.size);
    at = pod->texts + key.size;
    for (int i = 0; i < ADDRESSES; i++) {
        pod->addresses[i] = bytes_of(at, addresses[i].size);
        if (addresses[i].size > 0) {
            memcpy(at, addresses[i].base, addresses[i].size);
        }
        at += addresses[i].size;
    }
    list_push_back(&pod_drain->pods, &pod->link);
    env_timer_start(pod_drain->timer, POLL_MS, 0);
    return true;
}
