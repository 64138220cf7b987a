/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volumes_host_impl.h"

#include <string.h>

#include "agent/c_string.h"
#include "agent/host/disk_use_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/restore/lost_volume.h"
#include "agent/volumes/csi_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "agent/volumes/volume_gauge_linux.h"
#include "agent/volumes/volume_mount_linux.h"
#include "agent/volumes/volume_users_linux.h"
#include "base/auto.h"
#include "base/buffer.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/storage/attachment_name.h"
#include "schema/tree.h"

#define EMPTY_MODE 0777
#define MEMORY_MODE 01777 /* The default of tmpfs, which the kubelet keeps. */
#define SECRETS_SIZE_MAX (16u << 20)
#define LISTED_MAX 65536

static const char *join(struct volumes_call *call, const char *a, const char *b)
{
    return (const char *)text_format(&call->arena, "%s/%s", a, b).base;
}

static const char *pod_dir(struct volumes_call *call)
{
    return join(call, call->host->dir, call->pod_uid);
}

/* -- prepare() --------------------------------------------------------------------------------- */

static int64_t group_of(const struct doc *pod)
{
    const struct doc *group = doc_lookup(pod, "spec.securityContext.fsGroup");

    return group != NULL && group->type == DOC_INT ? group->integer : VOLUME_NO_GROUP;
}

static enum err write_files(struct volumes_call *call, const struct volume_plan *plan,
    const char *path, struct error *error)
{
    struct volume_file *files = NULL;
    size_t count = 0;
    enum err err = volume_plan_files(&call->pod, plan, &call->arena, &files, &count, error);

    if (err == ERR_OK) {
        err = plan->is_secret
                  ? volume_disk_memory(
                        path, SECRETS_SIZE_MAX, plan->root_mode, group_of(&call->pod), error)
                  : volume_disk_folder(path, plan->root_mode, group_of(&call->pod), error);
    }
    return err == ERR_OK ? volume_disk_files(path, files, count, group_of(&call->pod), error) : err;
}

/* Nobody can mount a device, or open a folder as one. */
static enum err check_use(struct volumes_call *call, const struct volume_plan *plan,
    const struct doc *source, struct error *error)
{
    bool is_device = volume_is_device(source);
    const char *wrong = is_device ? "volumeMounts" : "volumeDevices";

    return volume_plan_is_used(&call->pod, bytes_of_string(plan->name), wrong)
               ? error_set(error, ERR_INVALID,
                     "volume %s has volumeMode %s, but is specified in %s", plan->name,
                     is_device ? "Block" : "Filesystem", wrong)
               : ERR_OK;
}

static enum err mount_persistent(struct volumes_call *call, const struct volume_plan *plan,
    const char *path, struct error *error)
{
    static const struct volume_part none;
    const struct volume_part *part = plan->type == VOLUME_CLAIM ? &plan->parts[0] : &none;
    struct volume_mount mount = {.data_dir = call->host->data_dir,
        .way = call->way,
        .pod = &call->pod,
        .csi = part->csi,
        .claim = part->claim,
        .is_behind = part->is_behind,
        .pod_uid = call->pod_uid,
        .name = volume_text(part->answer, "metadata.name", &call->arena),
        .source = plan->type == VOLUME_SHARE ? plan->source : doc_lookup(part->answer, "spec"),
        .path = path,
        .is_read_only = plan->is_read_only,
        .group = group_of(&call->pod)};
    const char *policy =
        volume_text(&call->pod, "spec.securityContext.fsGroupChangePolicy", &call->arena);
    enum err err;

    mount.is_group_kept = policy != NULL && strcmp(policy, "OnRootMismatch") == 0;
    if (plan->type == VOLUME_CLAIM && part->answer == NULL) {
        return error_set(error, ERR_NOT_FOUND, "%s \"%s\" not found",
            part->kind == VOLUME_PART_CLAIM ? "persistentvolumeclaim" : "persistentvolume",
            part->ask.name);
    }
    err = c_string_check(mount.source, NULL, error);
    if (err != ERR_OK) {
        return err;
    }
    err = check_use(call, plan, mount.source, error);
    if (err == ERR_OK && HAS(mount.source, PersistentVolumeSpec.local)) {
        if (call->is_refresh) {
            return volume_mount_expand_local(
                &mount, &call->arena, &plan->parts[0].has_grown, error);
        }
        err = lost_volume_check(call->host->env, mount.data_dir, part->answer, error);
        mount.out_is_group_skipped = &plan->parts[0].is_group_skipped;
        mount.is_shared = mount.group != VOLUME_NO_GROUP &&
                          volume_users_is_shared(call->host->dir, call->pod_uid,
                              GET_TEXT(part->answer, PersistentVolume.metadata.name));
    }
    if (err == ERR_OK && !call->is_refresh) {
        err = volume_mount(&mount, &call->arena, error);
        if (err == ERR_OK) {
            lost_volume_note_mount(call->host->env, mount.data_dir, part->answer);
        }
    }
    return err == ERR_OK && part->csi != NULL ? volume_mount_renew(&mount, call->is_refresh,
                                                    &call->arena, &plan->parts[0].has_grown, error)
                                              : err;
}

