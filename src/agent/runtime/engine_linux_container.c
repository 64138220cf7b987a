/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/engine_linux_impl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/images/pull_linux.h"
#include "agent/runtime/cdi_linux.h"
#include "agent/runtime/command_linux.h"
#include "agent/runtime/devices_linux.h"
#include "agent/runtime/last_words_linux.h"
#include "agent/runtime/log_link_linux.h"
#include "agent/runtime/oci_config.h"
#include "agent/runtime/seccomp.h"
#include "agent/runtime/user_namespace_linux.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/number.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"

enum {
    START_FAILED_CODE = 128, /* As containerd says it. */
    LOST_CODE = 255,         /* It ended, and nobody saw how. */
};

/* -- Who it runs as ---------------------------------------------------------------------------- */

/* A file of the image, which may be anything; empty where it has none. */
static enum err read_inside(
    const char *rootfs, const char *path, struct buffer *out, struct error *error)
{
    struct error cause = {0};
    enum err err = folder_read_inside(rootfs, path, out, &cause);

    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        return ERR_OK;
    }
    return error_set(error, err, "cannot read the image's users: %s", cause.text);
}

static enum err find_user(const char *rootfs, const struct runtime_security *security,
    const struct image_config *image, struct image_user *out_user, struct error *error)
{
    AUTO(buffer_deinit) struct buffer passwd = {0};
    AUTO(buffer_deinit) struct buffer group = {0};
    enum err err;

    buffer_init(&passwd, IMAGE_USER_FILE_MAX);
    buffer_init(&group, IMAGE_USER_FILE_MAX);
    err = read_inside(rootfs, "etc/passwd", &passwd, error);
    if (err == ERR_OK) {
        err = read_inside(rootfs, "etc/group", &group, error);
    }
    return err == ERR_OK ? oci_config_user(security, image, buffer_bytes(&passwd),
                               buffer_bytes(&group), out_user, error)
                         : err;
}

/* -- Creation ---------------------------------------------------------------------------------- */

/* Paths of the pod that a container's configuration names. */
struct pod_paths {
    char uts[FOLDER_PATH_MAX];
    char ipc[FOLDER_PATH_MAX];
    char shm[FOLDER_PATH_MAX];
    char hosts[FOLDER_PATH_MAX];
    char resolv_conf[FOLDER_PATH_MAX];
    char hostname[FOLDER_PATH_MAX];
    char pid[FOLDER_PATH_MAX]; /* Of the pod, or of another container. */
    char message[FOLDER_PATH_MAX];
    char user[FOLDER_PATH_MAX];
    char rootfs[FOLDER_PATH_MAX]; /* In a user namespace. */
};

/* What the machine says of itself and of what containers may do. */
struct machine {
    struct utsname names;
    struct buffer seccomp;
};

/* Who asks for the system's list of allowed calls does not run without it. */
static enum err read_machine(const struct runtime_security *security, struct machine *machine,
    struct oci_config *config, struct error *error)
{
    char path[FOLDER_PATH_MAX] = SECCOMP_PATH;
    enum err err = ERR_OK;

    if (uname(&machine->names) != 0) {
        return folder_fail(error, "uname", "");
    }
    config->node_name = machine->names.nodename;
    config->kernel = machine->names.release;
    config->architecture = pull_architecture();
    if (folder_has("/sys/devices/system/cpu/cpu0/thermal_throttle")) {
        config->thermal_cpus = sysconf(_SC_NPROCESSORS_CONF);
    }
    if (!oci_config_has_seccomp(security)) {
        return ERR_OK;
    }
    buffer_init(&machine->seccomp, SECCOMP_SIZE_MAX);
    if (security->seccomp_profile != NULL) {
        err = folder_path(path, error, SECCOMP_LOCAL_DIR "/%s", security->seccomp_profile);
    }
    if (err == ERR_OK) {
        err = folder_read(path, &machine->seccomp, error);
    }
    if (err != ERR_OK) {
        error_prefix(error, "seccompProfile %s",
            security->seccomp_profile != NULL ? "Localhost" : "RuntimeDefault");
        return err;
    }
    config->seccomp = buffer_bytes(&machine->seccomp);
    return ERR_OK;
}

