/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In-place resize (resize/pod_resize.h). The pod's status is the record of its allocation: a new
 * agent takes the sizes from there and applies them again. An allocation that was not reported yet
 * is decided again. Unlike the kubelet, the agent needs no checkpoint file, because it starts no
 * pod before it has listed them.
 */
#include "agent/pod_worker_impl.h"

#include <stdio.h>

#include "agent/container_config.h"
#include "agent/pod_life_impl.h"
#include "base/auto.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { DEFERRED_MS = 1000, RETRY_MS = 2000 };

static struct pod_size allocated_size(const struct pod_worker *worker, uint32_t i)
{
    return pod_size_read(GET(worker->copy->spec.containers[i].doc, Container.resources));
}

static struct pod_size allocated_pod_level(const struct pod_worker *worker)
{
    return pod_size_read(GET(&worker->copy->doc, Pod.spec.resources));
}

void pod_worker_recover_sizes(struct pod_worker *worker)
{
    const struct pod_spec *spec = &worker->copy->spec;
    struct pod_size pod_level = allocated_pod_level(worker);

    worker->resize.pod_level = pod_size_pod_level_in_effect(spec->pod);
    worker->is_resize_due =
        worker->is_adopted &&
        pod_size_may_be_resized(GET_INT(spec->pod, Pod.metadata.generation), false);
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct doc *reported = GET(
            pod_size_find_status(spec->pod, spec->containers[i].name), ContainerStatus.resources);
        struct pod_size allocated = allocated_size(worker, i);
        struct pod_size *size = &worker->life.containers[i].size;

        *size = reported != NULL ? pod_size_read(reported) : allocated;
        worker->life.containers[i].pod_level = worker->resize.pod_level;
        if (!pod_size_is_equal(size, &allocated) ||
            !pod_size_is_equal(&worker->resize.pod_level, &pod_level)) {
            worker->is_resize_due = worker->resize.is_in_progress = true;
        }
    }
}

/* -- Allocating -------------------------------------------------------------------------------- */

static void set_pending(struct pod_worker *worker, const char *reason, const char *message)
{
    struct pod_resize *resize = &worker->resize;

    if (reason != NULL && reason != resize->pending) {
        resize->pending_since_ms = env_now_ms(worker->shared.env);
        pod_worker_tell(worker, true,
            strcmp(reason, "Deferred") == 0 ? "ResizeDeferred" : "ResizeInfeasible", message);
    }
    if (reason != resize->pending || strcmp(message, resize->pending_message) != 0) {
        worker->is_status_due = true;
    }
    resize->pending = reason;
    (void)snprintf(resize->pending_message, sizeof resize->pending_message, "%s", message);
}

static bool accept_size(struct pod_worker *worker)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = POD_WORKER_DOC_MAX};
    struct tree tree = {.arena = &arena};
    struct doc pod = tree_shallow(&tree, &worker->copy->doc);

    SET_FIELD(&tree, &pod, Pod.spec, worker->copy->desired);
    if (tree.err != ERR_OK || !pod_worker_replace_copy(worker, &pod, &worker->copy->desired)) {
        return false;
    }
    worker->resize =
        (struct pod_resize){.pod_level = worker->resize.pod_level, .is_in_progress = true};
    worker->resize_retry_ms = 0;
    worker->is_resize_due = true;
    worker->has_grown = false;
    worker->is_status_due = true;
    pod_worker_tell(worker, false, "ResizeStarted", "Pod resize started");
    return true;
}

static struct pod_resize_requests requests_of_others(const struct pod_worker *worker)
{
    struct pod_resize_requests others = {0};
    const struct pod_worker *other;
    uint32_t cursor = 0;

    while ((other = pod_worker_next_active(worker, &cursor)) != NULL) {
        pod_resize_add(&others, GET(&other->copy->doc, Pod.spec));
    }
    return others;
}

static const char *check_resize(
    const struct pod_worker *worker, char out_message[POD_RESIZE_MESSAGE_MAX])
{
    struct pod_resize_requests others = requests_of_others(worker);

    return worker->shared.host == NULL
               ? NULL
               : pod_resize_check(worker->shared.host, &others, GET(&worker->copy->doc, Pod.spec),
                     &worker->copy->desired, out_message);
}

/* Whether another pod's deferred resize comes first and fits now. Its own timer allocates it. */
static bool must_yield(const struct pod_worker *worker)
{
    char message[POD_RESIZE_MESSAGE_MAX];
    const struct pod_worker *other;
    uint32_t cursor = 0;

    while ((other = pod_worker_next_active(worker, &cursor)) != NULL) {
        if (other->life.stage <= POD_RUNNING && other->copy->is_resized &&
            pod_resize_precedes(
                &other->resize, &other->copy->desired, &worker->resize, &worker->copy->desired) &&
            check_resize(other, message) == NULL) {
            return true;
        }
    }
    return false;
}

static void allocate(struct pod_worker *worker)
{
    char message[POD_RESIZE_MESSAGE_MAX] = "";
    const char *reason = check_resize(worker, message);

    if (reason == NULL && must_yield(worker)) {
        env_timer_start(worker->resize_timer, DEFERRED_MS, 0);
        return;
    }
    set_pending(worker, reason, message);
    if (reason == NULL ? !accept_size(worker) : strcmp(reason, "Deferred") == 0) {
        env_timer_start(worker->resize_timer, DEFERRED_MS, 0);
    }
}

/* -- Applying ---------------------------------------------------------------------------------- */

