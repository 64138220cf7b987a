/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_worker_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/c_string.h"
#include "agent/container_config.h"
#include "agent/devices/device_manager.h"
#include "agent/huge_pages/huge_pages.h"
#include "agent/network/service_feed.h"
#include "agent/pod/oom_score.h"
#include "agent/pod_output.h"
#include "agent/refused_field.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/tree.h"

/* -- Creating ---------------------------------------------------------------------------------- */

/* `error` may be NULL, which means success. */
static struct error hide_secrets(const struct pod_call *call, const struct error *error)
{
    if (error == NULL) {
        return (struct error){.code = ERR_OK};
    }
    return call->worker != NULL ? secret_mask_apply(&call->worker->secret_mask, error) : *error;
}

static void fail_create(struct pod_call *call, const struct error *error, const char *reason)
{
    const struct error shown = hide_secrets(call, error);
    struct pod_worker *worker = call->worker;

    call->is_done = true;
    if (worker == NULL) {
        pod_worker_end_call(call);
        return;
    }
    pod_worker_fail_later(worker, POD_INPUT_CREATED, call->container, &shown, reason);
}

static void on_created(
    void *data, const struct error *error, const char *id, const struct process_user *user)
{
    struct pod_call *call = data;
    const struct error shown = hide_secrets(call, error);
    struct pod_input input = {.kind = POD_INPUT_CREATED,
        .container = call->container,
        .err = shown.code,
        .text = shown.code != ERR_OK ? shown.text : NULL,
        .reason = "CreateContainerError",
        .id = id,
        .user = user};

    if (call->worker != NULL && input.err == ERR_OK && pod_worker_hold_container(call, &input)) {
        return;
    }
    if (call->worker != NULL) {
        pod_worker_step(call->worker, &input);
    }
    pod_worker_end_call(call);
}

/* Make the folder of the container's output. */
static enum err make_folders(struct pod_worker *worker, const char *output)
{
    size_t begin = strlen(worker->shared.data_dir) + 1;
    char path[POD_FILES_PATH_MAX];

    for (size_t i = begin; output[i] != '\0'; i++) {
        enum err err;
        if (output[i] != '/') {
            continue;
        }
        snprintf(path, sizeof path, "%.*s", (int)i, output);
        err = env_dir_make(worker->shared.env, path);
        if (err != ERR_OK && err != ERR_EXISTS) {
            return err;
        }
    }
    return ERR_OK;
}

/* An ephemeral container may be there for one of the others, whose processes it sees then. */
static enum err find_target(const struct pod_call *call, const char **out_id, struct error *error)
{
    const struct pod_spec *spec = &call->copy->spec;
    const struct pod_spec_container *container = &spec->containers[call->container];
    struct bytes name = tree_text(container->doc, "targetContainerName");
    int target = pod_spec_find(spec, name);
    const struct pod_life_container *life;

    *out_id = NULL;
    if (!container->is_ephemeral || name.size == 0) {
        return ERR_OK;
    }
    life = target < 0 ? NULL : &call->worker->life.containers[target];
    if (life == NULL || life->stage < CONTAINER_RUNNING || life->stage > CONTAINER_TERMINATING) {
        return error_set(
            error, ERR_NOT_FOUND, "target container %.*s is not running", TEXT_OF(name));
    }
    *out_id = life->id;
    return ERR_OK;
}

/* The images that are volumes were pulled before the container's own. */
static enum err add_images(struct pod_call *call, struct runtime_container *container)
{
    const struct pod_spec *spec = &call->copy->spec;
    const struct doc *list = tree_at(spec->containers[call->container].doc, "volumeMounts");
    struct runtime_mount *mounts =
        arena_alloc_array(&call->arena, container->mounts_count + 1, sizeof *mounts);

