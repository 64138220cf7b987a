/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_worker.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/c_string.h"
#include "agent/pod/lost_container.h"
#include "agent/pod_output.h"
#include "agent/pod_worker_impl.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/tree.h"

enum { STEP_MEMORY_MAX = 4 << 20, CALL_MEMORY_MAX = 64 << 20, EXIT_SHOWN_MS = 2000 };

/* -- Copies of the Pod ------------------------------------------------------------------------- */

static void unref_copy(struct pod_copy *copy)
{
    if (copy != NULL && --copy->refs == 0) {
        arena_deinit(&copy->arena);
        free(copy);
    }
}

/* Give the copy the sizes of the spec `allocated`, or if that is NULL those of its status. */
static enum err set_allocated(struct pod_copy *copy, const struct doc *allocated)
{
    const struct doc *desired = tree_at(&copy->doc, "spec");
    struct tree tree = {.arena = &copy->arena};
    struct doc spec;

    if (desired == NULL) {
        return ERR_INVALID;
    }
    copy->desired = *desired;
    spec = allocated != NULL ? pod_size_copy(&tree, desired, allocated)
                             : pod_size_allocated_spec(&tree, &copy->doc);
    copy->is_resized = !pod_size_specs_are_equal(&spec, desired);
    tree_set(&tree, &copy->doc, "spec", spec);
    return tree.err;
}

static enum err make_copy(const struct pod_worker *worker, const struct doc *pod,
    const struct doc *allocated, struct pod_copy **out_copy)
{
    struct pod_copy *copy = calloc(1, sizeof *copy);
    enum err err;

    if (copy == NULL) {
        return ERR_NO_MEMORY;
    }
    copy->refs = 1;
    arena_init(&copy->arena, POD_WORKER_DOC_MAX);
    err = doc_copy(pod, &copy->arena, &copy->doc);
    if (err == ERR_OK) {
        err = set_allocated(copy, allocated);
    }
    if (err == ERR_OK) {
        err = pod_spec_read(&copy->doc, &copy->spec);
    }
    if (err != ERR_OK) {
        unref_copy(copy);
        return err;
    }
    if (worker->shared.cluster_domain != NULL) {
        copy->spec.cluster_domain = worker->shared.cluster_domain;
    }
    *out_copy = copy;
    return ERR_OK;
}

/* -- Calls ------------------------------------------------------------------------------------- */

struct pod_call *pod_worker_begin_call(
    struct pod_worker *worker, enum pod_order_kind kind, uint32_t container)
{
    struct pod_call *call = calloc(1, sizeof *call);

    if (call == NULL) {
        return NULL;
    }
    call->worker = worker;
    call->copy = worker->copy;
    call->copy->refs++;
    call->kind = kind;
    call->container = container;
    arena_init(&call->arena, CALL_MEMORY_MAX);
    list_push_back(&worker->calls, &call->link);
    return call;
}

void pod_worker_end_call(struct pod_call *call)
{
    if (call == NULL) {
        return;
    }
    list_remove(&call->link);
    if (call->partner != NULL) {
        call->partner->partner = NULL;
    }
    env_timer_destroy(&call->patience);
    handler_destroy(&call->handler);
    arena_deinit(&call->arena);
    unref_copy(call->copy);
    free(call);
}

void pod_worker_answer(
    struct pod_call *call, enum pod_input_kind kind, const struct error *error, const char *reason)
{
    struct pod_worker *worker = call->worker;
    struct pod_input input = {.kind = kind,
        .container = call->container,
        .err = error == NULL ? ERR_OK : error->code,
        .text = error == NULL || error->code == ERR_OK ? NULL : error->text,
        .reason = reason};

    if (worker != NULL) {
        pod_worker_step(worker, &input);
    }
    pod_worker_end_call(call);
}

