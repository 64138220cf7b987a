/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The flags and environment variables of continuous backup.
 *
 * Owner    the results point into the arguments and the environment.
 * Thread   one.
 */
#ifndef CLI_RECOVERY_BACKUP_FLAGS_H
#define CLI_RECOVERY_BACKUP_FLAGS_H

#include "cli/arguments.h"
#include "server/backup/backup_shipper.h"
#include "state/when.h"

/* Collect the connection options for the backup at `url`. ERR_INVALID: an S3 flag without an S3
 * URL. */
MUST_USE enum err backup_flags_store(const struct arguments *arguments, const char *url,
    struct backup_store_options *out_options, struct error *error);

/* The settings of a server; `store.url` is NULL without --backup-to. ERR_INVALID names the flag. */
MUST_USE enum err backup_flags_server(
    const struct arguments *arguments, struct backup_settings *out_settings, struct error *error);

/* Read a revision, a time or an age ("-15m" or "15m"). ERR_INVALID names `flag`. */
MUST_USE enum err backup_flags_when(const char *flag, const char *text, uint64_t now_ms,
    struct when *out_when, struct error *error);

#endif
