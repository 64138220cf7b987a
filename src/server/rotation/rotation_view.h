/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a server shows of a CA rotation (server/ca_rotation.h) to clients that do not follow it
 * (docs/internals/decisions/0410-ca-rotation.md).
 *
 * Owner    the caller's storage.
 * Thread   any.
 */
#ifndef SERVER_ROTATION_ROTATION_VIEW_H
#define SERVER_ROTATION_ROTATION_VIEW_H

#include "server/authority.h"
#include "state/view.h"

/* Make `out_issuer` the CA for the certificates that such clients verify: those of the API, and
 * those for kubelets and extension API servers. It is `authority` with the cross-certificate, or,
 * if there is none, with the old CA as the signer until the last step. ERR_NO_MEMORY. */
MUST_USE enum err rotation_view_issuer(const struct view *view, const struct authority *authority,
    uint64_t wall_ms, struct authority *out_issuer);

/* When an old CA that is about to expire stops signing those certificates; UINT64_MAX: never. */
uint64_t rotation_view_cutover_ms(const struct authority *authority);

/* The CA bundle that the controllers publish. Starts zeroed. */
struct published_bundle {
    struct buffer pem;
    struct buffer source; /* The server's bundle from which `pem` was derived, */
    uint64_t revision;    /* and the revision of the rotation object. */
};

/* Derive the bundle from the rotation object in `view`, which may be a step ahead of `authority`.
 * Without memory it is empty until the next call. */
void published_bundle_update(
    struct published_bundle *bundle, const struct view *view, const struct authority *authority);

void published_bundle_deinit(struct published_bundle *bundle);

#endif