void pod_worker_fail_later(struct pod_worker *worker, enum pod_input_kind kind, uint32_t container,
    const struct error *error, const char *reason)
{
    struct pod_late *late = calloc(1, sizeof *late);

    CHECK(late != NULL); /* Without it the pod would wait for ever. */
    late->error = *error;
    late->input = (struct pod_input){.kind = kind,
        .container = container,
        .volume = worker->life.containers[container].pulling,
        .err = error->code,
        .text = late->error.text,
        .reason = reason};
    list_push_back(&worker->late, &late->link);
    pod_worker_wake(worker);
}

/* -- Steps ------------------------------------------------------------------------------------- */

static void tell(const struct pod_worker *worker, const struct pod_order *order)
{
    const struct pod_spec *spec = &worker->copy->spec;
    const struct pod_spec_container *container = &spec->containers[order->container];
    AUTO(arena_deinit) struct arena arena = {0};
    struct event_about about = {
        .kind = "Pod", .namespace = spec->namespace, .name = spec->name, .uid = spec->uid};

    arena_init(&arena, 1 << 16);
    if (!order->is_of_pod) {
        about.field_path = text_format(
            &arena, "spec.%s{%.*s}", pod_spec_list(container), TEXT_OF(container->name));
    }
    event_recorder_tell(
        worker->shared.recorder, &about, order->is_warning, order->reason, order->text);
}

void pod_worker_tell(
    const struct pod_worker *worker, bool is_warning, const char *reason, const char *message)
{
    tell(worker, &(struct pod_order){.is_warning = is_warning,
                     .is_of_pod = true,
                     .reason = reason,
                     .text = bytes_of_string(message)});
}

static void carry_out(struct pod_worker *worker, const struct pod_order *order)
{
    switch (order->kind) {
    case POD_ORDER_PREPARE:
        pod_worker_prepare(worker);
        break;
    case POD_ORDER_SANDBOX:
        pod_worker_begin_sandbox(worker);
        break;
    case POD_ORDER_PULL:
        pod_worker_pull(worker, order->container, order->volume);
        break;
    case POD_ORDER_CREATE:
        pod_worker_create_container(worker, order->container);
        break;
    case POD_ORDER_START:
        pod_worker_start_container(worker, order->container);
        break;
    case POD_ORDER_POST_START:
    case POD_ORDER_PRE_STOP:
        pod_worker_run_hook(worker, order->kind, order->container);
        break;
    case POD_ORDER_KILL:
        pod_worker_kill_container(worker, order->container, order->signal);
        break;
    case POD_ORDER_REMOVE:
        pod_worker_remove_container(worker, order->container, order->text);
        break;
    case POD_ORDER_CLEAN:
        pod_worker_clean(worker);
        break;
    case POD_ORDER_FORGET:
        worker->is_forgetting = true;
        break;
    case POD_ORDER_EVENT:
        tell(worker, order);
        break;
    default:
        CHECK(false);
    }
}

void pod_worker_wake(struct pod_worker *worker)
{
    env_timer_start(worker->due, 0, 0);
}

/* A deleted pod that has never run does not wait for its volumes. */
static void cancel_mounts(struct pod_worker *worker)
{
    const struct pod_life *life = &worker->life;

    if (life->stage == POD_PREPARING && life->is_working && !life->has_sandbox &&
        (life->is_deleted || life->is_vanished) && worker->shared.volumes->ops->cancel != NULL) {
        worker->shared.volumes->ops->cancel(worker->shared.volumes, worker->uid);
    }
}

void pod_worker_step(struct pod_worker *worker, struct pod_input *input)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct pod_output *output;
    uint64_t now_ms = env_now_ms(worker->shared.env);

    arena_init(&arena, STEP_MEMORY_MAX);
    output = arena_alloc(&arena, sizeof *output);
    CHECK(output != NULL);
    output->arena = &arena;
    output->count = 0;
    output->wake_ms = 0;
    input->now_ms = now_ms;
    input->wall_ms = env_wall_ms(worker->shared.env);
    pod_life_step(&worker->life, &worker->copy->spec, input, output);
    worker->is_started = worker->life.stage != POD_NEW;
    for (uint32_t i = 0; i < output->count; i++) {
        carry_out(worker, &output->orders[i]);
    }
    if (worker->life.stage > POD_RUNNING) {
        pod_worker_cancel_pulls(worker);
    }
    cancel_mounts(worker);
    if (output->wake_ms != 0) {
        env_timer_start(worker->alarm, output->wake_ms > now_ms ? output->wake_ms - now_ms : 0, 0);
    }
    worker->is_status_due = true;
    pod_worker_wake(worker);
}

