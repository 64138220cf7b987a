/* SPDX-License-Identifier: Apache-2.0 */
/* mounts(): the host paths of a container's volumeMounts and volumeDevices. */
#include "agent/volumes/volumes_host_impl.h"

#include <string.h>

#include "agent/c_string.h"
#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/buffer.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/tree.h"

/* $(NAME) becomes the variable's value, $$ a dollar; what is not set stays (Kubernetes' expansion
 * of variables, but for subPathExpr an unset or empty one is an error). */
static enum err expand(
    struct volumes_call *call, const char *text, const char *const *env, const char **out_text)
{
    AUTO(buffer_deinit) struct buffer buffer;
    enum err err = ERR_OK;

    buffer_init(&buffer, VOLUMES_PATH_MAX);
    for (const char *at = text; *at != '\0' && err == ERR_OK; at++) {
        const char *end = at[0] == '$' && at[1] == '(' ? strchr(at, ')') : NULL;
        const char *value = NULL;

        if (at[0] == '$' && at[1] == '$') {
            at++;
        } else if (end != NULL) {
            size_t size = (size_t)(end - at) - 2;

            for (size_t i = 0; env != NULL && env[i] != NULL; i++) {
                if (strncmp(env[i], at + 2, size) == 0 && env[i][size] == '=') {
                    value = env[i] + size + 1;
                }
            }
            if (value == NULL || value[0] == '\0') {
                return error_set(&call->error, ERR_INVALID,
                    "missing value for %.*s in subPathExpr \"%.200s\"", (int)size, at + 2, text);
            }
            err = buffer_append(&buffer, value, strlen(value));
            at = end;
            continue;
        }
        err = buffer_append(&buffer, at, 1);
    }
    *out_text = c_string_of(&call->arena, buffer_bytes(&buffer));
    return err != ERR_OK || *out_text == NULL
               ? error_set(&call->error, ERR_TOO_BIG,
                     "subPathExpr \"%.200s\" is too long after expansion", text)
               : ERR_OK;
}

static int propagation_of(const char *text)
{
    if (text == NULL) {
        return RUNTIME_MOUNT_PRIVATE;
    }
    if (strcmp(text, "HostToContainer") == 0) {
        return RUNTIME_MOUNT_SLAVE;
    }
    if (strcmp(text, "Bidirectional") == 0) {
        return RUNTIME_MOUNT_SHARED;
    }
    return RUNTIME_MOUNT_PRIVATE;
}

/* The API checks subPath and subPathExpr like this, but cannot know the values of variables. */
static enum err check_sub_path(const char *path, struct error *error)
{
    struct bytes rest = bytes_of_string(path), part;

    if (path[0] == '/') {
        return error_set(error, ERR_INVALID, "subPath \"%.200s\" is not relative", path);
    }
    while (text_next(&rest, '/', &part)) {
        if (text_is(part, "..")) {
            return error_set(error, ERR_INVALID, "subPath \"%.200s\" must not contain '..'", path);
        }
    }
    return ERR_OK;
}

static enum err plan_sub_path(
    struct volumes_call *call, const struct doc *mount, size_t place, const char *const *env)
{
    struct volumes_mount *wanted = &call->wanted[place];
    const char *container = volume_text(&call->container, "name", &call->arena);
    const char *expression = volume_text(mount, "subPathExpr", &call->arena);
    enum err err = ERR_OK;

