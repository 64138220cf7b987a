/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volumes_host_impl.h"

#include <string.h>

#include "agent/c_string.h"
#include "agent/host/disk_use_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/restore/lost_volume.h"
#include "agent/volumes/csi_linux.h"
#include "agent/volumes/kubelet_paths_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "agent/volumes/volume_gauge_linux.h"
#include "agent/volumes/volume_mount_linux.h"
#include "agent/volumes/volume_users_linux.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"
#include "schema/tree.h"

#define EMPTY_MODE 0777
#define MEMORY_MODE 01777 /* The default of tmpfs, which the kubelet keeps. */
#define LISTED_MAX 65536

const char *volumes_host_join(struct volumes_call *call, const char *a, const char *b)
{
    return (const char *)text_format(&call->arena, "%s/%s", a, b).base;
}

const char *volumes_host_pod_dir(struct volumes_call *call)
{
    return volumes_host_join(call, call->host->dir, call->pod_uid);
}

const struct doc *volumes_host_find_volume(const struct doc *pod, const char *name)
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

    if (err == ERR_OK) { /* Only the agent writes here, so the tmpfs needs no size of its own. */
        err = plan->is_secret
                  ? volume_disk_memory(path, 0, plan->root_mode, group_of(&call->pod), error)
                  : volume_disk_folder(path, plan->root_mode, group_of(&call->pod), error);
    }
    return err == ERR_OK ? volume_disk_files(path, files, count, group_of(&call->pod), error) : err;
}

