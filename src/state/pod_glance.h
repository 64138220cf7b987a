/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the indexes ask of a pod, found in one walk over its packed body: they look at two versions
 * with each change.
 *
 * Owner    what is found points into the object.
 * Thread   any: pure functions.
 */
#ifndef STATE_POD_GLANCE_H
#define STATE_POD_GLANCE_H

#include "state/object.h"

/* Packed values are empty where they are missing. */
struct pod_glance {
    const struct object *pod;
    struct bytes labels, owners; /* Of the metadata, packed. */
    struct bytes spec;           /* Packed. */
    struct bytes resize_status;  /* The packed status of a bound pod that may have been resized. */
    struct bytes node;           /* spec.nodeName; empty without a node. */
    int64_t priority;            /* 0 where none is said. */
    bool has_gates;              /* Something holds it back from the scheduler. */
    bool is_ending;              /* It was deleted. */
    bool is_finished;            /* Succeeded or failed. */
};

void pod_glance_read(const struct object *pod, struct pod_glance *out_glance);

/* Whether nothing of it differs. */
bool pod_glance_is_same(const struct pod_glance *a, const struct pod_glance *b);

#endif
