/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A container runtime on paper: what the agent's tests drive instead of runc.
 *
 * The paper outlives the agents that write on it: destroying the runtime that runtime_paper_open()
 * gave is the agent's end, and the next one that is opened finds sandboxes and containers as they
 * are by then. Every accepted call is answered, in a later turn, unless the runtime is destroyed
 * first: then it has its effect all the same, as work that was under way.
 *
 * Unless told otherwise every image is there to be pulled, every call succeeds, containers run
 * until they get SIGTERM (exit code 143) or SIGKILL (137), and commands in them exit with 0 at
 * once.
 *
 * Owner    create/destroy by the test; a runtime belongs to whoever opened it. Any misuse of the
 *          contract (an unknown sandbox, a name used twice, ...) fails a check.
 * Thread   loop thread.
 */
#ifndef SUPPORT_RUNTIME_PAPER_H
#define SUPPORT_RUNTIME_PAPER_H

#include "agent/runtime/runtime.h"

#define RUNTIME_PAPER_THINGS_MAX 4096 /* Sandboxes, and containers. */
#define RUNTIME_PAPER_NOTES_MAX (1u << 20)

enum runtime_paper_call {
    RUNTIME_PAPER_IMAGE,
    RUNTIME_PAPER_SANDBOX_START,
    RUNTIME_PAPER_SANDBOX_REMOVE,
    RUNTIME_PAPER_CONTAINER_CREATE,
    RUNTIME_PAPER_CONTAINER_START,
    RUNTIME_PAPER_CONTAINER_KILL,
    RUNTIME_PAPER_CONTAINER_REMOVE,
    RUNTIME_PAPER_CONTAINER_MEASURE,
    RUNTIME_PAPER_EXEC,
    RUNTIME_PAPER_ATTACH,
    RUNTIME_PAPER_RESIZE,
    RUNTIME_PAPER_REOPEN,
    RUNTIME_PAPER_PRUNE,
    RUNTIME_PAPER_CALLS
};

struct runtime_paper_sandbox {
    struct runtime_sandbox asked; /* A copy. */
};

struct runtime_paper_container {
    struct runtime_container asked; /* A copy. */
    struct runtime_status status;
    bool ignores_term; /* Only SIGKILL ends it. */
};

struct runtime_paper;

struct runtime_paper *runtime_paper_create(void);
void runtime_paper_destroy(struct runtime_paper **paper);

/* A runtime in the world `env`; one at a time. */
struct runtime *runtime_paper_open(struct runtime_paper *paper, struct env *env);

/* -- What is to happen ------------------------------------------------------------------------- */

/* Refuse the next `count` of these calls with `code` and `text`. */
void runtime_paper_refuse(struct runtime_paper *paper, enum runtime_paper_call call, unsigned count,
    enum err code, const char *text);

/* Answer these calls after `delay_ms` from now on; 0: in the next turn. */
void runtime_paper_delay(
    struct runtime_paper *paper, enum runtime_paper_call call, uint64_t delay_ms);

/* Say that the image `reference` is present already: no pull is needed. */
void runtime_paper_add_image(struct runtime_paper *paper, const char *reference);

/* Images whose reference contains `part` cannot be pulled; NULL: all can. `part` is borrowed. */
void runtime_paper_hide_images(struct runtime_paper *paper, const char *part);

/* Every container created from now on ignores SIGTERM. */
void runtime_paper_ignore_term(struct runtime_paper *paper, bool ignores_term);

/* Every container has written that much, and uses as much memory. */
void runtime_paper_write(struct runtime_paper *paper, uint64_t bytes);

/* Every container uses so many thousandths of a processor, and so does the machine. */
void runtime_paper_work(struct runtime_paper *paper, unsigned cpu_millis);

/* The running container ends. */
void runtime_paper_exit(
    struct runtime_paper *paper, const char *id, int exit_code, int signal, bool was_out_of_memory);

/* The machine restarts while no runtime is open: containers end, and sandboxes are lost. */
void runtime_paper_restart(struct runtime_paper *paper);

/* What commands in containers do: gives the exit code, and may set descriptors (all -1 before).
 * RUNTIME_PAPER_RUNS_ON: it runs until nobody waits for it any more. Who attaches is told as a
 * command without words, and gets `in` as socket. */
#define RUNTIME_PAPER_RUNS_ON (-1)
typedef int (*runtime_paper_exec_fn)(
    void *data, const struct runtime_exec *exec, struct runtime_exec_io *io);
void runtime_paper_on_exec(struct runtime_paper *paper, runtime_paper_exec_fn on_exec, void *data);

/* -- What was asked ---------------------------------------------------------------------------- */

/* NULL where there is none. The container is the newest attempt of that name. */
const struct runtime_paper_sandbox *runtime_paper_sandbox(
    const struct runtime_paper *paper, const char *pod_uid);
const struct runtime_paper_container *runtime_paper_container(
    const struct runtime_paper *paper, const char *pod_uid, const char *name);

unsigned runtime_paper_sandboxes_count(const struct runtime_paper *paper);
unsigned runtime_paper_containers_count(const struct runtime_paper *paper);

/* How many such calls there were, refused ones too. */
const int *runtime_paper_calls(const struct runtime_paper *paper, enum runtime_paper_call call);

/* All calls so far, a line each: "sandbox_start UID", "container_kill ID 15", ...; ids are
 * "c1", "c2", ... in the order of creation. */
const char *runtime_paper_notes(const struct runtime_paper *paper);

#endif
