/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/host/host_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/runtime/log_link_linux.h"
#include "agent/runtime/namespaces_linux.h"
#include "agent/runtime/used_images_linux.h"
#include "agent/runtime/watch_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/trace.h"

enum {
    STATUS_FILE_MAX = 64 << 10,
    NAME_MAX_SIZE = 64,
    ALL_CAPABILITIES = 41,
    CAPABILITY_SYS_RESOURCE = 24,
    OOM_SCORE_MIN = -1000
};

/* -- The machine ------------------------------------------------------------------------------- */

static enum err find_programs(struct engine *engine, struct error *error)
{
    const char *runtime = host_linux_oci_runtime();

    if (runtime == NULL || !command_find(runtime, engine->runc, sizeof engine->runc)) {
        return error_set(error, ERR_UNSUPPORTED,
            "no OCI runtime is installed: neither runc nor crun (Debian: apt install runc)");
    }
    if (!command_find("conmon", engine->conmon, sizeof engine->conmon)) {
        return error_set(
            error, ERR_UNSUPPORTED, "conmon is not installed (Debian: apt install conmon)");
    }
    return ERR_OK;
}

/* Stack two empty folders. */
static enum err try_overlay(struct engine *engine, struct error *error)
{
    static const char *const names[] = {"lower", "upper", "work", "merged"};
    char paths[4][FOLDER_PATH_MAX];
    char probe[FOLDER_PATH_MAX];
    char options[4 * FOLDER_PATH_MAX];
    enum err err = folder_path(probe, error, "%s/probe", engine->dir);

    for (size_t i = 0; i < 4 && err == ERR_OK; i++) {
        err = folder_path(paths[i], error, "%s/%s", probe, names[i]);
        if (err == ERR_OK) {
            err = folder_make(paths[i], error);
        }
    }
    if (err != ERR_OK) {
        return err;
    }
    (void)snprintf(options, sizeof options, "lowerdir=%s,upperdir=%s,workdir=%s", paths[0],
        paths[1], paths[2]);
    if (mount("overlay", paths[3], "overlay", MS_NODEV, options) != 0) {
        err = error_set(error, errno == ENOSPC ? ERR_NO_SPACE : ERR_UNSUPPORTED,
            "cannot mount overlayfs in %s: %s%s", engine->dir, strerrordesc_np(errno),
            errno == EPERM ? " (is the agent running as root?)"
                           : " (is that directory itself on overlayfs?)");
    } else {
        err = namespaces_unmount(paths[3], error);
    }
    return err == ERR_OK ? folder_remove(probe, error) : err;
}

/* The bounding set: more than that nobody can be given. */
static enum err read_capabilities(struct engine *engine, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    struct bytes rest;
    struct bytes line;
    enum err err;

    buffer_init(&text, STATUS_FILE_MAX);
    err = folder_read("/proc/self/status", &text, error);
    rest = buffer_bytes(&text);
    while (err == ERR_OK && text_next(&rest, '\n', &line)) {
        char number[32];

        if (text_begins(line, "CapBnd:") && line.size < sizeof number) {
            (void)snprintf(number, sizeof number, "%.*s", (int)line.size - 7, line.base + 7);
            engine->capabilities =
                strtoull(number, NULL, 16) & ((UINT64_C(1) << ALL_CAPABILITIES) - 1);
        }
    }
    return err;
}

/* Who lacks CAP_SYS_RESOURCE cannot make others safer from a want of memory than it is itself. */
static enum err read_oom_score(struct engine *engine, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    enum err err;

    engine->oom_score_min = OOM_SCORE_MIN;
    if ((engine->capabilities >> CAPABILITY_SYS_RESOURCE & 1) != 0) {
        return ERR_OK;
    }
    buffer_init(&text, STATUS_FILE_MAX);
    err = folder_read("/proc/self/oom_score_adj", &text, error);
    if (err == ERR_OK) {
        err = buffer_append(&text, "", 1);
    }
    if (err == ERR_OK) {
        engine->oom_score_min = (int)strtol((const char *)text.base, NULL, 10);
    }
    return err;
}

