/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the CA bundle of kube-system/kube-root-ca.crt into service account token Secrets and into
 * the kubeconfig of kube-public/cluster-info. It is an API client and not a controller, because
 * controllers cannot decrypt Secrets. After a restore with a new CA, it also renews their tokens.
 *
 * Owner    the caller's storage; it outlives the client's requests.
 * Thread   loop thread.
 */
#ifndef SERVER_ROTATION_CA_COPIES_H
#define SERVER_ROTATION_CA_COPIES_H

#include "api/client/api_client.h"
#include "api/encryption/seal_keys.h"

struct ca_copies {
    /* Set by the owner, who zeroes the rest. */
    struct api_client *client;
    const struct seal_keys *roots;
    /* Private. */
    uint64_t revision; /* The ConfigMaps' newest when all copies were found up to date. */
    struct object_key_bytes after; /* The last Secret of a batch; empty: start at the first. */
    bool is_dirty;                 /* The scan has sent a request, and so must be repeated. */
    unsigned pending;              /* Requests in flight. */
    unsigned pause;                /* Steps to skip after a scan in which a request failed. */
    bool has_failed;
};

/* Update a batch of outdated copies, based on `view`. Does nothing while earlier requests are in
 * flight, or if the bundle has not changed since all copies were up to date. */
void ca_copies_step(struct ca_copies *copies, const struct view *view);

#endif
