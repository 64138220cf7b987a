/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Signs the ConfigMap kube-public/cluster-info with each bootstrap token, so that `kubeadm join`
 * can trust it, and deletes expired tokens. It is an API client and not a controller, because
 * controllers cannot decrypt Secrets.
 *
 * Owner    the caller's storage; it outlives the client's requests.
 * Thread   loop thread.
 */
#ifndef SERVER_KUBELET_BOOTSTRAP_SIGNER_H
#define SERVER_KUBELET_BOOTSTRAP_SIGNER_H

#include "api/client/api_client.h"
#include "api/encryption/seal_keys.h"

struct bootstrap_signer {
    /* Set by the owner, who zeroes the rest. */
    struct api_client *client;
    const struct seal_keys *roots;
    /* Private. */
    unsigned pending; /* Requests in flight. */
    unsigned pause;   /* Steps to skip after a failure. */
};

/* Update the cluster-info signatures and delete expired tokens, based on `view`. Does nothing while
 * earlier requests are in flight. */
void bootstrap_signer_step(
    struct bootstrap_signer *signer, const struct view *view, uint64_t wall_ms);

#endif
