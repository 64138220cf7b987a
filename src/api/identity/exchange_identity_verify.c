/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting for the authenticator. */
#include "api/identity/exchange_identity.h"

#include "base/auto.h"

enum { ARENA_MAX = 4 << 20 };

/* Tokens of the cluster's own issuers must pass the checks for service accounts, even if a provider
 * with the same URL is configured. */
static bool is_foreign(struct exchange *exchange, struct bytes token)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct jws jws;

    arena_init(&arena, ARENA_MAX);
    return user_tokens_find(exchange->shared->user_tokens, token) == NULL &&
           jws_parse(token, &arena, &jws, NULL) == ERR_OK &&
           !account_keys_accepts(exchange_account_keys(exchange), tree_text(&jws.claims, "iss"));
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
        login->on_step(exchange);
    }
}

static void ask(struct exchange *exchange)
{
    struct authenticator *authenticator = exchange->shared->authenticator;

    arena_init(&exchange->login->request.arena, ARENA_MAX);
    authenticator->verify(authenticator, &exchange->login->request);
}

void exchange_verify_token(struct exchange *exchange, struct bytes token, exchange_step_fn on_step)
{
    if (exchange->shared->authenticator == NULL || token.size == 0 ||
        !is_foreign(exchange, token)) {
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
        .exchange = exchange,
        .on_step = on_step};
    exchange_wait(exchange, ask);
}
