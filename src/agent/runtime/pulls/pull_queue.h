/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when a pull starts. PULL_QUEUE_PARALLEL pulls run at a time, but one that has run for
 * PULL_QUEUE_SLOW_MS no longer counts, so that it does not block other images.
 *
 * Owner    the caller's storage, zeroed at first; then list_init() of `waiting`.
 * Thread   any: pure functions. The caller supplies the time.
 * Limit    PULL_QUEUE_SLOTS pulls run in all, and PULL_QUEUE_PARALLEL of one image.
 */
#ifndef AGENT_RUNTIME_PULLS_PULL_QUEUE_H
#define AGENT_RUNTIME_PULLS_PULL_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

enum {
    PULL_QUEUE_PARALLEL = 2,
    PULL_QUEUE_SLOTS = 8,
    PULL_QUEUE_SLOW_MS = 60000,
    PULL_QUEUE_REPORT_MS = 300000,
};

struct queued_pull {
    struct list link; /* In `waiting`, until it starts. */
    const char *reference;
    uint64_t since_ms;  /* When it began to wait, or to run. */
    uint64_t report_ms; /* When the next report of its delay is due. */
    size_t slot;        /* Once it runs. */
};

struct pull_queue {
    struct queued_pull *running[PULL_QUEUE_SLOTS]; /* The caller sets a finished one to NULL. */
    struct list waiting;
};

/* `reference` must live as long as `pull`. */
void pull_queue_add(
    struct pull_queue *queue, struct queued_pull *pull, const char *reference, uint64_t now_ms);

/* Give a slot to the oldest pull that may start, and return it. NULL if there is none. */
struct queued_pull *pull_queue_start(struct pull_queue *queue, uint64_t now_ms);

/* Whether it has run, or waited, for PULL_QUEUE_SLOW_MS. */
bool pull_queue_is_delayed(const struct queued_pull *pull, uint64_t now_ms);

/* True once it is delayed, and again every PULL_QUEUE_REPORT_MS. */
bool pull_queue_take_report(struct queued_pull *pull, uint64_t now_ms);

#endif
