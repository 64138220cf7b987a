/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the kubeconfig that says where an audit webhook is and how to authenticate to it.
 *
 * Owner    the result belongs to the arena.
 * Thread   any; audit_kubeconfig_load() blocks.
 * Limit    AUDIT_KUBECONFIG_SIZE_MAX bytes per file.
 * Promise  errors never show credentials.
 */
#ifndef SERVER_AUDIT_AUDIT_KUBECONFIG_H
#define SERVER_AUDIT_AUDIT_KUBECONFIG_H

#include "base/arena.h"
#include "base/env.h"

#define AUDIT_KUBECONFIG_SIZE_MAX (1u << 20)

/* A value that stands in the kubeconfig or in a file of its own. Both are empty if it is absent. */
struct audit_kubeconfig_value {
    struct bytes data;
    struct bytes file;
};

struct audit_kubeconfig {
    struct bytes server, proxy, username, password;
    bool skips_verification;
    struct audit_kubeconfig_value authority, certificate, key, token;
};

/*
 * Decode the cluster and user of the current context or, without one, the only cluster and user.
 * ERR_INVALID names the field; other errors as doc_yaml_decode().
 */
MUST_USE enum err audit_kubeconfig_decode(struct bytes text, struct arena *arena,
    struct audit_kubeconfig *out_config, struct error *error);

/* Read and decode the file, and fill in all `data` from the files that it names. Relative paths
 * start at its directory. */
MUST_USE enum err audit_kubeconfig_load(struct env *env, const char *path, struct arena *arena,
    struct audit_kubeconfig *out_config, struct error *error);

#endif