static void on_alarm(void *data)
{
    struct pod_worker *worker = data;

    if (worker->is_started) {
        pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_TICK});
    } else {
        pod_worker_admit(worker);
    }
}

static void on_clock(void *data)
{
    pod_worker_refresh(data);
}

static void on_resize_due(void *data)
{
    pod_worker_wake(data);
}

static void on_meter(void *data)
{
    pod_worker_measure(data);
}

/* -- Probes ------------------------------------------------------------------------------------ */

static void on_probed(void *data, bool is_success, bool is_decided, const char *text)
{
    struct prober_link *link = data;

    if (is_success && !is_decided) {
        return;
    }
    pod_worker_step(link->worker, &(struct pod_input){.kind = POD_INPUT_PROBED,
                                      .container = link->container,
                                      .probe = link->probe,
                                      .is_success = is_success,
                                      .is_decided = is_decided,
                                      .text = text});
}

static bool is_probed(const struct pod_worker *worker, uint32_t i, enum pod_spec_probe probe)
{
    const struct pod_life_container *container = &worker->life.containers[i];

    return worker->copy->spec.containers[i].probes[probe] != NULL &&
           (worker->life.stage == POD_RUNNING || /* Its address is known. */
               (worker->life.stage == POD_STOPPING && probe == POD_PROBE_READINESS)) &&
           pod_life_is_probed(container, probe) &&
           container->is_started == (probe != POD_PROBE_STARTUP);
}

static void begin_probe(struct pod_worker *worker, uint32_t i, enum pod_spec_probe probe)
{
    const struct pod_spec *pod = &worker->copy->spec;
    const struct pod_life_container *container = &worker->life.containers[i];
    struct prober_link *link = &worker->prober_links[i * POD_PROBES + probe];
    uint64_t wall_ms = env_wall_ms(worker->shared.env);
    struct prober_options options = {.env = worker->shared.env,
        .runtime = worker->shared.runtime,
        .doc = pod->containers[i].probes[probe],
        .ports = doc_lookup(pod->containers[i].doc, "ports"),
        .variables = doc_lookup(pod->containers[i].doc, "env"),
        .is_spread = worker->is_adopted && container->is_ready,
        .is_fatal = probe != POD_PROBE_READINESS,
        .container_id = container->id,
        .commands = worker->shared.commands,
        .probes = worker->shared.probes,
        .address = pod->is_host_network ? worker->shared.host_address : worker->life.address,
        .running_ms = wall_ms > container->started_ms ? wall_ms - container->started_ms : 0,
        .counts = &link->counts,
        .on_probed = on_probed,
        .data = link};

    *link = (struct prober_link){.worker = worker,
        .container = i,
        .probe = probe,
        .attempt = container->attempt,
        .counts = link->counts};
    if (prober_create(&options, &worker->probers[i * POD_PROBES + probe]) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot run a probe of pod %s", worker->uid);
    }
}

/* Run the probes that fit where each container stands. */
static void sync_probers(struct pod_worker *worker)
{
    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        for (unsigned k = 0; k < POD_PROBES; k++) {
            struct prober **prober = &worker->probers[i * POD_PROBES + k];
            bool is_wanted = is_probed(worker, i, k);
            if (*prober != NULL &&
                (!is_wanted || worker->prober_links[i * POD_PROBES + k].attempt !=
                                   worker->life.containers[i].attempt)) {
                prober_destroy(prober);
            }
            if (*prober == NULL && is_wanted) {
                begin_probe(worker, i, k);
            } else if (*prober != NULL) {
                prober_set_doc(*prober, worker->copy->spec.containers[i].probes[k],
                    worker->copy->spec.containers[i].doc);
            }
        }
    }
}

