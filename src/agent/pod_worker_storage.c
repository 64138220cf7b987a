/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_worker_impl.h"

#include <stdio.h>

#include "agent/eviction/eviction_rank.h"
#include "agent/pod_output.h"
#include "agent/storage_limits.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/tree.h"

/* Between two measurements, as with the kubelet. */
enum { MEASURE_MS = 10000 };

void pod_worker_watch_storage(struct pod_worker *worker)
{
    if (worker->life.stage < POD_STOPPING && storage_limits_are_set(&worker->copy->spec) &&
        !eviction_rank_is_critical(&worker->copy->spec)) {
        env_timer_start(worker->stats_collector, MEASURE_MS, 0);
    }
}

/* All is known: is it too much? */
static void judge(struct pod_call *call)
{
    struct pod_worker *worker = call->worker;
    char message[POD_MESSAGE_MAX];

    if (call->is_weighing) {
        worker->weight = *call->use;
        worker->is_weighed = true;
        pod_worker_end_call(call);
        return;
    }
    if (storage_limits_are_exceeded(&call->copy->spec, call->use, message)) {
        pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_EVICTED, .text = message});
    }
    pod_worker_end_call(call);
    pod_worker_watch_storage(worker);
}

static void measure_containers(struct pod_call *call);

static void on_container_measured(
    void *data, const struct error *error, const struct runtime_use *use)
{
    struct pod_call *call = data;

    if (call->worker == NULL) {
        pod_worker_end_call(call);
        return;
    }
    if (error == NULL || error->code == ERR_OK) { /* Else it may be gone. */
        call->use->containers[call->container] = *use;
    }
    call->container++;
    measure_containers(call);
}

/* One after the other, from call->container on. */
static void measure_containers(struct pod_call *call)
{
    const struct pod_spec *spec = &call->copy->spec;
    struct runtime *runtime = call->worker->shared.runtime;

    while (call->container < spec->count &&
           call->worker->life.containers[call->container].id[0] == '\0') {
        call->container++;
    }
    if (call->container < spec->count &&
        (call->is_weighing || storage_limits_are_of_containers(spec))) {
        runtime->ops->container_measure(runtime, call->worker->life.containers[call->container].id,
            call->with_disk, on_container_measured, call);
    } else {
        judge(call);
    }
}

static void on_volumes_measured(
    void *data, const struct error *error, const uint64_t *bytes, size_t count)
{
    struct pod_call *call = data;

    if (call->worker == NULL) {
        pod_worker_end_call(call);
        return;
    }
    if (error->code != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot measure the ephemeral storage usage of pod %s: %s",
            call->worker->uid, error->text);
    }
    for (size_t i = 0; i < count; i++) {
        call->use->volumes[i] = bytes[i];
    }
    measure_containers(call);
}

/* NULL where the pod does not run, or without memory. */
static struct pod_call *begin_measuring(struct pod_worker *worker)
{
    struct pod_call *call = NULL;

    if (worker->life.stage == POD_RUNNING) {
        call = pod_worker_begin_call(worker, POD_ORDERS, 0);
    }
    if (call != NULL) {
        call->use = arena_alloc(&call->arena, sizeof *call->use);
    }
    if (call == NULL || call->use == NULL) {
        pod_worker_end_call(call);
        return NULL;
    }
    *call->use = (struct pod_use){0};
    call->with_disk = true;
    return call;
}

void pod_worker_measure(struct pod_worker *worker)
{
    struct volumes *volumes = worker->shared.volumes;
    struct pod_call *call = begin_measuring(worker);

    if (call == NULL) {
        pod_worker_watch_storage(worker); /* Later, then. */
        return;
    }
    volumes->ops->measure(volumes, &call->copy->doc, on_volumes_measured, call);
}

/* -- For evictions ----------------------------------------------------------------------------- */

static void on_gauged(void *data, const struct error *error)
{
    struct pod_call *call = data;

    (void)error; /* What could not be measured is 0. */
    if (call->worker == NULL) {
        pod_worker_end_call(call);
        return;
    }
    call->use->memory = call->pod_gauge == NULL ? 0 : call->pod_gauge->memory;
    for (size_t i = 0; i < call->volume_gauges_count; i++) {
        call->use->volume_inodes += call->volume_gauges[i].files_used;
    }
    measure_containers(call);
}