static enum err make_folders(struct engine *engine, const char *data, struct error *error)
{
    static const char *const names[] = {
        "sandboxes", "containers", "exits", "runc", "execs", "none", "user-ids"};
    char path[FOLDER_PATH_MAX];
    enum err err = ERR_OK;

    if (strpbrk(data, ",:\\\n") != NULL) {
        return error_set(error, ERR_INVALID,
            "the path of the data directory %s contains one of , : \\ which overlayfs does not "
            "support",
            data);
    }
    for (size_t i = 0; i < sizeof names / sizeof *names && err == ERR_OK; i++) {
        err = folder_path(path, error, "%s/%s", engine->dir, names[i]);
        if (err == ERR_OK) {
            err = folder_make(path, error);
        }
    }
    return err;
}

/* A node runs pods also where nobody finds their output. */
static void begin_log_links(struct engine *engine, const char *dir, const char *data)
{
    char logs[FOLDER_PATH_MAX];
    struct error error;

    if (dir == NULL) {
        return;
    }
    if (folder_path(logs, &error, "%s/logs", data) == ERR_OK &&
        log_link_begin(dir, logs, &error) == ERR_OK) {
        engine->log_links = dir;
    } else {
        trace(TRACE_WARNING, "agent", "--log-links: %s", error.text);
    }
}

/* Pods can run without these settings, so a failure is only logged. */
static void prepare_kernel(struct engine *engine)
{
    struct error error;

    engine->apparmor =
        (struct apparmor){.sys = "/sys", .parser = "apparmor_parser", .dir = engine->dir};
    if (apparmor_load_default(&engine->apparmor, &error) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "AppArmor: %s", error.text);
    }
    if (cgroup_is_v2(engine->cgroup) && watch_raise_limit(WATCH_INSTANCES_PATH, &error) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot raise fs.inotify.max_user_instances to %d: %s",
            WATCH_INSTANCES_MIN, error.text);
    }
}

static enum err set_up(
    struct engine *engine, const struct engine_options *options, struct error *error)
{
    char images[FOLDER_PATH_MAX];
    char *data = realpath(options->dir, NULL);
    enum err err = data == NULL ? folder_fail(error, "open", options->dir) : ERR_OK;

    if (err == ERR_OK) {
        err = folder_path(engine->dir, error, "%s/runtime", data);
    }
    if (err == ERR_OK) {
        err = folder_path(images, error, "%s/images", data);
    }
    if (err == ERR_OK) {
        err = make_folders(engine, data, error);
        begin_log_links(engine, options->log_links, data);
    }
    free(data);
    if (err == ERR_OK) {
        err = folder_path(engine->runc_root, error, "%s/runc", engine->dir);
    }
    if (err == ERR_OK) {
        err = folder_path(engine->exit_dir, error, "%s/exits", engine->dir);
    }
    if (err == ERR_OK) {
        err = find_programs(engine, error);
    }
    if (err == ERR_OK) {
        err = read_capabilities(engine, error);
    }
    if (err == ERR_OK) {
        err = read_oom_score(engine, error);
    }
    if (err == ERR_OK) {
        err = try_overlay(engine, error);
        err = err == ERR_NO_SPACE ? ERR_OK : err; /* Only a running agent can free the disk. */
    }
    if (err == ERR_OK) {
        err = cgroup_create(options->cgroup_parent, &engine->cgroup, error);
    }
    if (err == ERR_OK) {
        prepare_kernel(engine);
    }
    return err == ERR_OK ? image_store_create(images, &engine->store, error) : err;
}

enum err engine_create(struct env *env, const struct engine_options *options,
    struct engine **out_engine, struct error *error)
{
    struct engine *engine = calloc(1, sizeof *engine);
    enum err err;