const struct prober_counts *pod_worker_probe_counts(
    const struct pod_worker *worker, uint32_t container, enum pod_spec_probe probe)
{
    return &worker->prober_links[container * POD_PROBES + probe].counts;
}

void pod_worker_hurry_probers(struct pod_worker *worker)
{
    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        struct prober **probers = &worker->probers[(size_t)i * POD_PROBES];
        if (probers[POD_PROBE_STARTUP] != NULL) {
            prober_hurry(probers[POD_PROBE_STARTUP]);
        }
        if (probers[POD_PROBE_READINESS] != NULL && !worker->life.containers[i].is_ready) {
            prober_hurry(probers[POD_PROBE_READINESS]);
        }
    }
}

/* -- What is done outside of callbacks --------------------------------------------------------- */

static void release_calls(struct pod_worker *worker)
{
    struct list *next;

    for (struct list *link = worker->calls.next; link != &worker->calls; link = next) {
        struct pod_call *call = LIST_ITEM(link, struct pod_call, link);
        next = link->next;
        if (call->is_done) {
            pod_worker_end_call(call);
        }
    }
}

static void on_due(void *data)
{
    struct pod_worker *worker = data;
    struct list *link;

    pod_worker_release_containers(worker);
    release_calls(worker);
    while ((link = list_pop_front(&worker->late)) != NULL) {
        struct pod_late *late = LIST_ITEM(link, struct pod_late, link);
        pod_worker_step(worker, &late->input);
        free(late);
    }
    pod_worker_resize(worker);
    sync_probers(worker);
    pod_worker_save_result(worker);
    pod_worker_report(worker);
    if (worker->life.stage == POD_GONE) {
        pod_output_remove(worker->shared.env, worker->shared.data_dir, &worker->copy->spec);
        worker->shared.on_gone(worker->shared.data, worker);
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

/* Have places for `count` containers, of which there were `before`. ERR_NO_MEMORY: all is as it
 * was. */
static enum err make_room(struct pod_worker *worker, uint32_t before, uint32_t count)
{
    size_t probers_count = (size_t)count * POD_PROBES;
    struct pod_life_container *containers = calloc(count, sizeof *containers);
    struct prober **probers = calloc(probers_count, sizeof *probers);
    struct prober_link *links = calloc(probers_count, sizeof *links);

    if (containers == NULL || probers == NULL || links == NULL) {
        free(containers);
        free(probers);
        free(links);
        return ERR_NO_MEMORY;
    }
    if (before > 0) {
        memcpy(containers, worker->life.containers, before * sizeof *containers);
    }
    /* Probers know the place of their link: they are made anew. */
    for (uint32_t i = 0; i < before * POD_PROBES; i++) {
        links[i].counts = worker->prober_links[i].counts;
        prober_destroy(&worker->probers[i]);
    }
    free(worker->life.containers);
    free(worker->probers);
    free(worker->prober_links);
    worker->life.containers = containers;
    worker->probers = probers;
    worker->prober_links = links;
    return ERR_OK;
}

/* Have places for the images that are volumes; there may be none. */
static enum err make_images(struct pod_worker *worker)
{
    const struct doc *volumes = tree_at(&worker->copy->doc, "spec.volumes");
    bool has_any = false;

    for (uint32_t i = 0; i < tree_count(volumes); i++) {
        has_any = has_any || tree_at(&volumes->elements[i], "image") != NULL;
    }
    if (has_any) {
        worker->life.images = calloc(volumes->count, sizeof *worker->life.images);
    }
    return has_any && worker->life.images == NULL ? ERR_NO_MEMORY : ERR_OK;
}

enum err pod_worker_create(
    const struct pod_worker_shared *shared, const struct doc *pod, struct pod_worker **out_worker)
{
    struct pod_worker *worker = calloc(1, sizeof *worker);
    enum err err;

    if (worker == NULL) {
        return ERR_NO_MEMORY;
    }
    worker->shared = *shared;
    list_init(&worker->calls);
    list_init(&worker->late);
    arena_init(&worker->sent_arena, POD_WORKER_DOC_MAX);
    err = make_copy(worker, pod, NULL, &worker->copy);
    if (err == ERR_OK) {
        snprintf(worker->uid, sizeof worker->uid, "%.*s", TEXT_OF(worker->copy->spec.uid));
        err = make_room(worker, 0, worker->copy->spec.count);
    }
    if (err == ERR_OK) {
        err = make_images(worker);
    }
    if (err == ERR_OK) {
        err = env_timer_create(shared->env, on_due, worker, &worker->due);
    }
    if (err == ERR_OK) {
        err = env_timer_create(shared->env, on_alarm, worker, &worker->alarm);
    }
    if (err == ERR_OK) {
        err = env_timer_create(shared->env, on_clock, worker, &worker->clock);
    }
    if (err == ERR_OK) {
        err = env_timer_create(shared->env, on_meter, worker, &worker->stats_collector);
    }
    if (err == ERR_OK) {
        err = env_timer_create(shared->env, on_resize_due, worker, &worker->resize_timer);
    }
    if (err != ERR_OK) {
        pod_worker_destroy(&worker);
        return err;
    }
    *out_worker = worker;
    return ERR_OK;
}

void pod_worker_destroy(struct pod_worker **pointer)
{
    struct pod_worker *worker = *pointer;
    struct list *link;

    *pointer = NULL;
    if (worker == NULL) {
        return;
    }
    pod_worker_cancel_pulls(worker);
    while ((link = list_pop_front(&worker->calls)) != NULL) {
        struct pod_call *call = LIST_ITEM(link, struct pod_call, link);
        call->worker = NULL;
        if (call->handler != NULL || call->held != NULL || call->is_done) {
            pod_worker_end_call(call);
        } else {
            list_push_back(worker->shared.orphans, link);
        }
    }
    while ((link = list_pop_front(&worker->late)) != NULL) {
        free(LIST_ITEM(link, struct pod_late, link));
    }
    for (uint32_t i = 0; worker->probers != NULL && i < worker->copy->spec.count * POD_PROBES;
         i++) {
        prober_destroy(&worker->probers[i]);
    }
    api_client_cancel(worker->shared.client, &worker->status_request);
    api_client_cancel(worker->shared.client, &worker->forget_request);
    env_timer_destroy(&worker->due);
    env_timer_destroy(&worker->alarm);
    env_timer_destroy(&worker->clock);
    env_timer_destroy(&worker->resize_timer);
    env_timer_destroy(&worker->stats_collector);
    free(worker->probers);
    free(worker->prober_links);
    free(worker->life.containers);
    free(worker->life.images);
    env_cache_deinit(&worker->env_cache);
    secret_mask_deinit(&worker->secret_mask);
    arena_deinit(&worker->sent_arena);
    unref_copy(worker->copy);
    free(worker);
}

void pod_worker_drop_orphans(struct list *orphans)
{
    while (!list_is_empty(orphans)) {
        pod_worker_end_call(LIST_ITEM(orphans->next, struct pod_call, link));
    }
}

static struct pod_input input_of(
    const struct pod_worker *worker, const struct runtime_status *status, enum pod_input_kind kind)
{
    int i = pod_spec_find(&worker->copy->spec, bytes_of_string(status->name));

    return (struct pod_input){.kind = i < 0 ? POD_INPUTS : kind,
        .container = i < 0 ? 0 : (uint32_t)i,
        .id = status->id,
        .user = &status->user,
        .image_id = status->image_id,
        .text = status->message,
        .is_running = status->phase == RUNTIME_RUNNING,
        .is_exited = status->phase == RUNTIME_EXITED,
        .attempt = status->attempt,
        .started_ms = status->started_ms,
        .finished_ms = status->finished_ms,
        .exit_code = status->exit_code,
        .signal = status->signal,
        .was_out_of_memory = status->was_out_of_memory};
}

/* What the API was told of this very container: that it has started and is ready, and its image. */
static void past_read(const struct pod_worker *worker, struct pod_input *input, struct arena *arena)
{
    const struct doc *pod = &worker->copy->doc;
    const struct doc *lists[] = {doc_lookup(pod, "status.containerStatuses"),
        doc_lookup(pod, "status.initContainerStatuses"),
        doc_lookup(pod, "status.ephemeralContainerStatuses")};
    struct bytes id = bytes_of_string(input->id);

    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++) {
        for (uint32_t i = 0; i < tree_count(lists[k]); i++) {
            const struct doc *status = &lists[k]->elements[i];
            struct bytes known = tree_text(status, "containerID");
            if (known.size > id.size && id.size > 0 &&
                memcmp(known.base + known.size - id.size, id.base, id.size) == 0) {
                input->was_started = tree_is_true(status, "started");
                input->was_ready = tree_is_true(status, "ready");
                input->repo_digest = c_string_of(arena, tree_text(status, "imageID"));
            }
        }
    }
}

void pod_worker_found(struct pod_worker *worker, const struct runtime_status *status)
{
    struct pod_input input = input_of(worker, status, POD_INPUT_FOUND);
    AUTO(arena_deinit) struct arena arena = {0};

    CHECK(!worker->is_started);
    if (status->name[0] == '\0' && status->phase == RUNTIME_EXITED) {
        input.kind = POD_INPUT_LOST;
        pod_worker_step(worker, &input);
        return;
    }
    arena_init(&arena, 1 << 16);
    past_read(worker, &input, &arena);
    if (input.kind == POD_INPUT_FOUND) {
        pod_worker_step(worker, &input);
    }
}

/* A container that the status shows, but the runtime does not, must not run a second time. */
static void recover_lost_containers(struct pod_worker *worker)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = STEP_MEMORY_MAX};
    const struct pod_spec *spec = &worker->copy->spec;
    bool had_sandbox = worker->life.has_sandbox;
    struct pod_input input;

    for (uint32_t i = 0; i < spec->count && !spec->is_finished; i++) {
        if (worker->life.containers[i].id[0] == '\0' &&
            lost_container_recover(spec, i, &arena, &input)) {
            pod_worker_step(worker, &input);
        }
    }
    if (worker->life.has_sandbox && !had_sandbox) {
        pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_LOST});
    }
}

