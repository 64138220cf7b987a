/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts objects by their finalizers, for the condition of a terminating namespace.
 *
 * Owner    results belong to the tree's arena.
 * Thread   any: pure functions. Failures are recorded in the tree.
 * Limit    FINALIZER_COUNTS_MAX different names; further ones are left out.
 */
#ifndef CONTROLLERS_STATUS_FINALIZER_COUNTS_H
#define CONTROLLERS_STATUS_FINALIZER_COUNTS_H

#include "schema/tree.h"

#define FINALIZER_COUNTS_MAX 32

/* A zeroed struct is empty. */
struct finalizer_counts {
    struct finalizer_count {
        struct bytes name;
        uint32_t objects;
    } items[FINALIZER_COUNTS_MAX]; /* Sorted by name. */
    uint32_t count;
};

/* Count one object. The name is not copied. */
void finalizer_counts_add(struct finalizer_counts *counts, struct bytes name);

/* For example "example.com/a in 2 resource instances, example.com/b in 1 resource instances". */
struct bytes finalizer_counts_describe(const struct finalizer_counts *counts, struct tree *tree);

#endif
