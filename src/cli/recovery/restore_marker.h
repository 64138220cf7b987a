/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ends the log of a restored snapshot file with the entries that record the restore. They skip the
 * revisions that the former cluster may have used, and make watches from before expire
 * (docs/internals/decisions/0291-verified-backups-and-redactions.md).
 *
 * Thread   one; blocking.
 */
#ifndef CLI_RECOVERY_RESTORE_MARKER_H
#define CLI_RECOVERY_RESTORE_MARKER_H

#include "log/archive.h"
#include "state/view.h"

/* The number of revisions to skip if the snapshot's last write is `age_ms` old. */
uint64_t restore_marker_margin(uint64_t age_ms);

/* `view` is the state at the end of the archive, and `address` that of the restored server.
 * ERR_NOT_FOUND: the archive has no cluster identity. Other errors are those of the archive. */
MUST_USE enum err restore_marker_append(
    struct env *env, struct archive *archive, const struct view *view, const char *address);

#endif