    if (engine == NULL) {
        return error_set(error, ERR_NO_MEMORY, "container runtime: out of memory");
    }
    engine->env = env;
    engine->plain_http = options->plain_http;
    engine->sources = options->sources;
    engine->handlers = options->handlers;
    engine->default_handler = options->default_handler;
    engine->has_deep_read_only = host_linux_has_deep_read_only();
    engine->cancel = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    err = engine->cancel < 0 ? folder_fail(error, "create", "an eventfd")
                             : folder_make(options->dir, error);
    if (err == ERR_OK) {
        err = set_up(engine, options, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "container runtime");
        engine_destroy(&engine);
        return err;
    }
    *out_engine = engine;
    return ERR_OK;
}

void engine_destroy(struct engine **engine)
{
    struct engine *old = *engine;

    if (old == NULL) {
        return;
    }
    image_store_destroy(&old->store);
    cgroup_destroy(&old->cgroup);
    folder_close(&old->cancel);
    free(old);
    *engine = NULL;
}

const char *engine_exit_dir(const struct engine *engine)
{
    return engine->exit_dir;
}

/* -- OCI runtimes ------------------------------------------------------------------------------ */

static bool find_program(struct bytes program, char out_path[ENGINE_PROGRAM_MAX])
{
    char name[ENGINE_PROGRAM_MAX];

    if (program.size == 0 || program.size >= sizeof name) {
        return false;
    }
    (void)snprintf(name, sizeof name, "%.*s", TEXT_OF(program));
    if (name[0] == '/') {
        (void)snprintf(out_path, ENGINE_PROGRAM_MAX, "%s", name);
        return access(name, X_OK) == 0;
    }
    return command_find(name, out_path, ENGINE_PROGRAM_MAX);
}

enum err engine_find_program(struct engine *engine, const char *handler,
    char out_path[ENGINE_PROGRAM_MAX], struct error *error)
{
    struct bytes rest =
        engine->handlers == NULL ? bytes_of(NULL, 0) : bytes_of_string(engine->handlers);
    struct bytes program;

    handler = handler != NULL ? handler : engine->default_handler;
    while (handler != NULL && text_next(&rest, ',', &program)) {
        struct bytes name;

        if (text_next(&program, '=', &name) && text_is(name, handler)) {
            return find_program(program, out_path)
                       ? ERR_OK
                       : error_set(error, ERR_UNSUPPORTED,
                             "the runtime for \"%s\" is not installed: %.*s", handler,
                             TEXT_OF(program));
        }
    }
    if (handler != NULL && strcmp(handler, strrchr(engine->runc, '/') + 1) != 0) {
        return error_set(error, ERR_UNSUPPORTED, "no runtime for \"%s\" is configured", handler);
    }
    (void)snprintf(out_path, ENGINE_PROGRAM_MAX, "%s", engine->runc);
    return ERR_OK;
}

enum err engine_check(struct engine *engine, uint64_t *stamp, struct error *error)
{
    enum { PROGRAMS = 2, TIMEOUT_MS = 30000 };
    const char *const programs[PROGRAMS] = {engine->runc, engine->conmon};
    uint64_t now = 1;
    enum err err = ERR_OK;

    for (size_t i = 0; i < PROGRAMS; i++) {
        struct stat about;

        if (stat(programs[i], &about) == 0) {
            now += about.st_ino + (uint64_t)about.st_ctim.tv_sec + (uint64_t)about.st_ctim.tv_nsec;
        }
    }
    for (size_t i = 0; i < PROGRAMS && now != *stamp && err == ERR_OK; i++) {
        const char *const args[] = {programs[i], "--version", NULL};

        err = command_run_until(args, TIMEOUT_MS, engine->cancel, error);
    }
    *stamp = err == ERR_OK ? now : 0;
    return err;
}

enum err engine_delete_state(
    struct engine *engine, const char *program, const char *id, struct error *error)
{
    const char *const args[] = {program != NULL ? program : engine->runc, "--root",
        engine->runc_root, "delete", "--force", id, NULL};
    char path[FOLDER_PATH_MAX];
    enum err err = folder_path(path, error, "%s/%s", engine->runc_root, id);