static void gauge_memory(struct pod_call *call)
{
    struct runtime *runtime = call->worker->shared.runtime;

    call->pod_gauge = arena_alloc(&call->arena, sizeof *call->pod_gauge);
    if (call->pod_gauge == NULL) {
        measure_containers(call);
        return;
    }
    *call->pod_gauge = (struct runtime_gauge){0};
    memcpy(call->pod_gauge->pod_uid, call->worker->uid, sizeof call->pod_gauge->pod_uid);
    runtime->ops->gauge(runtime, call->pod_gauge, 1, RUNTIME_GAUGE_USE, on_gauged, call);
}

static void gauge_inodes(struct pod_call *call)
{
    const struct doc *list = tree_at(&call->copy->doc, "spec.volumes");
    struct volumes *volumes = call->worker->shared.volumes;

    call->volume_gauges =
        arena_alloc_array(&call->arena, tree_count(list), sizeof *call->volume_gauges);
    for (uint32_t i = 0; call->volume_gauges != NULL && i < tree_count(list); i++) {
        const struct doc *empty = tree_at(&list->elements[i], "emptyDir");
        struct volumes_gauge gauge = {0};

        if (empty != NULL && tree_text(empty, "medium").size == 0) {
            memcpy(gauge.pod_uid, call->worker->uid, sizeof gauge.pod_uid);
            (void)snprintf(gauge.name, sizeof gauge.name, "%.*s",
                TEXT_OF(tree_text(&list->elements[i], "name")));
            call->volume_gauges[call->volume_gauges_count++] = gauge;
        }
    }
    if (call->volume_gauges_count == 0) {
        measure_containers(call);
    } else {
        volumes->ops->gauge(
            volumes, call->volume_gauges, call->volume_gauges_count, on_gauged, call);
    }
}

void pod_worker_weigh(struct pod_worker *worker, enum pressure_kind kind, bool is_of_inodes)
{
    struct volumes *volumes = worker->shared.volumes;
    struct pod_call *call = begin_measuring(worker);

    worker->is_weighed = false;
    if (call == NULL) {
        return;
    }
    call->is_weighing = true;
    call->with_disk = kind == PRESSURE_DISK;
    if (kind == PRESSURE_MEMORY) {
        gauge_memory(call);
    } else if (is_of_inodes) {
        gauge_inodes(call);
    } else if (kind == PRESSURE_DISK) {
        volumes->ops->measure(volumes, &call->copy->doc, on_volumes_measured, call);
    } else {
        measure_containers(call);
    }
}

const struct pod_use *pod_worker_weight(const struct pod_worker *worker)
{
    return worker->is_weighed && worker->life.stage == POD_RUNNING ? &worker->weight : NULL;
}

static bool remove_previous_attempts(struct pod_worker *worker)
{
    bool has_removed = false;

    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        struct pod_life_container *container = &worker->life.containers[i];

        if (container->last.id[0] != '\0' && !container->last.is_removed &&
            container->id[0] != '\0') {
            container->last.is_removed = has_removed = true;
            pod_worker_remove_container(worker, i, bytes_of_string(container->last.id));
            pod_output_trim(worker->shared.env, worker->shared.data_dir, &worker->copy->spec, i,
                container->attempt + 1);
        }
    }
    return has_removed;
}

bool pod_worker_free_disk(struct pod_worker *worker)
{
    struct pod_life *life = &worker->life;

    if (life->stage == POD_RUNNING) {
        return remove_previous_attempts(worker);
    }
    if (life->stage < POD_STOPPING || life->is_reclaimed || life->is_rejected ||
        !pod_life_is_still(life, &worker->copy->spec)) {
        return false;
    }
    life->is_reclaimed = true;
    pod_output_remove(worker->shared.env, worker->shared.data_dir, &worker->copy->spec);
    pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_TICK});
    return true;
}

void pod_worker_evict(struct pod_worker *worker, const char *message, uint64_t grace_max_ms)
{
    pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_EVICTED,
                                .text = message,
                                .is_for_others = true,
                                .grace_ms = grace_max_ms});
}

bool pod_worker_is_leaving(const struct pod_worker *worker)
{
    return (worker->life.end_reason != NULL || worker->life.is_reclaimed) &&
           worker->life.stage < POD_ENDED;
}