    if (mounts == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < container->mounts_count; i++) {
        uint32_t volume = i < tree_count(list)
                              ? pod_spec_find_image(spec, tree_text(&list->elements[i], "name"))
                              : 0;

        mounts[i] = container->mounts[i];
        if (volume != 0) {
            mounts[i].image_id = call->worker->life.images[volume - 1].image_id;
        }
    }
    container->mounts = mounts;
    return ERR_OK;
}

/* What the spec says of the container, with the devices and huge pages that it has on this node. */
static enum err fill_container(
    struct pod_call *call, struct runtime_container *container, struct error *error)
{
    const struct pod_worker_shared *shared = &call->worker->shared;
    const struct pod_spec *spec = &call->copy->spec;
    const struct doc *doc = spec->containers[call->container].doc;
    enum err err = refused_field_find(
        spec, call->container, shared->host != NULL && shared->host->has_selinux, error);

    if (err == ERR_OK) {
        err = container_config_fill(
            spec, call->container, call->env, call->env_count, &call->arena, container, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    container->huge_pages = huge_pages_limits(shared->host, tree_at(spec->pod, "spec"), doc);
    return device_manager_edits(
        shared->devices, call->worker->uid, doc, &call->arena, &container->device_edits, error);
}

static void on_mounts(
    void *data, const struct error *error, const struct runtime_mount *mounts, size_t mounts_count)
{
    struct pod_call *call = data;
    struct pod_worker *worker = call->worker;
    const struct pod_spec *spec = &call->copy->spec;
    struct runtime_container container;
    struct error failure = {0};
    char output[POD_FILES_PATH_MAX];
    enum err err;

    if (worker == NULL || (error != NULL && error->code != ERR_OK)) {
        fail_create(call, error, "CreateContainerConfigError");
        return;
    }
    err = fill_container(call, &container, &failure);
    if (err == ERR_OK) {
        err = find_target(call, &container.target_id, &failure);
    }
    if (err == ERR_OK) {
        container.attempt = worker->life.containers[call->container].attempt;
        err = pod_files_output(worker->shared.data_dir, spec,
            spec->containers[call->container].name, container.attempt, output);
        if (err == ERR_OK) {
            err = make_folders(worker, output);
        }
        if (err != ERR_OK) {
            error_set(
                &failure, err, "cannot create the container log directory: %s", err_text(err));
        }
    }
    if (err == ERR_OK) {
        container.mounts = mounts;
        container.mounts_count = mounts_count;
        err = add_images(call, &container);
        if (err != ERR_OK) {
            error_set(&failure, err, "cannot prepare the mounts: %s", err_text(err));
        }
    }
    if (err != ERR_OK) {
        fail_create(call, &failure, "CreateContainerError");
        return;
    }
    container.image_id = worker->life.containers[call->container].image_id;
    container.log_path = output;
    container.oom_score_adj = oom_score_of(
        spec, call->container, worker->shared.host == NULL ? 0 : worker->shared.host->memory);
    worker->shared.runtime->ops->container_create(
        worker->shared.runtime, &container, on_created, call);
}

static bool is_same(const struct container_env_ref *one, const struct container_env_ref *other)
{
    return one->is_secret == other->is_secret && bytes_are_equal(one->name, other->name) &&
           bytes_are_equal(one->volume, other->volume);
}

static const struct doc *find_ref(void *data, const struct container_env_ref *ref)
{
    const struct pod_call *call = data;

    for (uint32_t i = 0; i < call->refs_count; i++) {
        if (is_same(&call->refs[i], ref)) {
            return call->found[i];
        }
    }
    return NULL;
}

static bool next_service(void *data, uint32_t *cursor, const struct doc **out_service)
{
    const struct pod_call *call = data;
    const struct service_feed *feed = call->worker->shared.feed;
    struct bytes key;

    return feed != NULL && reflector_next(service_feed_services(feed), cursor, &key, out_service);
}

static void find_mounts(struct pod_call *call)
{
    const struct doc *doc = call->copy->spec.containers[call->container].doc;
    struct volumes *volumes;

    if (call->worker == NULL) {
        pod_worker_end_call(call);
        return;
    }
    volumes = call->worker->shared.volumes;
    volumes->ops->mounts(volumes, &call->copy->doc, doc, call->env, on_mounts, call);
}

/* mounts() fails if a volume that the container needs is missing. */
static void on_prepared_again(void *data, const struct error *error, uint64_t refresh_at_ms)
{
    struct pod_call *call = data;

    (void)refresh_at_ms;
    if (call->worker != NULL && error != NULL && error->code != ERR_OK) {
        pod_worker_tell(call->worker, true, "FailedMount", error->text);
    }
    find_mounts(call);
}

/* Whether the volumes were filled for this container, among others, and not for one before it. */
static bool is_first(const struct pod_worker *worker)
{
    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        const struct pod_life_container *container = &worker->life.containers[i];
        if (container->end.is_set || container->last.is_set) {
            return false;
        }
    }
    return true;
}

/* All objects are there: the environment, then the mounts. */
static void make_env(struct pod_call *call)
{
    struct pod_worker *worker = call->worker;
    const struct doc *doc = call->copy->spec.containers[call->container].doc;
    struct container_env_source source = {.pod = &call->copy->doc,
        .pod_address = worker->life.address,
        .pod_address6 = worker->life.address6,
        .host_address = worker->shared.host_address,
        .host_address6 = worker->shared.host_address6,
        .host = worker->shared.host,
        .find = find_ref,
        .next_service = next_service,
        .data = call};
    struct error error = {0};

    if (container_env_make(doc, &source, &call->arena, &call->env, &call->env_count, &error) !=
        ERR_OK) {
        fail_create(call, &error, "CreateContainerConfigError");
        return;
    }
    for (uint32_t i = 0; i < call->refs_count; i++) {
        if (call->refs[i].is_secret) {
            secret_mask_add(&worker->secret_mask, call->found[i], doc, call->env, call->env_count);
        }
    }
    if (call->copy->spec.containers[call->container].is_ephemeral &&
        (tree_at(doc, "volumeMounts") != NULL || tree_at(doc, "volumeDevices") != NULL)) {
        /* It may be the first container to use a volume. */
        worker->shared.volumes->ops->prepare(
            worker->shared.volumes, &call->copy->doc, on_prepared_again, call);
    } else if (is_first(worker)) {
        find_mounts(call);
    } else {
        pod_worker_renew_for(call, find_mounts);
    }
}

static void fetch_next(struct pod_call *call);

/* `doc` is NULL if the object does not exist. */
static void take_object(struct pod_call *call, const struct doc *doc)
{
    struct doc *copy = arena_alloc(&call->arena, sizeof *copy);

    if (doc != NULL && copy != NULL && doc_copy(doc, &call->arena, copy) == ERR_OK) {
        call->found[call->refs_done] = copy;
    }
    call->refs_done++;
}

static bool take_cached(struct pod_call *call)
{
    const struct container_env_ref *ref = &call->refs[call->refs_done];
    const struct doc *doc;

    if (call->refs_done == call->refs_count || ref->volume.size > 0 ||
        !env_cache_get(&call->worker->env_cache, ref, &doc)) {
        return false;
    }
    take_object(call, doc);
    return true;
}

static void on_fetched(void *data, const struct error *error, const struct doc *doc)
{
    struct pod_call *call = data;
    const struct container_env_ref *ref = &call->refs[call->refs_done];
    const struct doc *found = error->code == ERR_OK ? doc : NULL;

    if (call->worker == NULL) {
        pod_worker_end_call(call);
        return;
    }
    if (error->code == ERR_OK || error->code == ERR_NOT_FOUND) {
        if (ref->volume.size == 0) {
            env_cache_set(&call->worker->env_cache, ref, found);
        }
        take_object(call, found);
    } else if (error->code == ERR_FORBIDDEN || !take_cached(call)) {
        fail_create(call, error, "CreateContainerConfigError");
        return;
    } else {
        while (take_cached(call)) { /* Each further request would time out too. */
        }
    }
    fetch_next(call);
}

static void fetch_object(
    struct pod_call *call, const struct container_env_ref *ref, volumes_answer_fn on_answered)
{
    const struct volumes_source *source = &call->worker->shared.volumes->source;
    const struct volumes_ask ask = {.kind = ref->is_secret ? VOLUMES_SECRET : VOLUMES_CONFIG_MAP,
        .namespace = c_string_of(&call->arena, call->copy->spec.namespace),
        .name = c_string_of(&call->arena, ref->name)};

