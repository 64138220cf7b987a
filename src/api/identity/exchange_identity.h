/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Authentication of bearer tokens, which may come from the cluster itself, from an OpenID Connect
 * provider, or from an issuer known to the authentication webhook.
 *
 * Owner    the exchange.
 * Thread   the API I/O thread.
 */
#ifndef API_IDENTITY_EXCHANGE_IDENTITY_H
#define API_IDENTITY_EXCHANGE_IDENTITY_H

#include "api/exchange_impl.h"
#include "api/identity/authenticator.h"
#include "api/identity/review_client.h"

struct exchange_login {
    struct authenticator_request request;
    struct review_request review; /* Its result is copied to `request`. */
    const struct doc *audiences;
    struct exchange *exchange;
    exchange_step_fn on_step;
};

/* A decision of the authorization webhook. It is not in the exchange's arena, which a repeated
 * attempt rewinds. */
struct exchange_decision {
    struct exchange_decision *next;
    struct exchange *exchange;
    exchange_step_fn on_retry;
    uint8_t hash[SHA256_SIZE]; /* Hash of the SubjectAccessReview's spec. */
    struct review_request request;
};

void exchange_decisions_deinit(struct exchange *exchange);

/* The keys and issuers of service account tokens; valid until the next call on this thread. */
const struct account_keys *exchange_account_keys(struct exchange *exchange);

/* Verify `token` if it may come from an external issuer, then call `on_step`, immediately or later.
 * NULL or empty `audiences` selects those of the API. Both arguments must live as long as the
 * exchange. */
void exchange_verify_token(struct exchange *exchange, struct bytes token,
    const struct doc *audiences, exchange_step_fn on_step);

/* Return the user (authenticator.h) if `token` was the last token verified and was accepted, else
 * NULL. The user document has `audiences` if the webhook confirmed any. */
const struct doc *exchange_verified_user(const struct exchange *exchange, struct bytes token);

/* Why `token` was rejected; "" if it was not. */
const char *exchange_token_rejection(const struct exchange *exchange, struct bytes token);

/* Whether the client is a trusted authenticating proxy, and names a user. */
bool exchange_has_proxy_user(struct exchange *exchange);

/* The name of that user; empty if it is not valid. */
struct bytes exchange_proxy_user_name(struct exchange *exchange);

/* Make that user the actor. False: the request has failed. */
bool exchange_take_proxy_user(struct exchange *exchange);

/* Whether a request that names no user may go on as system:anonymous. */
bool exchange_allows_anonymous(const struct exchange *exchange);

#endif
