/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates and removes the agent's pod workers.
 */
#include "agent/agent_impl.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/field/field.h"

void agent_workers_add(struct agent *agent, const struct doc *pod, bool is_adopted)
{
    struct pod_worker *worker;
    enum err err;

    /* A status update can learn of it before the watch does. */
    if (node_is_displaced(agent->node)) {
        agent_workers_set_displaced(agent, true);
    }
    if (agent->is_displaced) {
        return;
    }
    err = pod_worker_create(&agent->shared, pod, &worker);
    if (err == ERR_OK) {
        err = map_set(&agent->workers, bytes_of_string(pod_worker_uid(worker)), worker);
        if (err != ERR_OK) {
            pod_worker_destroy(&worker);
        }
    }
    if (err != ERR_OK) {
        event_recorder_warn(agent->recorder, (struct event_about){.kind = "Pod"}, pod, "Failed",
            err == ERR_TOO_MANY ? "the node already has 4096 pods" : err_text(err));
        return;
    }
    orphans_hand_over(agent->found_orphans, worker);
    pod_worker_start(worker, is_adopted);
}

void agent_workers_set_displaced(struct agent *agent, bool is_displaced)
{
    struct bytes key;
    void *worker;

    if (is_displaced == agent->is_displaced) {
        return;
    }
    agent->is_displaced = is_displaced;
    for (uint32_t cursor = 0; is_displaced && map_next(&agent->workers, &cursor, &key, &worker);) {
        pod_worker_vanish(worker);
    }
    if (!is_displaced && agent->options.on_outdated != NULL) {
        agent->options.on_outdated(agent->options.data);
    }
    agent_workers_stop_found(agent);
}

void agent_workers_set_replaced(void *data)
{
    struct agent *agent = data;

    agent->is_replaced = true;
    agent_workers_set_displaced(agent, true);
    agent_workers_stop_found(agent);
}

static bool may_be_own(void *data, const char *pod_uid)
{
    const struct agent *agent = data;
    const struct doc *pod;
    struct bytes key;

    for (uint32_t cursor = 0;
         !agent->is_replaced && reflector_next(agent->pods, &cursor, &key, &pod);) {
        if (TEXT_IS(pod, Pod.metadata.uid, pod_uid)) {
            return true;
        }
    }
    return false;
}

void agent_workers_stop_found(struct agent *agent)
{
    if (agent->is_displaced && !agent->has_begun && orphans_are_listed(agent->found_orphans) &&
        (agent->is_replaced || (agent->pods != NULL && reflector_is_synced(agent->pods)))) {
        orphans_clean(agent->found_orphans, may_be_own, agent);
    }
}

void agent_workers_avoid_addresses(struct agent *agent)
{
    struct network *network = agent->options.network;
    const struct doc *pod;
    struct bytes key;

    for (uint32_t cursor = 0;
         network->ops->avoid != NULL && reflector_next(agent->pods, &cursor, &key, &pod);) {
        if (HAS(pod, Pod.status.podIP) &&
            !orphans_has(agent->found_orphans, GET_TEXT(pod, Pod.metadata.uid))) {
            network->ops->avoid(network, GET_TEXT(pod, Pod.status.podIP));
        }
    }
}

void agent_workers_add_returned(void *data, const char *pod_uid)
{
    struct agent *agent = data;
    const struct doc *pod;
    struct bytes key;

    for (uint32_t cursor = 0; reflector_next(agent->pods, &cursor, &key, &pod);) {
        if (TEXT_IS(pod, Pod.metadata.uid, pod_uid) && agent->shutdown == NULL &&
            map_get(&agent->workers, bytes_of_string(pod_uid)) == NULL) {
            agent_workers_add(agent, pod, false);
            return;
        }
    }
}

/* The pod that has the worker's name and UID, or NULL. */
static const struct doc *find_pod(const struct agent *agent, const struct pod_worker *worker)
{
    const struct pod_spec *spec = pod_worker_spec(worker);
    char key[REFLECTOR_KEY_MAX];
    const struct doc *pod;

    (void)snprintf(key, sizeof key, "%.*s/%.*s", TEXT_OF(spec->namespace), TEXT_OF(spec->name));
    pod = reflector_get(agent->pods, key);
    return bytes_are_equal(GET_TEXT(pod, Pod.metadata.uid), spec->uid) ? pod : NULL;
}

void agent_workers_catch_up(void *data, struct pod_worker *worker)
{
    const struct doc *pod = find_pod(data, worker);

    if (HAS(pod, Pod.metadata.deletionTimestamp) && !pod_worker_spec(worker)->is_deleted) {
        pod_worker_update(worker, pod);
    }
}

/* The worker's pod, if a restore has brought it back. */
static const struct doc *find_restored(const struct agent *agent, const struct pod_worker *worker)
{
    const struct doc *pod = find_pod(agent, worker);

    /* The response to the worker's own deletion can be ahead of the watch. */
    if (pod_worker_life(worker)->is_working && HAS(pod, Pod.metadata.deletionTimestamp)) {
        return NULL;
    }
    return pod;
}

void agent_workers_remove(void *data, struct pod_worker *worker)
{
    struct agent *agent = data;
    const struct doc *restored = find_restored(agent, worker);

    (void)map_remove(&agent->workers, bytes_of_string(pod_worker_uid(worker)));
    pod_worker_destroy(&worker);
    if (restored != NULL && agent->shutdown == NULL) {
        agent_workers_add(agent, restored, false);
    }
}
