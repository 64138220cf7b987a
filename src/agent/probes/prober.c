/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/prober.h"

#include <stdio.h>
#include <stdlib.h>

#include "schema/tree.h"

enum {
    PERIOD_S = 10,
    TIMEOUT_S = 1,
    FAILURES = 3,
    SOON_MS = 50, /* What most programs need to listen. */
    ID_MAX = 80,
    ADDRESS_MAX = 64
};

struct prober {
    struct prober_options options;
    char container_id[ID_MAX];
    char address[ADDRESS_MAX];
    struct env_timer *timer;
    struct env_timer *soon;  /* For looks between two periods. */
    uint64_t soon_ms;        /* Pause before the next one of these; 0: there is none. */
    struct handler *handler; /* Runs, or has ended and is to be released. */
    bool has_begun;          /* The first attempt was started. */
    bool is_running;
    bool is_between; /* It is such a look that runs. */
    bool was_success;
    uint32_t same; /* Results in a row like the last one. */
};

static uint64_t number_of(const struct doc *doc, const char *key, uint64_t otherwise)
{
    int64_t value = tree_int(doc, key);

    return value > 0 ? (uint64_t)value : otherwise;
}

static uint64_t period_ms(const struct prober *prober)
{
    return number_of(prober->options.doc, "periodSeconds", PERIOD_S) * 1000;
}

/* Look again before the period has passed, each time after twice the pause. */
static void look_soon(struct prober *prober)
{
    if (prober->soon_ms == 0 || prober->soon_ms >= period_ms(prober)) {
        prober->soon_ms = 0;
        return;
    }
    env_timer_start(prober->soon, prober->soon_ms, 0);
    prober->soon_ms *= 2;
}

static void on_ended(void *data, enum err result, const char *text)
{
    struct prober *prober = data;
    const struct doc *doc = prober->options.doc;
    bool is_success = result == ERR_OK;
    uint64_t threshold = is_success ? number_of(doc, "successThreshold", 1)
                                    : number_of(doc, "failureThreshold", FAILURES);

    prober->is_running = false;
    if (is_success) {
        prober->soon_ms = 0;
    } else {
        look_soon(prober);
        if (prober->is_between) {
            return;
        }
    }
    if (prober->options.counts != NULL) {
        enum prober_result failure = result == ERR_CANCELED ? PROBER_UNKNOWN : PROBER_FAILED;

        prober->options.counts->results[is_success ? PROBER_SUCCESSFUL : failure]++;
    }
    if (result == ERR_CANCELED) { /* Nothing is known: it does not count. */
        prober->options.on_probed(prober->options.data, false, false, text);
        return;
    }
    prober->same = prober->same > 0 && prober->was_success == is_success ? prober->same + 1 : 1;
    prober->was_success = is_success;
    prober->options.on_probed(prober->options.data, is_success, prober->same >= threshold, text);
}

static void look(struct prober *prober)
{
    struct handler_options options = {.env = prober->options.env,
        .runtime = prober->options.runtime,
        .doc = prober->options.doc,
        .ports = prober->options.ports,
        .variables = prober->options.variables,
        .container_id = prober->container_id,
        .address = prober->address,
        .commands = prober->options.commands,
        .probes = prober->options.probes,
        .timeout_ms = number_of(prober->options.doc, "timeoutSeconds", TIMEOUT_S) * 1000,
        .on_ended = on_ended,
        .data = prober};

    handler_destroy(&prober->handler);
    prober->is_running = true;
    if (handler_create(&options, &prober->handler) != ERR_OK) {
        prober->is_running = false; /* Look again next time. */
    }
}

static void on_timer_expired(void *data)
{
    struct prober *prober = data;

    /* An attempt that still runs stands for this one. The first attempt comes before any period has
     * passed, so its failure must not bring a restart nearer. */
    prober->is_between = prober->options.is_fatal && !prober->has_begun;
    prober->has_begun = true;
    if (!prober->is_running) {
        look(prober);
    }
}

static void on_soon(void *data)
{
    struct prober *prober = data;

    if (!prober->is_running) {
        prober->is_between = true;
        look(prober);
    }
}

enum err prober_create(const struct prober_options *options, struct prober **out_prober)
{
    struct prober *prober = calloc(1, sizeof *prober);
    uint64_t delay_ms = number_of(options->doc, "initialDelaySeconds", 0) * 1000;
    enum err err;

    if (prober == NULL) {
        return ERR_NO_MEMORY;
    }
    prober->options = *options;
    snprintf(prober->container_id, sizeof prober->container_id, "%s", options->container_id);
    snprintf(prober->address, sizeof prober->address, "%s", options->address);
    err = env_timer_create(options->env, on_timer_expired, prober, &prober->timer);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_soon, prober, &prober->soon);
    }
    if (err != ERR_OK) {
        prober_destroy(&prober);
        return err;
    }
    /* Otherwise a restarted agent would run the probes of all pods at the same moment. */
    if (options->is_spread && options->running_ms > delay_ms + period_ms(prober)) {
        uint32_t random;

        env_random(options->env, &random, sizeof random);
        delay_ms = options->running_ms + random % period_ms(prober);
    }
    env_timer_start(prober->timer,
        delay_ms > options->running_ms ? delay_ms - options->running_ms : 0, period_ms(prober));
    *out_prober = prober;
    return ERR_OK;
}

void prober_set_doc(struct prober *prober, const struct doc *doc, const struct doc *container)
{
    prober->options.doc = doc;
    prober->options.ports = tree_at(container, "ports");
    prober->options.variables = tree_at(container, "env");
}

void prober_hurry(struct prober *prober)
{
    if (prober->same > 0 && prober->was_success) {
        return;
    }
    prober->soon_ms = SOON_MS;
    if (prober->has_begun && !prober->is_running) { /* Else the end of that look goes on. */
        look_soon(prober);
    }
}

void prober_destroy(struct prober **pointer)
{
    struct prober *prober = *pointer;

    *pointer = NULL;
    if (prober == NULL) {
        return;
    }
    handler_destroy(&prober->handler);
    env_timer_destroy(&prober->timer);
    env_timer_destroy(&prober->soon);
    free(prober);
}
