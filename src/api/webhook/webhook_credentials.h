/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client credentials for admission webhooks, and which of them a webhook gets.
 *
 * Owner    whoever has read them; they do not change.
 * Thread   any.
 */
#ifndef API_WEBHOOK_WEBHOOK_CREDENTIALS_H
#define API_WEBHOOK_WEBHOOK_CREDENTIALS_H

#include "writer/webhook/webhook_cache.h"

struct webhook_credential {
    enum webhook_type type;
    struct bytes pattern; /* HOST, HOST:PORT or "*". HOST may start with the wildcard "*.". */
    struct bytes certificate, key; /* PEM; both may be empty. */
    struct bytes authorization;    /* The header's value; may be empty. */
};

struct webhook_credentials {
    struct webhook_credential *items;
    uint32_t count;
};

/* The most specific match; a pattern without a port stands for 443. NULL if there is none, or if
 * `credentials` is NULL. */
const struct webhook_credential *webhook_credentials_find(
    const struct webhook_credentials *credentials, enum webhook_type type, struct bytes host,
    struct bytes port);

#endif