static enum err set_pod_paths(struct engine *engine, const struct runtime_sandbox *sandbox,
    struct pod_paths *paths, struct oci_config *config, struct error *error)
{
    const struct {
        const char *name;
        char *path;
        const char **out;
        bool is_needed;
    } all[] = {
        {"uts", paths->uts, &config->uts, sandbox->netns != NULL},
        {"ipc", paths->ipc, &config->ipc, !sandbox->is_host_ipc},
        {"shm", paths->shm, &config->shm, !sandbox->is_host_ipc},
        {"pid", paths->pid, &config->pid, sandbox->shares_pid},
        {"user", paths->user, &config->user_namespace, sandbox->has_user_namespace},
        {"hosts", paths->hosts, &config->hosts, sandbox->hosts != NULL},
        {"resolv.conf", paths->resolv_conf, &config->resolv_conf, sandbox->resolv_conf != NULL},
        {"hostname", paths->hostname, &config->hostname, true},
    };

    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        enum err err =
            engine_sandbox_path(engine, sandbox->pod_uid, all[i].name, all[i].path, error);

        if (err != ERR_OK) {
            return err;
        }
        *all[i].out = all[i].is_needed ? all[i].path : NULL;
    }
    if (sandbox->hostname == NULL && !folder_has(paths->hostname)) {
        config->hostname = NULL; /* Earlier releases wrote none on the host's network. */
    }
    return ERR_OK;
}

/* Where the processes of a running container are seen. */
static enum err find_processes(
    struct engine *engine, const char *id, char out_path[FOLDER_PATH_MAX], struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_running(engine, id, &arena, &record, error);
    return err == ERR_OK ? folder_path(out_path, error, "/proc/%d/ns/pid", record.status.pid) : err;
}

static enum err find_devices(struct arena *arena, struct oci_config *config, struct error *error)
{
    enum err err =
        config->container->security.is_privileged
            ? devices_linux_list("/dev", arena, &config->devices, &config->devices_count, error)
            : ERR_OK;

    if (err == ERR_OK && config->container->device_edits != NULL) {
        static const char *const directories[] = {CDI_STATIC_DIR, CDI_DYNAMIC_DIR, NULL};

        err = cdi_linux_resolve(bytes_of_string(config->container->device_edits), directories,
            arena, &config->device_edits, error);
    }
    return err == ERR_OK ? devices_linux_add(config->container, arena, &config->devices,
                               &config->devices_count, error)
                         : err;
}

/* The root user of a user namespace cannot reach the data directory. */
static enum err find_root(struct engine *engine, const char *id, struct pod_paths *paths,
    struct oci_config *config, struct error *error)
{
    char path[FOLDER_PATH_MAX];
    enum err err = engine_container_path(engine, id, "rootfs", path, error);

    if (err != ERR_OK || config->user_namespace == NULL) {
        return err;
    }
    config->rootfs = paths->rootfs;
    config->first_id = user_namespace_container_root(id);
    config->ids_count = USER_NAMESPACE_IDS;
    return user_namespace_mount(id, path, "rootfs", USER_NAMESPACE_AS_IT_IS, paths->rootfs, error);
}

/* The files and processes outside of the container that its configuration names. */
static enum err find_paths(struct engine *engine, const char *id, struct pod_paths *paths,
    struct oci_config *config, struct error *error)
{
    const struct runtime_container *container = config->container;
    char path[FOLDER_PATH_MAX];
    enum err err = set_pod_paths(engine, config->sandbox, paths, config, error);

    if (err == ERR_OK) {
        err = find_root(engine, id, paths, config, error);
    }
    if (err == ERR_OK && container->message_path != NULL) {
        err = engine_container_path(engine, id, NULL, path, error);
        err = err == ERR_OK ? last_words_make(path, paths->message, error) : err;
        config->message = paths->message;
    }
    if (err == ERR_OK && container->target_id != NULL) {
        err = find_processes(engine, container->target_id, paths->pid, error);
        config->pid = paths->pid;
    }
    return err;
}

