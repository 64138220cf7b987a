/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes a backup from the data directory of a stopped server. It has the usual format, and includes
 * the entries that are only in the write-ahead log.
 *
 * Thread   one; blocking.
 * Promise  the file appears complete or not at all, and the data directory is not modified.
 */
#ifndef CLI_RECOVERY_BACKUP_OFFLINE_H
#define CLI_RECOVERY_BACKUP_OFFLINE_H

#include "cli/recovery/stopped_server.h"
#include "security/seal.h"

/* Write the backup to the new file `path`. `key_id` is the key that its Secrets need, or zeros.
 * `with_ca` adds the section of snapshot_ca.h. ERR_EXISTS, ERR_NO_SPACE, ERR_IO; the error names
 * the file. */
MUST_USE enum err backup_offline_write(struct stopped_server *server, const char *path,
    bool with_ca, const uint8_t key_id[SEAL_ID_SIZE], uint64_t *out_size, struct error *error);

/* Make the archive file `path` a backup: append its checksum, and flush it and its directory. */
MUST_USE enum err backup_offline_finish(struct env *env, const char *path,
    const uint8_t key_id[SEAL_ID_SIZE], uint64_t *out_size, struct error *error);

#endif
