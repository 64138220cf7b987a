/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies an external token with the OIDC authenticator, then with the authentication webhook. */
#include "api/identity/exchange_identity.h"

#include "api/kubelet/exchange_bootstrap.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/field/field.h"

enum { ARENA_MAX = 4 << 20 };

enum token_source { SOURCE_CLUSTER, SOURCE_FOREIGN_JWT, SOURCE_UNKNOWN };

/* Tokens of the cluster's own issuers must pass the checks for service accounts, even if a provider
 * with the same URL is configured. They are never sent to the webhook. */
static enum token_source source_of(struct exchange *exchange, struct bytes token)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct jws jws;

    if (user_tokens_find(exchange->shared->user_tokens, token) != NULL ||
        exchange_bootstrap_secret(exchange, token) != NULL) {
        return SOURCE_CLUSTER;
    }
    if (jws_parse(token, &arena, &jws, NULL) != ERR_OK) {
        return SOURCE_UNKNOWN;
    }
    if (exchange->shared->token_key != NULL && jwt_key_is_adopted(exchange->shared->token_key) &&
        TEXT_IS(&jws.claims, JWTClaims.iss, ACCOUNT_TOKEN_LEGACY_ISSUER)) {
        return SOURCE_CLUSTER;
    }
    return account_keys_accepts(
               exchange_account_keys(exchange), GET_TEXT(&jws.claims, JWTClaims.iss))
               ? SOURCE_CLUSTER
               : SOURCE_FOREIGN_JWT;
}

static bool has_webhook(const struct exchange *exchange)
{
    const struct review_client *client = exchange->shared->access.reviews;

    return client != NULL && client->has_webhook[REVIEW_TOKEN];
}

static enum err read_review(struct exchange_login *login, struct error *error)
{
    const struct doc *status = &login->review.status,
                     *named = GET(status, TokenReviewStatus.audiences);
    struct doc user, confirmed = doc_array();
    struct tree tree;

    if (!GET_BOOL(status, TokenReviewStatus.authenticated)) {
        return error_set(
            error, ERR_UNAUTHORIZED, "%.*s", TEXT_OF(GET_TEXT(status, TokenReviewStatus.error)));
    }
    tree_init(&tree, &login->review.arena);
    user = tree_shallow(&tree, GET(status, TokenReviewStatus.user));
    FOR_EACH (item, named) {
        if (tree_has(GET(&login->review.spec, TokenReviewSpec.audiences), item)) {
            tree_append(&tree, &confirmed, *item);
        }
    }
    if (tree_count(named) > 0 && confirmed.count == 0) {
        return error_set(error, ERR_UNAUTHORIZED, "the token is for other audiences");
    }
    if (confirmed.count > 0) {
        tree_set(&tree, &user, "audiences", confirmed);
    }
    if (tree.err != ERR_OK ||
        doc_copy(&user, &login->exchange->arena, &login->request.user) != ERR_OK) {
        login->request.user = doc_null();
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    return ERR_OK;
}

static void on_reviewed(struct env_job *job)
{
    struct exchange_login *login = LIST_ITEM(job, struct exchange_login, review.job);

    login->request.error = login->review.error;
    if (login->review.error.code == ERR_OK) {
        (void)read_review(login, &login->request.error);
    }
    arena_deinit(&login->review.arena);
    if (exchange_stop_waiting(login->exchange)) {
        login->on_step(login->exchange);
    }
}

static void send_review(struct exchange *exchange)
{
    struct review_client *client = exchange->shared->access.reviews;

    client->send(client, &exchange->login->review);
}

static void call_webhook(struct exchange *exchange)
{
    struct exchange_login *login = exchange->login;
    struct doc spec = doc_object(), audiences;
    struct tree tree = {.arena = &exchange->arena};

    if (!has_webhook(exchange) || !utf8_is_valid(login->request.token)) {
        login->on_step(exchange);
        return;
    }
    tree.err =
        doc_copy(tree_count(login->audiences) > 0 ? login->audiences
                                                  : &exchange_account_keys(exchange)->audiences,
            tree.arena, &audiences);
    if (tree.err == ERR_OK) {
        SET_FIELD(&tree, &spec, TokenReviewSpec.token, doc_string(login->request.token));
        SET_FIELD(&tree, &spec, TokenReviewSpec.audiences, audiences);
    }
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return;
    }
    login->review = (struct review_request){.kind = REVIEW_TOKEN,
        .spec = spec,
        .home = exchange->shared->env,
        .on_done = on_reviewed,
        .arena.size_max = ARENA_MAX};
    exchange_wait(exchange, send_review);
}

static void on_verified(struct env_job *job)
{
    struct exchange_login *login = LIST_ITEM(job, struct exchange_login, request.job);
    struct authenticator_request *request = &login->request;
    struct exchange *exchange = login->exchange;
    struct doc user = doc_null();

    if (request->error.code == ERR_OK &&
        doc_copy(&request->user, &exchange->arena, &user) != ERR_OK) {
        (void)error_set(&request->error, ERR_NO_MEMORY, "out of memory");
    }
    request->user = user;
    arena_deinit(&request->arena);
    if (exchange_stop_waiting(exchange)) {
        (user.type == DOC_OBJECT ? login->on_step : call_webhook)(exchange);
    }
}

static void call_authenticator(struct exchange *exchange)
{
    struct authenticator *authenticator = exchange->shared->authenticator;

    arena_init(&exchange->login->request.arena, ARENA_MAX);
    authenticator->verify(authenticator, &exchange->login->request);
}

void exchange_verify_token(struct exchange *exchange, struct bytes token,
    const struct doc *audiences, exchange_step_fn on_step)
{
    bool has_providers = exchange->shared->authenticator != NULL;
    enum token_source source = token.size > 0 && (has_providers || has_webhook(exchange))
                                   ? source_of(exchange, token)
                                   : SOURCE_CLUSTER;

    if (source == SOURCE_CLUSTER) {
        on_step(exchange);
        return;
    }
    exchange->login = arena_alloc(&exchange->arena, sizeof *exchange->login);
    if (exchange->login == NULL) {
        exchange_fail_err(exchange, ERR_NO_MEMORY);
        return;
    }
    *exchange->login = (struct exchange_login){
        .request = {.token = token, .home = exchange->shared->env, .on_done = on_verified},
        .audiences = audiences,
        .exchange = exchange,
        .on_step = on_step};
    if (has_providers && source == SOURCE_FOREIGN_JWT) {
        exchange_wait(exchange, call_authenticator);
    } else {
        call_webhook(exchange);
    }
}
