/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pod's status as the API has it, made from its life: phase, conditions, states of containers
 * with the reasons that users of Kubernetes know.
 *
 * Owner    the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_POD_STATUS_H
#define AGENT_POD_STATUS_H

#include "agent/pod_life.h"
#include "agent/resize/pod_resize.h"
#include "schema/tree.h"

struct pod_status_known {
    const struct doc *before;        /* The status that the API has; NULL: none. */
    const struct doc *sent;          /* The one that was made last; NULL: none. */
    const char *host_address;        /* The node's. */
    const char *host_address6;       /* Of IPv6; NULL or "": none. */
    const struct pod_resize *resize; /* NULL: sizes are not reported. */
    uint64_t wall_ms;                /* Now. */
    bool has_deep_read_only;         /* As of host_facts. */
    bool is_new_here; /* This machine had nothing of the pod, so an address in `before` is void. */
};

/* The status. From what was sent, else from what the API has, come the times of conditions that
 * did not change; from the latter conditions that are not ours, too. */
struct doc pod_status_make(struct tree *tree, const struct pod_life *life,
    const struct pod_spec *spec, const struct pod_status_known *known);

/* The members of `status` that differ from `before`'s; an empty object where none does. */
struct doc pod_status_difference(
    struct tree *tree, const struct doc *status, const struct doc *before);

/* Whether somebody else has given a condition of ours another status than was sent: the API does so
 * for the pods of a node that it has lost. `known` is what the API has, our own write included. */
bool pod_status_is_overruled(const struct doc *sent, const struct doc *known);

#endif
