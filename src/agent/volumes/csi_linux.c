/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/csi_linux.h"

#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/grpc/grpc_client.h"
#include "agent/volumes/csi_call_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"

enum { CALL_MS = 120000, LINE_MAX_SIZE = 2048 };

/* Node capabilities, as CSI numbers them. */
enum { CAN_STAGE = 1, CAN_EXPAND = 3, CAN_MULTI_WRITER = 5, CAN_MOUNT_GROUP = 6 };

/* Kubernetes access modes and their CSI numbers. */
static const struct {
    const char *mode;
    unsigned number;
    unsigned exact; /* Replaces `number` if the driver has SINGLE_NODE_MULTI_WRITER. */
} modes[] = {{"ReadWriteOnce", 1, 7}, {"ReadWriteOncePod", 1, 6}, {"ReadOnlyMany", 3, 3},
    {"ReadWriteMany", 5, 5}};

static const char *path_of(struct arena *arena, const char *first, const char *second)
{
    return (const char *)text_format(arena, "%s/%s", first, second).base;
}

static enum err fail(struct error *error, const char *path)
{
    int code = errno;

    return error_set(error, err_from_errno(code), "%.300s: %s", path, strerror(code));
}

/* Create `path`, and deny other host users access to its ancestor `root`/`shut`, because files in
 * volumes may be world-accessible. */
static enum err make_directories(
    const char *root, const char *shut, const char *path, struct error *error)
{
    enum err err = volume_disk_host_path(path, "DirectoryOrCreate", error);
    char gate[VOLUMES_PATH_MAX];

    (void)snprintf(gate, sizeof gate, "%s/%s", root, shut);
    return err == ERR_OK && chmod(gate, 0750) != 0 ? fail(error, gate) : err;
}

/* Remove the directory and its parents, `levels` in all, as far as they are empty. */
static void remove_empty(const char *path, int levels, struct arena *arena)
{
    for (int i = 0; i < levels && path != NULL; i++) {
        const char *end = strrchr(path, '/');

        (void)rmdir(path);
        path = end == NULL ? NULL
                           : (const char *)text_format(arena, "%.*s", (int)(end - path), path).base;
    }
}

enum err csi_create_root(const char *root, struct error *error)
{
    static const char *const names[] = {"", "/plugins", "/plugins_registry", "/pods"};
    char path[VOLUMES_PATH_MAX];

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        (void)snprintf(path, sizeof path, "%s%s", root, names[i]);
        if (mkdir(path, 0750) != 0 && errno != EEXIST) {
            return fail(error, path);
        }
    }
    return ERR_OK;
}

/* Whether a name from the API is safe to use as a path component. */
static bool is_name(const char *text)
{
    return text != NULL && text[0] != '\0' && text[0] != '.' && strchr(text, '/') == NULL;
}

/* -- Calls ------------------------------------------------------------------------------------- */

static struct grpc_endpoint endpoint_of(
    const struct csi_driver_way *way, const char *socket, uint64_t *out_status)
{
    return (struct grpc_endpoint){
        .socket = socket, .timeout_ms = CALL_MS, .stop = way->stop, .out_status = out_status};
}

/* Like the kubelet, use the volume's first access mode. */
static unsigned mode_of(const struct doc *spec, unsigned capabilities)
{
    const struct doc *list = GET(spec, PersistentVolumeSpec.accessModes);
    bool is_given = list != NULL && list->type == DOC_ARRAY && list->count > 0;

    for (size_t i = 0; is_given && i < sizeof modes / sizeof modes[0]; i++) {
        if (text_is(doc_bytes(&list->elements[0]), modes[i].mode)) {
            return (capabilities >> CAN_MULTI_WRITER & 1) != 0 ? modes[i].exact : modes[i].number;
        }
    }
    return modes[0].number;
}

