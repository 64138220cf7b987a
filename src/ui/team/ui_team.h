/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The multi-user web UI: OpenID Connect login, sessions, and API requests with each user's own ID
 * token. The UI itself has no credential for the cluster (decision 0192).
 *
 * Login flow:
 *   /auth/login ──▶ provider ──▶ /auth/callback ──▶ session cookie ──▶ API, with the ID token
 *
 * Owner    create/destroy. The caller owns each call, and destroys it before the team.
 * Thread   loop thread; requests to the provider run on workers.
 * Limit    UI_TEAM_SESSIONS_MAX sessions, each for UI_TEAM_SESSION_MS at most. A response
 *          is held in memory, up to API_CONNECTION_BODY_MAX bytes.
 * Promise  no token reaches the browser or the disk.
 */
#ifndef UI_TEAM_UI_TEAM_H
#define UI_TEAM_UI_TEAM_H

#include "api/http/http_head.h"
#include "base/env.h"

#define UI_TEAM_SESSIONS_MAX 2048
#define UI_TEAM_SESSION_MS (UINT64_C(12) * 3600 * 1000)

struct ui_team;
struct ui_team_call;

/* The strings must outlive the ui_team. File names and scopes may be NULL. */
struct ui_team_options {
    struct env *env;
    const char *public_url;
    const char *server, *server_ca_file;
    const char *issuer, *issuer_ca_file;
    const char *client_id, *client_secret_file;
    const char *scopes; /* Comma-separated. */
};

struct ui_team_reply {
    unsigned code;
    const char *type;
    struct bytes headers; /* Lines that end in CRLF. */
    struct bytes body;
};

/* The reply lives as long as the call, which the callback may destroy. */
typedef void (*ui_team_replied_fn)(void *data, const struct ui_team_reply *reply);

/* Blocks while it reads the provider's discovery document. The error names the flag. */
MUST_USE enum err ui_team_create(
    const struct ui_team_options *options, struct ui_team **out_team, struct error *error);

/* End all sessions, free the team and set `*team` to NULL. It may already be NULL. */
void ui_team_destroy(struct ui_team **team);

/* The public URL as browsers send it in the Origin header. Lives as long as the team. */
const char *ui_team_origin(const struct ui_team *team);

/* Handle a request that the guard has allowed, for the API or below /auth. ERR_NO_MEMORY. */
MUST_USE enum err ui_team_serve(struct ui_team *team, const struct http_head *head,
    struct bytes body, ui_team_replied_fn on_replied, void *data, struct ui_team_call **out_call);

/* Cancel the callback, free the call and set `*call` to NULL. It may already be NULL. */
void ui_team_call_destroy(struct ui_team_call **call);

/* The value of the request's first cookie with this name; empty if there is none. */
struct bytes ui_team_cookie(const struct http_head *head, const char *name);

#endif
