/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pod admission: what a new pod gets in addition to its schema defaults.
 *
 * It gets its priority, its service account with the token volume, the account's image pull
 * secrets, the default tolerations for temporarily unavailable nodes, and its initial status
 * (Kubernetes' admission plugins Priority, ServiceAccount and DefaultTolerationSeconds, and its pod
 * strategy). Its containers get the defaults of the namespace's LimitRanges (admission_limits.h). A
 * pod that violates a LimitRange, or the Pod Security Standard that its namespace enforces, is
 * rejected (LimitRanger, PodSecurity).
 *
 * Owner    added values belong to the tree's arena.
 * Thread   any: a function of its input.
 */
#ifndef WRITER_ADMISSION_ADMISSION_POD_H
#define WRITER_ADMISSION_ADMISSION_POD_H

#include "schema/pod/pod_security.h"
#include "schema/tree.h"
#include "state/view.h"
#include "writer/failure.h"

struct admission_pod {
    const struct view *view; /* Where the service account is looked up. */
    struct bytes namespace;
    struct bytes user;   /* Who writes the pod; Pod Security may exempt them. */
    struct bytes suffix; /* Five random characters for the token volume's name. */
    bool is_update;
};

/*
 * Fill in `pod`, which has its defaults and must not be shared. ERR_FORBIDDEN: `out_failure` says
 * why. Allocation failures are recorded in the tree and returned.
 */
MUST_USE enum err admission_pod_fill(struct tree *tree, const struct admission_pod *admission,
    struct doc *pod, struct failure *out_failure);

/* Add the default tolerations that `spec` lacks. */
void admission_pod_tolerate(struct tree *tree, const struct view *view, struct doc *spec);

/* After all mutation: merge matchLabelKeys into the selectors, and set the first status. */
void admission_pod_prepare(struct tree *tree, struct doc *pod, struct bytes now);

/* Set only the initial status of a new pod. */
void admission_pod_begin_status(struct tree *tree, struct doc *pod, struct bytes now);

/* Check a new pod against the LimitRanges and the Pod Security Standard of its namespace.
 * `admission` needs the view and namespace. ERR_FORBIDDEN as above. */
MUST_USE enum err admission_pod_check(struct tree *tree, const struct admission_pod *admission,
    const struct doc *pod, struct failure *out_failure);

/* Like admission_pod_check(), but checks only the Pod Security Standard. */
MUST_USE enum err admission_pod_check_security(struct tree *tree,
    const struct admission_pod *admission, const struct doc *pod, struct failure *out_failure);

/* Find the Pod Security Standard for a pod or template, from its namespace's labels and the
 * cluster's defaults and exemptions. Failures are recorded in the tree. */
struct pod_security admission_pod_security(struct tree *tree, const struct admission_pod *admission,
    const struct doc *pod, enum pod_security_mode mode);

#endif
