/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/namespaces_linux.h"
#include "agent/runtime/pause_linux.h"
#include "base/auto.h"

static const char SHM_OPTIONS[] = "mode=1777,size=65536k";
static const char SYSCTLS_MARK[] = "configs/sysctls"; /* In memory, like the namespaces. */
static const char *const RECORDS[] = {"sandbox.json", "sandbox.json.bak"};

/* -- Files ------------------------------------------------------------------------------------- */

static enum err write_file(struct engine *engine, const struct runtime_sandbox *sandbox,
    const char *name, const char *content, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err =
        content == NULL ? ERR_OK : engine_sandbox_path(engine, sandbox->pod_uid, name, path, error);

    if (err != ERR_OK || content == NULL) {
        return err;
    }
    return folder_write(path, bytes_of_string(content), 0644, false, error);
}

static enum err write_files(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error)
{
    AUTO(buffer_deinit) struct buffer record = {0};
    char line[128], node[101] = "";
    char path[FOLDER_PATH_MAX];
    enum err err = engine_sandbox_path(engine, sandbox->pod_uid, "shm", path, error);

    if (err == ERR_OK) {
        err = folder_make(path, error);
    }
    if (err == ERR_OK) {
        err = write_file(engine, sandbox, "hosts", sandbox->hosts, error);
    }
    if (err == ERR_OK) {
        err = write_file(engine, sandbox, "resolv.conf", sandbox->resolv_conf, error);
    }
    if (err == ERR_OK && (sandbox->hostname != NULL || gethostname(node, sizeof node) == 0)) {
        (void)snprintf(
            line, sizeof line, "%.100s\n", sandbox->hostname != NULL ? sandbox->hostname : node);
        err = write_file(engine, sandbox, "hostname", line, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    buffer_init(&record, RUNTIME_RECORD_SIZE_MAX);
    err = runtime_record_encode_sandbox(sandbox, &record);
    if (err != ERR_OK) {
        return error_set(error, err, "sandbox.json: %s", err_text(err));
    }
    for (size_t i = 0; i < sizeof RECORDS / sizeof *RECORDS && err == ERR_OK; i++) {
        err = engine_sandbox_path(engine, sandbox->pod_uid, RECORDS[i], path, error);
        if (err == ERR_OK) {
            err = folder_write(path, buffer_bytes(&record), 0600, false, error);
        }
    }
    return err;
}

static enum err read_record(struct engine *engine, const char *pod_uid, const char *name,
    struct arena *arena, struct runtime_sandbox *out_sandbox, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[FOLDER_PATH_MAX];
    enum err err = engine_sandbox_path(engine, pod_uid, name, path, error);

    buffer_init(&text, RUNTIME_RECORD_SIZE_MAX);
    if (err == ERR_OK) {
        err = folder_read(path, &text, error);
    }
    if (err == ERR_NOT_FOUND) {
        return error_set(error, err, "pod %s has no sandbox", pod_uid);
    }
    return err == ERR_OK
               ? runtime_record_decode_sandbox(buffer_bytes(&text), arena, out_sandbox, error)
               : err;
}

enum err engine_read_sandbox(struct engine *engine, const char *pod_uid, struct arena *arena,
    struct runtime_sandbox *out_sandbox, struct error *error)
{
    struct error cause = {0}, ignored;
    enum err err = read_record(engine, pod_uid, RECORDS[0], arena, out_sandbox, &cause);

    if (err == ERR_OK ||
        read_record(engine, pod_uid, RECORDS[1], arena, out_sandbox, &ignored) == ERR_OK) {
        return ERR_OK;
    }
    (void)error_set(error, err, "%s", cause.text);
    return err;
}

/* -- Namespaces -------------------------------------------------------------------------------- */

static bool is_mount_point(const char *path, const char *parent)
{
    struct stat inner;
    struct stat outer;

    return stat(path, &inner) == 0 && stat(parent, &outer) == 0 && inner.st_dev != outer.st_dev;
}

/* Mount a tmpfs on the sandbox's folder `name`, unless there is one. */
static enum err have_tmpfs(struct engine *engine, const char *pod_uid, const char *name,
    const char *options, struct error *error)
{
    char parent[FOLDER_PATH_MAX];
    char path[FOLDER_PATH_MAX];
    enum err err = engine_sandbox_path(engine, pod_uid, NULL, parent, error);

    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, pod_uid, name, path, error);
    }
    if (err != ERR_OK || is_mount_point(path, parent)) {
        return err;
    }
    err = folder_make(path, error);
    if (err == ERR_OK &&
        mount(name, path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, options) != 0) {
        return folder_fail(error, "mount", path);
    }
    return err;
}