static enum err write_config(struct engine *engine, const struct runtime_container *container,
    const char *id, const struct image_config *image, struct process_user *out_user,
    struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(buffer_deinit) struct buffer text = {0};
    char group[CGROUP_PATH_MAX];
    char path[FOLDER_PATH_MAX];
    AUTO(arena_deinit) struct arena devices = {0};
    struct machine machine = {0};
    struct runtime_sandbox sandbox;
    struct image_user user;
    struct pod_paths *paths = calloc(1, sizeof *paths);
    struct oci_config config = {.container = container,
        .sandbox = &sandbox,
        .image = image,
        .user = &user,
        .rootfs = "rootfs",
        .cgroup = group,
        .is_cgroup_v2 = cgroup_is_v2(engine->cgroup),
        .has_swap_limit = cgroup_has_swap_limit(engine->cgroup),
        .has_deep_read_only = engine->has_deep_read_only,
        .oom_score_min = engine->oom_score_min,
        .capabilities = engine->capabilities};
    enum err err = paths == NULL ? error_set(error, ERR_NO_MEMORY, "config.json: out of memory")
                                 : engine_container_path(engine, id, "rootfs", path, error);

    arena_init(&arena, ENGINE_ARENA_MAX);
    buffer_init(&text, OCI_CONFIG_SIZE_MAX);
    cgroup_path(engine->cgroup, container->pod_uid, id, group);
    if (err == ERR_OK) {
        err = find_user(path, &container->security, image, &user, error);
    }
    if (err == ERR_OK) {
        err = engine_read_sandbox(engine, container->pod_uid, &arena, &sandbox, error);
    }
    if (err == ERR_OK) {
        sandbox.sysctls = engine_are_sysctls_set(engine, sandbox.pod_uid) ? NULL : sandbox.sysctls;
        err = find_paths(engine, id, paths, &config, error);
    }
    if (err == ERR_OK) {
        err = read_machine(&container->security, &machine, &config, error);
    }
    if (err == ERR_OK) {
        err = apparmor_choose(
            &engine->apparmor, &container->security, &config.apparmor_profile, error);
    }
    if (err == ERR_OK) { /* The OCI runtime takes over the empty group. */
        err = cgroup_limit_huge_pages(engine->cgroup, group, &container->huge_pages, error);
    }
    arena_init(&devices, ENGINE_ARENA_MAX);
    if (err == ERR_OK) {
        err = find_devices(&devices, &config, error);
    }
    if (err == ERR_OK) {
        err = oci_config_write(&config, &text, out_user, error);
    }
    if (err == ERR_OK) {
        err = engine_write_config(engine, container, id, buffer_bytes(&text), error);
    }
    buffer_deinit(&machine.seccomp);
    free(paths);
    return err;
}

/* That of the pod's class. */
static enum err find_program(struct engine *engine, const char *pod_uid,
    char program[ENGINE_PROGRAM_MAX], struct runtime_record *record, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_sandbox sandbox;
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_sandbox(engine, pod_uid, &arena, &sandbox, error);
    if (err == ERR_OK && (sandbox.handler != NULL || engine->default_handler != NULL)) {
        err = engine_find_program(engine, sandbox.handler, program, error);
        record->program = program;
    }
    return err;
}

/* Ids of the images that it mounts; NULL: none. */
static enum err list_images(const struct runtime_container *container, struct arena *arena,
    const char *const **out_ids, struct error *error)
{
    const char **ids = arena_alloc_array(arena, container->mounts_count + 1, sizeof *ids);
    size_t count = 0;

    if (ids == NULL) {
        return error_set(error, ERR_NO_MEMORY, "image volumes: out of memory");
    }
    for (size_t i = 0; i < container->mounts_count; i++) {
        if (container->mounts[i].image_id != NULL) {
            ids[count++] = container->mounts[i].image_id;
        }
    }
    ids[count] = NULL;
    *out_ids = count == 0 ? NULL : ids;
    return ERR_OK;
}

/* The record comes first: what follows is found, and removed, by it. */
static enum err make_record(struct engine *engine, const struct runtime_container *container,
    const char *id, const struct image_config *image, const char *const *images,
    struct engine_status *out_status, struct error *error)
{
    struct runtime_record record = {
        .stop_signal = image_config_signal(
            container->stop_signal != NULL ? container->stop_signal : image->stop_signal),
        .has_tty = container->has_tty,
        .has_stdin = container->has_stdin,
        .is_stdin_once = container->is_stdin_once,
        .tells_output = container->tells_output,
        .runs_once = container->runs_once,
        .log_path = container->log_path,
        .images = images};
    struct runtime_status *status = &record.status;
    char program[ENGINE_PROGRAM_MAX];
    char path[FOLDER_PATH_MAX];
    enum err err = engine_container_path(engine, id, NULL, path, error);

