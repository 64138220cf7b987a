/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Mirror pods: the API objects with which a kubelet shows its static pods.
 *
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_KUBELET_MIRROR_POD_H
#define SCHEMA_KUBELET_MIRROR_POD_H

#include "base/doc.h"
#include "schema/issues.h"

/* Whether the pod has the annotation of a mirror pod. Accepts NULL. */
bool mirror_pod_is(const struct doc *pod);

/* A resource that the pod refers to and a static pod cannot use, such as "secrets"; or NULL. */
const char *mirror_pod_reference(const struct doc *pod);

/* The same for "secrets" and "serviceaccounts" alone, which no mirror pod may refer to. */
const char *mirror_pod_credential(const struct doc *pod);

/* Check that a mirror pod has a node, and that an update does not change the mirror annotation.
 * `old` is NULL on create. */
void mirror_pod_validate(const struct doc *pod, const struct doc *old, struct issues *issues);

#endif
