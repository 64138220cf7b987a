/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps one long-lived child running.
 *
 *   stopped ──▶ starting ──CHILD_READY──▶ running
 *                  ▲                         │ it exits, is silent, or sends an invalid message
 *                  └──── back-off ◀── killed ┘
 *
 * Owner    the caller's storage: init/deinit. The launcher outlives the supervisor.
 * Thread   loop thread.
 * Limit    a child is killed after CHILD_SUPERVISOR_SILENCE_MS without a message. The back-off
 *          doubles up to CHILD_SUPERVISOR_DELAY_MAX_MS.
 * Promise  callbacks never run inside a call of this interface.
 */
#ifndef AGENT_CONFINEMENT_CHILD_SUPERVISOR_H
#define AGENT_CONFINEMENT_CHILD_SUPERVISOR_H

#include "agent/confinement/child_link.h"

#define CHILD_SUPERVISOR_SILENCE_MS 10000
#define CHILD_SUPERVISOR_DELAY_MAX_MS 2000

/* Runs one child at a time. Embed it. child_service_linux.h starts real processes. */
struct child_launcher {
    const char *name;
    enum err (*start)(struct child_launcher *launcher, struct env *env,
        struct env_stream **out_stream, struct error *error);
    int (*stop)(struct child_launcher *launcher); /* Like child_stop(). */
    /* Whether a file that the child sees has changed since its start. NULL: never. */
    bool (*is_outdated)(struct child_launcher *launcher);
};

/* Who hears about all children. Either callback may be NULL. */
struct child_observer {
    void (*on_failed)(void *data, const char *name, const char *text);
    void (*on_alive)(void *data, const char *name); /* It is confined, or has sent a heartbeat. */
    void *data;
};

struct child_supervisor_hooks {
    void (*on_started)(void *data); /* A new child knows nothing: send it the state. */
    child_message_fn on_message;    /* Includes heartbeats. */
    /* The child is gone. `has_failed` is false after child_supervisor_restart(). May be NULL. */
    void (*on_stopped)(void *data, bool has_failed);
};

struct child_supervisor {
    struct env *env;
    struct child_launcher *launcher;
    struct child_observer observer;
    const struct child_supervisor_hooks *hooks;
    void *data;
    /* The caller sets the members above. It sends on `link`, which is NULL without a child. */
    struct child_link *link;
    struct env_timer *start_timer, *watchdog;
    struct error refusal; /* Why the child could not confine itself. */
    uint64_t started_ms, delay_ms;
    uint64_t silent_ms;
    bool is_ready;
};

/* No child runs at first. ERR_NO_MEMORY. */
MUST_USE enum err child_supervisor_init(struct child_supervisor *supervisor);

/* Close the channel. The launcher's owner decides whether the process goes on. */
void child_supervisor_deinit(struct child_supervisor *supervisor);

/* Start a child in the next turn, in place of the one that runs. */
void child_supervisor_restart(struct child_supervisor *supervisor);

/* Kill the child without a callback, and start no other. */
void child_supervisor_stop(struct child_supervisor *supervisor);

/* Log `text`, and report it to the observer. */
void child_supervisor_warn(const struct child_supervisor *supervisor, const char *text);

#endif
