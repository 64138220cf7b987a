/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/host/openat2_linux.h"
#include "agent/images/content/digest_linux.h"
#include "agent/runtime/namespaces_linux.h"
#include "agent/runtime/user_namespace_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/try.h"

enum {
    MOUNT_OPTIONS_MAX = 4000, /* The kernel's limit is one page. */
    UPPER_MODE = 0755,
};

/* -- Layers ------------------------------------------------------------------------------------ */

/* Whether a higher layer has the same content. It hides this one, and overlayfs rejects a directory
 * that is listed twice. */
static bool is_hidden(const struct image_config *image, size_t index)
{
    for (size_t i = index + 1; i < image->layers_count; i++) {
        if (strcmp(image->diff_ids[i], image->diff_ids[index]) == 0) {
            return true;
        }
    }
    return false;
}

/* For a container in a user namespace: replace `path` with that of an ID-mapped mount of it. */
static enum err map_layer(const char *id, char path[FOLDER_PATH_MAX], struct error *error)
{
    char source[FOLDER_PATH_MAX];
    char name[REFERENCE_DIGEST_SIZE + 1];

    if (user_namespace_container_root(id) == 0) {
        return ERR_OK;
    }
    memcpy(source, path, strlen(path) + 1);
    digest_of(bytes_of_string(path), name); /* A layer can have several copies. */
    return user_namespace_mount(
        id, source, strchr(name, ':') + 1, USER_NAMESPACE_MAPPED, path, error);
}

/* Write "lowerdir=TOP:...:BOTTOM". With `by_fd`, for paths that exceed a page of options, the
 * layers are opened and named by descriptor number. The caller closes `out_fds`. */
static enum err write_layers(struct engine *engine, const char *id,
    const struct image_config *image, bool by_fd, int *out_fds, struct buffer *out,
    struct error *error)
{
    char path[FOLDER_PATH_MAX];

    TRY(buffer_append(out, "lowerdir=", 9));
    if (image->layers_count == 0) {
        TRY(folder_path(path, error, "%s/none", engine->dir));
        return buffer_append(out, path, strlen(path));
    }
    for (size_t i = image->layers_count; i > 0; i--) {
        if (is_hidden(image, i - 1)) {
            continue;
        }
        TRY(image_store_layer_path(engine->store, image->diff_ids, i - 1, path, error));
        TRY(map_layer(id, path, error));
        if (by_fd) {
            out_fds[i - 1] = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
            if (out_fds[i - 1] < 0) {
                return folder_fail(error, "open", path);
            }
            (void)snprintf(path, sizeof path, "%d", out_fds[i - 1]);
        }
        if (i < image->layers_count) {
            TRY(buffer_append(out, ":", 1));
        }
        TRY(buffer_append(out, path, strlen(path)));
    }
    return ERR_OK;
}

/* Mount layers that are named relative to /proc/self/fd. The working directory is unshared first,
 * because other threads open files meanwhile. */
static bool mount_by_fds(const char *rootfs, unsigned long flags, const char *options)
{
    AUTO(folder_close) int home = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    bool is_mounted;
    int cause;

    if (home < 0 || unshare(CLONE_FS) != 0 || chdir("/proc/self/fd") != 0) {
        return false;
    }
    is_mounted = mount("overlay", rootfs, "overlay", flags, options) == 0;
    cause = errno;
    CHECK(fchdir(home) == 0);
    errno = cause;
    return is_mounted;
}

static void close_layers(int (*fds)[MANIFEST_LAYERS_MAX])
{
    for (size_t i = 0; i < MANIFEST_LAYERS_MAX; i++) {
        folder_close(&(*fds)[i]);
    }
}

/* Mount the image on `dir`/rootfs, with `dir`/upper as the writable layer. */
static enum err mount_overlay(struct engine *engine, const char *id, const char *dir,
    const struct image_config *image, unsigned long flags, bool by_fd, struct error *error)
{
    AUTO(buffer_deinit) struct buffer options = {.size_max = 1 << 20};
    AUTO(close_layers) int fds[MANIFEST_LAYERS_MAX];
    char rootfs[FOLDER_PATH_MAX];
    char own[2 * FOLDER_PATH_MAX + 32];

    for (size_t i = 0; i < MANIFEST_LAYERS_MAX; i++) {
        fds[i] = -1;
    }
    TRY(folder_path(rootfs, error, "%s/rootfs", dir));
    TRY(write_layers(engine, id, image, by_fd, fds, &options, error));
    (void)snprintf(own, sizeof own, ",upperdir=%s/upper,workdir=%s/work", dir, dir);
    TRY(buffer_append(&options, own, strlen(own) + 1));
    if (options.size > MOUNT_OPTIONS_MAX && !by_fd) {
        return mount_overlay(engine, id, dir, image, flags, true, error);
    }
    if (by_fd ? !mount_by_fds(rootfs, flags, (const char *)options.base)
              : mount("overlay", rootfs, "overlay", flags, options.base) != 0) {
        return folder_fail(error, "mount overlay on", rootfs);
    }
    return ERR_OK;
}

static bool is_overlay_mounted(const char *rootfs, const char *dir)
{
    struct stat inner;
    struct stat outer;

    return stat(rootfs, &inner) == 0 && stat(dir, &outer) == 0 && inner.st_dev != outer.st_dev;
}

/* The directory of an image volume ("images/HEX"), or the container's own if `image_id` is NULL. */
static enum err find_directory(struct engine *engine, const char *id, const char *image_id,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    const char *colon = image_id == NULL ? NULL : strchr(image_id, ':');
    char name[REFERENCE_DIGEST_SIZE + 16];

    if (image_id == NULL) {
        return engine_container_path(engine, id, NULL, out_path, error);
    }
    (void)snprintf(name, sizeof name, "images/%s", colon == NULL ? image_id : colon + 1);
    return engine_container_path(engine, id, name, out_path, error);
}

