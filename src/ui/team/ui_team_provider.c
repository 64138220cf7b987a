/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the OpenID Connect provider: discovery and the token endpoint. */
#include "ui/team/ui_team_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "ui/team/ui_team_scopes.h"

enum { MS_PER_S = 1000 };

struct bytes team_escape(struct arena *arena, struct bytes text)
{
    AUTO(buffer_deinit) struct buffer escaped = {.size_max = TEAM_ARENA_MAX};

    return text.size > 0 && url_escape(text, &escaped) == ERR_OK
               ? text_format(arena, "%.*s", TEXT_OF(buffer_bytes(&escaped)))
               : bytes_of_string("");
}

enum err team_discover(struct ui_team *team, struct error *error)
{
    const struct doc post = doc_text("client_secret_post"), basic = doc_text("client_secret_basic"),
                     *methods;
    const char *issuer = team->options.issuer;
    const struct oidc_request request = {
        .url = text_format(&team->arena, "%s%s.well-known/openid-configuration", issuer,
            issuer[strlen(issuer) - 1] == '/' ? "" : "/")};
    struct doc found;

    if (!text_begins(request.url, "https://")) {
        return error_set(error, ERR_INVALID, "expected an https URL");
    }
    TRY(oidc_fetch_json(&team->fetch, &request, &team->arena, &found, error));
    if (!TEXT_IS(&found, OIDCDiscovery.issuer, issuer)) {
        return error_set(error, ERR_INVALID, "the provider's issuer is \"%.*s\"",
            TEXT_OF(GET_TEXT(&found, OIDCDiscovery.issuer)));
    }
    team->authorization_url = GET_TEXT(&found, OIDCDiscovery.authorization_endpoint);
    team->token_url =
        text_format(&team->arena, "%.*s", TEXT_OF(GET_TEXT(&found, OIDCDiscovery.token_endpoint)));
    team->scope_parameters = team_scope_parameters(&team->arena, team->options.scopes, &found);
    methods = GET_LIST(&found, OIDCDiscovery.token_endpoint_auth_methods_supported);
    team->has_basic_auth = methods == NULL || methods->type != DOC_ARRAY ||
                           tree_has(methods, &basic) || !tree_has(methods, &post);
    return text_begins(team->token_url, "https://") &&
                   text_begins(team->authorization_url, "https://") &&
                   http_target_is_valid(team->authorization_url)
               ? ERR_OK
               : error_set(error, ERR_INVALID, "the provider's endpoints are not https URLs");
}

/* The ID token's signature is not checked here, because it came over TLS from the token endpoint
 * (OpenID Connect Core 1.0, 3.1.3.7). The API server checks it on every request. */
static enum err read_tokens(struct team_tokens *tokens, const struct doc *response)
{
    const struct ui_team_options *options = &tokens->team->options;
    const struct doc client = doc_text(options->client_id), *audience;
    struct jws jws;

    tokens->id_token = GET_TEXT(response, OIDCTokenResponse.id_token);
    tokens->refresh_token = GET_TEXT(response, OIDCTokenResponse.refresh_token);
    if (jws_parse(tokens->id_token, &tokens->arena, &jws, NULL) != ERR_OK) {
        return error_set(&tokens->error, ERR_REFUSED, "the response has no usable ID token");
    }
    audience = GET(&jws.claims, JWTClaims.aud);
    if (!TEXT_IS(&jws.claims, JWTClaims.iss, options->issuer) || audience == NULL ||
        !(audience->type == DOC_ARRAY ? tree_has(audience, &client)
                                      : doc_is_equal(audience, &client))) {
        return error_set(
            &tokens->error, ERR_REFUSED, "the ID token has another issuer or audience");
    }
    tokens->subject = GET_TEXT(&jws.claims, JWTClaims.sub);
    tokens->nonce = GET_TEXT(&jws.claims, JWTClaims.nonce);
    tokens->expiry_ms = (uint64_t)GET_INT(&jws.claims, JWTClaims.exp) * MS_PER_S;
    return tokens->expiry_ms > env_wall_ms(options->env)
               ? ERR_OK
               : error_set(
                     &tokens->error, ERR_REFUSED, "the ID token has expired: check the clocks");
}

static void fetch_tokens(struct env_job *job)
{
    struct team_tokens *tokens = LIST_ITEM(job, struct team_tokens, job);
    struct ui_team *team = tokens->team;
    struct arena *arena = &tokens->arena;
    const struct bytes id = team_escape(arena, bytes_of_string(team->options.client_id)),
                       secret = team_escape(arena, team->client_secret);
    struct oidc_request request = {.url = team->token_url, .form = tokens->form};
    struct doc response;

    if (secret.size > 0 && team->has_basic_auth) {
        request.credentials = text_format(arena, "%.*s:%.*s", TEXT_OF(id), TEXT_OF(secret));
    } else {
        request.form = text_format(arena, "%.*s&client_id=%.*s%s%.*s", TEXT_OF(tokens->form),
            TEXT_OF(id), secret.size > 0 ? "&client_secret=" : "", TEXT_OF(secret));
    }
    if (oidc_fetch_json(&team->fetch, &request, arena, &response, &tokens->error) == ERR_OK) {
        (void)read_tokens(tokens, &response);
    }
}

struct team_tokens *team_tokens_request(struct ui_team *team, struct env_worker *worker,
    struct bytes form, void *owner, void (*on_done)(struct env_job *job))
{
    struct team_tokens *tokens = malloc(sizeof *tokens);

    CHECK(tokens != NULL);
    *tokens = (struct team_tokens){.job = {.run = fetch_tokens, .on_done = on_done},
        .team = team,
        .owner = owner,
        .arena.size_max = TEAM_ARENA_MAX};
    tokens->form = text_format(&tokens->arena, "%.*s", TEXT_OF(form));
    env_worker_submit(worker, &tokens->job);
    return tokens;
}

void team_tokens_destroy(struct team_tokens **tokens)
{
    if (*tokens != NULL) {
        arena_deinit(&(*tokens)->arena);
        free(*tokens);
        *tokens = NULL;
    }
}