void pod_worker_start(struct pod_worker *worker, bool is_adopted)
{
    worker->is_adopted = is_adopted;
    if (pod_worker_load_result(worker)) {
        return;
    }
    recover_lost_containers(worker);
    pod_worker_recover_sizes(worker);
    pod_worker_admit(worker);
    pod_worker_watch_storage(worker);
    if (is_adopted) {
        pod_worker_fill_env_cache(worker);
    }
}

/* A probe may end before the next pass: what it reads must be the copy that stays. */
static void renew_probers(struct pod_worker *worker)
{
    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        const struct pod_spec_container *spec = &worker->copy->spec.containers[i];
        for (unsigned k = 0; k < POD_PROBES; k++) {
            struct prober *prober = worker->probers[i * POD_PROBES + k];
            if (prober != NULL) {
                prober_set_doc(prober, spec->probes[k], spec->doc);
            }
        }
    }
}

/* Whether the files of a downwardAPI volume or projection differ between two copies. */
static bool shows_change(const struct doc *source, const struct doc *pod, const struct doc *before)
{
    const struct doc *items = tree_at(source, "downwardAPI.items");

    for (uint32_t i = 0; i < tree_count(items); i++) {
        struct bytes path = tree_text(tree_at(&items->elements[i], "fieldRef"), "fieldPath");
        const char *part = text_begins(path, "metadata.labels")        ? "metadata.labels"
                           : text_begins(path, "metadata.annotations") ? "metadata.annotations"
                                                                       : NULL;

        if (part != NULL ? !doc_is_equal(tree_at(pod, part), tree_at(before, part))
                         : path.size == 0 && !pod_size_specs_are_equal(
                                                 tree_at(pod, "spec"), tree_at(before, "spec"))) {
            return true;
        }
    }
    return false;
}

