/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a new pod's requests fit on the node, and which pods make room for a critical one.
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef AGENT_POD_POD_FIT_H
#define AGENT_POD_POD_FIT_H

#include "agent/host/host_facts.h"
#include "agent/pod_life.h"

#define POD_FIT_CLASSES 3

enum pod_fit_resource {
    POD_FIT_PODS,
    POD_FIT_CPU,
    POD_FIT_MEMORY,
    POD_FIT_STORAGE,
    POD_FIT_RESOURCES
};

struct pod_fit {
    int64_t capacity[POD_FIT_RESOURCES];
    int64_t wanted[POD_FIT_RESOURCES]; /* By the new pod. */
    int64_t used[POD_FIT_RESOURCES];   /* By the others. */
};

/* Begin with the new pod on an empty node. */
void pod_fit_init(struct pod_fit *fit, const struct host_facts *host, const struct pod_spec *spec);

/* Count another pod of the node. */
void pod_fit_add(struct pod_fit *fit, const struct pod_spec *other);

/* The reason, such as "OutOfcpu", and the message if the new pod does not fit; otherwise NULL. */
const char *pod_fit_check(const struct pod_fit *fit, char out_message[POD_MESSAGE_MAX]);

/* Only critical pods preempt, and only pods of a lower priority. */
bool pod_fit_may_preempt(const struct pod_spec *spec, const struct pod_spec *other);

/* The pod's QoS class: 0 for BestEffort, 1 for Burstable, 2 for Guaranteed. */
int pod_fit_class(const struct pod_spec *spec);

/* Whether to preempt `other` rather than `chosen`, which may be NULL. A pod must free something
 * that is missing. The order is: less left missing, smaller requests. */
bool pod_fit_is_better_victim(
    const struct pod_fit *fit, const struct pod_spec *other, const struct pod_spec *chosen);

#endif
