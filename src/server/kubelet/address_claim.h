/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a node's certificate may name the node's IP address (decision 0261).
 *
 * Thread   any. A check reads the addresses of every Node.
 * Promise  the address is the one from which the request came, and belongs to no server and no
 *          other Node of the view.
 */
#ifndef SERVER_KUBELET_ADDRESS_CLAIM_H
#define SERVER_KUBELET_ADDRESS_CLAIM_H

#include "api/identity/signer.h"
#include "base/ip.h"
#include "server/authority.h"
#include "state/view.h"

/* Addresses may have brackets and a port. */
struct address_claim {
    const char *node;
    struct bytes source;  /* The peer of the connection. */
    const char *address;  /* What a joining node says it has; NULL: what its Node reports. */
    const char *tls_sans; /* Further names of the API, separated by commas; may be NULL. */
};

/* Return the address, written to `storage`, or NULL if the claim is refused. */
const char *address_claim_check(
    const struct address_claim *claim, const struct view *view, char storage[IP_TEXT_MAX]);

/* Append a node's next certificate, with its address if the claim holds, and then the CAs to
 * trust. Fails like authority_sign_node(). */
MUST_USE enum err address_claim_renew(struct env *env, const struct authority *authority,
    const struct signing *signing, const char *tls_sans, struct buffer *out_certificate,
    struct error *error);

#endif