static bool volumes_show_change(const struct doc *pod, const struct doc *before)
{
    const struct doc *volumes = tree_at(pod, "spec.volumes");
    bool is_shown = false;

    for (uint32_t i = 0; i < tree_count(volumes) && !is_shown; i++) {
        const struct doc *sources = tree_at(&volumes->elements[i], "projected.sources");

        is_shown = shows_change(&volumes->elements[i], pod, before);
        for (uint32_t k = 0; k < tree_count(sources) && !is_shown; k++) {
            is_shown = shows_change(&sources->elements[k], pod, before);
        }
    }
    return is_shown;
}

bool pod_worker_replace_copy(
    struct pod_worker *worker, const struct doc *pod, const struct doc *allocated)
{
    struct pod_copy *copy;
    bool is_refresh_needed;
    uint32_t before;

    if (make_copy(worker, pod, allocated, &copy) != ERR_OK) {
        return false;
    }
    before = worker->copy->spec.count;
    pod_spec_keep_numbers(&copy->spec, &worker->copy->spec);
    if (copy->spec.count < before ||
        (copy->spec.count > before && make_room(worker, before, copy->spec.count) != ERR_OK)) {
        unref_copy(copy);
        return false;
    }
    is_refresh_needed = volumes_show_change(&copy->doc, &worker->copy->doc);
    unref_copy(worker->copy);
    worker->copy = copy;
    renew_probers(worker);
    if (is_refresh_needed) {
        pod_worker_refresh(worker);
    }
    return true;
}

