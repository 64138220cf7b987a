/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One probe of one running container: looks again and again, counts, and tells when a threshold is
 * reached.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Promise  nothing is called before prober_create() has returned; on_probed must not destroy the
 *          prober. A fatal probe decides no failure before initialDelaySeconds plus
 *          failureThreshold times periodSeconds.
 */
#ifndef AGENT_PROBES_PROBER_H
#define AGENT_PROBES_PROBER_H

#include "agent/probes/handler.h"

struct prober;

/* `is_decided`: as many in a row as the threshold asks for; a command that could not be started is
 * told, but does not count. `text` says what failed; after a success it is a warning or "". */
typedef void (*prober_fn)(void *data, bool is_success, bool is_decided, const char *text);

enum prober_result { PROBER_SUCCESSFUL, PROBER_FAILED, PROBER_UNKNOWN, PROBER_RESULTS };

struct prober_counts {
    uint64_t results[PROBER_RESULTS];
};

struct prober_options {
    struct env *env;
    struct runtime *runtime;
    const struct doc *doc;       /* The probe; must stay until prober_set_doc() or destroy. */
    const struct doc *ports;     /* The same. */
    const struct doc *variables; /* The same; as of handler_options. */
    bool is_spread;              /* If it is overdue, begin at a random point of the period. */
    bool is_fatal;               /* A decided failure kills: a liveness or startup probe. */
    const char *container_id;    /* Copied. */
    struct list *commands;       /* As of handler_options, as the next one. */
    struct probe_relay *probes;
    const char *address;          /* Copied. */
    uint64_t running_ms;          /* For how long the container has been running. */
    struct prober_counts *counts; /* Counts each call of on_probed; may be NULL. */
    prober_fn on_probed;
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err prober_create(const struct prober_options *options, struct prober **out_prober);

/* The same probe stands elsewhere now. */
void prober_set_doc(struct prober *prober, const struct doc *doc, const struct doc *container);

/* The pod has changed and this probe has not succeeded yet: look again soon, and then ever later,
 * until its period is reached. What such a look between two others finds missing is neither counted
 * nor told. */
void prober_hurry(struct prober *prober);

/* Leaves NULL; accepts NULL inside. */
void prober_destroy(struct prober **prober);

#endif
