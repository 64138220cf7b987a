/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts a state into the keys and values that kube-apiserver reads from etcd, and reports what
 * the target kube-apiserver would not understand.
 *
 * Owner    the arguments of on_value are valid only during the call.
 * Thread   one.
 */
#ifndef TAKEOVER_ETCD_EXPORT_H
#define TAKEOVER_ETCD_EXPORT_H

#include "api/encryption/seal_keys.h"
#include "base/env.h"
#include "takeover/findings.h"

/* etcd's default limit for a request is 1.5 MiB. */
#define ETCD_EXPORT_VALUE_MAX ((3u << 19) - 4096)

struct etcd_export {
    struct env *env;
    const struct view *view;
    struct seal_keys *keys;
    struct doc openapi;    /* kube-apiserver's /openapi/v2. */
    struct doc encryption; /* Its EncryptionConfiguration, or null. */
    struct findings *findings;
    enum err (*on_value)(void *data, struct bytes key, struct bytes value); /* May be NULL. */
    /* May be NULL. Called first for each object; if it returns true, etcd already has the object,
     * which last changed at `revision`. */
    bool (*is_stored)(void *data, struct bytes key, uint64_t revision);
    void *data;
    uint64_t count; /* The number of exported objects. */
};

/* Export all objects. One that cannot be converted is added to `findings`; only errors of on_value
 * stop the export. */
MUST_USE enum err etcd_export_run(struct etcd_export *export);

#endif
