/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/kubelet_paths_linux.h"

#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "base/try.h"

static const char *const PLUGINS[] = {
    "kubernetes.io~empty-dir", "kubernetes.io~local-volume", "kubernetes.io~nfs"};
_Static_assert(sizeof PLUGINS / sizeof *PLUGINS == KUBELET_PLUGINS, "one name per plugin");

/* Create the directories from `root` down to `path`, closed to other users. */
static enum err make_directories(const char *root, char *path, struct error *error)
{
    for (char *end = path + strlen(root); end != NULL; end = strchr(end + 1, '/')) {
        enum err err;

        *end = '\0';
        err = volume_disk_folder(path, 0750, VOLUME_NO_GROUP, error);
        *end = '/';
        TRY(err);
    }
    return volume_disk_folder(path, 0750, VOLUME_NO_GROUP, error);
}

enum err kubelet_paths_add_pod(const char *root, const char *pod_uid, struct error *error)
{
    char path[FOLDER_PATH_MAX];

    TRY(folder_path(path, error, "%s/pods/%s", root, pod_uid));
    return make_directories(root, path, error);
}

enum err kubelet_paths_bind(
    const struct kubelet_path *path, const char *source, struct error *error)
{
    char target[FOLDER_PATH_MAX];
    enum err err = ERR_OK;

    if (path->name == NULL || path->name[0] == '\0' || path->name[0] == '.' ||
        strchr(path->name, '/') != NULL) {
        return error_set(error, ERR_INVALID, "the volume has no valid name");
    }
    TRY(folder_path(target, error, "%s/pods/%s/volumes/%s/%s", path->root, path->pod_uid,
        PLUGINS[path->plugin], path->name));
    if (volume_disk_is_mount(target)) {
        return ERR_OK;
    }
    TRY(make_directories(path->root, target, error));
    /* The mount is private and not recursive, or undoing it would also unmount what is mounted
     * inside the volume itself. */
    if (mount(source, target, NULL, MS_BIND, NULL) != 0 ||
        mount(NULL, target, NULL, MS_PRIVATE, NULL) != 0) {
        err = folder_fail(error, "mount", target);
        (void)rmdir(target); /* A backup would take it for an empty volume. */
    }
    return err;
}

struct unbinding {
    const char *directory;
    struct error error; /* The last one. */
};

static void unbind(void *data, const char *name)
{
    struct unbinding *unbinding = data;
    char target[FOLDER_PATH_MAX];

    if (folder_path(target, &unbinding->error, "%s/%s", unbinding->directory, name) != ERR_OK) {
        return;
    }
    while (volume_disk_is_mount(target)) {
        if (umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
            (void)folder_fail(&unbinding->error, "unmount", target);
            return;
        }
    }
    (void)rmdir(target);
}

static enum err unbind_plugin(const char *volumes, const char *plugin, struct error *error)
{
    char directory[FOLDER_PATH_MAX];
    struct unbinding unbinding = {.directory = directory};

    TRY(folder_path(directory, error, "%s/%s", volumes, plugin));
    if (!folder_has(directory)) {
        return ERR_OK;
    }
    TRY(folder_list(directory, unbind, &unbinding, error));
    if (unbinding.error.code != ERR_OK) {
        *error = unbinding.error;
        return error->code;
    }
    (void)rmdir(directory);
    return ERR_OK;
}

enum err kubelet_paths_unbind(const char *root, const char *pod_uid, struct error *error)
{
    char path[FOLDER_PATH_MAX];

    TRY(folder_path(path, error, "%s/pods/%s/volumes", root, pod_uid));
    for (size_t i = 0; i < KUBELET_PLUGINS; i++) {
        TRY(unbind_plugin(path, PLUGINS[i], error));
    }
    TRY(folder_path(path, error, "%s/pods/%s/volumes/kubernetes.io~csi", root, pod_uid));
    for (int level = 0; level < 3; level++) {
        (void)rmdir(path);
        *strrchr(path, '/') = '\0';
    }
    return ERR_OK;
}
