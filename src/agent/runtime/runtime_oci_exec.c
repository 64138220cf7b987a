/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/runtime_oci_impl.h"

#include <limits.h>
#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/runtime_copy.h"
#include "base/check.h"

/* -- Commands ---------------------------------------------------------------------------------- */

void runtime_oci_submit_exec(struct call *call)
{
    struct oci *oci = call->oci;

    env_worker_submit(oci->execs_workers[oci->next_exec++ % RUNTIME_OCI_EXEC_WORKERS], &call->job);
}

static void run_exec(struct call *call)
{
    (void)!engine_exec_start(call->oci->engine, &call->exec, &call->started, &call->error);
}

static void answer_exec(struct call *call, const struct error *error)
{
    struct oci *oci = call->oci;
    struct exec_box *box;

    if (error != NULL) {
        if (!oci->is_closing) {
            call->on_ready(call->data, error, NULL);
        }
        return;
    }
    box = calloc(1, sizeof *box);
    CHECK(box != NULL);
    box->exec = call->started;
    box->on_ended = call->on_ended;
    box->data = call->data;
    list_push_back(&oci->execs, &box->link);
    watch_wake(oci->watch);
    if (!oci->is_closing) {
        call->on_ready(call->data, NULL, &call->started.io);
    } else {
        engine_exec_close_io(&box->exec);
    }
}

/* The OCI runtime starts a command inside the container's cgroup, which takes seconds under a low
 * CPU limit. Choose the least busy worker, but let no container occupy more than its share. */
static size_t choose_start_worker(const struct oci *oci, const char *id)
{
    unsigned pending[RUNTIME_OCI_START_WORKERS] = {0}, occupied = 0, least = UINT_MAX;
    bool is_occupied[RUNTIME_OCI_START_WORKERS] = {false}; /* By this container. */
    size_t chosen = 0;

    for (struct list *link = oci->exec_starts.next; link != &oci->exec_starts; link = link->next) {
        const struct call *other = LIST_ITEM(link, struct call, link);

        pending[other->worker]++;
        if (!is_occupied[other->worker] && strcmp(other->id, id) == 0) {
            is_occupied[other->worker] = true;
            occupied++;
        }
    }
    for (size_t i = 0; i < RUNTIME_OCI_START_WORKERS; i++) {
        bool is_allowed = is_occupied[i] || occupied < RUNTIME_OCI_START_WORKERS_PER_CONTAINER;

        if (is_allowed && pending[i] < least) {
            least = pending[i];
            chosen = i;
        }
    }
    return chosen;
}

static void submit_start(struct call *call)
{
    struct oci *oci = call->oci;
    struct env_worker **worker;

    call->worker = choose_start_worker(oci, call->id);
    worker = &oci->start_workers[call->worker];
    if (*worker == NULL && env_worker_create(oci->env, "exec-start", worker) != ERR_OK) {
        runtime_oci_submit_exec(call); /* Out of threads: a delay is better than a failure. */
        return;
    }
    list_push_back(&oci->exec_starts, &call->link);
    env_worker_submit(*worker, &call->job);
}

void runtime_oci_exec(struct runtime *runtime, const struct runtime_exec *exec,
    runtime_exec_ready_fn on_ready, runtime_exec_ended_fn on_ended, void *data)
{
    struct call *call = runtime_oci_begin(runtime, exec->id, run_exec, answer_exec, data);

    call->on_ready = on_ready;
    call->on_ended = on_ended;
    runtime_oci_refuse(call, runtime_copy_exec(&call->arena, exec, &call->exec));
    submit_start(call);
}

static void tell_exec(
    struct runtime *runtime, const void *data, void (*tell)(const struct engine_exec *exec))
{
    struct oci *oci = LIST_ITEM(runtime, struct oci, runtime);

    for (struct list *link = oci->execs.next; link != &oci->execs; link = link->next) {
        const struct exec_box *box = LIST_ITEM(link, struct exec_box, link);

        if (box->data == data && !box->is_ending) {
            tell(&box->exec);
        }
    }
}

void runtime_oci_exec_hang_up(struct runtime *runtime, void *data)
{
    tell_exec(runtime, data, engine_exec_hang_up);
}

void runtime_oci_exec_kill(struct runtime *runtime, void *data)
{
    tell_exec(runtime, data, engine_exec_kill_group);
}

/* -- Containers that run ----------------------------------------------------------------------- */

static void run_attach(struct call *call)
{
    (void)!engine_attach(call->oci->engine, call->id, &call->socket, &call->error);
}

static void answer_attach(struct call *call, const struct error *error)
{
    if (!call->oci->is_closing) {
        call->on_attached(call->data, error, error == NULL ? call->socket : -1);
    } else if (error == NULL) {
        folder_close(&call->socket);
    }
}

void runtime_oci_attach(
    struct runtime *runtime, const char *id, runtime_attached_fn on_attached, void *data)
{
    struct call *call = runtime_oci_begin(runtime, id, run_attach, answer_attach, data);

    call->on_attached = on_attached;
    runtime_oci_submit_exec(call);
}

static void answer_told(struct call *call, const struct error *error)
{
    if (!call->oci->is_closing) {
        call->on_done(call->data, error);
    }
}

/* What conmon is told stays in its order. */
static void submit_in_order(struct call *call)
{
    env_worker_submit(call->oci->execs_workers[0], &call->job);
}

static void run_resize(struct call *call)
{
    (void)!engine_terminal_resize(
        call->oci->engine, call->id, call->columns, call->rows, &call->error);
}

void runtime_oci_terminal_resize(struct runtime *runtime, const char *id, uint16_t columns,
    uint16_t rows, runtime_done_fn on_done, void *data)
{
    struct call *call = runtime_oci_begin(runtime, id, run_resize, answer_told, data);

    call->on_done = on_done;
    call->columns = columns;
    call->rows = rows;
    submit_in_order(call);
}

static void run_reopen(struct call *call)
{
    (void)!engine_output_reopen(call->oci->engine, call->id, &call->error);
}

void runtime_oci_output_reopen(
    struct runtime *runtime, const char *id, runtime_done_fn on_done, void *data)
{
    struct call *call = runtime_oci_begin(runtime, id, run_reopen, answer_told, data);

    call->on_done = on_done;
    submit_in_order(call);
}