    source->fetch(source->data, &ask, on_answered, call);
}

static void on_text_read(void *data, const struct error *error, struct bytes text)
{
    struct doc doc = doc_string(text);

    on_fetched(data, error, &doc);
}

static void fetch_next(struct pod_call *call)
{
    const struct container_env_ref *ref = &call->refs[call->refs_done];
    struct volumes *volumes = call->worker->shared.volumes;

    if (call->refs_done == call->refs_count) {
        make_env(call);
        return;
    }
    if (ref->volume.size > 0) {
        volumes->ops->read(volumes, &call->copy->doc, ref->volume, ref->name, on_text_read, call);
        return;
    }
    fetch_object(call, ref, on_fetched);
}

static void count_ref(void *data, const struct container_env_ref *ref)
{
    (void)ref;
    ++*(uint32_t *)data;
}

static void add_ref(void *data, const struct container_env_ref *ref)
{
    struct pod_call *call = data;

    for (uint32_t i = 0; i < call->refs_count; i++) {
        if (is_same(&call->refs[i], ref)) {
            return;
        }
    }
    call->refs[call->refs_count++] = *ref;
}

static void on_devices_ready(void *data, const struct error *error)
{
    struct pod_call *call = data;

    if (call->worker == NULL || error->code != ERR_OK) {
        fail_create(call, error, "CreateContainerConfigError");
    } else {
        fetch_next(call);
    }
}

/* Begin a call with the objects that the container's variables refer to; NULL without memory. */
static struct pod_call *begin_with_refs(
    struct pod_worker *worker, enum pod_order_kind kind, uint32_t container)
{
    const struct doc *doc = worker->copy->spec.containers[container].doc;
    struct pod_call *call = pod_worker_begin_call(worker, kind, container);
    uint32_t count = 0;

