/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/log_link_linux.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"

/* The last `count` components of a path, or the whole path if it has no more. */
static struct bytes last_parts(const char *path, unsigned count)
{
    size_t at = strlen(path);

    while (at > 0 && (path[at - 1] != '/' || --count > 0)) {
        at--;
    }
    return bytes_of_string(path + at);
}

/* Compute a container's link and its target. Returns false if `log_path` has an unexpected form. */
static bool write_paths(const char *dir, const char *log_path, const char *id,
    char link[FOLDER_PATH_MAX], char target[FOLDER_PATH_MAX])
{
    struct bytes rest = last_parts(log_path, 3);
    struct bytes directory, container, namespace, pod;
    struct error ignored;

    if (folder_path(target, &ignored, "%s/pods/%.*s", dir, TEXT_OF(rest)) != ERR_OK ||
        !text_next(&rest, '/', &directory) || !text_next(&rest, '/', &container) ||
        !text_next(&directory, '_', &namespace) || !text_next(&directory, '_', &pod)) {
        return false;
    }
    return folder_path(link, &ignored, "%s/containers/%.*s_%.*s_%.*s-%s.log", dir, TEXT_OF(pod),
               TEXT_OF(namespace), TEXT_OF(container), id) == ERR_OK;
}

/* Whether `path` is a link, and where it leads. */
static bool read_link(const char *path, char target[FOLDER_PATH_MAX])
{
    ssize_t size = readlink(path, target, FOLDER_PATH_MAX - 1);

    target[size > 0 ? size : 0] = '\0';
    return size > 0;
}

enum err log_link_begin(const char *dir, const char *logs, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    char target[FOLDER_PATH_MAX];

    TRY(folder_path(path, error, "%s/containers", dir));
    TRY(folder_make(path, error));
    TRY(folder_path(path, error, "%s/pods", dir));
    if (read_link(path, target) && strcmp(target, logs) == 0) {
        return ERR_OK;
    }
    /* Replace the link of an earlier node, or the empty directory of a kubelet. */
    if (unlink(path) != 0 && errno != ENOENT && rmdir(path) != 0) {
        return error_set(error, ERR_EXISTS,
            "%s is in use: log shippers will not find the container logs (%s)", path,
            strerrordesc_np(errno));
    }
    return symlink(logs, path) == 0 ? ERR_OK : folder_fail(error, "create", path);
}

void log_link_add(const char *dir, const char *log_path, const char *id)
{
    char link[FOLDER_PATH_MAX];
    char target[FOLDER_PATH_MAX];

    if (write_paths(dir, log_path, id, link, target) && symlink(target, link) != 0 &&
        errno != EEXIST) {
        trace(TRACE_WARNING, "agent", "create %s: %s", link, strerrordesc_np(errno));
    }
}

void log_link_remove(const char *dir, const char *log_path, const char *id)
{
    char link[FOLDER_PATH_MAX];
    char target[FOLDER_PATH_MAX];

    if (write_paths(dir, log_path, id, link, target) && unlink(link) != 0 && errno != ENOENT) {
        trace(TRACE_WARNING, "agent", "remove %s: %s", link, strerrordesc_np(errno));
    }
}

void log_link_end(const char *dir, const char *logs)
{
    char path[FOLDER_PATH_MAX];
    char target[FOLDER_PATH_MAX];
    struct error ignored;

    if (folder_path(path, &ignored, "%s/pods", dir) == ERR_OK && read_link(path, target) &&
        strcmp(target, logs) == 0) {
        (void)unlink(path);
    }
}