static enum err make_volume(
    struct volumes_call *call, const struct volume_plan *plan, const char *dir, struct error *error)
{
    const char *path = join(call, dir, plan->name);
    int64_t group = group_of(&call->pod);

    if (path == NULL || strlen(path) >= VOLUMES_PATH_MAX - 64) {
        return error_set(error, ERR_TOO_BIG, "its path is too long");
    }
    if (call->is_refresh && plan->type != VOLUME_FILES && call->volume == NULL) {
        return ERR_OK;
    }
    switch (plan->type) {
    case VOLUME_EMPTY:
        return volume_disk_folder(path, EMPTY_MODE, group, error);
    case VOLUME_MEMORY:
        return volume_disk_memory(
            path, volume_plan_memory_size(&call->pod, plan), MEMORY_MODE, group, error);
    case VOLUME_HUGE_PAGES:
        return volume_disk_huge_pages(
            path, plan->page_size, plan->size_max, EMPTY_MODE, group, error);
    case VOLUME_HOST_PATH:
        return volume_disk_host_path(plan->host_path, plan->host_type, error);
    case VOLUME_IMAGE:
        return ERR_OK;
    case VOLUME_CLAIM:
    case VOLUME_SHARE:
        return mount_persistent(call, plan, path, error);
    case VOLUME_FILES:
        return write_files(call, plan, path, error);
    }
    UNREACHABLE();
}

/* Other work that may hang gets a worker as a CSI volume does, so that it blocks only the pods that
 * need it. The names of these pseudo-volumes have a colon, which those of real ones cannot have. */
static struct csi_kept own_lane(struct volumes_call *call, const char *work, struct bytes subject)
{
    const char *name =
        (const char *)text_format(&call->arena, "%s%.*s", work, TEXT_OF(subject)).base;

    name = name != NULL ? name : work;
    return (struct csi_kept){.driver = name, .name = name};
}

static struct csi_kept pod_lane(struct volumes_call *call, const char *work)
{
    return own_lane(call, work, bytes_of_string(call->pod_uid));
}

/* The name is NULL if the common worker prepares the volume. */
static struct csi_kept lane_of(struct volumes_call *call, const struct volume_plan *plan)
{
    const struct doc *spec = plan->type == VOLUME_CLAIM
                                 ? GET(plan->parts[0].answer, PersistentVolume.spec)
                                 : plan->source;
    struct csi_kept volume = {0};

    if (volumes_host_finds_driver(plan, &call->arena, &volume)) {
        return volume;
    }
    if (HAS(spec, PersistentVolumeSpec.local)) {
        return own_lane(call, "local:", GET_TEXT(spec, PersistentVolumeSpec.local.path));
    }
    if (!call->is_refresh && HAS(spec, PersistentVolumeSpec.nfs)) {
        return own_lane(call, "nfs:", GET_TEXT(spec, PersistentVolumeSpec.nfs.server));
    }
    if (!call->is_refresh &&
        (plan->type == VOLUME_HOST_PATH || HAS(spec, PersistentVolumeSpec.hostPath))) {
        return pod_lane(call, "paths:");
    }
    return (struct csi_kept){0};
}

