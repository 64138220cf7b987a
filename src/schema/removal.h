/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How an object is deleted: at once, or marked first because it has time left or is held.
 *
 * A pod that runs on a node gets its grace period, in which its agent ends it; finalizers hold any
 * object until who set them takes them out; the way in which dependents are to go is itself a
 * finalizer (Kubernetes, "Finalizers", "Garbage Collection", "Termination of Pods").
 *
 * Owner    what is added belongs to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_REMOVAL_H
#define SCHEMA_REMOVAL_H

#include "schema/schema.h"
#include "schema/tree.h"

#define REMOVAL_GRACE_DEFAULT (-1) /* The object's own. */

enum removal_propagation {
    REMOVAL_AS_SET,             /* As the object's finalizers say already. */
    REMOVAL_AS_SET_ELSE_ORPHAN, /* The same; where they say nothing, dependents stay. */
    REMOVAL_BACKGROUND,         /* The object goes first. */
    REMOVAL_FOREGROUND,         /* Dependents go first. */
    REMOVAL_ORPHAN              /* Dependents stay. */
};

struct removal_options {
    int64_t grace_seconds; /* REMOVAL_GRACE_DEFAULT: none was asked for. */
    enum removal_propagation propagation;
    int64_t now;      /* Seconds since 1970-01-01 UTC. */
    bool marks_first; /* Only mark a pod that could be removed at once; the caller deletes it again.
                       */
};

enum removal_outcome {
    REMOVAL_NOW,    /* It goes at once; `object` says how it was at the end. */
    REMOVAL_MARKED, /* `object` has changed and stays for now. */
    REMOVAL_PENDING /* It is being deleted already: nothing changes. */
};

/* What becomes of `object`, which is changed without changing what it shares. Failures of memory
 * stick in the tree. */
enum removal_outcome removal_begin(struct tree *tree, const struct schema_kind *kind,
    const struct removal_options *options, struct doc *object);

/* Whether an object goes now that it was changed: it is being deleted, its time is over, and
 * nothing holds it. */
bool removal_is_complete(const struct schema_kind *kind, const struct doc *object);

#endif
