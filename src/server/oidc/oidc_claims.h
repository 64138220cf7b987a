/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maps the claims of an ID token to a user, by the rules and mappings of its issuer.
 *
 * Thread   any: pure functions.
 * Limit    a user has OIDC_GROUPS_MAX groups, and OIDC_USER_SIZE_MAX bytes in all.
 */
#ifndef SERVER_OIDC_OIDC_CLAIMS_H
#define SERVER_OIDC_OIDC_CLAIMS_H

#include "api/core.h"
#include "server/oidc/oidc_config.h"

#define OIDC_GROUPS_MAX (CORE_GROUPS_MAX - 1) /* Leaves room for system:authenticated. */
#define OIDC_USER_SIZE_MAX (16u << 10)
#define OIDC_CLOCK_SLACK_S 60 /* For `nbf`, as in Kubernetes. */

/* Whether `value` is a string that, with `prefix`, is short and safe enough for the log and for
 * HTTP headers. */
bool oidc_claims_is_name(const struct doc *value, struct bytes prefix);

/* Check the audience and the period of validity. ERR_UNAUTHORIZED, with the reason. */
MUST_USE enum err oidc_claims_check(const struct oidc_issuer *issuer, const struct doc *claims,
    uint64_t wall_ms, struct error *error);

/* Map the claims of a verified token to a user with `username`, `groups` and the attributes of
 * docs/internals/formats/body.md. The result is allocated in `arena`. Fails with ERR_UNAUTHORIZED
 * and a reason. */
MUST_USE enum err oidc_claims_map(const struct oidc_issuer *issuer, const struct doc *claims,
    struct arena *arena, struct doc *out_user, struct error *error);

#endif
