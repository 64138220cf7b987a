/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The work of the real container runtime, call by call: folders, mounts, namespaces, control
 * groups, conmon and the OCI runtime.
 *
 *   DATA/images                       image_store_linux.h
 *   DATA/runtime/sandboxes/POD-UID    sandbox.json, hosts, resolv.conf, hostname; mounts: shm,
 *                                     configs and the namespaces uts, ipc, pid, user
 *   DATA/runtime/containers/ID        container.json, started.json, config.json, upper, work,
 *                                     rootfs, volumes, and what conmon needs
 *   DATA/runtime/exits/ID             exit codes, by conmon
 *   DATA/runtime/user-ids             user_namespace_linux.h
 *   DATA/runtime/runc                 the OCI runtime's own state
 *
 * Owner    create/destroy. What runs goes on after destroy.
 * Thread   any; these block. Calls for one pod come one after the other.
 * Promise  each call can be repeated after a crash in the middle of it.
 */
#ifndef AGENT_RUNTIME_ENGINE_LINUX_H
#define AGENT_RUNTIME_ENGINE_LINUX_H

#include "agent/images/image_store_linux.h"
#include "agent/images/pull_linux.h"
#include "agent/runtime/runtime_record.h"

struct engine;

struct engine_options {
    const char *dir;           /* DATA */
    const char *cgroup_parent; /* "reckon" */
    const char *const
        *plain_http; /* Registries without TLS beside loopback; NULL-ended; or NULL. */
    struct image_sources *sources; /* Outlives the engine; NULL: none. */
    const char *handlers; /* OCI runtimes beside the usual one: "NAME=PROGRAM,..."; or NULL. */
    const char *default_handler; /* Of pods that name none; NULL: the usual runtime. */
    const char *log_links;       /* DIR of log_link_linux.h; NULL: no shipper looks for output. */
};

/* Look at the machine: programs, overlayfs, control groups. ERR_UNSUPPORTED and the error says what
 * is missing. `env` is the clock. */
MUST_USE enum err engine_create(struct env *env, const struct engine_options *options,
    struct engine **out_engine, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void engine_destroy(struct engine **engine);

/* Give up pulls that are under way, and those that come. */
void engine_cancel(struct engine *engine);

/* A status that stands on its own. */
struct engine_status {
    struct runtime_status status;
    char image_id[REFERENCE_DIGEST_SIZE + 1];
    char message[RUNTIME_MESSAGE_MAX];
};

/* Have status.image_id and status.message point to their own copies. */
void engine_status_set(struct engine_status *out_status, const struct runtime_record *record);

MUST_USE enum err engine_image(struct engine *engine, const struct runtime_image_request *request,
    struct pull_outcome *out_outcome, struct error *error);
MUST_USE enum err engine_prune(struct engine *engine, uint64_t bytes_free, struct error *error);

MUST_USE enum err engine_sandbox_start(
    struct engine *engine, const struct runtime_sandbox *sandbox, struct error *error);
MUST_USE enum err engine_sandbox_remove(
    struct engine *engine, const char *pod_uid, struct error *error);

/* `id` names the new container. */
MUST_USE enum err engine_container_create(struct engine *engine,
    const struct runtime_container *container, const char *id, struct engine_status *out_status,
    struct error *error);
/* Also on failure `out_status` tells how the container stands, where there is one. */
MUST_USE enum err engine_container_start(
    struct engine *engine, const char *id, struct engine_status *out_status, struct error *error);
/* `signal` 0: the image's stop signal. */
MUST_USE enum err engine_container_kill(
    struct engine *engine, const char *id, int signal, struct error *error);
MUST_USE enum err engine_container_remove(
    struct engine *engine, const char *id, struct error *error);

/* As of runtime_ops.resize. */
MUST_USE enum err engine_resize(
    struct engine *engine, const struct runtime_resize *resize, struct error *error);

/* As of runtime_ops.container_measure. ERR_NOT_FOUND. */
MUST_USE enum err engine_container_measure(struct engine *engine, const char *id, bool with_disk,
    struct runtime_use *out_use, struct error *error);

/* As of runtime_ops.gauge. */
void engine_gauge(struct engine *engine, struct runtime_gauge *gauges, size_t count,
    enum runtime_gauge_depth depth);

/* Take down how the container stands now: whether it has ended, and how. ERR_NOT_FOUND. */
MUST_USE enum err engine_container_look(
    struct engine *engine, const char *id, struct engine_status *out_status, struct error *error);

/* Look at all sandboxes and containers that are there, and remove what a crash has left of others.
 * A sandbox is told as a status without id and name; EXITED: the machine has restarted since. */
typedef void (*engine_found_fn)(void *data, const struct engine_status *status);
MUST_USE enum err engine_scan(
    struct engine *engine, engine_found_fn on_found, void *data, struct error *error);

/* Whether any container of the data directory runs. This needs no engine. */
bool engine_has_running_container(const char *data_dir);

/* Check that the OCI runtime and conmon can run. They are skipped if their files are as at the
 * successful check that set `*stamp`; 0 forces the check. */
MUST_USE enum err engine_check(struct engine *engine, uint64_t *stamp, struct error *error);

/* The folder of exit codes. */
const char *engine_exit_dir(const struct engine *engine);

/* A descriptor of the first process of a container that runs, which can be polled for its end
 * (pidfd_open(2)); -1 where it has ended. Does not block. */
int engine_open_process(const struct engine_status *status);

/* -- Commands in containers -------------------------------------------------------------------- */

struct engine_exec {
    struct runtime_exec_io io;
    int process;           /* A descriptor that can be polled for the end (pidfd_open(2)). */
    int pid;               /* A child of ours: engine_exec_end() waits for it. */
    int leader;            /* The command itself, which leads all that it began; 0: not known. */
    uint64_t leader_ticks; /* When that one started, as conmon_start_ticks() has it. */
    char dir[FOLDER_PATH_MAX];
};

/* Run it; returns when it runs. ERR_NOT_FOUND: the container does not run. ERR_IO: it could not be
 * started, and why. */
MUST_USE enum err engine_exec_start(struct engine *engine, const struct runtime_exec *exec,
    struct engine_exec *out_exec, struct error *error);

/* Its exit code; it has ended. Closes `process`. */
int engine_exec_end(struct engine_exec *exec);

/* Close our ends of its pipes. */
void engine_exec_close_io(struct engine_exec *exec);

/* Nobody waits for it any more: as if its terminal had gone. Does not block. */
void engine_exec_hang_up(const struct engine_exec *exec);

/* Kill it and what it began in the container. Does not block. */
void engine_exec_kill_group(const struct engine_exec *exec);

/* Have it end now, and take all away. Its pipes are others'. */
void engine_exec_kill(struct engine_exec *exec);

/* -- Containers that run ----------------------------------------------------------------------- */

/* The errors of all: ERR_NOT_FOUND where it does not run, ERR_IO and others by its conmon. */

/* A socket as runtime.h has it. */
MUST_USE enum err engine_attach(
    struct engine *engine, const char *id, int *out_socket, struct error *error);

/* conmon takes no window of more than 1,000 columns or rows: it gets that many then. */
MUST_USE enum err engine_terminal_resize(
    struct engine *engine, const char *id, uint16_t columns, uint16_t rows, struct error *error);

/* Have its output written to a new file of the name that it began with. */
MUST_USE enum err engine_output_reopen(struct engine *engine, const char *id, struct error *error);

#endif
