/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/errand.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

struct errand {
    struct errand_options options;
    struct env_process *process;
    struct env_timer *timer;
    uint32_t tries;
};

/* One that has just ended needs none. */
static void send_signal(struct errand *errand, int number)
{
    enum err err = env_process_kill(errand->process, number);

    CHECK(err == ERR_OK || err == ERR_NOT_FOUND);
}

static void try_again(struct errand *errand, const struct error *error)
{
    struct error copy = *error;

    errand->tries++;
    if (errand->tries < errand->options.tries_max) {
        env_timer_start(errand->timer, errand->options.delay_ms, 0);
        return;
    }
    errand->options.on_done(errand->options.data, &copy);
}

static void on_exited(void *data, int exit_code, int signal)
{
    struct errand *errand = data;
    const struct errand_options *options = &errand->options;
    struct error error = {0};

    env_process_destroy(&errand->process);
    if (signal != 0) {
        error_set(&error, ERR_UNAVAILABLE, "%s was killed by signal %d", options->args[0], signal);
    } else if (exit_code != 0) {
        error_set(&error, ERR_UNAVAILABLE, "%s %s failed with exit code %d", options->args[0],
            options->args[1] != NULL ? options->args[1] : "", exit_code);
    } else if (options->is_good != NULL && !options->is_good(options->data)) {
        error_set(&error, ERR_TIMEOUT, "%s %s did not print the expected output", options->args[0],
            options->args[1] != NULL ? options->args[1] : "");
    }
    if (error.code != ERR_OK) {
        try_again(errand, &error);
        return;
    }
    options->on_done(options->data, &error);
}

static void on_expired(void *data)
{
    struct errand *errand = data;
    const struct env_process_options options = {.path = errand->options.args[0],
        .args = errand->options.args,
        .stdio = {-1, -1, -1},
        .files = {NULL, errand->options.output, errand->options.trace}};
    struct error error = {0};
    enum err err = env_path_remove(errand->options.env, errand->options.output);

    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        err = env_process_spawn(
            errand->options.env, &options, on_exited, errand, &errand->process, &error);
    } else {
        error_set(&error, err, "%s: %s", errand->options.output, err_text(err));
    }
    if (err != ERR_OK) {
        try_again(errand, &error);
    }
}

enum err errand_create(const struct errand_options *options, struct errand **out_errand)
{
    struct errand *errand = calloc(1, sizeof *errand);
    enum err err;

    if (errand == NULL) {
        return ERR_NO_MEMORY;
    }
    errand->options = *options;
    err = env_timer_create(options->env, on_expired, errand, &errand->timer);
    if (err != ERR_OK) {
        free(errand);
        return err;
    }
    env_timer_start(errand->timer, 0, 0);
    *out_errand = errand;
    return ERR_OK;
}

void errand_destroy(struct errand **pointer)
{
    struct errand *errand = *pointer;

    *pointer = NULL;
    if (errand == NULL) {
        return;
    }
    if (errand->process != NULL) {
        send_signal(errand, SIGKILL);
        env_process_destroy(&errand->process);
    }
    env_timer_destroy(&errand->timer);
    free(errand);
}