    if (err == ERR_OK && strlen(container->pod_uid) >= sizeof status->pod_uid) {
        err = error_set(error, ERR_INVALID, "the pod UID is too long");
    }
    if (err == ERR_OK && strlen(container->name) >= sizeof status->name) {
        err = error_set(error, ERR_INVALID, "the container name is too long");
    }
    if (err == ERR_OK) {
        err = folder_make(path, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    (void)snprintf(status->id, sizeof status->id, "%s", id);
    (void)snprintf(status->pod_uid, sizeof status->pod_uid, "%s", container->pod_uid);
    (void)snprintf(status->name, sizeof status->name, "%s", container->name);
    status->attempt = container->attempt;
    status->phase = RUNTIME_CREATED;
    status->created_ms = env_wall_ms(engine->env);
    status->image_id = container->image_id;
    status->message = "";
    err = find_program(engine, container->pod_uid, program, &record, error);
    if (err != ERR_OK) {
        return err;
    }
    engine_status_set(out_status, &record);
    return engine_write_container(engine, &record, error);
}

/* The user is known only once the image is mounted, which needs the record. */
static enum err record_user(struct engine *engine, const struct runtime_status *status,
    struct arena *arena, struct error *error)
{
    struct runtime_record record;
    enum err err = engine_read_container(engine, status->id, arena, &record, error);

    record.status.user = status->user;
    return err == ERR_OK ? engine_write_container(engine, &record, error) : err;
}

enum err engine_container_create(struct engine *engine, const struct runtime_container *container,
    const char *id, struct engine_status *out_status, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(folder_close) int inside = -1;
    struct runtime_sandbox sandbox = {0};
    struct runtime_container with_volumes = *container;
    struct image_config image;
    const char *const *images = NULL;
    struct error ignored;
    enum err err = image_store_enter(engine->store, &inside, error);

    arena_init(&arena, ENGINE_ARENA_MAX);
    if (err == ERR_OK) {
        err = image_store_config(engine->store, container->image_id, &arena, &image, error);
    }
    if (err == ERR_OK) {
        err = list_images(container, &arena, &images, error);
    }
    if (err == ERR_OK) {
        err = make_record(engine, container, id, &image, images, out_status, error);
    }
    if (err == ERR_OK) {
        err = engine_read_sandbox(engine, container->pod_uid, &arena, &sandbox, error);
    }
    if (err == ERR_OK && sandbox.has_user_namespace) {
        err = engine_map_container(engine, id, &arena, &with_volumes, error);
    }
    if (err == ERR_OK) {
        err = engine_mount_image(engine, id, NULL, &image, error);
    }
    if (err == ERR_OK) {
        err = engine_have_images(engine, id, &arena, &with_volumes, error);
    }
    if (err == ERR_OK) {
        err = engine_have_volumes(engine, id, &image, &arena, &with_volumes, error);
    }
    if (err == ERR_OK) {
        err = write_config(engine, &with_volumes, id, &image, &out_status->status.user, error);
    }
    if (err == ERR_OK) {
        err = record_user(engine, &out_status->status, &arena, error);
    }
    if (err != ERR_OK) {
        (void)!engine_drop_container(engine, id, &ignored); /* What stays is found by a scan. */
    }
    return err;
}

/* -- Start and signals ------------------------------------------------------------------------- */

/* Where conmon writes the exit code a second time. It is on a tmpfs, which a full disk does not
 * affect. The copy on disk outlasts a reboot. */
static enum err persist_dir_of(struct engine *engine, const struct runtime_status *status,
    char out_path[FOLDER_PATH_MAX], struct error *error)
{
    char name[FOLDER_PATH_MAX];

    TRY(folder_path(name, error, "configs/%s", status->id));
    return engine_sandbox_path(engine, status->pod_uid, name, out_path, error);
}

static void set_conmon(struct engine *engine, const struct runtime_record *record,
    const char *bundle, struct conmon_container *out)
{
    *out = (struct conmon_container){.conmon = engine->conmon,
        .runc = record->program != NULL ? record->program : engine->runc,
        .root = engine->runc_root,
        .id = record->status.id,
        .bundle = bundle,
        .exit_dir = engine->exit_dir,
        .log_path = record->log_path,
        .has_stdin = record->has_stdin,
        .is_stdin_once = record->is_stdin_once,
        .has_tty = record->has_tty};
}

/* The container runs all the same if this fails. */
static void move_conmon(struct engine *engine, const char *bundle)
{
    struct error error = {0};
    int pid = conmon_pid(bundle);

    if (pid > 0 && cgroup_put_monitor(engine->cgroup, pid, &error) != ERR_OK) {
        trace(TRACE_WARNING, "runtime", "conmon stays in the agent's cgroup: %s", error.text);
    }
}

static enum err run(struct engine *engine, struct runtime_record *record, struct error *error)
{
    struct runtime_status *status = &record->status;
    struct conmon_container conmon;
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_sandbox sandbox;
    char bundle[FOLDER_PATH_MAX], persist_dir[FOLDER_PATH_MAX];
    enum err err = engine_container_path(engine, status->id, NULL, bundle, error);

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    if (err == ERR_OK) {
        err = engine_read_sandbox(engine, status->pod_uid, &arena, &sandbox, error);
    }
    if (err == ERR_OK) {
        err = engine_have_namespaces(engine, &sandbox, error);
    }
    if (err == ERR_OK) {
        err = engine_mount_again(engine, record, error);
    }
    if (err != ERR_OK) {
        return err;
    }
    TRY(persist_dir_of(engine, status, persist_dir, error));
    TRY(folder_remove(persist_dir, error)); /* An interrupted start leaves an exit code. */
    TRY(folder_make(persist_dir, error));
    set_conmon(engine, record, bundle, &conmon);
    conmon.persist_dir = persist_dir;
    err = conmon_create(&conmon, &status->pid, error);
    if (err != ERR_OK) {
        return err;
    }
    move_conmon(engine, bundle);
    engine_mark_sysctls_set(engine, status->pod_uid);
    record->start_ticks = conmon_start_ticks(status->pid);
    status->started_ms = env_wall_ms(engine->env);
    status->phase = RUNTIME_RUNNING;
    err = engine_write_start(engine, record, error);
    return err == ERR_OK ? conmon_start(&conmon, status->pid, error) : err;
}

enum err engine_container_start(
    struct engine *engine, const char *id, struct engine_status *out_status, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    struct error ignored;
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_container(engine, id, &arena, &record, error);
    if (err != ERR_OK) {
        return err;
    }
    if (record.status.phase != RUNTIME_CREATED) {
        engine_status_set(out_status, &record);
        return error_set(error, ERR_EXISTS, "container %s was already started", id);
    }
    if (engine->log_links != NULL) {
        log_link_add(engine->log_links, record.log_path, id);
    }
    err = run(engine, &record, error);
    if (err != ERR_OK) {
        record.status.started_ms = env_wall_ms(engine->env);
        record.status.phase = RUNTIME_EXITED;
        record.status.exit_code = START_FAILED_CODE;
        record.status.finished_ms = record.status.started_ms;
        record.status.message = error->text;
        record.status.pid = 0;
        (void)!engine_delete_state(
            engine, record.program, id, &ignored); /* Removal does it again. */
    }
    engine_status_set(out_status, &record);
    engine_update_container(engine, &record);
    return err;
}

enum err engine_container_kill(
    struct engine *engine, const char *id, int signal, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_running(engine, id, &arena, &record, error);
    if (err != ERR_OK) {
        return err;
    }
    err = conmon_kill(
        record.status.pid, record.start_ticks, signal == 0 ? record.stop_signal : signal);
    return err == ERR_OK ? ERR_OK : error_set(error, err, "container %s: %s", id, err_text(err));
}

/* -- Ends -------------------------------------------------------------------------------------- */

/* The exit file's content and time. False where there is none yet. */
static bool read_exit(const char *dir, const char *name, int *out_code, uint64_t *out_ms)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    char path[FOLDER_PATH_MAX];
    struct error ignored;
    struct stat status;
    uint64_t code;

    buffer_init(&text, 64);
    if (folder_path(path, &ignored, "%s/%s", dir, name) != ERR_OK ||
        folder_read(path, &text, &ignored) != ERR_OK || stat(path, &status) != 0) {
        return false;
    }
    if (!text_read_uint(text_trim(buffer_bytes(&text)), &code) || code > 255) {
        code = LOST_CODE;
    }
    *out_code = (int)code;
    *out_ms = (uint64_t)status.st_mtim.tv_sec * 1000 + (uint64_t)status.st_mtim.tv_nsec / 1000000;
    return true;
}

static void take_down_end(struct engine *engine, struct runtime_record *record)
{
    struct runtime_status *status = &record->status;
    char group[CGROUP_PATH_MAX];
    char bundle[FOLDER_PATH_MAX], persist_dir[FOLDER_PATH_MAX];
    struct error ignored;

    if (!read_exit(engine->exit_dir, status->id, &status->exit_code, &status->finished_ms)) {
        if (engine_container_path(engine, status->id, NULL, bundle, &ignored) == ERR_OK) {
            conmon_await_end(bundle);
        }
        if (!read_exit(engine->exit_dir, status->id, &status->exit_code, &status->finished_ms) &&
            (persist_dir_of(engine, status, persist_dir, &ignored) != ERR_OK ||
                !read_exit(persist_dir, "exit", &status->exit_code, &status->finished_ms))) {
            status->exit_code = LOST_CODE;
            status->finished_ms = env_wall_ms(engine->env);
        }
    }
    cgroup_path(engine->cgroup, status->pod_uid, status->id, group);
    status->was_out_of_memory = cgroup_was_out_of_memory(engine->cgroup, group);
    /* Where others' processes are seen, the end of the first one is not that of its children. */
    if (cgroup_has_process(engine->cgroup, group)) {
        (void)!cgroup_remove(engine->cgroup, group, &ignored); /* Its removal does it again. */
    }
    status->phase = RUNTIME_EXITED;
    status->pid = 0;
}

/* What it said last becomes its message. */
static void listen_to_end(
    struct engine *engine, struct runtime_record *record, char out_text[RUNTIME_MESSAGE_MAX])
{
    char bundle[FOLDER_PATH_MAX];
    struct error ignored;

