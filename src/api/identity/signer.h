/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface through which the API has the cluster CA sign certificates.
 *
 * Owner    the server; it outlives the API I/O threads.
 * Thread   any API I/O thread may call sign().
 */
#ifndef API_IDENTITY_SIGNER_H
#define API_IDENTITY_SIGNER_H

#include "base/env.h"
#include "security/pki.h"

struct view;

/* The parameters of a certificate to issue. */
struct signing {
    struct bytes request;               /* PEM of the signing request. */
    const struct pki_identity *subject; /* Name and organizations. */
    const char *node;                   /* The node's name for a node certificate, else NULL. */
    bool is_serving;                    /* The node's kubelet asks for a serving certificate. */
    uint64_t life_ms;                   /* The maximum lifetime; 0 selects the default. */
    const struct view *view;
    struct bytes source; /* The IP address of a node that renews its own certificate, or empty. */
};

struct signer {
    /* Append the certificate as PEM. The error says what is wrong with the request. */
    enum err (*sign)(struct signer *signer, struct env *env, const struct signing *signing,
        struct buffer *out_certificate, struct error *error);
};

#endif
