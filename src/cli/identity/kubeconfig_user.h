/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client certificate of `reckon kubeconfig --user`.
 *
 * Thread   that of the console.
 */
#ifndef CLI_IDENTITY_KUBECONFIG_USER_H
#define CLI_IDENTITY_KUBECONFIG_USER_H

#include "cli/console.h"

/* Check --user, --group and --ttl, and read the last. ERR_INVALID names the flag. */
MUST_USE enum err kubeconfig_user_read(const struct arguments *arguments,
    struct pki_identity *out_subject, uint64_t *out_ttl_ms, struct error *error);

/* Replace the console's certificate and key with new ones for that user, and print the serial
 * number and the expiry on standard error. Does nothing without the three flags. */
MUST_USE enum err kubeconfig_user_issue(struct console *console, struct error *error);

#endif
