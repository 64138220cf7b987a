/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies the archive in a snapshot file: the checksum of every record, and that the latest state
 * can be rebuilt. The file's own checksum only shows that it has not changed since it was written.
 *
 * Thread   one; blocking.
 * Errors   ERR_CORRUPT names the first damage; ERR_IO, ERR_NO_MEMORY.
 */
#ifndef CLI_RECOVERY_BACKUP_VERIFY_H
#define CLI_RECOVERY_BACKUP_VERIFY_H

#include "log/archive.h"
#include "state/view.h"

/* The state at the end of the archive, with a reference for the caller. */
MUST_USE enum err backup_verify_state(
    struct archive *archive, struct view **out_view, struct error *error);

/* Check all records of a writable archive. It may lose a damaged one. */
MUST_USE enum err backup_verify_records(struct archive *archive, struct error *error);

/* Both, for an archive file that this version has built, before its checksum is appended. */
MUST_USE enum err backup_verify_file(struct env *env, const char *path, struct error *error);

/* Check the entries and the state in a file that a server has built, and leave its format as it is.
 * ERR_UNSUPPORTED: this version or this file system cannot open it. */
MUST_USE enum err backup_verify_foreign(struct env *env, const char *path, struct error *error);

#endif
