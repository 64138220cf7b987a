/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The labels of an EndpointSlice that name its Service and the controller that manages it.
 *
 * Thread   any: pure functions.
 */
#ifndef CONTROLLERS_SERVICE_SLICE_LABELS_H
#define CONTROLLERS_SERVICE_SLICE_LABELS_H

#include "schema/tree.h"

#define SLICE_LABELS_SERVICE "kubernetes.io/service-name"
#define SLICE_LABELS_CONTROLLER "endpointslice-controller.k8s.io"
#define SLICE_LABELS_MIRROR "endpointslicemirroring-controller.k8s.io"

/* Build a slice's labels from those of `from`, a Service or its Endpoints, and from `manager`. */
struct doc slice_labels_make(struct tree *tree, const struct doc *from, const char *manager);

bool slice_labels_is_managed_by(const struct doc *slice, const char *manager);

#endif