/* Get the driver's node capabilities as a bit mask. */
static enum err find_capabilities(
    const struct grpc_endpoint *endpoint, unsigned *out_capabilities, struct error *error)
{
    AUTO(csi_call_deinit) struct csi_call call;
    struct protobuf_item capability;
    struct bytes rest;
    enum err err;

    csi_call_init(&call, endpoint);
    err = csi_call_send(&call, "/csi.v1.Node/NodeGetCapabilities", error);
    rest = buffer_bytes(&call.answer);
    *out_capabilities = 0;
    while (err == ERR_OK && csi_call_next(&rest, &capability)) {
        uint64_t type = csi_call_find(csi_call_find(capability.bytes, 1).bytes, 1).integer;

        *out_capabilities |= type < 32 ? 1u << type : 0;
    }
    return err;
}

/* -- Mount records ----------------------------------------------------------------------------- */

struct record {
    char socket[LINE_MAX_SIZE], handle[LINE_MAX_SIZE];
    char staging[LINE_MAX_SIZE]; /* "" if the volume is not staged. */
    char driver[LINE_MAX_SIZE];
};

/* The parameters of one mount. */
struct params {
    const char *driver, *socket, *handle, *file_system;
    const char *staging;   /* "" if the volume is not staged. */
    const char *directory; /* Contains the target and the mount record. */
    const char *target;
    const struct doc *attributes;
    unsigned capabilities;
    bool is_device; /* volumeMode is Block. */
    char group[24]; /* The volume mount group, or "". */
};

static bool can(const struct params *params, unsigned ability)
{
    return (params->capabilities >> ability & 1) != 0;
}

static enum err write_record(const struct params *params, struct arena *arena, struct error *error)
{
    const char *directory = params->directory, *handle = params->handle;
    const char *path = path_of(arena, directory, "reckon");
    const char *new_path = path_of(arena, directory, "reckon.new");
    FILE *file = path == NULL || new_path == NULL ? NULL : fopen(new_path, "we");
    bool is_written;

    if (strchr(handle, '\n') != NULL || strlen(handle) >= LINE_MAX_SIZE - 1) {
        if (file != NULL) {
            (void)fclose(file);
        }
        return error_set(error, ERR_INVALID, "the volumeHandle is not a single line of text");
    }
    if (file == NULL) {
        return fail(error, directory);
    }
    is_written = fprintf(file, "%s\n%s\n%s\n%s\n", params->socket, handle, params->staging,
                     params->driver) > 0 &&
                 fflush(file) == 0 && fsync(fileno(file)) == 0;
    return fclose(file) == 0 && is_written && rename(new_path, path) == 0 ? ERR_OK
                                                                          : fail(error, path);
}

static bool read_line(FILE *file, char out[LINE_MAX_SIZE])
{
    size_t size;

    if (fgets(out, LINE_MAX_SIZE, file) == NULL) {
        return false;
    }
    size = strlen(out);
    if (size == 0 || out[size - 1] != '\n') {
        return false;
    }
    out[size - 1] = '\0';
    return true;
}

/* Derive the driver's name from its socket's directory, for records of older releases that lack the
 * name. */
static void name_driver(struct record *record)
{
    const char *end = strrchr(record->socket, '/');
    const char *begin =
        end == NULL ? NULL : memrchr(record->socket, '/', (size_t)(end - record->socket));

    (void)snprintf(record->driver, sizeof record->driver, "%.*s",
        begin == NULL ? 0 : (int)(end - begin - 1), begin == NULL ? "" : begin + 1);
}