    if (engine_container_path(engine, record->status.id, NULL, bundle, &ignored) != ERR_OK) {
        return;
    }
    last_words_read(bundle, out_text);
    if (out_text[0] == '\0' && record->tells_output && record->status.exit_code != 0) {
        conmon_await_end(bundle); /* Then all of it is written. */
        last_words_read_output(record->log_path, out_text);
    }
    record->status.message = out_text;
}

enum err engine_container_look(
    struct engine *engine, const char *id, struct engine_status *out_status, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record;
    char exit_file[FOLDER_PATH_MAX];
    char words[RUNTIME_MESSAGE_MAX];
    enum err err;

    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    err = engine_read_container(engine, id, &arena, &record, error);
    if (err == ERR_OK) {
        err = folder_path(exit_file, error, "%s/%s", engine->exit_dir, id);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (record.status.phase == RUNTIME_RUNNING &&
        (folder_has(exit_file) || record.start_ticks == 0 ||
            conmon_start_ticks(record.status.pid) != record.start_ticks)) {
        take_down_end(engine, &record);
        listen_to_end(engine, &record, words);
        engine_update_container(engine, &record);
    }
    engine_status_set(out_status, &record);
    return ERR_OK;
}

int engine_open_process(const struct engine_status *status)
{
    return status->status.pid > 0 ? (int)syscall(SYS_pidfd_open, status->status.pid, 0) : -1;
}

/* -- Removal ----------------------------------------------------------------------------------- */

enum err engine_drop_container(struct engine *engine, const char *id, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct runtime_record record = {0};
    char group[CGROUP_PATH_MAX];
    char path[FOLDER_PATH_MAX];
    struct error ignored;
    bool is_known;
    enum err err = engine_container_path(engine, id, NULL, path, error);

    if (err != ERR_OK || !folder_has(path)) {
        return err;
    }
    arena_init(&arena, RUNTIME_RECORD_SIZE_MAX * 4);
    is_known = engine_read_container(engine, id, &arena, &record, &ignored) == ERR_OK;
    err = engine_delete_state(engine, is_known ? record.program : NULL, id, error);
    if (err == ERR_OK) {
        conmon_await_end(path);
    }
    if (is_known && engine->log_links != NULL) {
        log_link_remove(engine->log_links, record.log_path, id);
    }
    if (err == ERR_OK && is_known) {
        cgroup_path(engine->cgroup, record.status.pod_uid, id, group);
        err = cgroup_remove(engine->cgroup, group, error);
    }
    if (err == ERR_OK && is_known &&
        persist_dir_of(engine, &record.status, path, &ignored) == ERR_OK) {
        err = folder_remove(path, error);
    }
    if (err == ERR_OK) {
        err = engine_unmount_images(engine, id, error);
    }
    if (err == ERR_OK) {
        err = folder_path(path, error, "%s/%s", engine->exit_dir, id);
    }
    if (err == ERR_OK) {
        err = folder_remove(path, error);
    }
    if (err == ERR_OK) {
        err = engine_container_path(engine, id, NULL, path, error);
    }
    return err == ERR_OK ? folder_remove(path, error) : err;
}

enum err engine_container_remove(struct engine *engine, const char *id, struct error *error)
{
    struct engine_status status;
    struct error ignored;

    if (engine_container_look(engine, id, &status, &ignored) == ERR_OK &&
        status.status.phase == RUNTIME_RUNNING) {
        return error_set(error, ERR_BUSY, "container %s is still running", id);
    }
    return engine_drop_container(engine, id, error);
}
