/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Webhook configurations: the parts of a webhook's URL (RFC 3986). The other files of this
 * component hold the CHECKED rules of admissionregistration.def.
 *
 * Owner    the parts point into the text.
 * Thread   any: a pure function.
 */
#ifndef SCHEMA_WEBHOOK_WEBHOOK_CONFIG_H
#define SCHEMA_WEBHOOK_WEBHOOK_CONFIG_H

#include "base/bytes.h"

struct webhook_url {
    struct bytes scheme, user, path, query, fragment;
    struct bytes authority; /* Host and port as they are written. */
    struct bytes host;      /* An IPv6 address has no brackets. */
    uint16_t port;          /* 443 if none is given. */
    bool has_user;
};

/* Returns NULL, or a static text that says why `text` is not a URL. */
const char *webhook_url_split(struct bytes text, struct webhook_url *out_url);

/* The same for anything but an https URL without user, query and fragment. */
const char *webhook_url_check_https(struct bytes text);

#endif