    /* Where another one keeps its state is its own matter. */
    if (err != ERR_OK || (program == NULL && !folder_has(path))) {
        return err;
    }
    if (command_run(args, ENGINE_COMMAND_TIMEOUT_MS, error) == ERR_OK) {
        return ERR_OK;
    }
    /* State that it cannot read is of no use: the control group tells what is left. */
    return folder_remove(path, error);
}

/* -- Paths ------------------------------------------------------------------------------------- */

bool engine_is_name(const char *name)
{
    size_t size = strlen(name);

    return size > 0 && size <= NAME_MAX_SIZE && name[0] != '.' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") ==
               size;
}

static enum err path_in(struct engine *engine, const char *folder, const char *thing,
    const char *name, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    if (!engine_is_name(thing)) {
        return error_set(
            error, ERR_INVALID, "\"%.80s\" is not a valid name for a runtime object", thing);
    }
    return folder_path(out_path, error, "%s/%s/%s%s%s", engine->dir, folder, thing,
        name != NULL ? "/" : "", name != NULL ? name : "");
}

enum err engine_sandbox_path(struct engine *engine, const char *pod_uid, const char *name,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    return path_in(engine, "sandboxes", pod_uid, name, out_path, error);
}

enum err engine_container_path(struct engine *engine, const char *id, const char *name,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    return path_in(engine, "containers", id, name, out_path, error);
}

void engine_status_set(struct engine_status *out_status, const struct runtime_record *record)
{
    out_status->status = record->status;
    (void)snprintf(
        out_status->image_id, sizeof out_status->image_id, "%s", record->status.image_id);
    (void)snprintf(out_status->message, sizeof out_status->message, "%s", record->status.message);
    out_status->status.image_id = out_status->image_id;
    out_status->status.message = out_status->message;
}

/* -- Images ------------------------------------------------------------------------------------ */

void engine_cancel(struct engine *engine)
{
    static const uint64_t one = 1;

    (void)!write(engine->cancel, &one, sizeof one); /* Full: it is canceled already. */
}

static bool is_canceled(void *data)
{
    struct pollfd ready = {.fd = ((struct engine *)data)->cancel, .events = POLLIN};

    return poll(&ready, 1, 0) == 1;
}

static void prune_for_pull(void *data, uint64_t bytes_free)
{
    struct error error;

    if (engine_prune(data, bytes_free, &error) != ERR_OK) {
        trace(TRACE_WARNING, "images", "cannot remove unused images: %s", error.text);
    }
}

enum err engine_image(struct engine *engine, const struct runtime_image_request *request,
    struct pull_outcome *out_outcome, struct error *error)
{
    const struct registry_options options = {.plain_http = engine->plain_http,
        .sources = engine->sources,
        .is_canceled = is_canceled,
        .prune = prune_for_pull,
        .data = engine};

    return pull_image(
        engine->store, request, &options, env_wall_ms(engine->env), out_outcome, error);
}

enum err engine_prune(struct engine *engine, uint64_t bytes_free, struct error *error)
{
    enum { ATTEMPTS_MAX = 250, PAUSE_MS = 20 };
    struct pollfd cancel = {.fd = engine->cancel, .events = POLLIN};
    char data[FOLDER_PATH_MAX];
    unsigned attempts = 0;
    enum err err;

    (void)snprintf(data, sizeof data, "%s", engine->dir);
    *strrchr(data, '/') = '\0'; /* DATA/runtime */
    do {                        /* The store is busy while a container is created. */
        *error = (struct error){0};
        err = used_images_spare(data, engine->store, env_wall_ms(engine->env), bytes_free, error);
    } while (err == ERR_BUSY && ++attempts < ATTEMPTS_MAX && poll(&cancel, 1, PAUSE_MS) <= 0);
    return err;
}
