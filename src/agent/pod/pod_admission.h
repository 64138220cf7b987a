/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubelet admission: decides which pods a node rejects before it starts them. A rejected pod has
 * failed, and its owner creates a replacement.
 *
 * Owner    nobody.
 * Thread   any: pure functions.
 */
#ifndef AGENT_POD_POD_ADMISSION_H
#define AGENT_POD_POD_ADMISSION_H

#include "agent/eviction/pressure.h"
#include "agent/pod_life.h"

struct pod_admission {
    const char *unsafe_sysctls; /* Allowed beside the safe ones: "kernel.msg*,net.core.somaxconn";
                                   NULL: none. */
    const struct pressure *pressure; /* The node's pressure state; NULL: no pressure. */
    bool lacks_apparmor;
    /* Returns the Node, or NULL if it is not known. May be NULL. */
    const struct doc *(*find_node)(void *data);
    void *data;
};

/* The reason and message if the pod is rejected; NULL: it is admitted. */
const char *pod_admission_check(const struct pod_admission *gate, const struct pod_spec *spec,
    char out_message[POD_MESSAGE_MAX]);

/* Whether the Node, if it is known, meets the pod's nodeSelector and required node affinity. */
bool pod_admission_matches_node(const struct pod_admission *gate, const struct pod_spec *spec);

/* Whether two pods ask for the same host port, or have too many to compare. */
bool pod_admission_ports_conflict(const struct pod_spec *a, const struct pod_spec *b);

#endif