void volumes_host_fail(
    struct volumes_call *call, struct volume_plan *plan, const struct error *cause)
{
    plan->has_failed = true;
    if (call->volume_error.code == ERR_OK) {
        error_set(&call->volume_error, cause->code,
            "MountVolume.SetUp failed for volume \"%.63s\" : %.400s", plan->name, cause->text);
    }
}

/* Do the current worker's part for one volume. */
static enum err prepare_volume(
    struct volumes_call *call, const struct volume_plan *plan, const char *dir, struct error *error)
{
    struct csi_kept lane = lane_of(call, plan);

    if (call->volume != NULL) {
        return lane.name != NULL && strcmp(lane.name, call->volume->name) == 0
                   ? make_volume(call, plan, dir, error)
                   : ERR_OK;
    }
    if (lane.name == NULL) {
        return make_volume(call, plan, dir, error);
    }
    if (!call->is_refresh && plan->type == VOLUME_CLAIM && plan->parts[0].claim != NULL) {
        enum err err = volume_users_add(call->host->dir, call->pod_uid, plan, error);

        if (err != ERR_OK) {
            return err;
        }
    }
    volumes_host_add(call, &lane);
    return ERR_OK;
}

static enum err run_prepare(struct volumes_call *call)
{
    const char *dir = pod_dir(call);
    struct error cause = {0};
    enum err err;

    if (dir == NULL) {
        return error_set(&call->error, ERR_NO_MEMORY, "out of memory for a pod's volumes");
    }
    err = volume_disk_folder(dir, 0750, VOLUME_NO_GROUP, &call->error);
    for (size_t i = 0; i < call->plans_count && err == ERR_OK; i++) {
        struct volume_plan *plan = &call->plans[i];

        cause.code = plan->has_failed ? ERR_OK : prepare_volume(call, plan, dir, &cause);
        if (cause.code != ERR_OK) {
            volumes_host_fail(call, plan, &cause);
        }
        err = call->error.code;
    }
    return err;
}

/* -- mounts() ---------------------------------------------------------------------------------- */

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

static const struct doc *find_volume(const struct doc *pod, const char *name)
{
    const struct doc *volumes = doc_lookup(pod, "spec.volumes");

    for (uint32_t i = 0; volumes != NULL && volumes->type == DOC_ARRAY && i < volumes->count; i++) {
        const struct doc *other = doc_lookup(&volumes->elements[i], "name");

        if (other != NULL && other->type == DOC_STRING && text_is(doc_bytes(other), name)) {
            return &volumes->elements[i];
        }
    }
    return NULL;
}

