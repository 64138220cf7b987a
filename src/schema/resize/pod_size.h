/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CPU and memory requests and limits of containers and pods: what an in-place resize changes.
 *
 * A pod's spec has the desired size. Its status has the requests that the node has allocated, and
 * the size that is in effect.
 *
 * Owner    documents belong to the tree's arena and share values with their input.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_RESIZE_POD_SIZE_H
#define SCHEMA_RESIZE_POD_SIZE_H

#include "schema/quantity.h"
#include "schema/tree.h"

enum pod_size_resource { POD_SIZE_CPU, POD_SIZE_MEMORY, POD_SIZE_RESOURCES };

/* The requests and limits of one container, or the pod-level ones. An amount that is not set is 0.
 */
struct pod_size {
    struct quantity requests[POD_SIZE_RESOURCES];
    struct quantity limits[POD_SIZE_RESOURCES];
};

/* Return "cpu" or "memory". */
const char *pod_size_name(enum pod_size_resource resource);

/* The size in the ResourceRequirements `resources`, which may be NULL. */
struct pod_size pod_size_read(const struct doc *resources);

/* Return a copy of `resources` with the amounts of `size`. Other resources are kept. */
struct doc pod_size_write(
    struct tree *tree, const struct doc *resources, const struct pod_size *size);

/* Whether the request or the limit of `resource` differs. */
bool pod_size_differs(
    const struct pod_size *a, const struct pod_size *b, enum pod_size_resource resource);

bool pod_size_is_equal(const struct pod_size *a, const struct pod_size *b);

/* Whether two versions of a pod's spec have the same sizes. */
bool pod_size_specs_are_equal(const struct doc *a, const struct doc *b);

/* Return a copy of `spec` with the sizes of `from`, another version of that spec. */
struct doc pod_size_copy(struct tree *tree, const struct doc *spec, const struct doc *from);

/* The status of the init or regular container `name`; NULL if there is none. */
const struct doc *pod_size_find_status(const struct doc *pod, struct bytes name);

/* The pod-level size that the status reports, or that of the spec if the node reports none. */
struct pod_size pod_size_pod_level_in_effect(const struct doc *pod);

/* Return the pod's spec with the sizes that the node has allocated. These are the desired sizes if
 * the allocated requests equal the desired ones, and otherwise the sizes in effect. */
struct doc pod_size_allocated_spec(struct tree *tree, const struct doc *pod);

/* The pod's spec as the scheduler and quotas count it: each amount is the largest of the desired,
 * allocated and effective ones. The desired size of an infeasible resize does not count. */
struct doc pod_size_charged_spec(struct tree *tree, const struct doc *pod);

/* Whether a pod's spec may have changed since its creation. Marking a pod for deletion also
 * increments its generation, so that increment is discounted. */
static inline bool pod_size_may_be_resized(int64_t generation, bool is_deleted)
{
    return generation > (is_deleted ? 2 : 1);
}

#endif
