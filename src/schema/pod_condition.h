/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Conditions of a pod that others than its node set: that it has a node, that it has to go.
 *
 * Owner    what is set belongs to the tree's arena.
 * Thread   any: a pure function.
 */
#ifndef SCHEMA_POD_CONDITION_H
#define SCHEMA_POD_CONDITION_H

#include "schema/tree.h"

struct pod_condition {
    const char *type;
    const char *reason;   /* NULL: none, */
    struct bytes message; /* and no message. */
    struct bytes now;     /* RFC 3339; copied. */
    bool is_true;
    bool has_generation; /* Record the pod's generation in observedGeneration. */
};

/* Set it in the status of `pod`, in the place of the one that was there; since when it is so stays
 * where that is no news. */
void pod_condition_set(struct tree *tree, struct doc *pod, const struct pod_condition *condition);

/* The one of that type; NULL where there is none. */
const struct doc *pod_condition_find(const struct doc *pod, const char *type);

#endif
