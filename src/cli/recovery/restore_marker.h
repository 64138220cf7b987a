/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ends the log of a restored cluster with the entries that record the restore. They skip the
 * revisions that the former cluster may have used, and make watches from before expire
 * (docs/internals/decisions/0291-verified-backups-and-redactions.md).
 *
 * Thread   one; blocking.
 */
#ifndef CLI_RECOVERY_RESTORE_MARKER_H
#define CLI_RECOVERY_RESTORE_MARKER_H

#include "cli/recovery/lockout.h"
#include "log/archive.h"
#include "state/view.h"

/* The number of revisions to skip if the last write in the snapshot or backup is `age_ms` old. */
uint64_t restore_marker_margin(uint64_t age_ms);

/* Append the entries of the lockout to an archive that ends at `mark`. Fails like
 * lockout_encode(), and with the archive's errors. */
MUST_USE enum err restore_marker_store(struct archive *archive, const struct archive_mark *mark,
    const struct lockout_options *options);

/* Add the entries of a recovery to `run`: the smallest skip, and the lockout. Fails like
 * lockout_encode(). */
MUST_USE enum err restore_marker_add(
    struct run *run, const struct lockout_options *options, uint64_t term);

/* Record the restore of a snapshot file. `notes` is as in struct lockout_options.
 * `view` is the state at the end of the archive, and `address` that of the restored server.
 * With `keeps_ca`, the server gets a new ID, so that the snapshot's source is locked out too.
 * ERR_NOT_FOUND: the archive has no cluster identity. Other errors are those of the archive. */
MUST_USE enum err restore_marker_append(struct env *env, struct archive *archive,
    const struct view *view, const char *address, bool keeps_ca, struct buffer *notes);

#endif
