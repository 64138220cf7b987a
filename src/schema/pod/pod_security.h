/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Pod Security Standards, which a namespace selects with the labels
 * pod-security.kubernetes.io/enforce, audit and warn, each with a version.
 *
 * "privileged" allows everything, "baseline" forbids known privilege escalations, and "restricted"
 * also requires pods to drop privileges. Violations are reported with Kubernetes' messages.
 *
 * Owner    strings belong to the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_POD_POD_SECURITY_H
#define SCHEMA_POD_POD_SECURITY_H

#include "schema/tree.h"

enum pod_security_level { POD_SECURITY_PRIVILEGED, POD_SECURITY_BASELINE, POD_SECURITY_RESTRICTED };

enum pod_security_mode { POD_SECURITY_ENFORCE, POD_SECURITY_AUDIT, POD_SECURITY_WARN };

#define POD_SECURITY_PREFIX "pod-security.kubernetes.io/"
#define POD_SECURITY_MODES 3
#define POD_SECURITY_LATEST UINT32_MAX

struct pod_security {
    enum pod_security_level level;
    uint32_t minor; /* The rules of Kubernetes 1.minor apply; or POD_SECURITY_LATEST. */
};

/* Read the policy from a namespace's labels, or else from `defaults`, such as
 * "enforce=baseline,enforce-version=v1.30". No level means privileged, and an invalid one
 * restricted. */
struct pod_security pod_security_of(
    const struct doc *namespace, struct bytes defaults, enum pod_security_mode mode);

/* Return the error for an invalid Pod Security label. Returns NULL if the value is valid or `key`
 * is another label. */
const char *pod_security_label_error(struct bytes key, struct bytes value);

/* Evaluate a defaulted pod or pod template. Returns the violations as `PodSecurity
 * "restricted:latest": ...`, or an empty string if there are none. Allocation failures are recorded
 * in the tree. */
struct bytes pod_security_evaluate(
    struct tree *tree, const struct pod_security *security, const struct doc *pod);

/* The same without the level and the details: "host namespaces, privileged". */
struct bytes pod_security_reasons(
    struct tree *tree, const struct pod_security *security, const struct doc *pod);

/* For example "restricted:latest" or "baseline:v1.30". */
struct bytes pod_security_name(struct arena *arena, const struct pod_security *security);

#endif
