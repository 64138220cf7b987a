/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/volume_mount_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/volumes/csi_linux.h"
#include "agent/volumes/local_device_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { DIRECTORY_MODE = 0777, SHARE_MS = 120000 };

static enum err fail(struct error *error, const char *path)
{
    int code = errno;

    return error_set(error, err_from_errno(code), "%.300s: %s", path, strerror(code));
}

/* -- Directories ------------------------------------------------------------------------------- */

/* A remount sets all flags anew (mount(2)), so those of the source are repeated. */
static int add_flags(const char *path, unsigned long flags)
{
    struct statvfs about;

    if (statvfs(path, &about) != 0) {
        return -1;
    }
    return mount(NULL, path, NULL,
        MS_REMOUNT | MS_BIND | flags | ((about.f_flag & ST_RDONLY) != 0 ? MS_RDONLY : 0) |
            ((about.f_flag & ST_NOSUID) != 0 ? MS_NOSUID : 0) |
            ((about.f_flag & ST_NODEV) != 0 ? MS_NODEV : 0) |
            ((about.f_flag & ST_NOEXEC) != 0 ? MS_NOEXEC : 0),
        NULL);
}

static enum err bind(const struct volume_mount *mount_, const char *source, struct error *error)
{
    enum err err;

    if (mount(source, mount_->path, NULL, MS_BIND | MS_REC, NULL) != 0) {
        return fail(error, source);
    }
    if (mount_->options.flags == 0 || add_flags(mount_->path, mount_->options.flags) == 0) {
        return ERR_OK;
    }
    err = fail(error, mount_->path);
    /* Unmount, or a retry would find the writable mount and accept it. Unless it is private,
     * the mounts inside it are also unmounted at the source. */
    (void)mount(NULL, mount_->path, NULL, MS_REC | MS_PRIVATE, NULL);
    (void)umount2(mount_->path, MNT_DETACH);
    return err;
}

/* Apply the fsGroup to one file or directory (Kubernetes, "Configure volume permission and
 * ownership change policy for Pods"). */
static int set_group(int root, const char *name, gid_t group)
{
    /* A pod may create symbolic links concurrently, so none is followed. */
    struct open_how how = {.flags = O_PATH | O_NOFOLLOW | O_CLOEXEC,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV};
    int file = openat2_retrying(root, name, &how);
    struct stat about;
    char path[64];
    int result = -1;

    if (file < 0) {
        return errno == ENOENT || errno == ELOOP || errno == EXDEV ? 0 : -1;
    }
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    if (fstat(file, &about) == 0 && fchownat(file, "", (uid_t)-1, group, AT_EMPTY_PATH) == 0) {
        mode_t mode = about.st_mode | 0660 | (S_ISDIR(about.st_mode) ? S_ISGID | 0110 : 0);

        result = S_ISLNK(about.st_mode) ? 0 : chmod(path, mode & 07777);
    }
    close(file);
    return result;
}

