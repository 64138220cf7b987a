/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Downloads a provider's discovery document and then its keys (OpenID Connect Discovery 1.0, 4).
 *
 * Thread   a worker: it blocks.
 * Limit    OIDC_FETCH_SECONDS and JWS_KEYS_SIZE_MAX bytes for each of the two requests.
 * Promise  only https is used, also after a redirect.
 */
#ifndef SERVER_OIDC_OIDC_FETCH_H
#define SERVER_OIDC_OIDC_FETCH_H

#include "base/beacon.h"
#include "base/libcurl.h"
#include "security/jose/jws.h"

#define OIDC_FETCH_SECONDS 30

struct oidc_fetch {
    const struct libcurl *lib;
    struct bytes issuer, discovery_url;
    struct bytes authority; /* PEM; empty: the system's trust roots. */
    struct beacon stop;     /* Anything but 0 ends a download within about a second. */
};

/* The error names the URL that failed. */
MUST_USE enum err oidc_fetch_keys(
    struct oidc_fetch *fetch, struct jws_keys **out_keys, struct error *error);

/* A request to another endpoint of the provider. The texts are terminated by a zero. */
struct oidc_request {
    struct bytes url;
    struct bytes form;        /* Empty: GET. A POST follows no redirect. */
    struct bytes credentials; /* "ID:SECRET" for HTTP Basic authentication; empty: none. */
};

/* Whether repeating a request is useless after this HTTP status and OAuth error (RFC 6749, 5.2). */
bool oidc_error_is_final(long status, struct bytes code);

/* Decode the JSON response into `arena`. ERR_REFUSED: it is a final OAuth error. */
MUST_USE enum err oidc_fetch_json(struct oidc_fetch *fetch, const struct oidc_request *request,
    struct arena *arena, struct doc *out_doc, struct error *error);

#endif
