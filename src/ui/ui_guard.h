/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access control for the web UI (`reckon browse`): only its own page may send requests, and only
 * those that the page needs.
 *
 * Any page in the same browser can send requests to loopback, and a foreign host name may resolve
 * to loopback (DNS rebinding). Therefore the Host must be a loopback name, a request that states
 * its origin must come from this page, and API requests must carry the token from the URL that
 * `reckon browse` prints. The page stores the token and sends it with each request. A cookie would
 * be sent to every loopback port, where other programs may listen.
 *
 * For a team, the origin is the public URL, and team/ui_team.h checks the session instead of a
 * token.
 *
 * Owner    strings are borrowed.
 * Thread   any: pure functions.
 */
#ifndef UI_UI_GUARD_H
#define UI_UI_GUARD_H

#include "api/http/http_head.h"
#include "api/http/url.h"

#define BROWSE_TOKEN_SIZE 32 /* In characters. */

struct browse_guard {
    char token[BROWSE_TOKEN_SIZE + 1];
    const char *team_origin; /* NULL: the UI serves one user. */
};

enum browse_action {
    BROWSE_FILE, /* A static file, served to anyone. */
    BROWSE_API,  /* To be forwarded to the API. */
    BROWSE_TEAM, /* Handled by browse_team_serve(). */
    BROWSE_REFUSED
};

struct browse_decision {
    enum browse_action what;
    unsigned code;      /* The HTTP status if the request is refused. */
    const char *reason; /* The error message if the request is refused. */
};

/* Decide how to handle a request; `url` is its decoded target. */
struct browse_decision browse_guard_check(
    const struct browse_guard *guard, const struct http_head *head, const struct url *url);

#endif