/* As the kubelet does, log the files that cannot be changed (root_squash) and go on. */
static int set_group_recursively(const char *path, gid_t group)
{
    char start[VOLUMES_PATH_MAX];
    char *const paths[] = {start, NULL};
    int root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    FTS *walk;
    FTSENT *entry;
    size_t failures = 0;
    int cause = 0;

    snprintf(start, sizeof start, "%s/.", path); /* `path` may be a link, or end with a slash. */
    walk = root < 0 ? NULL : fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    while (walk != NULL && (entry = fts_read(walk)) != NULL) {
        const char *name = entry->fts_path + strlen(start);

        /* The root comes last, so that OnRootMismatch repeats an interrupted walk. */
        if (entry->fts_info != FTS_D &&
            set_group(root, name[0] == '/' ? name + 1 : ".", group) != 0) {
            cause = errno;
            failures++;
        }
    }
    if (failures > 0) {
        trace(TRACE_WARNING, "agent", "fsGroup: cannot change %zu files in %s: %s", failures, path,
            strerror(cause));
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    if (root >= 0) {
        close(root);
    }
    return walk == NULL ? -1 : 0;
}

static enum err apply_fs_group(
    const struct volume_mount *mount, const char *path, struct error *error)
{
    struct stat about;

    if (mount->group == VOLUME_NO_GROUP || mount->options.is_read_only) {
        return ERR_OK;
    }
    if (stat(path, &about) != 0) {
        return fail(error, path);
    }
    if (mount->is_shared) {
        if (about.st_gid != (gid_t)mount->group) {
            *mount->out_is_group_skipped = true;
            trace(TRACE_WARNING, "agent", "fsGroup %lld is not applied to %s: another pod uses it",
                (long long)mount->group, path);
        }
        return ERR_OK;
    }
    if (mount->is_group_kept && about.st_gid == (gid_t)mount->group &&
        (about.st_mode & (S_ISGID | 0770)) == (S_ISGID | 0770)) {
        return ERR_OK;
    }
    return set_group_recursively(path, (gid_t)mount->group) == 0 ? ERR_OK : fail(error, path);
}

/* Create and mount a directory below the node's data directory. */
static enum err mount_provisioned(
    const struct volume_mount *mount, const char *path, struct arena *arena, struct error *error)
{
    struct bytes rest = bytes_of_string(path), part;
    const char *made = mount->data_dir;

    while (text_next(&rest, '/', &part)) {
        if (part.size == 0 || text_is(part, ".") || text_is(part, "..")) {
            return error_set(error, ERR_INVALID,
                "\"%.200s\" is not a path inside the node's data directory", path);
        }
        made = (const char *)text_format(arena, "%s/%.*s", made, TEXT_OF(part)).base;
        if (made == NULL) {
            return error_set(error, ERR_NO_MEMORY, "out of memory");
        }
        TRY(rest.size > 0 ? volume_disk_folder(made, 0711, VOLUME_NO_GROUP, error)
                          : volume_disk_folder(made, DIRECTORY_MODE, mount->group, error));
    }
    TRY(apply_fs_group(mount, made, error));
    return bind(mount, made, error);
}

static int stop_of(const struct volume_mount *mount)
{
    return mount->way.stop != NULL ? mount->way.stop->file : -1;
}

/* A restarted agent takes a mounted volume as complete, so the fsGroup is applied at a staging
 * path. */
static enum err mount_device(
    const struct volume_mount *mount, const char *path, struct arena *arena, struct error *error)
{
    const struct local_device device = {.path = path,
        .target = (const char *)text_format(arena, "%s.staging", mount->path).base,
        .type = volume_text(mount->source, "local.fsType", arena),
        .options = mount->options.text,
        .is_read_only = mount->options.is_read_only,
        .stop = stop_of(mount)};
    enum err err;

    if (device.target == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    TRY(volume_disk_folder(device.target, 0750, VOLUME_NO_GROUP, error));
    /* An interrupted attempt may have left a mount with the wrong mode. */
    (void)umount2(device.target, MNT_DETACH | UMOUNT_NOFOLLOW);
    TRY(local_device_mount(&device, error));
    err = apply_fs_group(mount, device.target, error);
    if (err == ERR_OK) {
        err = bind(mount, device.target, error);
    }
    (void)umount2(device.target, MNT_DETACH);
    (void)rmdir(device.target);
    return err;
}

enum err volume_mount_expand_local(
    const struct volume_mount *mount, struct arena *arena, bool *out_has_grown, struct error *error)
{
    const struct local_device device = {.path = volume_text(mount->source, "local.path", arena),
        .target = mount->path,
        .stop = stop_of(mount)};
    int64_t old_size = volume_storage(GET(mount->claim, PersistentVolumeClaim.status.capacity));
    int64_t size = volume_storage(GET(mount->source, PersistentVolumeSpec.capacity));
    struct stat about;
    enum err err = ERR_OK;

    if (device.path == NULL || mount->is_read_only || size <= old_size) {
        return ERR_OK;
    }
    if (stat(device.path, &about) != 0) {
        return fail(error, device.path);
    }
    if (S_ISBLK(about.st_mode) && !volume_is_device(mount->source)) {
        err = local_device_expand(&device, old_size, size, error);
    }
    *out_has_grown = err == ERR_OK;
    return err;
}

static enum err mount_local(const struct volume_mount *mount, const struct doc *local,
    struct arena *arena, struct error *error)
{
    const char *path = volume_text(local, "path", arena);
    struct stat about;

    if (path == NULL || path[0] == '\0') {
        return error_set(error, ERR_INVALID, "the volume has no path");
    }
    if (path[0] != '/') {
        return mount_provisioned(mount, path, arena, error);
    }
    if (stat(path, &about) != 0) {
        return error_set(error, ERR_NOT_FOUND, "path \"%.300s\" does not exist", path);
    }
    if (S_ISBLK(about.st_mode)) {
        return mount_device(mount, path, arena, error);
    }
    if (!S_ISDIR(about.st_mode)) {
        return error_set(
            error, ERR_UNSUPPORTED, "path \"%.300s\" is not a directory or block device", path);
    }
    TRY(apply_fs_group(mount, path, error));
    return bind(mount, path, error);
}

static enum err mount_host_path(const struct volume_mount *mount, const struct doc *host,
    struct arena *arena, struct error *error)
{
    const char *path = volume_text(host, "path", arena), *type = volume_text(host, "type", arena);
    struct stat about;

    if (path == NULL || path[0] != '/') {
        return error_set(error, ERR_INVALID, "the volume has no absolute path");
    }
    TRY(volume_disk_host_path(path, type == NULL ? "" : type, error));
    /* Only a file can be the mount point of a file, socket or device. */
    if (stat(path, &about) == 0 && !S_ISDIR(about.st_mode) &&
        (rmdir(mount->path) != 0 || mknod(mount->path, S_IFREG | 0600, 0) != 0)) {
        return fail(error, mount->path);
    }
    return bind(mount, path, error);
}

/* -- NFS --------------------------------------------------------------------------------------- */

static bool knows_nfs(void)
{
    char line[128];
    FILE *file = fopen("/proc/filesystems", "re");
    bool is_known = false;

    while (file != NULL && !is_known && fgets(line, sizeof line, file) != NULL) {
        is_known = strstr(line, "\tnfs") != NULL;
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return is_known;
}

static enum err mount_nfs(const struct volume_mount *mount, const struct doc *nfs,
    struct arena *arena, struct error *error)
{
    const char *share = mount_options_nfs_share(nfs, arena);
    /* mount(8) is bypassed, because its child would keep running after a timeout. */
    const char *const args[] = {
        "mount.nfs", share, mount->path, "-n", "-o", mount->options.text, NULL};
    char helper[VOLUMES_PATH_MAX];
    enum err err;

    if (share == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    if (share[0] == '-') {
        return error_set(error, ERR_INVALID, "the NFS server's name begins with a hyphen");
    }
    if (!command_find("mount.nfs", helper, sizeof helper)) {
        return error_set(error, ERR_UNSUPPORTED,
            "this node cannot mount NFS: the program mount.nfs is missing (Debian: nfs-common)");
    }
    err = command_run_until(args, SHARE_MS, stop_of(mount), error);
    return err != ERR_OK && !knows_nfs()
               ? error_set(error, ERR_UNSUPPORTED, "the kernel of this node has no NFS client")
               : err;
}

/* -- Drivers ----------------------------------------------------------------------------------- */

/* The result points into the arena and into `mount`. */
static enum err read_csi(const struct volume_mount *mount, struct arena *arena,
    struct csi_volume *out_volume, struct error *error)
{
    const struct csi_plan *plan = mount->csi;
    struct doc *made = arena_alloc_array(arena, 2, sizeof *made);
    enum err err =
        made == NULL ? ERR_NO_MEMORY : csi_plan_finish(plan, mount->pod, arena, &made[0], &made[1]);

    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    *out_volume = (struct csi_volume){.way = mount->way,
        .pod_uid = mount->pod_uid,
        .name = mount->name,
        .spec = mount->source,
        .is_read_only = mount->is_read_only,
        .is_inline = plan->is_inline,
        .attributes = &made[0],
        .staging = mount->staging,
        .node_name = volume_text(mount->pod, "spec.nodeName", arena),
        .attachment = mount->attachment,
        .publish_secrets = &made[1],
        .group = mount->group};
    return ERR_OK;
}

static enum err mount_csi(const struct volume_mount *mount, const struct doc *csi,
    struct arena *arena, struct error *error)
{
    struct csi_volume volume;
    struct csi_mount made;

    (void)csi;
    TRY(read_csi(mount, arena, &volume, error));
    TRY(csi_publish(&volume, arena, &made, error));
    if (!made.has_group && csi_plan_applies_fs_group(mount->csi)) {
        TRY(apply_fs_group(mount, made.path, error));
    }
    return bind(mount, made.path, error);
}

enum err volume_mount_republish(
    const struct volume_mount *mount, struct arena *arena, struct error *error)
{
    struct csi_volume volume;
    struct csi_mount made;

    TRY(read_csi(mount, arena, &volume, error));
    return csi_publish(&volume, arena, &made, error);
}

enum err volume_mount_follow(
    const char *path, const char *target, unsigned long flags, struct error *error)
{
    struct stat ours, theirs;

    if (!volume_disk_is_mount(target) || stat(target, &theirs) != 0) {
        return ERR_OK;
    }
    if (stat(path, &ours) == 0 && ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino) {
        return ERR_OK;
    }
    while (volume_disk_is_mount(path)) {
        if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
            return fail(error, path);
        }
    }
    return bind(&(struct volume_mount){.path = path, .options.flags = flags}, target, error);
}

/* -- Block devices ----------------------------------------------------------------------------- */

/* The device path of a `local` or hostPath volume. */
static enum err find_device(const struct volume_mount *mount, const struct doc *source,
    struct arena *arena, const char **out_path, struct error *error)
{
    const char *path = volume_text(source, "path", arena);

    (void)mount;
    if (path == NULL || path[0] != '/') {
        return error_set(error, ERR_INVALID, "the volume has no absolute path to a block device");
    }
    *out_path = path;
    return ERR_OK;
}

/* A CSI driver publishes a block device at the target path. */
static enum err find_csi_device(const struct volume_mount *mount, const struct doc *source,
    struct arena *arena, const char **out_path, struct error *error)
{
    struct csi_volume volume;
    struct csi_mount made;

    (void)source;
    TRY(read_csi(mount, arena, &volume, error));
    TRY(csi_publish(&volume, arena, &made, error));
    *out_path = made.path;
    return ERR_OK;
}

/* Create a device node with the source's numbers, because its path may later name another
 * device. */
static enum err create_device_node(
    const struct volume_mount *mount, const char *path, struct error *error)
{
    struct stat about, there;

    if (stat(path, &about) != 0) {
        return error_set(error, ERR_NOT_FOUND, "path \"%.300s\" does not exist", path);
    }
    if (!S_ISBLK(about.st_mode)) {
        return error_set(error, ERR_INVALID, "path \"%.300s\" is not a block device", path);
    }
    if (lstat(mount->path, &there) == 0 && S_ISBLK(there.st_mode) &&
        there.st_rdev == about.st_rdev) {
        return ERR_OK;
    }
    if ((unlink(mount->path) != 0 && errno != ENOENT) ||
        mknod(mount->path, S_IFBLK | 0600, about.st_rdev) != 0 ||
        chown(mount->path, about.st_uid, about.st_gid) != 0 ||
        chmod(mount->path, about.st_mode & 0777) != 0) {
        return fail(error, mount->path);
    }
    return ERR_OK;
}

/* -- All kinds --------------------------------------------------------------------------------- */

static const struct {
    const char *member; /* The key of the volume source. */
    enum err (*mount)(const struct volume_mount *mount, const struct doc *source,
        struct arena *arena, struct error *error);
    /* Finds a Block volume's device. NULL if the type has no block mode. */
    enum err (*find_device)(const struct volume_mount *mount, const struct doc *source,
        struct arena *arena, const char **out_path, struct error *error);
} kinds[] = {
    {"local", mount_local, find_device},
    {"hostPath", mount_host_path, find_device},
    {"nfs", mount_nfs, NULL},
    {"csi", mount_csi, find_csi_device},
};

bool volume_is_device(const struct doc *source)
{
    return TEXT_IS(source, PersistentVolumeSpec.volumeMode, "Block");
}

static enum err mount_any(
    const struct volume_mount *mount, struct arena *arena, struct error *error)
{
    bool is_device = volume_is_device(mount->source);
    const char *path = NULL;

    if (!is_device && volume_disk_is_mount(mount->path)) {
        return ERR_OK;
    }
    if (!is_device) {
        (void)unlink(mount->path); /* The mount point of a file outlasts a reboot. */
    }
    if (!is_device) {
        TRY(volume_disk_folder(mount->path, 0750, VOLUME_NO_GROUP, error));
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct doc *source = doc_lookup(mount->source, kinds[i].member);

        if (source != NULL && !is_device) {
            return kinds[i].mount(mount, source, arena, error);
        }
        if (source != NULL && kinds[i].find_device != NULL) {
            TRY(kinds[i].find_device(mount, source, arena, &path, error));
            return create_device_node(mount, path, error);
        }
    }
    return error_set(error, ERR_UNSUPPORTED, "the volume type is not supported by this node%s",
        is_device ? " as a block device" : "");
}

enum err volume_mount(const struct volume_mount *mount, struct arena *arena, struct error *error)
{
    struct volume_mount own = *mount;

    own.options = mount_options_of(mount->source, mount->is_read_only, arena);
    return own.options.text == NULL ? error_set(error, ERR_NO_MEMORY, "out of memory")
                                    : mount_any(&own, arena, error);
}
