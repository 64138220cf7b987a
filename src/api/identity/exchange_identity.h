/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who issued a bearer token: the cluster itself, or an identity provider, which is asked first.
 *
 * Owner    the exchange.
 * Thread   the front's thread.
 */
#ifndef API_IDENTITY_EXCHANGE_IDENTITY_H
#define API_IDENTITY_EXCHANGE_IDENTITY_H

#include "api/exchange_impl.h"
#include "api/identity/authenticator.h"

struct exchange_login {
    struct authenticator_request request;
    struct exchange *exchange;
    exchange_step_fn on_step;
};

/* The keys and issuers of service account tokens; valid until the next call on this thread. */
const struct account_keys *exchange_account_keys(struct exchange *exchange);

/* Have `token` verified if it may be an identity provider's, and continue with `on_step`, at once
 * or later. `token` must live as long as the exchange. */
void exchange_verify_token(struct exchange *exchange, struct bytes token, exchange_step_fn on_step);

/* The user of `token` (authenticator.h), if it was the last one verified and was accepted. */
const struct doc *exchange_verified_user(const struct exchange *exchange, struct bytes token);

/* Why it was rejected; "" if it was not. */
const char *exchange_token_rejection(const struct exchange *exchange, struct bytes token);

#endif
