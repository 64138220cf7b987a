/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the parts of the real runtime share.
 *
 * Owner    runtime_oci.h.
 */
#ifndef AGENT_RUNTIME_RUNTIME_OCI_IMPL_H
#define AGENT_RUNTIME_RUNTIME_OCI_IMPL_H

#include "agent/runtime/pulls/pull_queue.h"
#include "agent/runtime/runtime_oci.h"
#include "agent/runtime/watch_linux.h"
#include "base/map.h"

enum {
    RUNTIME_OCI_POD_WORKERS = 16,
    RUNTIME_OCI_EXEC_WORKERS = 2,
    RUNTIME_OCI_START_WORKERS = 32,
    RUNTIME_OCI_START_WORKERS_PER_CONTAINER = 2,
    RUNTIME_OCI_CALL_ARENA_MAX = 16 << 20,
};

/* A container or a sandbox as it stood last. */
struct box {
    struct engine_status known;
    char key[RUNTIME_ID_MAX + 1];
    int process;    /* Of a container that runs: polled for its end; -1: none. */
    bool has_ended; /* The end of the process was seen. */
};

/* A command that runs. */
struct exec_box {
    struct list link;
    struct engine_exec exec;
    runtime_exec_ended_fn on_ended;
    void *data;
    bool is_ending; /* Its end was seen. */
};

struct oci {
    struct runtime runtime;
    struct env *env;
    struct engine *engine;
    struct env_worker *pods[RUNTIME_OCI_POD_WORKERS];
    struct env_worker *images; /* Looks for those that are there, while others are pulled. */
    struct env_worker *pulls[PULL_QUEUE_SLOTS];
    struct pull_queue pull_queue;
    struct env_timer *pull_timer; /* Runs while there are pulls. */
    struct env_worker *execs_workers[RUNTIME_OCI_EXEC_WORKERS];
    struct env_worker *start_workers[RUNTIME_OCI_START_WORKERS]; /* Created on first use. */
    struct list exec_starts; /* Calls that wait or run on `start_workers`. */
    struct env_worker *watcher;
    struct env_worker *stats_collector; /* Nobody waits behind measurements. */
    unsigned next_exec;
    struct map containers; /* By id: struct box. */
    struct map sandboxes;  /* By uid: struct box. */
    struct list execs;     /* struct exec_box */
    struct watch *watch;
    struct env_job watch_job;
    struct watch_outcome outcome;     /* Of the watch job. */
    int watched[WATCH_PROCESSES_MAX]; /* First the commands, then containers. */
    struct exec_box *watched_execs[WATCH_PROCESSES_MAX];
    char watched_ids[WATCH_PROCESSES_MAX][RUNTIME_ID_MAX + 1];
    size_t watched_execs_count;
    size_t watched_count;
    struct list pod_calls; /* Those that wait or run on `pods`. */
    struct env_timer *health_timer;
    uint64_t health_stamp;    /* As of engine_check(). */
    unsigned health_failures; /* In a row. */
    bool is_closing;          /* Nobody wants answers any more. */
};

struct call {
    struct env_job job;
    struct list link; /* In oci.pod_calls or oci.exec_starts, with the next two. */
    char pod_uid[37];
    size_t worker;
    struct oci *oci;
    struct arena arena; /* Of the copies. */
    void (*run)(struct call *call);
    void (*answer)(struct call *call, const struct error *error);
    struct error error;
    char id[RUNTIME_ID_MAX + 1]; /* Of a container or a sandbox. */
    int signal;
    int exit_code;
    int socket;
    uint16_t columns, rows;
    uint64_t bytes, stamp;
    struct runtime_use use;
    bool with_disk;
    struct runtime_gauge *gauges; /* The asker's. */
    size_t gauges_count;
    enum runtime_gauge_depth depth;
    union {
        struct runtime_image_request image;
        struct runtime_sandbox sandbox;
        struct runtime_container container;
        struct runtime_exec exec;
        struct runtime_resize resize;
    };
    struct engine_status status;
    struct pull_outcome pulled;
    struct queued_pull queued;
    struct engine_exec started;
    struct exec_box *exec_box;
    union {
        runtime_image_fn on_image;
        runtime_done_fn on_done;
        runtime_created_fn on_created;
        runtime_listed_fn on_listed;
        runtime_exec_ready_fn on_ready;
        runtime_attached_fn on_attached;
        runtime_measured_fn on_measured;
    };
    runtime_exec_ended_fn on_ended;
    void *data;
};

/* A call that `run` does on a worker and `answer` answers on the loop thread. */
struct call *runtime_oci_call(struct oci *oci, void (*run)(struct call *),
    void (*answer)(struct call *, const struct error *), void *data);

/* The same for a container, which is answered with ERR_NOT_FOUND where there is none. */
struct call *runtime_oci_begin(struct runtime *runtime, const char *id, void (*run)(struct call *),
    void (*answer)(struct call *, const struct error *), void *data);

void runtime_oci_set_id(struct call *call, const char *id);

/* Have the call answered with this error, unless it is ERR_OK. */
void runtime_oci_refuse(struct call *call, enum err err);

/* What belongs to a pod stays in order on one worker. */
void runtime_oci_submit_for_pod(struct call *call, const char *pod_uid);

/* For short calls, such as collecting an exit code. Commands start on other workers. */
void runtime_oci_submit_exec(struct call *call);

struct box *runtime_oci_find(const struct map *boxes, const char *key);

/* Take over how it stands. */
void runtime_oci_set_known(struct box *box, const struct engine_status *status);

/* Watch for the ends of all that runs by now; the job of it on the worker, and what follows. */
void runtime_oci_watch(struct oci *oci);
void runtime_oci_run_watch(struct env_job *job);
void runtime_oci_on_watched(struct env_job *job);

/* Run the call once `pull_queue` admits it. Its answer must call runtime_oci_end_pull(). */
void runtime_oci_queue_pull(struct call *call);
void runtime_oci_end_pull(struct call *call);
void runtime_oci_on_pull_timer(void *data);

/* runtime_ops.exec */
void runtime_oci_exec(struct runtime *runtime, const struct runtime_exec *exec,
    runtime_exec_ready_fn on_ready, runtime_exec_ended_fn on_ended, void *data);

void runtime_oci_exec_hang_up(struct runtime *runtime, void *data);
/* runtime_ops.exec_kill */
void runtime_oci_exec_kill(struct runtime *runtime, void *data);
void runtime_oci_attach(
    struct runtime *runtime, const char *id, runtime_attached_fn on_attached, void *data);
void runtime_oci_terminal_resize(struct runtime *runtime, const char *id, uint16_t columns,
    uint16_t rows, runtime_done_fn on_done, void *data);
void runtime_oci_output_reopen(
    struct runtime *runtime, const char *id, runtime_done_fn on_done, void *data);

#endif