/* Nobody can mount a device, or open a folder as one. */
static enum err check_use(const struct volumes_call *call, const struct volume_plan *plan,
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

bool volumes_host_is_csi(const struct volume_plan *plan)
{
    return plan->type == VOLUME_CLAIM && plan->parts[0].csi != NULL &&
           plan->parts[0].csi->step == CSI_STEP_END;
}

struct volume_mount volumes_host_mount_of(
    const struct volumes_call *call, const struct volume_plan *plan, struct arena *arena)
{
    static const struct volume_part none;
    const struct volume_part *part = plan->type == VOLUME_CLAIM ? &plan->parts[0] : &none;

    return (struct volume_mount){.data_dir = call->host->data_dir,
        .way.stop = &call->host->stop,
        .pod = &call->pod,
        .csi = part->csi,
        .claim = part->claim,
        .pod_uid = call->pod_uid,
        .name = volume_text(part->answer, "metadata.name", arena),
        .source = plan->type == VOLUME_SHARE ? plan->source : doc_lookup(part->answer, "spec"),
        .path =
            (const char *)text_format(arena, "%s/%s/%s", call->host->dir, call->pod_uid, plan->name)
                .base,
        .is_read_only = plan->is_read_only,
        .group = group_of(&call->pod),
        .is_group_kept =
            TEXT_IS(&call->pod, Pod.spec.securityContext.fsGroupChangePolicy, "OnRootMismatch")};
}

enum err volumes_host_mount(const struct volumes_call *call, const struct volume_plan *plan,
    struct volume_mount *mount, struct arena *arena, struct error *error)
{
    const struct doc *volume = plan->type == VOLUME_CLAIM ? plan->parts[0].answer : NULL;
    enum err err;

    if (mount->path == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (HAS(mount->source, PersistentVolumeSpec.local)) {
        if (call->is_refresh) {
            return volume_mount_expand_local(mount, arena, &plan->parts[0].has_grown, error);
        }
        err = lost_volume_check(call->host->env, mount->data_dir, volume, error);
        if (err != ERR_OK) {
            return err;
        }
        mount->out_is_group_skipped = &plan->parts[0].is_group_skipped;
        mount->is_shared = mount->group != VOLUME_NO_GROUP &&
                           volume_users_is_shared(call->host->dir, call->pod_uid,
                               GET_TEXT(volume, PersistentVolume.metadata.name));
    }
    err = volume_mount(mount, arena, error);
    if (err == ERR_OK) {
        lost_volume_note_mount(call->host->env, mount->data_dir, volume);
    }
    return err;
}

/* A CSI volume is only checked here. Its task mounts it. */
static enum err mount_persistent(struct volumes_call *call, const struct volume_plan *plan,
    const char *path, struct error *error)
{
    struct volume_mount mount = volumes_host_mount_of(call, plan, &call->arena);
    struct volume_part *part = plan->type == VOLUME_CLAIM ? &plan->parts[0] : NULL;
    enum err err;

    if (part != NULL && part->answer == NULL) {
        return error_set(error, ERR_NOT_FOUND, "%s \"%s\" not found",
            part->kind == VOLUME_PART_CLAIM ? "persistentvolumeclaim" : "persistentvolume",
            part->ask.name);
    }
    err = c_string_check(mount.source, NULL, error);
    if (err != ERR_OK) {
        return err;
    }
    err = check_use(call, plan, mount.source, error);
    if (err != ERR_OK) {
        return err;
    }
    if (part == NULL || part->csi == NULL) {
        return volumes_host_mount(call, plan, &mount, &call->arena, error);
    }
    /* A device node outlasts a reboot, so it proves nothing before the pod runs. */
    part->is_mounted = volume_is_device(mount.source) ? call->is_refresh && folder_has(path)
                                                      : volume_disk_is_mount(path);
    return ERR_OK;
}

static enum err make_volume(
    struct volumes_call *call, const struct volume_plan *plan, const char *dir, struct error *error)
{
    const char *path = volumes_host_join(call, dir, plan->name);
    int64_t group = group_of(&call->pod);

    if (path == NULL || strlen(path) >= VOLUMES_PATH_MAX - 64) {
        return error_set(error, ERR_TOO_BIG, "its path is too long");
    }
    if (call->is_refresh && plan->type != VOLUME_FILES && call->key == NULL &&
        !volumes_host_is_csi(plan)) {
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

/* Returns KUBELET_PLUGINS for a volume that is not bound at a path of the kubelet. */
static enum kubelet_plugin plugin_of(const struct volume_plan *plan, const struct doc *volume)
{
    const struct doc *spec = GET(volume, PersistentVolume.spec);

    if (plan->type == VOLUME_EMPTY || plan->type == VOLUME_MEMORY ||
        plan->type == VOLUME_HUGE_PAGES) {
        return KUBELET_EMPTY_DIR;
    }
    if (plan->type == VOLUME_SHARE || HAS(spec, PersistentVolumeSpec.nfs)) {
        return KUBELET_NFS;
    }
    return HAS(spec, PersistentVolumeSpec.local) && !volume_is_device(spec) ? KUBELET_LOCAL_VOLUME
                                                                            : KUBELET_PLUGINS;
}

static enum err set_up_volume(
    struct volumes_call *call, const struct volume_plan *plan, const char *dir, struct error *error)
{
    const struct doc *volume = plan->type == VOLUME_CLAIM ? plan->parts[0].answer : NULL;
    struct kubelet_path path = {.root = CSI_ROOT, .pod_uid = call->pod_uid, .name = plan->name};
    enum err err = make_volume(call, plan, dir, error);
    const char *source;
    struct error cause;

    path.plugin = plugin_of(plan, volume);
    if (err != ERR_OK || call->is_refresh || path.plugin == KUBELET_PLUGINS) {
        return err;
    }
    if (volume != NULL) {
        path.name = volume_text(volume, "metadata.name", &call->arena);
    }
    source = volumes_host_join(call, dir, plan->name);
    if (source == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    /* The pod does not need this mount, and the kubelet's disk may be full or read-only. */
    if (kubelet_paths_bind(&path, source, &cause) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "backup tools will not find volume \"%s\" of pod %s: %s",
            plan->name, call->pod_uid, cause.text);
    }
    return ERR_OK;
}

/* The key in volume_workers.h of work that may hang. */
static const char *key_of(struct volumes_call *call, const char *work, struct bytes subject)
{
    const char *key =
        (const char *)text_format(&call->arena, "%s%.*s", work, TEXT_OF(subject)).base;

    return key != NULL ? key : work;
}

const char *volumes_host_pod_key(struct volumes_call *call, const char *work)
{
    return key_of(call, work, bytes_of_string(call->pod_uid));
}

/* Returns NULL if the common worker prepares the volume. */
static const char *volume_key(struct volumes_call *call, const struct volume_plan *plan)
{
    const struct doc *spec = plan->type == VOLUME_CLAIM
                                 ? GET(plan->parts[0].answer, PersistentVolume.spec)
                                 : plan->source;

    if (HAS(spec, PersistentVolumeSpec.local)) {
        return key_of(call, "local:", GET_TEXT(spec, PersistentVolumeSpec.local.path));
    }
    if (!call->is_refresh && HAS(spec, PersistentVolumeSpec.nfs)) {
        return key_of(call, "nfs:", GET_TEXT(spec, PersistentVolumeSpec.nfs.server));
    }
    if (!call->is_refresh &&
        (plan->type == VOLUME_HOST_PATH || HAS(spec, PersistentVolumeSpec.hostPath))) {
        return volumes_host_pod_key(call, "paths:");
    }
    return NULL;
}

void volumes_host_add_key(struct volumes_call *call, const char *key)
{
    for (size_t i = 0; i < call->keys_count; i++) {
        if (strcmp(call->keys[i], key) == 0) {
            return;
        }
    }
    CHECK(call->keys_count < VOLUMES_COUNT_MAX);
    call->keys[call->keys_count++] = key;
}

_Static_assert(VOLUMES_HOST_MEMORY_MAX >> 20 == 128, "the message names the limit");

void volumes_host_fail(
    struct volumes_call *call, struct volume_plan *plan, const struct error *cause)
{
    plan->has_failed = true;
    if (call->volume_error.code == ERR_OK) {
        error_set(&call->volume_error, cause->code,
            "MountVolume.SetUp failed for volume \"%.63s\" : %.400s%s", plan->name, cause->text,
            cause->code == ERR_NO_MEMORY ? " (the limit for a pod's volumes is 128 MiB)" : "");
    }
}

/* Do the current worker's part for one volume. */
static enum err prepare_volume(
    struct volumes_call *call, const struct volume_plan *plan, const char *dir, struct error *error)
{
    const char *key = volume_key(call, plan);

    if (call->key != NULL) {
        return key != NULL && strcmp(key, call->key) == 0 ? set_up_volume(call, plan, dir, error)
                                                          : ERR_OK;
    }
    if ((key != NULL || volumes_host_is_csi(plan)) && !call->is_refresh &&
        plan->type == VOLUME_CLAIM && plan->parts[0].claim != NULL) {
        enum err err = volume_users_add(call->host->dir, call->pod_uid, plan, error);

        if (err != ERR_OK) {
            return err;
        }
    }
    if (key == NULL) {
        return set_up_volume(call, plan, dir, error);
    }
    volumes_host_add_key(call, key);
    return ERR_OK;
}

static enum err run_prepare(struct volumes_call *call)
{
    const char *dir = volumes_host_pod_dir(call);
    struct error cause = {0};
    enum err err;

    if (dir == NULL) {
        return error_set(&call->error, ERR_NO_MEMORY, "out of memory for a pod's volumes");
    }
    err = volume_disk_folder(dir, 0750, VOLUME_NO_GROUP, &call->error);
    if (err == ERR_OK && !call->is_refresh && call->key == NULL &&
        kubelet_paths_add_pod(CSI_ROOT, call->pod_uid, &cause) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot create a pod's directory for backup tools: %s",
            cause.text);
    }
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

/* -- read() ------------------------------------------------------------------------------------ */

static enum err run_read(struct volumes_call *call)
{
    const struct doc *volume = volumes_host_find_volume(&call->pod, call->folder);
    const char *path = volumes_host_join(call, volumes_host_pod_dir(call), call->folder);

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
    if (call->key == NULL) { /* Many files take long, and other pods must not wait for that. */
        volumes_host_add_key(call, volumes_host_pod_key(call, "measure:"));
        return ERR_OK;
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
        const char *path =
            is_empty_dir ? volumes_host_join(call, volumes_host_pod_dir(call), plan.name) : NULL;

        call->bytes[i] = path == NULL ? 0 : disk_use_measure(path);
    }
    call->bytes_count = count;
    return ERR_OK;
}

/* -- remove() ---------------------------------------------------------------------------------- */

static bool has_claims(struct volumes_call *call)
{
    const char *records = volumes_host_join(call, volumes_host_pod_dir(call), "..claims");

    return records != NULL && folder_has(records);
}

/* Ours goes first: what a driver has mounted lies behind it. */
static enum err run_remove(struct volumes_call *call)
{
    const char *dir = volumes_host_pod_dir(call);
    enum err err;

    /* The last unmount of a share waits for its server, and that of a device for its writes. */
    if (call->key == NULL && (volume_disk_has_nfs(dir) || has_claims(call))) {
        volumes_host_add_key(call, volumes_host_pod_key(call, "unmount:"));
        return ERR_OK;
    }
    err = csi_record_find_published(
        CSI_ROOT, call->pod_uid, &call->arena, &call->published, &call->published_count);
    if (err != ERR_OK) {
        return error_set(&call->error, err, "cannot list the pod's CSI volumes: %s", err_text(err));
    }
    /* Without its directory here, the pod may be a kubelet's. */
    if (folder_has(dir) && kubelet_paths_unbind(CSI_ROOT, call->pod_uid, &call->error) != ERR_OK) {
        return call->error.code;
    }
    return volume_disk_remove(dir, &call->error);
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

static enum err find_published(struct volumes_call *call, const char *pod_uid)
{
    struct volumes_found *found = arena_alloc(&call->arena, sizeof *found);

    if (found == NULL) {
        return ERR_NO_MEMORY;
    }
    *found = (struct volumes_found){.next = call->found, .pod_uid = pod_uid};
    call->found = found;
    return csi_record_find_published(
        CSI_ROOT, pod_uid, &call->arena, &found->volumes, &found->count);
}

static void warn_unlisted(enum err err)
{
    if (err != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot list the node's CSI volumes: %s", err_text(err));
    }
}

static enum err run_list(struct volumes_call *call)
{
    size_t count = 0;

    call->listed = arena_alloc_array(&call->arena, LISTED_MAX, sizeof *call->listed);
    /* Drivers may still have some whose folder is gone. Other pods there may be a kubelet's. */
    (void)!env_dir_list(call->host->env, CSI_ROOT "/pods", keep_name, call);
    for (size_t i = 0; i < call->listed_count; i++) {
        enum err err = find_published(call, call->listed[i]);

        warn_unlisted(err);
        if (err != ERR_OK || call->found->count > 0) {
            call->listed[count++] = call->listed[i];
        }
    }
    call->listed_count = count;
    warn_unlisted(
        csi_record_find_staged(CSI_ROOT, &call->arena, &call->staged, &call->staged_count));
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
        call->error.code = volumes_host_run_mounts(call);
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