enum err engine_write_config(struct engine *engine, const struct runtime_container *container,
    const char *id, struct bytes text, struct error *error)
{
    char name[FOLDER_PATH_MAX];
    char path[FOLDER_PATH_MAX];
    char link[FOLDER_PATH_MAX];
    enum err err = engine_is_name(container->name)
                       ? folder_path(name, error, "configs/%s.json", container->name)
                       : error_set(error, ERR_INVALID, "invalid container name");

    if (err == ERR_OK) {
        err = have_tmpfs(engine, container->pod_uid, "configs", "mode=700", error);
    }
    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, container->pod_uid, name, path, error);
    }
    if (err == ERR_OK) {
        err = folder_write(path, text, 0600, false, error);
    }
    if (err == ERR_OK) {
        err = engine_container_path(engine, id, "config.json", link, error);
    }
    if (err == ERR_OK && symlink(path, link) != 0) {
        return folder_fail(error, "symlink", link);
    }
    return err;
}

bool engine_are_sysctls_set(struct engine *engine, const char *pod_uid)
{
    char path[FOLDER_PATH_MAX];
    struct error ignored;

    return engine_sandbox_path(engine, pod_uid, SYSCTLS_MARK, path, &ignored) == ERR_OK &&
           folder_has(path);
}

void engine_mark_sysctls_set(struct engine *engine, const char *pod_uid)
{
    char path[FOLDER_PATH_MAX];
    struct error ignored;

    if (engine_sandbox_path(engine, pod_uid, SYSCTLS_MARK, path, &ignored) == ERR_OK) {
        (void)mkdir(path, 0700); /* Otherwise the next container sets them again. */
    }
}

/* A namespace of processes that the containers share, and its first process. */
static enum err have_pid(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error)
{
    char paths[5][FOLDER_PATH_MAX];
    char group[CGROUP_PATH_MAX];
    struct pause pause = {.group = group,
        .dir = paths[3],
        .user = sandbox->has_user_namespace ? paths[4] : NULL,
        .namespaces = {sandbox->netns, sandbox->netns != NULL ? paths[1] : NULL,
            sandbox->is_host_ipc ? NULL : paths[2]}};
    int pid = 0;
    enum err err = engine_sandbox_path(engine, sandbox->pod_uid, "pid", paths[0], error);

    cgroup_path(engine->cgroup, sandbox->pod_uid, "pause", group);
    if (err == ERR_OK && namespaces_is_pinned(paths[0]) &&
        cgroup_has_process(engine->cgroup, group)) {
        return ERR_OK;
    }
    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, sandbox->pod_uid, "uts", paths[1], error);
    }
    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, sandbox->pod_uid, "ipc", paths[2], error);
    }
    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, sandbox->pod_uid, "user", paths[4], error);
    }
    if (err == ERR_OK) {
        err = folder_path(paths[3], error, "%s/none", engine->dir);
    }
    /* One without the other is what a crash has left, or the process was killed. */
    if (err == ERR_OK) {
        err = cgroup_remove(engine->cgroup, group, error);
    }
    if (err == ERR_OK) {
        err = namespaces_unmount(paths[0], error);
    }
    if (err == ERR_OK) {
        err = pause_start(engine->cgroup, &pause, &pid, error);
    }
    return err == ERR_OK ? namespaces_pin_of(pid, "pid", paths[0], error) : err;
}

