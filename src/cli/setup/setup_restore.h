/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The restore of `reckon init --restore`.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_SETUP_SETUP_RESTORE_H
#define CLI_SETUP_SETUP_RESTORE_H

#include "cli/setup/service_setup.h"

/* Whether the restore flags of `reckon init` fit together. Prints what is wrong. */
bool setup_restore_has_valid_flags(const struct arguments *arguments);

/* Restore into the server's data directory, with the address and the S3 settings of its edited
 * configuration, and remove the join token from that. ERR_CORRUPT: the backup is damaged. */
MUST_USE enum err setup_restore_run(
    struct service_setup *server, const struct arguments *arguments, struct error *error);

#endif
