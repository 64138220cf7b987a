/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/keeper.h"

#include <signal.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/backoff.h"
#include "base/check.h"

enum {
    LOOK_MS = 10, /* How often a program that starts is asked whether it is ready. */
    OUTPUT_MAX = 4096,
};

enum phase { IDLE, STARTING, READY, WAITING, STOPPING, STOPPED, PHASES };

struct keeper {
    struct keeper_options options;
    enum phase phase;
    struct env_process *process;
    struct env_timer *timer; /* The next look, start or signal, by phase. */
    uint32_t delay_ms;
    uint64_t ready_ms; /* When it became ready. */
};

/* One that has just ended needs none. */
static void send_signal(struct keeper *keeper, int number)
{
    enum err err = env_process_kill(keeper->process, number);

    CHECK(err == ERR_OK || err == ERR_NOT_FOUND);
}

static void move(struct keeper *keeper, enum phase to)
{
    static const bool may_follow[PHASES][PHASES] = {
        [IDLE] = {[STARTING] = true, [STOPPED] = true},
        [STARTING] = {[READY] = true, [WAITING] = true, [STOPPING] = true},
        [READY] = {[WAITING] = true, [STOPPING] = true},
        [WAITING] = {[STARTING] = true, [STOPPED] = true},
        [STOPPING] = {[STOPPED] = true},
    };

    CHECK(may_follow[keeper->phase][to]);
    keeper->phase = to;
}

/* -- Starting ---------------------------------------------------------------------------------- */

static void pause_then_start(struct keeper *keeper)
{
    if (keeper->phase == READY &&
        env_now_ms(keeper->options.env) - keeper->ready_ms >= KEEPER_CALM_MS) {
        keeper->delay_ms = KEEPER_DELAY_MIN_MS;
    }
    move(keeper, WAITING);
    env_timer_start(keeper->timer, keeper->delay_ms, 0);
    keeper->delay_ms = (uint32_t)backoff_exact(keeper->delay_ms, KEEPER_DELAY_MAX_MS, 1);
}

static void end(struct keeper *keeper)
{
    move(keeper, STOPPED);
    env_timer_stop(keeper->timer);
    keeper->options.on_stopped(keeper->options.data);
}

static void on_exited(void *data, int exit_code, int signal)
{
    struct keeper *keeper = data;
    struct error none = {0};

    env_process_destroy(&keeper->process);
    if (keeper->phase == STOPPING) {
        end(keeper);
        return;
    }
    pause_then_start(keeper);
    keeper->options.on_ended(keeper->options.data, &none, exit_code, signal);
}

static void start(struct keeper *keeper)
{
    const struct env_process_options options = {.path = keeper->options.args[0],
        .args = keeper->options.args,
        .stdio = {-1, -1, -1},
        .files = {NULL, keeper->options.output, keeper->options.trace}};
    struct error error = {0};
    enum err err;

    move(keeper, STARTING);
    err = env_path_remove(keeper->options.env, keeper->options.output);
    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        err = env_process_spawn(
            keeper->options.env, &options, on_exited, keeper, &keeper->process, &error);
    } else {
        error_set(&error, err, "%s: %s", keeper->options.output, err_text(err));
    }
    if (err != ERR_OK) {
        pause_then_start(keeper);
        keeper->options.on_ended(keeper->options.data, &error, 0, 0);
        return;
    }
    env_timer_start(keeper->timer, LOOK_MS, LOOK_MS);
}

/* Find the line in what it has said so far; the text after the beginning is cut off there. */
static char *find_ready(const struct keeper *keeper, char *text)
{
    size_t size = strlen(keeper->options.ready);
    char *line = text;
    char *newline;

    while ((newline = strchr(line, '\n')) != NULL) {
        if (strncmp(line, keeper->options.ready, size) == 0) {
            *newline = '\0';
            return line + size;
        }
        line = newline + 1;
    }
    return NULL;
}

static void look(struct keeper *keeper)
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char text[OUTPUT_MAX + 1] = {0};
    size_t size;
    const char *rest;

    if (env_file_open(keeper->options.env, keeper->options.output, ENV_FILE_READ_ONLY, &file,
            NULL) != ERR_OK ||
        env_file_read(file, 0, text, OUTPUT_MAX, &size) != ERR_OK) {
        return;
    }
    rest = find_ready(keeper, text);
    if (rest == NULL) {
        return;
    }
    move(keeper, READY);
    env_timer_stop(keeper->timer);
    keeper->ready_ms = env_now_ms(keeper->options.env);
    keeper->options.on_ready(keeper->options.data, rest);
}

static void on_expired(void *data)
{
    struct keeper *keeper = data;

    switch (keeper->phase) {
    case STARTING:
        look(keeper);
        return;
    case WAITING:
        start(keeper);
        return;
    case STOPPING:
        send_signal(keeper, SIGKILL);
        return;
    case STOPPED: /* It was asked to stop while nothing ran. */
        keeper->options.on_stopped(keeper->options.data);
        return;
    default:
        CHECK(keeper->phase == IDLE);
        start(keeper);
    }
}

void keeper_start(struct keeper *keeper)
{
    CHECK(keeper->phase == IDLE);
    env_timer_start(keeper->timer, 0, 0);
}

void keeper_stop(struct keeper *keeper)
{
    CHECK(keeper->phase != STOPPING);
    CHECK(keeper->phase != STOPPED);
    if (keeper->process == NULL) {
        move(keeper, STOPPED);
        env_timer_start(keeper->timer, 0, 0);
        return;
    }
    move(keeper, STOPPING);
    send_signal(keeper, SIGTERM);
    env_timer_start(keeper->timer, keeper->options.grace_ms, 0);
}

bool keeper_is_ready(const struct keeper *keeper)
{
    return keeper->phase == READY;
}

int keeper_pid(const struct keeper *keeper)
{
    return keeper->process != NULL ? env_process_pid(keeper->process) : 0;
}

enum err keeper_create(const struct keeper_options *options, struct keeper **out_keeper)
{
    struct keeper *keeper = calloc(1, sizeof *keeper);
    enum err err;

    if (keeper == NULL) {
        return ERR_NO_MEMORY;
    }
    keeper->options = *options;
    keeper->delay_ms = KEEPER_DELAY_MIN_MS;
    err = env_timer_create(options->env, on_expired, keeper, &keeper->timer);
    if (err != ERR_OK) {
        free(keeper);
        return err;
    }
    *out_keeper = keeper;
    return ERR_OK;
}

void keeper_destroy(struct keeper **pointer)
{
    struct keeper *keeper = *pointer;

    *pointer = NULL;
    if (keeper == NULL) {
        return;
    }
    if (keeper->process != NULL) {
        send_signal(keeper, SIGKILL);
        env_process_destroy(&keeper->process);
    }
    env_timer_destroy(&keeper->timer);
    free(keeper);
}
