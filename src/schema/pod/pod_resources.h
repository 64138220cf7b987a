/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pod's effective requests and limits, and its QoS class.
 *
 * Regular containers and sidecars are summed. Each init container is summed with the sidecars that
 * start before it, and the largest sum counts (Kubernetes, "Init containers", "Sidecar
 * containers"). Pod-level resources take precedence.
 *
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_POD_POD_RESOURCES_H
#define SCHEMA_POD_POD_RESOURCES_H

#include "base/doc.h"
#include "schema/quantity.h"

struct pod_resources {
    struct quantity amount;
    bool is_any;   /* At least one container, or the pod, sets the resource. */
    bool is_whole; /* Every container, or the pod, sets the resource. */
};

/* Return the total of the containers, ignoring pod-level resources. `part` is "requests" or
 * "limits", and `resource` a name such as "cpu". An amount of 0 counts as unset. */
struct pod_resources pod_resources_of_containers(
    const struct doc *spec, const char *part, const char *resource);

/* Return the pod-level amount, or else the total of the containers, plus the pod's overhead.
 * As in Kubernetes, the overhead is added to a missing request, but not to a missing limit. */
struct pod_resources pod_resources_of_pod(
    const struct doc *spec, const char *part, const char *resource);

/* Read an amount from the ResourceRequirements `resources`. Returns false unless it is positive. */
bool pod_resources_read(const struct doc *resources, const char *part, const char *resource,
    struct quantity *out_amount);

/* Return the QoS class: "Guaranteed", "Burstable" or "BestEffort". */
const char *pod_resources_class(const struct doc *spec);

#endif