    container_env_refs(doc, count_ref, &count);
    if (call != NULL) {
        call->refs = arena_alloc_array(&call->arena, (size_t)count + 1, sizeof *call->refs);
        call->found = arena_alloc_array(&call->arena, (size_t)count + 1, sizeof *call->found);
    }
    if (call == NULL || call->refs == NULL || call->found == NULL) {
        pod_worker_end_call(call);
        return NULL;
    }
    memset(call->found, 0, ((size_t)count + 1) * sizeof *call->found);
    container_env_refs(doc, add_ref, call);
    return call;
}

static void cache_next(struct pod_call *call);

static void on_fetched_for_cache(void *data, const struct error *error, const struct doc *doc)
{
    struct pod_call *call = data;

    if (call->worker != NULL && (error->code == ERR_OK || error->code == ERR_NOT_FOUND)) {
        env_cache_set(&call->worker->env_cache, &call->refs[call->refs_done],
            error->code == ERR_OK ? doc : NULL);
    }
    call->refs_done++;
    cache_next(call);
}

static void cache_next(struct pod_call *call)
{
    for (; call->worker != NULL && call->refs_done < call->refs_count; call->refs_done++) {
        if (call->refs[call->refs_done].volume.size == 0) {
            fetch_object(call, &call->refs[call->refs_done], on_fetched_for_cache);
            return;
        }
    }
    pod_worker_end_call(call);
}

void pod_worker_fill_env_cache(struct pod_worker *worker)
{
    for (uint32_t i = 0; i < worker->copy->spec.count; i++) {
        bool is_needed = worker->life.containers[i].stage == CONTAINER_RUNNING &&
                         c_string_check(worker->copy->spec.containers[i].doc, NULL, NULL) == ERR_OK;
        struct pod_call *call = is_needed ? begin_with_refs(worker, POD_ORDERS, i) : NULL;

        if (call != NULL) {
            cache_next(call);
        }
    }
}

void pod_worker_create_container(struct pod_worker *worker, uint32_t container)
{
    const struct doc *doc = worker->copy->spec.containers[container].doc;
    struct pod_call *call = begin_with_refs(worker, POD_ORDER_CREATE, container);
    struct error error = {.code = ERR_NO_MEMORY, .text = "out of memory"};

    worker->life.containers[container].size = pod_size_read(tree_at(doc, "resources"));
    worker->life.containers[container].pod_level =
        pod_size_read(tree_at(&worker->copy->doc, "spec.resources"));
    if (call == NULL) {
        pod_worker_fail_later(worker, POD_INPUT_CREATED, container, &error, "CreateContainerError");
        return;
    }
    if (c_string_check(doc, NULL, &error) != ERR_OK) {
        fail_create(call, &error, "CreateContainerConfigError");
    } else if (!device_manager_has(worker->shared.devices, worker->uid)) {
        fetch_next(call);
    } else if (device_manager_pre_start(
                   worker->shared.devices, worker->uid, doc, on_devices_ready, call) != ERR_OK) {
        pod_worker_end_call(call);
        pod_worker_fail_later(worker, POD_INPUT_CREATED, container, &error, "CreateContainerError");
    }
}

/* -- Starting and ending ----------------------------------------------------------------------- */

static void on_started(void *data, const struct error *error)
{
    const struct error shown = hide_secrets(data, error);

    pod_worker_answer(data, POD_INPUT_STARTED, &shown, "RunContainerError");
}

void pod_worker_start_container(struct pod_worker *worker, uint32_t container)
{
    struct pod_call *call = pod_worker_begin_call(worker, POD_ORDER_START, container);
    struct error error = {.code = ERR_NO_MEMORY, .text = "out of memory"};

    if (call == NULL) {
        pod_worker_fail_later(worker, POD_INPUT_STARTED, container, &error, "RunContainerError");
        return;
    }
    worker->shared.runtime->ops->container_start(
        worker->shared.runtime, worker->life.containers[container].id, on_started, call);
}

static void on_done(void *data, const struct error *error)
{
    struct pod_call *call = data;

    if (error != NULL && error->code != ERR_OK && error->code != ERR_NOT_FOUND &&
        call->worker != NULL) {
        trace(TRACE_WARNING, "agent", "container operation failed in pod %s: %s", call->worker->uid,
            error->text);
    }
    pod_worker_end_call(call);
}

void pod_worker_kill_container(struct pod_worker *worker, uint32_t container, int signal)
{
    struct pod_call *call = pod_worker_begin_call(worker, POD_ORDER_KILL, container);

    if (call != NULL) { /* Else it is killed again later. */
        worker->shared.runtime->ops->container_kill(
            worker->shared.runtime, worker->life.containers[container].id, signal, on_done, call);
    }
}

void pod_worker_remove_container(struct pod_worker *worker, uint32_t container, struct bytes id)
{
    struct pod_call *call = pod_worker_begin_call(worker, POD_ORDER_REMOVE, container);
    const char *text = call == NULL ? NULL : c_string_of(&call->arena, id);

    pod_output_trim(worker->shared.env, worker->shared.data_dir, &worker->copy->spec, container,
        worker->life.containers[container].attempt);
    if (text == NULL) { /* It goes with its pod. */
        pod_worker_end_call(call);
        return;
    }
    worker->shared.runtime->ops->container_remove(worker->shared.runtime, text, on_done, call);
}
