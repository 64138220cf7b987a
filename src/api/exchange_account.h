/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Secrets of type kubernetes.io/service-account-token: they hold a token of a service account that
 * has no end of its own. It is good while the account is there and the Secret holds it.
 *
 * Owner    an exchange; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_EXCHANGE_ACCOUNT_H
#define API_EXCHANGE_ACCOUNT_H

#include "api/account_token.h"
#include "api/exchange_write_impl.h"

/* Whether exchange->doc is such a Secret. */
bool exchange_is_account_secret(const struct exchange *exchange);

/* Fill in what exchange->doc, to be written with `writing`, lacks to be one: the token, the
 * certificate of the cluster, the namespace, and the account's uid. Others, dry runs, and those
 * whose account is not there (controllers/account_secret.c) stay as they are. False where it
 * failed, which was answered. */
bool exchange_fill_account_secret(struct exchange *exchange, struct writing *writing);

/* The same for a token Secret whose ServiceAccount has this uid, and may not exist yet. */
bool exchange_fill_secret_of(struct exchange *exchange, struct writing *writing, struct bytes uid);

/* The uid of a ServiceAccount, which may come with `writing`; empty if there is none. */
struct bytes exchange_account_uid(struct exchange *exchange, const struct writing *writing,
    struct bytes namespace, struct bytes name);

#endif