static void fail_resize(struct pod_worker *worker, const char *message)
{
    if (strcmp(worker->resize.error, message) != 0) {
        pod_worker_tell(worker, true, "ResizeError", message);
    }
    (void)snprintf(worker->resize.error, sizeof worker->resize.error, "%s", message);
    worker->resize_retry_ms = env_now_ms(worker->shared.env) + RETRY_MS;
    worker->is_status_due = true;
}

static void finish_resize(struct pod_worker *worker, const struct runtime_resize *resize)
{
    for (size_t k = 0; k < resize->containers_count; k++) {
        int i = pod_spec_find(&worker->copy->spec, bytes_of_string(resize->containers[k].name));

        if (i >= 0 && strcmp(worker->life.containers[i].id, resize->containers[k].id) == 0) {
            worker->life.containers[i].size = allocated_size(worker, (uint32_t)i);
            worker->life.containers[i].pod_level = allocated_pod_level(worker);
        }
    }
    worker->resize.error[0] = '\0';
    worker->has_grown = true;
    worker->is_status_due = true;
    if (resize->only_grows) {
        return;
    }
    worker->resize.pod_level = allocated_pod_level(worker);
    if (worker->resize.is_in_progress) {
        pod_worker_tell(worker, false, "ResizeCompleted", "Pod resize completed");
    }
    worker->is_resize_due = worker->resize.is_in_progress = false;
}

static void on_resized(void *data, const struct error *error)
{
    struct pod_call *call = data;
    struct pod_worker *worker = call->worker;

    if (worker != NULL) {
        worker->is_resizing = false;
        if (error != NULL && error->code != ERR_OK) {
            fail_resize(worker, error->text);
        } else {
            finish_resize(worker, call->resize);
        }
        pod_worker_wake(worker);
    }
    pod_worker_end_call(call);
}

enum step_needed { NOTHING, IN_PLACE, RESTART, WAIT };

static enum step_needed step_of(const struct pod_worker *worker, uint32_t i)
{
    const struct pod_life_container *container = &worker->life.containers[i];
    struct pod_size pod_level = allocated_pod_level(worker);
    struct pod_size allocated = pod_resize_inherit(allocated_size(worker, i), &pod_level);
    struct pod_size size = pod_resize_inherit(container->size, &container->pod_level);

    if (!pod_life_is_alive(container) || pod_size_is_equal(&size, &allocated)) {
        return NOTHING;
    }
    if (container->stage != CONTAINER_RUNNING) {
        return WAIT;
    }
    return pod_resize_needs_restart(worker->copy->spec.containers[i].doc, &size, &allocated)
               ? RESTART
               : IN_PLACE;
}

/* Send the allocated sizes to the runtime. Containers that appear to have the right size are
 * included, because an earlier attempt may have changed them. */
static void apply(struct pod_worker *worker, bool only_grows)
{
    const struct pod_spec *spec = &worker->copy->spec;
    struct pod_call *call = pod_worker_begin_call(worker, POD_ORDERS, 0);
    struct runtime_resize *resize = call == NULL ? NULL : arena_alloc(&call->arena, sizeof *resize);
    struct runtime_limits *list =
        resize == NULL ? NULL : arena_alloc_array(&call->arena, spec->count, sizeof *list);

    if (list == NULL) {
        pod_worker_end_call(call);
        fail_resize(worker, "out of memory");
        env_timer_start(worker->resize_timer, RETRY_MS, 0);
        return;
    }
    *resize = (struct runtime_resize){.pod = container_config_pod_limits(GET(spec->pod, Pod.spec)),
        .only_grows = only_grows,
        .containers = list};
    (void)snprintf(resize->pod_uid, sizeof resize->pod_uid, "%s", worker->uid);
    for (uint32_t i = 0; i < spec->count; i++) {
        struct runtime_limits *limits = &list[resize->containers_count];

        if (worker->life.containers[i].stage == CONTAINER_RUNNING &&
            step_of(worker, i) != RESTART) {
            *limits = container_config_limits(spec, i);
            (void)snprintf(limits->id, sizeof limits->id, "%s", worker->life.containers[i].id);
            (void)snprintf(
                limits->name, sizeof limits->name, "%.*s", TEXT_OF(spec->containers[i].name));
            resize->containers_count++;
        }
    }
    call->resize = resize;
    worker->is_resizing = true;
    worker->shared.runtime->ops->resize(worker->shared.runtime, resize, on_resized, call);
}

static void actuate(struct pod_worker *worker)
{
    bool is_needed[WAIT + 1] = {false};
    bool is_waiting;

    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        is_needed[step_of(worker, i)] = true;
    }
    is_waiting = is_needed[RESTART] || is_needed[WAIT];
    if (!worker->has_grown || is_needed[IN_PLACE] || !is_waiting) {
        apply(worker, is_waiting);
        return;
    }
    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        if (step_of(worker, i) == RESTART) {
            pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_RESIZED, .container = i});
        }
    }
}

void pod_worker_resize(struct pod_worker *worker)
{
    uint64_t now_ms = env_now_ms(worker->shared.env);

    if (!worker->is_started || worker->life.stage > POD_RUNNING || worker->is_resizing) {
        return;
    }
    if (worker->copy->is_resized) {
        allocate(worker);
    } else {
        set_pending(worker, NULL, "");
    }
    if (!worker->is_resize_due || worker->life.stage != POD_RUNNING) {
        return;
    }
    if (now_ms < worker->resize_retry_ms) {
        env_timer_start(worker->resize_timer, worker->resize_retry_ms - now_ms, 0);
    } else {
        actuate(worker);
    }
}