static int propagation_of(const char *text)
{
    return text == NULL                           ? RUNTIME_MOUNT_PRIVATE
           : strcmp(text, "HostToContainer") == 0 ? RUNTIME_MOUNT_SLAVE
           : strcmp(text, "Bidirectional") == 0   ? RUNTIME_MOUNT_SHARED
                                                  : RUNTIME_MOUNT_PRIVATE;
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
    err = check_sub_path(wanted->sub_path, &call->error);
    if (err != ERR_OK) {
        return err;
    }
    if (container == NULL || strchr(container, '/') != NULL) {
        return error_set(&call->error, ERR_INVALID, "the container has no valid name");
    }
    wanted->bind = (const char *)text_format(
        &call->arena, "%s/..paths/%s-%zu", pod_dir(call), container, place)
                       .base;
    return wanted->bind == NULL ? error_set(&call->error, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

/* What is read-only with all that is mounted below (Kubernetes, "Recursive read-only mounts"). */
static int depth_of(const char *wish)
{
    return wish == NULL                      ? RUNTIME_MOUNT_FLAT
           : strcmp(wish, "Enabled") == 0    ? RUNTIME_MOUNT_DEEP
           : strcmp(wish, "IfPossible") == 0 ? RUNTIME_MOUNT_DEEP_IF_POSSIBLE
                                             : RUNTIME_MOUNT_FLAT;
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
    volume = wanted->volume == NULL ? NULL : find_volume(&call->pod, wanted->volume);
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
    wanted->source =
        plan.type == VOLUME_HOST_PATH ? plan.host_path : join(call, pod_dir(call), plan.name);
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
    err = plan_sub_path(call, mount, place, env);
    if (err == ERR_OK && (wanted->is_host_path || wanted->is_persistent)) {
        const struct csi_kept lane = pod_lane(call, "paths:");

        volumes_host_add(call, &lane);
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
    const struct doc *volume = name == NULL ? NULL : find_volume(&call->pod, name);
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
    call->mounts[place] = (struct runtime_mount){.source = join(call, pod_dir(call), plan.name),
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
    enum err err = c_string_check(&call->container, NULL, &call->error);

    if (err != ERR_OK) {
        return err;
    }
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
    const char *path = wanted->has_files ? join(call, wanted->source, "..data") : wanted->source;
    bool exists = path != NULL && folder_has(path);

    return wanted->is_persistent ? volume_disk_is_mount(wanted->source)
                                 : exists || wanted->is_host_path;
}

/* A key is taken from the current version, because a mount point may have replaced its link. */
static const char *sub_path_of(struct volumes_call *call, const struct volumes_mount *wanted)
{
    const char *key = wanted->has_files && wanted->sub_path[0] != '/' &&
                              next_component(wanted->sub_path)[0] != '\0'
                          ? join(call, "..data", wanted->sub_path)
                          : NULL;
    const char *path = key != NULL ? join(call, wanted->source, key) : NULL;

    return path != NULL && folder_has(path) ? key : wanted->sub_path;
}

/* Runs on the common worker, and then on the pod's own for the volumes that may hang. */
static enum err run_mounts(struct volumes_call *call)
{
    const char *paths = NULL;
    enum err err = ERR_OK;

    for (size_t i = 0; i < call->mounts_count && err == ERR_OK; i++) {
        const struct volumes_mount *wanted = &call->wanted[i];

        if (wanted->source == NULL ||
            (wanted->is_host_path || wanted->is_persistent) != (call->volume != NULL)) {
            continue;
        }
        if (!is_prepared(call, wanted)) {
            return error_set(
                &call->error, ERR_NOT_FOUND, "volume \"%s\" is not mounted", wanted->volume);
        }
        if (wanted->sub_path[0] == '\0') {
            continue;
        }
        if (paths == NULL) {
            paths = join(call, pod_dir(call), "..paths");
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
    for (size_t i = 0; i < call->mounts_count && err == ERR_OK; i++) {
        if (call->wanted[i].has_files && call->volumes_next == call->volumes_count) {
            err = create_mount_points(call, &call->mounts[i]);
        }
    }
    return err;
}

/* -- read() ------------------------------------------------------------------------------------ */

static enum err run_read(struct volumes_call *call)
{
    const struct doc *volume = find_volume(&call->pod, call->folder);
    const char *path = join(call, pod_dir(call), call->folder);

    if (volume == NULL || tree_at(volume, "emptyDir") == NULL) {
        return error_set(&call->error, volume == NULL ? ERR_NOT_FOUND : ERR_INVALID,
            volume == NULL ? "cannot find the volume \"%s\"" : "volume \"%s\" is not an emptyDir",
            call->folder);
    }
    return folder_read_inside(path, call->file, &call->text, &call->error);
}

/* -- measure() --------------------------------------------------------------------------------- */

static enum err run_measure(struct volumes_call *call)
{
    const struct doc *volumes = doc_lookup(&call->pod, "spec.volumes");
    size_t count = volumes == NULL || volumes->type != DOC_ARRAY ? 0 : volumes->count;

    if (count > VOLUMES_COUNT_MAX) {
        return error_set(&call->error, ERR_TOO_MANY, "too many volumes: %zu, the limit is %d",
            count, VOLUMES_COUNT_MAX);
    }
    call->bytes = arena_alloc_array(&call->arena, count + 1, sizeof *call->bytes);
    if (call->bytes == NULL) {
        return error_set(&call->error, ERR_NO_MEMORY, "out of memory for %zu volumes", count);
    }
    for (size_t i = 0; i < count; i++) {
        struct volume_plan plan;
        struct error ignored;
        bool is_empty_dir = volume_plan_make(&call->pod, &volumes->elements[i], &call->arena, &plan,
                                &ignored) == ERR_OK &&
                            plan.type == VOLUME_EMPTY;
        const char *path = is_empty_dir ? join(call, pod_dir(call), plan.name) : NULL;

        call->bytes[i] = path == NULL ? 0 : disk_use_measure(path);
    }
    call->bytes_count = count;
    return ERR_OK;
}

/* -- remove() ---------------------------------------------------------------------------------- */

static bool has_claims(struct volumes_call *call)
{
    const char *records = join(call, pod_dir(call), "..claims");

    return records != NULL && folder_has(records);
}

/* Ours goes first: what a driver has mounted lies behind it. */
static enum err run_remove(struct volumes_call *call)
{
    static const char unmount[] = "unmount:";
    const char *dir = pod_dir(call);
    enum err err;

    if (call->volume != NULL && text_begins(bytes_of_string(call->volume->name), unmount)) {
        return volume_disk_remove(dir, &call->error);
    }
    if (call->volume != NULL) {
        return csi_unpublish(
            &call->way, call->volume->name, call->pod_uid, &call->arena, &call->error);
    }
    err = csi_find(CSI_ROOT, call->pod_uid, &call->arena, call->volumes, &call->volumes_count);
    if (err != ERR_OK) {
        return error_set(&call->error, err, "%s", err_text(err));
    }
    /* The last unmount of a share waits for its server, and that of a device for its writes. */
    if (!volume_disk_has_nfs(dir) && !has_claims(call)) {
        return volume_disk_remove(dir, &call->error);
    }
    memmove(call->volumes + 1, call->volumes, call->volumes_count++ * sizeof *call->volumes);
    call->volumes[0] = pod_lane(call, unmount);
    return ERR_OK;
}

/* -- list() ------------------------------------------------------------------------------------ */

static void keep_name(void *data, const char *name)
{
    struct volumes_call *call = data;

    if (call->listed != NULL && call->listed_count < LISTED_MAX) {
        call->listed[call->listed_count] = (const char *)text_format(&call->arena, "%s", name).base;
        call->listed_count += call->listed[call->listed_count] != NULL;
    }
}

static void find_csi_mounts(struct volumes_call *call, const char *pod_uid)
{
    size_t count = 0;

    (void)!csi_find(CSI_ROOT, pod_uid, &call->arena, call->volumes, &count);
    for (size_t i = 0;
         i < count && call->volumes[i].handle != NULL && call->volumes[i].driver != NULL; i++) {
        struct volumes_found *found = arena_alloc(&call->arena, sizeof *found);
        struct bytes name = attachment_name_of_volume(bytes_of_string(call->volumes[i].handle),
            bytes_of_string(call->volumes[i].driver), &call->arena);

        if (found != NULL && name.base != NULL) {
            *found = (struct volumes_found){call->found, pod_uid, (const char *)name.base};
            call->found = found;
        }
    }
}

static enum err run_list(struct volumes_call *call)
{
    call->listed = arena_alloc_array(&call->arena, LISTED_MAX, sizeof *call->listed);
    /* Drivers may still have some whose folder is gone. */
    (void)!env_dir_list(call->host->env, CSI_ROOT "/pods", keep_name, call);
    for (size_t i = 0; i < call->listed_count; i++) {
        find_csi_mounts(call, call->listed[i]);
    }
    return env_dir_list(call->host->env, call->host->dir, keep_name, call);
}

void volumes_host_run(struct env_job *job)
{
    struct volumes_call *call = LIST_ITEM(job, struct volumes_call, job);

    if (call->error.code != ERR_OK) {
        return;
    }
    switch (call->kind) {
    case VOLUMES_CALL_PREPARE:
        call->error.code = run_prepare(call);
        break;
    case VOLUMES_CALL_MOUNTS:
        call->error.code = run_mounts(call);
        break;
    case VOLUMES_CALL_READ:
        call->error.code = run_read(call);
        break;
    case VOLUMES_CALL_MEASURE:
        call->error.code = run_measure(call);
        break;
    case VOLUMES_CALL_GAUGE:
        volume_gauge_read(
            call->host->data_dir, call->gauges, call->gauges_count, call->host->stop.file);
        break;
    case VOLUMES_CALL_REMOVE:
        call->error.code = run_remove(call);
        break;
    case VOLUMES_CALL_LIST:
        call->error.code = run_list(call);
        break;
    }
}
