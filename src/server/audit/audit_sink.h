/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A destination for audit events.
 *
 * Owner    whoever created it; it outlives the server.
 * Thread   one at a time; send() blocks, and runs on a worker of its own.
 */
#ifndef SERVER_AUDIT_AUDIT_SINK_H
#define SERVER_AUDIT_AUDIT_SINK_H

#include "base/beacon.h"
#include "base/bytes.h"
#include "base/error.h"

struct audit_sink;

struct audit_sink_ops {
    const char *name; /* Used in messages, metrics and the replicated cursor's name. */
    bool is_shared;   /* All servers use the same destination, so only the leader sends. */

    /* Deliver some whole lines from the start of `lines`, at least one, and give their size.
     * Returns soon after `stop` is set, unless a disk or a pipe hangs. */
    enum err (*send)(struct audit_sink *sink, struct bytes lines, const struct beacon *stop,
        size_t *out_size, struct error *error);

    /* NULL: there is nothing to free. */
    void (*destroy)(struct audit_sink *sink);
};

struct audit_sink {
    const struct audit_sink_ops *ops;
    uint64_t age_max_ms;     /* How long the sink keeps events; 0: it deletes none by age. */
    struct beacon cutoff_ms; /* It keeps later events whatever the wall clock says. */
};

/* Frees `*sink` and sets it to NULL. It may already be NULL. */
static inline void audit_sink_destroy(struct audit_sink **sink)
{
    if (*sink != NULL && (*sink)->ops->destroy != NULL) {
        (*sink)->ops->destroy(*sink);
    }
    *sink = NULL;
}

#endif
