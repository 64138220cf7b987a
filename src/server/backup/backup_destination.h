/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file `backup-destination`, which tells `reckon redact` where a server's continuous backup is
 * (docs/internals/formats/backup.md). It contains no credentials.
 *
 * Thread   any; blocking.
 */
#ifndef SERVER_BACKUP_BACKUP_DESTINATION_H
#define SERVER_BACKUP_BACKUP_DESTINATION_H

#include "server/backup/backup_store.h"

MUST_USE enum err backup_destination_save(struct env *env, const char *dir,
    const struct backup_store_options *options, struct error *error);

/* Overwrite the options that the file sets. They point into `storage`. ERR_NOT_FOUND, ERR_CORRUPT.
 */
MUST_USE enum err backup_destination_load(struct env *env, const char *dir, struct buffer *storage,
    struct backup_store_options *options, struct error *error);

#endif