/* Create the directory `name` of an overlay mount. The container owns the upper one. */
static enum err create_directory(
    const char *id, const char *dir, const char *name, struct error *error)
{
    char path[FOLDER_PATH_MAX];

    TRY(folder_path(path, error, "%s/%s", dir, name));
    TRY(folder_make(path, error));
    if (strcmp(name, "upper") != 0) {
        return ERR_OK;
    }
    if (chmod(path, UPPER_MODE) != 0) {
        return folder_fail(error, "set the mode of", path);
    }
    return engine_give_to_container(id, path, error);
}

enum err engine_mount_image(struct engine *engine, const char *id, const char *image_id,
    const struct image_config *image, struct error *error)
{
    static const char *const names[] = {"rootfs", "upper", "work"};
    unsigned long flags = image_id == NULL ? 0 : MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOATIME;
    char path[FOLDER_PATH_MAX];
    char dir[FOLDER_PATH_MAX];

    TRY(find_directory(engine, id, image_id, dir, error));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        TRY(create_directory(id, dir, names[i], error));
    }
    TRY(folder_path(path, error, "%s/rootfs", dir));
    if (is_overlay_mounted(path, dir)) {
        return ERR_OK;
    }
    return mount_overlay(engine, id, dir, image, flags, false, error);
}

/* Mount an image by ID. NULL means the container's own image. */
static enum err mount_by_id(struct engine *engine, const struct runtime_record *record,
    const char *image_id, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ENGINE_ARENA_MAX};
    struct image_config image;

    TRY(image_store_config(engine->store, image_id != NULL ? image_id : record->status.image_id,
        &arena, &image, error));
    return engine_mount_image(engine, record->status.id, image_id, &image, error);
}

enum err engine_mount_again(
    struct engine *engine, const struct runtime_record *record, struct error *error)
{
    TRY(mount_by_id(engine, record, NULL, error));
    for (size_t i = 0; record->images != NULL && record->images[i] != NULL; i++) {
        TRY(mount_by_id(engine, record, record->images[i], error));
    }
    return ERR_OK;
}

/* -- Image volumes ----------------------------------------------------------------------------- */

/* Resolve the path `inside` within the mounted image. Symbolic links cannot escape it, and the
 * result stays valid because the mount is read-only. */
static enum err find_inside(
    const char *rootfs, const char *inside, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    struct open_how how = {
        .flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    AUTO(folder_close) int root = open(rootfs, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(folder_close) int found = -1;
    char link[64];
    ssize_t size;

    if (root < 0) {
        return folder_fail(error, "open", rootfs);
    }
    found = openat2_retrying(root, inside[0] == '\0' ? "." : inside, &how);
    if (found < 0) {
        return error_set(error, errno == ENOENT ? ERR_NOT_FOUND : ERR_IO,
            "subPath \"%.300s\" of the image: %s", inside, strerror(errno));
    }
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", found);
    size = readlink(link, out_path, FOLDER_PATH_MAX - 1);
    if (size < 0 || size == FOLDER_PATH_MAX - 1) {
        return error_set(error, ERR_TOO_BIG, "subPath \"%.300s\": its path is too long", inside);
    }
    out_path[size] = '\0';
    return ERR_OK;
}

static enum err mount_image_volume(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_mount *mount, struct error *error)
{
    struct image_config image;
    char dir[FOLDER_PATH_MAX];
    char path[FOLDER_PATH_MAX];

    TRY(image_store_config(engine->store, mount->image_id, arena, &image, error));
    TRY(engine_mount_image(engine, id, mount->image_id, &image, error));
    TRY(find_directory(engine, id, mount->image_id, dir, error));
    TRY(folder_path(path, error, "%s/rootfs", dir));
    TRY(find_inside(path, mount->source, dir, error));
    mount->source = (const char *)arena_copy(arena, bytes_of(dir, strlen(dir) + 1));
    return mount->source == NULL ? error_set(error, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

enum err engine_have_images(struct engine *engine, const char *id, struct arena *arena,
    struct runtime_container *container, struct error *error)
{
    struct runtime_mount *mounts =
        arena_alloc_array(arena, container->mounts_count + 1, sizeof *mounts);
    enum err err = ERR_OK;

    if (mounts == NULL) {
        return error_set(error, ERR_NO_MEMORY, "image volumes: out of memory");
    }
    for (size_t i = 0; i < container->mounts_count && err == ERR_OK; i++) {
        mounts[i] = container->mounts[i];
        if (mounts[i].image_id != NULL) {
            err = mount_image_volume(engine, id, arena, &mounts[i], error);
        }
    }
    container->mounts = mounts;
    return err;
}

/* -- Removal ----------------------------------------------------------------------------------- */

struct removal {
    const char *dir;
    struct error *error;
    enum err err;
};

static void unmount_in(void *data, const char *name)
{
    struct removal *removal = data;
    char path[FOLDER_PATH_MAX];

    if (removal->err == ERR_OK) {
        removal->err = folder_path(path, removal->error, "%s/%s/rootfs", removal->dir, name);
    }
    if (removal->err == ERR_OK) {
        removal->err = namespaces_unmount(path, removal->error);
    }
}

enum err engine_unmount_images(struct engine *engine, const char *id, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    struct removal removal = {.dir = path, .error = error};

    TRY(engine_container_path(engine, id, "rootfs", path, error));
    TRY(user_namespace_remove_container(id, error));
    TRY(namespaces_unmount(path, error));
    TRY(engine_container_path(engine, id, "images", path, error));
    if (folder_has(path)) {
        TRY(folder_list(path, unmount_in, &removal, error));
    }
    return removal.err;
}