    wanted->sub_path = volume_text(mount, "subPath", &call->arena);
    if (expression != NULL && expression[0] != '\0') {
        err = expand(call, expression, env, &wanted->sub_path);
    }
    if (err != ERR_OK || wanted->sub_path == NULL || wanted->sub_path[0] == '\0') {
        wanted->sub_path = "";
        return err;
    }
    TRY(check_sub_path(wanted->sub_path, &call->error));
    if (container == NULL || strchr(container, '/') != NULL) {
        return error_set(&call->error, ERR_INVALID, "the container has no valid name");
    }
    wanted->bind = (const char *)text_format(
        &call->arena, "%s/..paths/%s-%zu", volumes_host_pod_dir(call), container, place)
                       .base;
    return wanted->bind == NULL ? error_set(&call->error, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

/* What is read-only with all that is mounted below (Kubernetes, "Recursive read-only mounts"). */
static int depth_of(const char *wish)
{
    if (wish == NULL) {
        return RUNTIME_MOUNT_FLAT;
    }
    if (strcmp(wish, "Enabled") == 0) {
        return RUNTIME_MOUNT_DEEP;
    }
    if (strcmp(wish, "IfPossible") == 0) {
        return RUNTIME_MOUNT_DEEP_IF_POSSIBLE;
    }
    return RUNTIME_MOUNT_FLAT;
}

static void plan_csi_target(struct volumes_call *call, struct volumes_mount *wanted)
{
    const struct volumes_driven *driven =
        volumes_host_find_driven(call->host, call->pod_uid, wanted->volume);

    if (driven != NULL && !driven->is_local) {
        wanted->csi_target =
            csi_target_path(CSI_ROOT, call->pod_uid, driven->csi_name, &call->arena);
        wanted->mount_flags = driven->mount_flags;
    }
}

static enum err plan_mount(
    struct volumes_call *call, const struct doc *mount, size_t place, const char *const *env)
{
    struct volumes_mount *wanted = &call->wanted[place];
    const char *target = volume_text(mount, "mountPath", &call->arena);
    const struct doc *is_read_only = doc_lookup(mount, "readOnly");
    const struct doc *volume;
    struct volume_plan plan;
    struct error cause;
    enum err err;

    *wanted = (struct volumes_mount){.volume = volume_text(mount, "name", &call->arena)};
    volume = wanted->volume == NULL ? NULL : volumes_host_find_volume(&call->pod, wanted->volume);
    if (volume == NULL || target == NULL) {
        return error_set(&call->error, ERR_NOT_FOUND, "cannot find volume \"%s\" to mount",
            wanted->volume == NULL ? "" : wanted->volume);
    }
    if (volume_plan_make(&call->pod, volume, &call->arena, &plan, &cause) != ERR_OK) {
        return error_set(
            &call->error, cause.code, "volume \"%.63s\": %.400s", wanted->volume, cause.text);
    }
    if (target[0] != '/') { /* The kubelet takes it as relative to the root. */
        target = (const char *)text_format(&call->arena, "/%s", target).base;
    }
    if (target == NULL) {
        return error_set(&call->error, ERR_NO_MEMORY, "out of memory");
    }
    wanted->has_files = plan.type == VOLUME_FILES;
    wanted->is_host_path = plan.type == VOLUME_HOST_PATH;
    wanted->is_persistent = plan.type == VOLUME_CLAIM || plan.type == VOLUME_SHARE;
    wanted->source = plan.type == VOLUME_HOST_PATH
                         ? plan.host_path
                         : volumes_host_join(call, volumes_host_pod_dir(call), plan.name);
    call->mounts[place] = (struct runtime_mount){
        .source = wanted->source,
        .target = target,
        .is_read_only =
            plan.type == VOLUME_FILES || plan.is_read_only ||
            (is_read_only != NULL && is_read_only->type == DOC_BOOL && is_read_only->boolean),
    };
    call->mounts[place].read_only_depth =
        depth_of(volume_text(mount, "recursiveReadOnly", &call->arena));
    call->mounts[place].propagation =
        propagation_of(volume_text(mount, "mountPropagation", &call->arena));
    plan_csi_target(call, wanted);
    err = plan_sub_path(call, mount, place, env);
    if (err == ERR_OK && (wanted->is_host_path || wanted->is_persistent)) {
        volumes_host_add_key(call, volumes_host_pod_key(call, "paths:"));
    }
    if (plan.type == VOLUME_IMAGE) { /* Who has the image finds the path in it. */
        call->mounts[place].source = wanted->sub_path;
        wanted->source = NULL;
        wanted->sub_path = "";
    }
    return err;
}

/* A block device: prepare() has made its node at the volume's place. */
static enum err plan_device(struct volumes_call *call, const struct doc *device, size_t place)
{
    const char *name = volume_text(device, "name", &call->arena);
    const char *target = volume_text(device, "devicePath", &call->arena);
    const struct doc *volume = name == NULL ? NULL : volumes_host_find_volume(&call->pod, name);
    struct volume_plan plan;
    struct error cause;

    if (volume == NULL || target == NULL) {
        return error_set(&call->error, ERR_NOT_FOUND,
            "cannot find volume \"%s\" to map into the "
            "container",
            name == NULL ? "" : name);
    }
    if (volume_plan_make(&call->pod, volume, &call->arena, &plan, &cause) != ERR_OK) {
        return error_set(&call->error, cause.code, "volume \"%.63s\": %.400s", name, cause.text);
    }
    call->wanted[place] = (struct volumes_mount){.volume = name, .sub_path = ""};
    call->mounts[place] = (struct runtime_mount){
        .source = volumes_host_join(call, volumes_host_pod_dir(call), plan.name),
        .target = target,
        .is_read_only = plan.is_read_only,
        .is_device = true};
    return ERR_OK;
}

enum err volumes_host_plan_mounts(struct volumes_call *call, const char *const *env)
{
    const struct doc *list = doc_lookup(&call->container, "volumeMounts");
    const struct doc *devices = doc_lookup(&call->container, "volumeDevices");
    size_t mounts_count = tree_count(list);
    size_t count = mounts_count + tree_count(devices);
    enum err err = ERR_OK;

    TRY(c_string_check(&call->container, NULL, &call->error));
    if (count > VOLUMES_MOUNTS_MAX) {
        return error_set(&call->error, ERR_TOO_MANY, "too many mounts: %zu, the limit is %d", count,
            VOLUMES_MOUNTS_MAX);
    }
    call->mounts = arena_alloc_array(&call->arena, count + 1, sizeof *call->mounts);
    call->wanted = arena_alloc_array(&call->arena, count + 1, sizeof *call->wanted);
    if (call->mounts == NULL || call->wanted == NULL) {
        return error_set(&call->error, ERR_NO_MEMORY, "out of memory for %zu mounts", count);
    }
    for (size_t i = 0; i < count && err == ERR_OK; i++) {
        err = i < mounts_count ? plan_mount(call, &list->elements[i], i, env)
                               : plan_device(call, &devices->elements[i - mounts_count], i);
        call->mounts_count = i + 1;
    }
    return err;
}

/* Skip slashes and "." components. */
static const char *next_component(const char *path)
{
    while (path[0] == '/' || (path[0] == '.' && (path[1] == '/' || path[1] == '\0'))) {
        path++;
    }
    return path;
}

/* `inner` relative to `outer`, or "" if it is not below it. */
static const char *path_below(const char *outer, const char *inner)
{
    outer = next_component(outer);
    inner = next_component(inner);
    while (outer[0] != '\0') {
        size_t size = strcspn(outer, "/");

        if (strcspn(inner, "/") != size || memcmp(outer, inner, size) != 0) {
            return "";
        }
        outer = next_component(outer + size);
        inner = next_component(inner + size);
    }
    return strncmp(inner, "../", 3) == 0 ? "" : inner;
}

/* The runtime cannot create mount points in `outer`, which is read-only in the container. */
static enum err create_mount_points(struct volumes_call *call, const struct runtime_mount *outer)
{
    for (size_t i = 0; i < call->mounts_count; i++) {
        const struct runtime_mount *inner = &call->mounts[i];
        const char *below = path_below(outer->target, inner->target);
        bool may_be_file = call->wanted[i].is_host_path || call->wanted[i].sub_path[0] != '\0';
        enum err err;

        if (below[0] == '\0' || inner->is_device) {
            continue;
        }
        err = volume_disk_mount_point(
            outer->source, below, may_be_file ? inner->source : NULL, &call->error);
        if (err != ERR_OK) {
            error_prefix(&call->error, "cannot create the mount point %.200s", inner->target);
            return err;
        }
    }
    return ERR_OK;
}

/* This also waits for a file system that hangs, which would otherwise block a worker of the
 * container runtime. */
static bool is_prepared(struct volumes_call *call, const struct volumes_mount *wanted)
{
    const char *path =
        wanted->has_files ? volumes_host_join(call, wanted->source, "..data") : wanted->source;
    bool exists = path != NULL && folder_has(path);

    return wanted->is_persistent ? volume_disk_is_mount(wanted->source)
                                 : exists || wanted->is_host_path;
}

/* A key is taken from the current version, because a mount point may have replaced its link. */
static const char *sub_path_of(struct volumes_call *call, const struct volumes_mount *wanted)
{
    const char *key = wanted->has_files && wanted->sub_path[0] != '/' &&
                              next_component(wanted->sub_path)[0] != '\0'
                          ? volumes_host_join(call, "..data", wanted->sub_path)
                          : NULL;
    const char *path = key != NULL ? volumes_host_join(call, wanted->source, key) : NULL;

    return path != NULL && folder_has(path) ? key : wanted->sub_path;
}

/* Runs on the common worker, and then on the pod's own for the volumes that may hang. */
enum err volumes_host_run_mounts(struct volumes_call *call)
{
    const char *paths = NULL;
    enum err err = ERR_OK;

    for (size_t i = 0; i < call->mounts_count && err == ERR_OK; i++) {
        const struct volumes_mount *wanted = &call->wanted[i];

        if (wanted->source == NULL ||
            (wanted->is_host_path || wanted->is_persistent) != (call->key != NULL)) {
            continue;
        }
        if (wanted->csi_target != NULL && volume_mount_follow(wanted->source, wanted->csi_target,
                                              wanted->mount_flags, &call->error) != ERR_OK) {
            return call->error.code;
        }
        if (!is_prepared(call, wanted)) {
            return error_set(
                &call->error, ERR_NOT_FOUND, "volume \"%s\" is not mounted", wanted->volume);
        }
        if (wanted->sub_path[0] == '\0') {
            continue;
        }
        if (paths == NULL) {
            paths = volumes_host_join(call, volumes_host_pod_dir(call), "..paths");
            err = paths == NULL ? error_set(&call->error, ERR_NO_MEMORY, "out of memory")
                                : volume_disk_folder(paths, 0750, VOLUME_NO_GROUP, &call->error);
        }
        if (err == ERR_OK) {
            err = volume_disk_sub_path(
                wanted->source, sub_path_of(call, wanted), wanted->bind, &call->error);
        }
        if (err == ERR_OK) {
            call->mounts[i].source = wanted->bind;
        } else {
            error_prefix(&call->error, "failed to prepare subPath for volumeMount \"%.63s\"",
                wanted->volume);
        }
    }
    TRY(err);
    for (size_t i = 0; i < call->mounts_count; i++) {
        if (call->wanted[i].has_files && call->keys_next == call->keys_count) {
            TRY(create_mount_points(call, &call->mounts[i]));
        }
    }
    return ERR_OK;
}
