/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/stream_target.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/tree.h"

static bool is_running(const struct pod_life_container *container)
{
    return container->stage >= CONTAINER_RUNNING && container->stage <= CONTAINER_TERMINATING;
}

/* Of a pod that had ended when the agent first saw it only the status is known. */
static uint32_t attempt_of_status(const struct pod_spec *spec, struct bytes name)
{
    static const char *const lists[] = {"status.containerStatuses", "status.initContainerStatuses",
        "status.ephemeralContainerStatuses"};

    for (size_t k = 0; k < sizeof lists / sizeof lists[0]; k++) {
        const struct doc *list = tree_at(spec->pod, lists[k]);
        for (uint32_t i = 0; i < tree_count(list); i++) {
            if (bytes_are_equal(tree_text(&list->elements[i], "name"), name)) {
                return (uint32_t)tree_int(&list->elements[i], "restartCount");
            }
        }
    }
    return 0;
}

static enum err find_previous(const struct pod_spec *spec, const struct pod_life *life, uint32_t i,
    uint32_t *out_attempt, struct error *error)
{
    const struct pod_life_container *container = &life->containers[i];
    bool is_shown = container->stage == CONTAINER_EXITED || life->stage > POD_RUNNING;

    if (container->end.is_set && !is_shown && !is_running(container)) {
        *out_attempt = container->attempt; /* It waits for its next attempt. */
        return ERR_OK;
    }
    if (!container->last.is_set || container->attempt == 0) {
        return error_set(error, ERR_INVALID,
            "previous terminated container \"%.*s\" in pod \"%.*s\" not found",
            TEXT_OF(spec->containers[i].name), TEXT_OF(spec->name));
    }
    *out_attempt = container->attempt - 1;
    return ERR_OK;
}

/* In the words of the kubelet's server. */
static const char *why_it_waits(
    const struct pod_spec *spec, const struct pod_life *life, uint32_t i)
{
    const char *reason = life->containers[i].waiting_reason;

    if (reason == NULL) {
        return pod_life_is_initialized(life, spec) ? "ContainerCreating" : "PodInitializing";
    }
    return strcmp(reason, "ErrImagePull") == 0       ? "image can't be pulled"
           : strcmp(reason, "ImagePullBackOff") == 0 ? "trying and failing to pull image"
                                                     : reason;
}

/* Which attempt's output is wanted. */
static enum err find_attempt(const struct pod_spec *spec, const struct pod_life *life, uint32_t i,
    uint32_t *out_attempt, struct error *error)
{
    const struct pod_life_container *container = &life->containers[i];

    if (life->was_over) {
        *out_attempt = attempt_of_status(spec, spec->containers[i].name);
        return ERR_OK;
    }
    if (is_running(container) || container->end.is_set) {
        *out_attempt = container->attempt;
        return ERR_OK;
    }
    if (container->last.is_set && container->attempt > 0) {
        *out_attempt = container->attempt - 1;
        return ERR_OK;
    }
    return error_set(error, ERR_INVALID,
        "container \"%.*s\" in pod \"%.*s\" is waiting to start: %s",
        TEXT_OF(spec->containers[i].name), TEXT_OF(spec->name), why_it_waits(spec, life, i));
}

static enum err find_container(const struct pod_spec *spec, const struct pod_life *life,
    const char *data_dir, const struct node_request *request, struct stream_target *target,
    struct error *error)
{
    int i = pod_spec_find(spec, request->container);
    const struct pod_life_container *container;
    enum err err = ERR_OK;
    int size;

    if (i < 0) {
        return error_set(error, ERR_INVALID, "container %.*s is not valid for pod %.*s",
            TEXT_OF(request->container), TEXT_OF(spec->name));
    }
    container = &life->containers[i];
    target->has_stdin = tree_is_true(spec->containers[i].doc, "stdin");
    target->is_stdin_once = tree_is_true(spec->containers[i].doc, "stdinOnce");
    target->has_tty = tree_is_true(spec->containers[i].doc, "tty");
    if (is_running(container)) {
        snprintf(target->container_id, sizeof target->container_id, "%s", container->id);
    }
    if (request->kind != NODE_REQUEST_OUTPUT) {
        return is_running(container)
                   ? ERR_OK
                   : error_set(error, ERR_NOT_FOUND, "container not found (\"%.*s\")",
                         TEXT_OF(request->container));
    }
    err = request->is_previous ? find_previous(spec, life, (uint32_t)i, &target->attempt, error)
                               : find_attempt(spec, life, (uint32_t)i, &target->attempt, error);
    if (err != ERR_OK) {
        return err;
    }
    if (target->attempt != container->attempt) {
        target->container_id[0] = '\0'; /* It is another one's output. */
    }
    err = pod_files_folder(data_dir, spec, target->folder);
    size = (int)strlen(target->folder);
    if (err == ERR_OK &&
        snprintf(target->folder + size, sizeof target->folder - (size_t)size, "/%.*s",
            TEXT_OF(spec->containers[i].name)) >= (int)sizeof target->folder - size) {
        err = ERR_TOO_BIG;
    }
    return err == ERR_OK
               ? err
               : error_set(error, err, "cannot build the container log path: %s", err_text(err));
}

static bool is_address(const char *text, const struct ip *wanted)
{
    struct ip ip;

    return ip_read(bytes_of_string(text), &ip) && ip_compare(&ip, wanted) == 0;
}

enum err stream_target_find(const struct pod_spec *spec, const struct pod_life *life,
    const char *netns, const char *data_dir, const struct node_request *request,
    struct stream_target *out_target, struct error *error)
{
    struct stream_target target = {0};
    enum err err = ERR_OK;

    if (request->kind != NODE_REQUEST_FORWARD && request->kind != NODE_REQUEST_TUNNEL) {
        err = find_container(spec, life, data_dir, request, &target, error);
    } else if (life->stage != POD_RUNNING || (netns[0] == '\0' && !spec->is_host_network)) {
        err = error_set(error, ERR_NOT_FOUND, "pod not found (\"%.*s_%.*s\"): it is not running",
            TEXT_OF(spec->name), TEXT_OF(spec->namespace));
    } else if (request->kind == NODE_REQUEST_TUNNEL && !is_address(life->address, &request->ip) &&
               !is_address(life->address6, &request->ip)) {
        err = error_set(error, ERR_NOT_FOUND, "pod \"%.*s\" does not have this IP address",
            TEXT_OF(spec->name));
    } else {
        snprintf(target.netns, sizeof target.netns, "%s", netns);
    }
    if (err == ERR_OK) {
        *out_target = target;
    }
    return err;
}