static bool read_record(const char *path, struct record *record)
{
    FILE *file = fopen(path, "re");
    bool is_whole = file != NULL && read_line(file, record->socket) &&
                    read_line(file, record->handle) && read_line(file, record->staging);

    if (is_whole && !read_line(file, record->driver)) {
        name_driver(record);
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return is_whole;
}

/* Find a mount record, other than the one at `own`, that has this volume staged: at `staging`, or
 * anywhere if that is NULL. Several PersistentVolumes can have one handle. */
static enum err find_staged(const char *root, const char *own, const struct params *volume,
    const char *staging, struct record *out_record)
{
    char pattern[VOLUMES_PATH_MAX];
    glob_t records = {0};
    enum err err;

    (void)snprintf(pattern, sizeof pattern, "%s/pods/*/volumes/kubernetes.io~csi/*/reckon", root);
    err = glob(pattern, 0, NULL, &records) == GLOB_NOSPACE ? ERR_NO_MEMORY : ERR_NOT_FOUND;
    for (size_t i = 0; err == ERR_NOT_FOUND && i < records.gl_pathc; i++) {
        if (strcmp(records.gl_pathv[i], own) == 0 ||
            !read_record(records.gl_pathv[i], out_record)) {
            continue;
        }
        if (staging != NULL ? strcmp(out_record->staging, staging) == 0
                            : out_record->staging[0] != '\0' &&
                                  strcmp(out_record->driver, volume->driver) == 0 &&
                                  strcmp(out_record->handle, volume->handle) == 0) {
            err = ERR_OK;
        }
    }
    globfree(&records);
    return err;
}

/* Returns the volume's existing staging path, because CSI allows only one per volume, or else the
 * default path. Returns NULL if out of memory. */
static const char *choose_staging(
    const struct csi_volume *volume, const struct params *params, struct arena *arena)
{
    const char *own = path_of(arena, params->directory, "reckon");
    struct record *record = arena_alloc(arena, sizeof *record);
    enum err err;

    if (own == NULL || record == NULL) {
        return NULL;
    }
    err = read_record(own, record) && record->staging[0] != '\0'
              ? ERR_OK
              : find_staged(volume->way.root, own, params, NULL, record);
    if (err != ERR_NOT_FOUND) {
        return err == ERR_OK ? record->staging : NULL;
    }
    return (const char *)text_format(arena, "%s/plugins/kubernetes.io/csi/%s/%s/globalmount",
        volume->way.root, params->driver, volume->name)
        .base;
}

/* -- Mounting ---------------------------------------------------------------------------------- */

/* Write a VolumeCapability: the access mode, and either block access or the mount options. */
static void put_capability(
    struct csi_call *call, unsigned number, const struct doc *spec, const struct params *params)
{
    const struct doc *options = GET(spec, PersistentVolumeSpec.mountOptions);
    struct protobuf_writer *writer = &call->writer;
    size_t begin = writer->size, before = begin;

    protobuf_put_integer(writer, 1, mode_of(spec, params->capabilities));
    protobuf_put_head(writer, 3, writer->size - before);
    before = writer->size;
    if (params->is_device) {
        protobuf_put_head(writer, 1, 0);
        protobuf_put_head(writer, number, writer->size - begin);
        return;
    }
    if (params->group[0] != '\0') {
        csi_call_put_text(call, 3, params->group);
    }
    for (uint32_t i = options == NULL || options->type != DOC_ARRAY ? 0 : options->count; i > 0;
         i--) {
        protobuf_put_bytes(writer, 2, doc_bytes(&options->elements[i - 1]));
    }
    if (params->file_system != NULL) {
        csi_call_put_text(call, 1, params->file_system);
    }
    protobuf_put_head(writer, 2, writer->size - before);
    protobuf_put_head(writer, number, writer->size - begin);
}

static enum err stage(const struct csi_volume *volume, const struct params *params,
    uint64_t *out_status, struct error *error)
{
    struct grpc_endpoint endpoint = endpoint_of(&volume->way, params->socket, out_status);
    AUTO(csi_call_deinit) struct csi_call call;
    enum err err =
        make_directories(volume->way.root, "plugins/kubernetes.io", params->staging, error);

    csi_call_init(&call, &endpoint);
    if (err != ERR_OK) {
        return err;
    }
    csi_call_put_map(&call, 6, params->attributes);
    csi_call_put_map(&call, 5, volume->stage_secrets);
    put_capability(&call, 4, volume->spec, params);
    csi_call_put_text(&call, 3, params->staging);
    csi_call_put_map(&call, 2, volume->attachment);
    csi_call_put_text(&call, 1, params->handle);
    return csi_call_send(&call, "/csi.v1.Node/NodeStageVolume", error);
}

static enum err publish(const struct csi_volume *volume, const struct params *params,
    uint64_t *out_status, struct error *error)
{
    struct grpc_endpoint endpoint = endpoint_of(&volume->way, params->socket, out_status);
    AUTO(csi_call_deinit) struct csi_call call;

    csi_call_init(&call, &endpoint);
    csi_call_put_map(
        &call, 8, volume->attributes != NULL ? volume->attributes : params->attributes);
    csi_call_put_map(&call, 7, volume->publish_secrets);
    protobuf_put_integer(&call.writer, 6, volume->is_read_only);
    put_capability(&call, 5, volume->spec, params);
    csi_call_put_text(&call, 4, params->target);
    if (params->staging[0] != '\0') {
        csi_call_put_text(&call, 3, params->staging);
    }
    csi_call_put_map(&call, 2, volume->attachment);
    csi_call_put_text(&call, 1, params->handle);
    return csi_call_send(&call, "/csi.v1.Node/NodePublishVolume", error);
}

static enum err find_params(const struct csi_volume *volume, struct arena *arena,
    struct params *params, struct error *error)
{
    const struct doc *csi = GET(volume->spec, PersistentVolumeSpec.csi);
    const char *root = volume->way.root, *mode = volume_text(volume->spec, "volumeMode", arena);
    struct grpc_endpoint endpoint;
    enum err err;

    params->driver = volume_text(csi, "driver", arena);
    params->handle = volume_text(csi, "volumeHandle", arena);
    params->file_system = volume_text(csi, "fsType", arena);
    params->attributes = doc_lookup(csi, "volumeAttributes");
    params->is_device = mode != NULL && strcmp(mode, "Block") == 0;
    if (!is_name(params->driver) || !is_name(volume->name) || params->handle == NULL) {
        return error_set(error, ERR_INVALID, "the volume has no valid driver or volumeHandle");
    }
    params->socket =
        volume->way.socket != NULL
            ? volume->way.socket
            : (const char *)text_format(arena, "%s/plugins/%s/csi.sock", root, params->driver).base;
    params->directory = (const char *)text_format(
        arena, "%s/pods/%s/volumes/kubernetes.io~csi/%s", root, volume->pod_uid, volume->name)
                            .base;
    params->target = params->directory == NULL ? NULL : path_of(arena, params->directory, "mount");
    if (params->socket == NULL || params->target == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    endpoint = endpoint_of(&volume->way, params->socket, NULL);
    err = find_capabilities(&endpoint, &params->capabilities, error);
    if (can(params, CAN_MOUNT_GROUP) && volume->group != VOLUME_NO_GROUP) {
        (void)snprintf(params->group, sizeof params->group, "%lld", (long long)volume->group);
    }
    params->staging =
        !can(params, CAN_STAGE) || volume->is_inline ? "" : choose_staging(volume, params, arena);
    return err == ERR_OK && params->staging == NULL
               ? error_set(error, ERR_NO_MEMORY, "out of memory")
               : err;
}

/* Whether the driver has answered that the call failed and is not in progress. */
static bool is_final_error(uint64_t status)
{
    return status != GRPC_STATUS_OK && status != GRPC_STATUS_CANCELED &&
           status != GRPC_STATUS_DEADLINE_EXCEEDED && status != GRPC_STATUS_RESOURCE_EXHAUSTED &&
           status != GRPC_STATUS_ABORTED && status != GRPC_STATUS_UNAVAILABLE;
}

/* The record is written first, because a call without a response may have mounted something. If the
 * very first call fails for good, the record is removed: there is nothing to undo, and the driver
 * may reject the attempt. */
static enum err stage_and_publish(const struct csi_volume *volume, const struct params *params,
    struct arena *arena, struct error *error)
{
    const char *record = path_of(arena, params->directory, "reckon");
    bool is_first = record != NULL && access(record, F_OK) != 0;
    bool is_staged = params->staging[0] != '\0';
    uint64_t status = GRPC_STATUS_OK;
    enum err err = write_record(params, arena, error);

    if (err != ERR_OK) {
        return err;
    }
    err =
        is_staged ? stage(volume, params, &status, error) : publish(volume, params, &status, error);
    if (is_first && is_final_error(status) && !volume_disk_is_mount(params->target) &&
        !(is_staged && volume_disk_is_mount(params->staging))) {
        (void)unlink(record);
        (void)rmdir(params->target);
        remove_empty(params->directory, 4, arena);
        if (is_staged) {
            remove_empty(params->staging, 2, arena);
        }
    }
    return err == ERR_OK && is_staged ? publish(volume, params, NULL, error) : err;
}

enum err csi_publish(const struct csi_volume *volume, struct arena *arena,
    struct csi_mount *out_mount, struct error *error)
{
    struct params params = {0};
    enum err err = find_params(volume, arena, &params, error);

    if (err != ERR_OK) {
        return err;
    }
    err = make_directories(volume->way.root, "pods", params.directory, error);
    if (err != ERR_OK) {
        return err;
    }
    err = stage_and_publish(volume, &params, arena, error);
    if (err != ERR_OK) {
        return err;
    }
    *out_mount = (struct csi_mount){.path = params.target, .has_group = params.group[0] != '\0'};
    return ERR_OK;
}

enum err csi_expand(
    const struct csi_volume *volume, uint64_t size, struct arena *arena, struct error *error)
{
    AUTO(csi_call_deinit) struct csi_call call = {0};
    struct params params = {0};
    struct grpc_endpoint endpoint;
    size_t before;
    enum err err = find_params(volume, arena, &params, error);

    if (err != ERR_OK || !can(&params, CAN_EXPAND)) {
        return err;
    }
    endpoint = endpoint_of(&volume->way, params.socket, NULL);
    csi_call_init(&call, &endpoint);
    csi_call_put_map(&call, 6, volume->expand_secrets);
    put_capability(&call, 5, volume->spec, &params);
    if (params.staging[0] != '\0') {
        csi_call_put_text(&call, 4, params.staging);
    }
    before = call.writer.size;
    protobuf_put_integer(&call.writer, 1, size);
    protobuf_put_head(&call.writer, 3, call.writer.size - before);
    csi_call_put_text(&call, 2, params.target);
    csi_call_put_text(&call, 1, params.handle);
    return csi_call_send(&call, "/csi.v1.Node/NodeExpandVolume", error);
}

/* -- Unmounting -------------------------------------------------------------------------------- */

/* Unpublish or unstage `path`. NOT_FOUND from the driver counts as success, unless the path is
 * still mounted. */
static enum err undo(const struct csi_driver_way *way, const struct grpc_endpoint *endpoint,
    const char *method, const char *handle, const char *path, struct error *error)
{
    AUTO(csi_call_deinit) struct csi_call call;
    uint64_t status = GRPC_STATUS_OK;
    struct error cause;
    enum err err;

    csi_call_init(&call, endpoint);
    call.line.out_status = &status;
    csi_call_put_text(&call, 2, path);
    csi_call_put_text(&call, 1, handle);
    err = csi_call_send(&call, method, &cause);
    if (err == ERR_OK || (status == GRPC_STATUS_NOT_FOUND && !volume_disk_is_mount(path))) {
        return ERR_OK;
    }
    if (way->is_optional &&
        (!volume_disk_is_mount(path) || umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)) {
        trace(TRACE_WARNING, "agent", "unmounted %s without its CSI driver: %s", path, cause.text);
        return ERR_OK;
    }
    return error_set(error, err, "%s", cause.text);
}

/* A pod's volume with its mount record. */
struct mounted {
    const struct csi_driver_way *way;
    const char *directory;
    const struct record *record;
};

/* Whether another mount of this node uses the staged volume. `own` is the path of our record. */
static bool is_shared(const struct mounted *mounted, const char *own, struct arena *arena)
{
    struct record *other = arena_alloc(arena, sizeof *other);

    return other == NULL || find_staged(mounted->way->root, own, NULL, mounted->record->staging,
                                other) != ERR_NOT_FOUND;
}

static enum err unpublish_one(
    const struct mounted *mounted, struct arena *arena, struct error *error)
{
    const struct record *record = mounted->record;
    struct grpc_endpoint endpoint = endpoint_of(
        mounted->way, mounted->way->socket != NULL ? mounted->way->socket : record->socket, NULL);
    const char *path = path_of(arena, mounted->directory, "reckon");
    const char *target = path_of(arena, mounted->directory, "mount");
    enum err err;

    if (path == NULL || target == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    err = undo(
        mounted->way, &endpoint, "/csi.v1.Node/NodeUnpublishVolume", record->handle, target, error);
    if (err == ERR_OK && record->staging[0] != '\0' && !is_shared(mounted, path, arena)) {
        err = undo(mounted->way, &endpoint, "/csi.v1.Node/NodeUnstageVolume", record->handle,
            record->staging, error);
        remove_empty(record->staging, 2, arena);
    }
    if (err == ERR_OK && unlink(path) != 0) {
        err = fail(error, path);
    }
    /* The target is a file for a block volume. A directory that still has data is kept. */
    (void)unlink(target);
    (void)rmdir(target);
    return err;
}

enum err csi_unpublish(const struct csi_driver_way *way, const char *name, const char *pod_uid,
    struct arena *arena, struct error *error)
{
    const char *volumes =
        (const char *)text_format(arena, "%s/pods/%s/volumes", way->root, pod_uid).base;
    const char *directory =
        (const char *)text_format(arena, "%s/kubernetes.io~csi/%s", volumes, name).base;
    struct record *record = arena_alloc(arena, sizeof *record);
    const char *path = directory == NULL ? NULL : path_of(arena, directory, "reckon");
    enum err err = ERR_OK;

    if (volumes == NULL || path == NULL || record == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (read_record(path, record)) { /* Without a record, the volume is already unpublished. */
        const struct mounted mounted = {.way = way, .directory = directory, .record = record};

        err = unpublish_one(&mounted, arena, error);
    }
    remove_empty(directory, 4, arena);
    return err;
}

enum err csi_find(const char *root, const char *pod_uid, struct arena *arena,
    struct csi_kept out_volumes[CSI_VOLUMES_MAX], size_t *out_count)
{
    const char *volumes =
        (const char *)text_format(arena, "%s/pods/%s/volumes/kubernetes.io~csi", root, pod_uid)
            .base;
    struct record *record = arena_alloc(arena, sizeof *record);
    DIR *dir = volumes == NULL || record == NULL ? NULL : opendir(volumes);
    struct dirent *entry;
    enum err err = volumes == NULL || record == NULL ? ERR_NO_MEMORY : ERR_OK;

    *out_count = 0;
    while (dir != NULL && err == ERR_OK && (entry = readdir(dir)) != NULL) {
        const char *path =
            (const char *)text_format(arena, "%s/%s/reckon", volumes, entry->d_name).base;

        if (entry->d_name[0] == '.' || path == NULL || !read_record(path, record)) {
            continue;
        }
        if (*out_count == CSI_VOLUMES_MAX) {
            err = ERR_TOO_MANY;
            break;
        }
        out_volumes[*out_count] =
            (struct csi_kept){.driver = (const char *)text_format(arena, "%s", record->driver).base,
                .name = (const char *)text_format(arena, "%s", entry->d_name).base,
                .handle = (const char *)text_format(arena, "%s", record->handle).base};
        err = out_volumes[*out_count].driver == NULL || out_volumes[*out_count].name == NULL
                  ? ERR_NO_MEMORY
                  : ERR_OK;
        (*out_count)++;
    }
    if (dir != NULL) {
        closedir(dir);
    }
    return err;
}