/* Pods in the host's network have the host's name, too. */
enum err engine_have_namespaces(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error)
{
    char uts[FOLDER_PATH_MAX];
    char ipc[FOLDER_PATH_MAX];
    bool needs_uts = sandbox->netns != NULL;
    bool needs_ipc = !sandbox->is_host_ipc;
    enum err err = engine_sandbox_path(engine, sandbox->pod_uid, "uts", uts, error);

    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, sandbox->pod_uid, "ipc", ipc, error);
    }
    if (err == ERR_OK && needs_ipc) {
        err = have_tmpfs(engine, sandbox->pod_uid, "shm", SHM_OPTIONS, error);
    }
    if (err == ERR_OK && sandbox->has_user_namespace) {
        err = engine_have_user_namespace(engine, sandbox, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = namespaces_pin(needs_uts && !namespaces_is_pinned(uts) ? uts : NULL, sandbox->hostname,
        needs_ipc && !namespaces_is_pinned(ipc) ? ipc : NULL, error);
    return err == ERR_OK && sandbox->shares_pid ? have_pid(engine, sandbox, error) : err;
}

enum err engine_sandbox_start(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error)
{
    char program[ENGINE_PROGRAM_MAX];
    char path[FOLDER_PATH_MAX];
    enum err err = engine_sandbox_path(engine, sandbox->pod_uid, NULL, path, error);

    if (err == ERR_OK) {
        err = engine_find_program(engine, sandbox->handler, program, error);
    }
    if (err == ERR_OK) {
        err = folder_make(path, error);
    }
    if (err == ERR_OK) {
        err = write_files(engine, sandbox, error);
    }
    if (err == ERR_OK) {
        err = cgroup_make_pod(engine->cgroup, sandbox, error);
    }
    return err == ERR_OK ? engine_have_namespaces(engine, sandbox, error) : err;
}

enum err engine_resize(
    struct engine *engine, const struct runtime_resize *resize, struct error *error)
{
    return cgroup_resize(engine->cgroup, resize, error);
}

/* -- Removal ----------------------------------------------------------------------------------- */

struct removal {
    struct engine *engine;
    const char *pod_uid;
    struct error *error;
    enum err err; /* The first one. */
};

static void drop_if_of_pod(void *data, const char *id)
{
    struct removal *removal = data;
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    struct error ignored;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    if (removal->err == ERR_OK &&
        engine_read_container(removal->engine, id, &arena, &record, &ignored) == ERR_OK &&
        strcmp(record.status.pod_uid, removal->pod_uid) == 0) {
        removal->err = engine_drop_container(removal->engine, id, removal->error);
    }
}

static enum err unmount_all(struct engine *engine, const char *pod_uid, struct error *error)
{
    static const char *const names[] = {"configs", "shm", "uts", "ipc", "pid", "user"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char path[FOLDER_PATH_MAX];
        enum err err = engine_sandbox_path(engine, pod_uid, names[i], path, error);

        if (err == ERR_OK) {
            err = namespaces_unmount(path, error);
        }
        if (err != ERR_OK) {
            return err;
        }
    }
    return ERR_OK;
}

enum err engine_sandbox_remove(struct engine *engine, const char *pod_uid, struct error *error)
{
    struct removal removal = {.engine = engine, .pod_uid = pod_uid, .error = error};
    char group[CGROUP_PATH_MAX];
    char path[FOLDER_PATH_MAX];
    enum err err = engine_sandbox_path(engine, pod_uid, NULL, path, error);

    if (err != ERR_OK) {
        return err;
    }
    err = folder_path(path, error, "%s/containers", engine->dir);
    if (err == ERR_OK) {
        err = folder_list(path, drop_if_of_pod, &removal, error);
    }
    if (err == ERR_OK) {
        err = removal.err;
    }
    if (err == ERR_OK) {
        cgroup_path(engine->cgroup, pod_uid, NULL, group);
        err = cgroup_remove(engine->cgroup, group, error);
    }
    if (err == ERR_OK) {
        err = unmount_all(engine, pod_uid, error);
    }
    if (err == ERR_OK) {
        err = engine_release_user_ids(engine, pod_uid, error);
    }
    if (err == ERR_OK) {
        err = engine_sandbox_path(engine, pod_uid, NULL, path, error);
    }
    return err == ERR_OK ? folder_remove(path, error) : err;
}
