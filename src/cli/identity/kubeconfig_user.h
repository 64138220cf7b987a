/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Issues the client certificate for `reckon kubeconfig --user`.
 *
 * Thread   the console's thread.
 */
#ifndef CLI_IDENTITY_KUBECONFIG_USER_H
#define CLI_IDENTITY_KUBECONFIG_USER_H

#include "cli/console.h"

/* Parse and validate --user, --group and --ttl. On ERR_INVALID, the message names the flag. */
MUST_USE enum err kubeconfig_user_read(const struct arguments *arguments,
    struct pki_identity *out_subject, uint64_t *out_ttl_ms, struct error *error);

/* Issue a client certificate and key for --user, replacing those in `console`, and print the serial
 * number and expiry to standard error. Does nothing if none of --user, --group and --ttl is
 * given. */
MUST_USE enum err kubeconfig_user_issue(struct console *console, struct error *error);

#endif
