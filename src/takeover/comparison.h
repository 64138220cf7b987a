/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares a control plane that was started on a copy with the one that it is to replace: all
 * lists, the pods of each node, and the access decisions for the cluster's own subjects.
 *
 * Owner    the caller's storage.
 * Thread   one; requests run the loop.
 * Promise  every difference is a finding, except in objects up to `compared_revision`. Findings
 *          name fields, never their values.
 */
#ifndef TAKEOVER_COMPARISON_H
#define TAKEOVER_COMPARISON_H

#include "takeover/cluster_copy.h"

struct comparison {
    const struct view *expected; /* What the lists of `source` returned. */
    struct json_client *source, *target;
    const char *target_name;
    uint64_t revision; /* The target has written objects with a higher revision itself. */
    /* Objects up to this revision passed an earlier comparison, and may only be counted. */
    uint64_t compared_revision;
    /* The keys of the target's etcd, or NULL. With them, an object may be missing if its key is. */
    struct etcd_keys *keys;
    enum finding severity;  /* Of a changed field or decision. Anything missing is a blocker. */
    bool asks_only_granted; /* Other decisions depend on a webhook that the target cannot reach. */
    uint64_t decisions_max; /* If there are more, an evenly spaced sample is compared. */
    struct findings *findings;
    uint64_t objects, nodes, decisions, decisions_total; /* The counts of what was compared. */
};

/* Compare the lists. Both functions describe a failed request in the clients' `error`. */
MUST_USE enum err comparison_lists(struct comparison *comparison);

/* Compare the access decisions. */
MUST_USE enum err comparison_access(struct comparison *comparison);

#endif
