/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server's support for kubelets: the TLS settings for connections to them, and a thread on which
 * the leader scrapes their metrics and signs cluster-info.
 *
 * Owner    create/destroy; all that the options point to outlives it.
 * Thread   the server's loop thread.
 */
#ifndef SERVER_KUBELET_KUBELET_HOST_H
#define SERVER_KUBELET_KUBELET_HOST_H

#include "api/client/api_client.h"
#include "api/encryption/seal_keys.h"
#include "api/kubelet/kubelet_endpoint.h"
#include "server/authority.h"
#include "server/kubelet/kubelet_options.h"

struct kubelet_host;

struct kubelet_host_options {
    struct api_client_options client; /* For this server's API; `env` is the server's. */
    const struct kubelet_settings *settings;
    const struct seal_keys *roots;
    bool signs_cluster_info;
    /* The latest state, with a reference for the host, while this server leads; otherwise NULL. */
    struct view *(*on_view_wanted)(void *data);
    void *data;
};

/* Fill zeroed settings, or renew their TLS context while others use it. The caller destroys the
 * context. The error names the flag or the file. */
MUST_USE enum err kubelet_host_configure(struct env *env, const struct kubelet_options *flags,
    const struct authority *authority, struct kubelet_settings *settings, struct error *error);

/* Renew the TLS context of the host's settings. If that needs files, a worker reads them and logs
 * any failure. `flags` outlives the host. */
MUST_USE enum err kubelet_host_renew(struct kubelet_host *host, const struct kubelet_options *flags,
    const struct authority *authority, struct error *error);

/* Fails with ERR_NO_MEMORY or ERR_TOO_MANY. */
MUST_USE enum err kubelet_host_create(
    const struct kubelet_host_options *options, struct kubelet_host **out_host);

/* Frees `*host` and sets it to NULL. It may already be NULL. */
void kubelet_host_destroy(struct kubelet_host **host);

#endif