void pod_worker_update(struct pod_worker *worker, const struct doc *pod)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = POD_WORKER_DOC_MAX};
    const struct doc merged =
        pod_worker_keep_ephemeral(worker, &(struct tree){.arena = &arena}, pod);

    if (pod_worker_is_ahead(worker, pod)) {
        pod_worker_vanish(worker);
        return;
    }
    worker->is_forgetting |= worker->may_be_undeleted;
    pod_worker_delay_report(worker, pod);
    /* After a failure, what is known goes on to be true. */
    if (pod_worker_replace_copy(worker, &merged, tree_at(&worker->copy->doc, "spec")) &&
        worker->is_started) {
        pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_TICK});
    }
}

void pod_worker_vanish(struct pod_worker *worker)
{
    pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_VANISHED});
}

void pod_worker_shut_down(struct pod_worker *worker, uint64_t grace_ms)
{
    pod_worker_step(worker, &(struct pod_input){.kind = POD_INPUT_SHUTDOWN, .grace_ms = grace_ms});
}

void pod_worker_exited(struct pod_worker *worker, const struct runtime_status *status)
{
    struct pod_input input = input_of(worker, status, POD_INPUT_EXITED);

    input.hold_ms = EXIT_SHOWN_MS;
    if (input.kind == POD_INPUT_EXITED && worker->is_started &&
        strcmp(worker->life.containers[input.container].id, status->id) == 0) {
        pod_worker_step(worker, &input);
    }
}

const char *pod_worker_uid(const struct pod_worker *worker)
{
    return worker->uid;
}

const struct pod_life *pod_worker_life(const struct pod_worker *worker)
{
    return &worker->life;
}

const char *pod_worker_netns(const struct pod_worker *worker)
{
    return worker->netns;
}

const struct pod_spec *pod_worker_spec(const struct pod_worker *worker)
{
    return &worker->copy->spec;
}
