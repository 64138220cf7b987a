/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Retention for a log that grows slowly (docs/internals/decisions/0456-quiet-expiry.md).
 *
 * Ordinary retention drops whole groups of entries, up to a snapshot, which is created only after
 * many writes. Without writes it drops nothing. An entry is overdue once it has outlived the
 * retention by a thirtieth. The log is then cut at an exact entry. On a full disk, the size limit
 * gets its snapshot in the same way.
 *
 * Errors   as archive_ops.read(), unless stated.
 */
#ifndef LOG_RETENTION_EXPIRY_H
#define LOG_RETENTION_EXPIRY_H

#include "log/store_archiver.h"

#define EXPIRY_GRACE_SHARE 30

struct expiry_point {
    uint64_t snapshot; /* The latest historical snapshot at which a cut is due; 0: none. */
    uint64_t wanted;   /* Later entries must go too, so this entry needs one; 0: none. */
};

/* Any thread that may read the archive. `bounds->image_index` is not used. */
MUST_USE enum err expiry_find(const struct archive_ops *ops, struct archive *archive,
    const struct store_archiver_bounds *bounds, struct expiry_point *out_point);

/*
 * If the oldest entry is overdue, drop some of what precedes the latest expired
 * snapshot. `out_more`: something was dropped. Archive worker; errors as archive_ops.trim().
 */
MUST_USE enum err expiry_cut(const struct archive_ops *ops, struct archive *archive,
    const struct store_archiver_bounds *bounds, bool *out_more);

/* Whether a trimmed log that starts at `oldest_ms` is shorter than the retention, and cannot reach
 * it within the size limit at its average rate. Pure. */
bool expiry_is_cut_by_size(
    const struct store_archiver_bounds *bounds, uint64_t used_bytes, uint64_t oldest_ms);

#endif
