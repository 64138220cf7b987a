/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adapts the configured scopes of a sign-in to the provider.
 *
 * Owner    the result belongs to the arena.
 * Thread   any.
 */
#ifndef UI_TEAM_UI_TEAM_SCOPES_H
#define UI_TEAM_UI_TEAM_SCOPES_H

#include "base/doc.h"

/* The query parameters that request `scopes`, a comma-separated list or NULL for the default.
 * `discovery` is the provider's discovery document. Logs a scope that is left out. */
struct bytes team_scope_parameters(
    struct arena *arena, const char *scopes, const struct doc *discovery);

#endif
