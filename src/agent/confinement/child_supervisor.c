/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/confinement/child_supervisor.h"

#include <stdio.h>

#include "base/backoff.h"
#include "base/trace.h"
#include "base/try.h"

enum { DELAY_MIN_MS = 10, STABLE_MS = 30000, SIGNAL_BASE = 128 };

static int kill_child(struct child_supervisor *supervisor)
{
    int code = supervisor->link == NULL ? 0 : supervisor->launcher->stop(supervisor->launcher);

    child_link_destroy(&supervisor->link);
    env_timer_stop(supervisor->watchdog);
    return code;
}

static void retry(struct child_supervisor *supervisor, const char *cause)
{
    char text[2 * ERROR_TEXT_MAX];

    if (env_now_ms(supervisor->env) - supervisor->started_ms > STABLE_MS) {
        supervisor->delay_ms = 0;
    }
    supervisor->delay_ms = supervisor->delay_ms == 0 ? DELAY_MIN_MS
                                                     : backoff_exact(supervisor->delay_ms,
                                                           CHILD_SUPERVISOR_DELAY_MAX_MS, 1);
    env_timer_start(supervisor->start_timer, supervisor->delay_ms, 0);
    (void)snprintf(text, sizeof text, "%s failed and will be started again: %s",
        supervisor->launcher->name, cause);
    child_supervisor_warn(supervisor, text);
}

static void on_closed(void *data, enum err cause)
{
    struct child_supervisor *supervisor = data;
    int code = kill_child(supervisor);
    char text[ERROR_TEXT_MAX];

    if (cause != ERR_CLOSED) {
        (void)snprintf(text, sizeof text, "%s",
            cause == ERR_TIMEOUT ? "it stopped responding" : err_text(cause));
    } else if (code > SIGNAL_BASE) {
        (void)snprintf(text, sizeof text, "killed by signal %d", code - SIGNAL_BASE);
    } else {
        (void)snprintf(text, sizeof text, "exit code %d", code);
    }
    retry(supervisor, supervisor->refusal.code != ERR_OK ? supervisor->refusal.text : text);
    if (supervisor->hooks->on_stopped != NULL) {
        supervisor->hooks->on_stopped(supervisor->data, supervisor->is_ready);
    }
}

/* Ticks are counted instead of time, so that a pause of the agent is not blamed on the child. */
static void on_watchdog_expired(void *data)
{
    struct child_supervisor *supervisor = data;

    if (supervisor->silent_ms >= CHILD_SUPERVISOR_SILENCE_MS) {
        child_link_fail(supervisor->link, ERR_TIMEOUT);
    }
    supervisor->silent_ms += CHILD_LINK_HEARTBEAT_MS;
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    struct child_supervisor *supervisor = data;
    unsigned skipped;

    supervisor->silent_ms = 0;
    if (supervisor->is_ready) {
        TRY(supervisor->hooks->on_message(supervisor->data, type, content));
    } else {
        TRY(child_read_ready(type, content, &skipped, &supervisor->refusal));
        supervisor->is_ready = true;
    }
    if (type < CHILD_LINK_FIRST_TYPE && supervisor->observer.on_alive != NULL) {
        supervisor->observer.on_alive(supervisor->observer.data, supervisor->launcher->name);
    }
    return ERR_OK;
}

static enum err launch(struct child_supervisor *supervisor, struct error *error)
{
    struct child_link_options options = {
        .env = supervisor->env, .on_closed = on_closed, .data = supervisor};

    TRY(supervisor->launcher->start(supervisor->launcher, options.env, &options.stream, error));
    if (child_link_create(&options, &supervisor->link) != ERR_OK) {
        (void)supervisor->launcher->stop(supervisor->launcher);
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    return ERR_OK;
}

static void on_start_due(void *data)
{
    struct child_supervisor *supervisor = data;
    struct error error = {0};

    if (supervisor->link != NULL) {
        (void)kill_child(supervisor);
        if (supervisor->hooks->on_stopped != NULL) {
            supervisor->hooks->on_stopped(supervisor->data, false);
        }
    }
    supervisor->started_ms = env_now_ms(supervisor->env);
    supervisor->silent_ms = 0;
    supervisor->is_ready = false;
    supervisor->refusal = (struct error){0};
    if (launch(supervisor, &error) != ERR_OK) {
        retry(supervisor, error.text);
        return;
    }
    env_timer_start(supervisor->watchdog, CHILD_LINK_HEARTBEAT_MS, CHILD_LINK_HEARTBEAT_MS);
    child_link_listen(supervisor->link, on_message, supervisor);
    supervisor->hooks->on_started(supervisor->data);
}

enum err child_supervisor_init(struct child_supervisor *supervisor)
{
    TRY(env_timer_create(supervisor->env, on_start_due, supervisor, &supervisor->start_timer));
    return env_timer_create(
        supervisor->env, on_watchdog_expired, supervisor, &supervisor->watchdog);
}

void child_supervisor_deinit(struct child_supervisor *supervisor)
{
    child_link_destroy(&supervisor->link);
    env_timer_destroy(&supervisor->start_timer);
    env_timer_destroy(&supervisor->watchdog);
}

void child_supervisor_restart(struct child_supervisor *supervisor)
{
    env_timer_start(supervisor->start_timer, 0, 0);
}

void child_supervisor_stop(struct child_supervisor *supervisor)
{
    (void)kill_child(supervisor);
    env_timer_stop(supervisor->start_timer);
}

void child_supervisor_warn(const struct child_supervisor *supervisor, const char *text)
{
    trace(TRACE_WARNING, "agent", "%s", text);
    if (supervisor->observer.on_failed != NULL) {
        supervisor->observer.on_failed(supervisor->observer.data, supervisor->launcher->name, text);
    }
}
