/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits and well-known names of the group resource.k8s.io. They are Kubernetes'.
 */
#ifndef SCHEMA_DEVICE_DEVICE_LIMITS_H
#define SCHEMA_DEVICE_DEVICE_LIMITS_H

#define DEVICE_GROUP "resource.k8s.io"
#define DEVICE_CLAIM_FINALIZER "resource.kubernetes.io/delete-protection"
#define DEVICE_POD_CLAIM_ANNOTATION "resource.kubernetes.io/pod-claim-name"
#define DEVICE_ADMIN_ACCESS_LABEL "resource.kubernetes.io/admin-access"

enum {
    DEVICE_LIST_MAX = 32, /* Requests, selectors, constraints, configurations, allocated devices. */
    DEVICE_ALTERNATIVES_MAX = 8,
    DEVICE_CONSUMERS_MAX = 256,
    DEVICE_SLICE_DEVICES_MAX = 128,
    DEVICE_TEXT_SIZE_MAX = 10 * 1024 /* Bytes of an expression or of opaque parameters. */
};

#endif
