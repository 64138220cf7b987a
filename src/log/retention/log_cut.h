/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rule that every cut of a server's log passes (I-27). Callers only propose where to cut.
 *
 * Thread   archive worker.
 */
#ifndef LOG_RETENTION_LOG_CUT_H
#define LOG_RETENTION_LOG_CUT_H

#include "log/store_archiver.h"

enum log_cut_precision {
    LOG_CUT_GROUPS, /* Drop whole groups of entries only. */
    LOG_CUT_EXACT   /* As archive_ops.trim_exactly(). */
};

/*
 * Drop some of the entries up to the historical snapshot at entry `base`. Nothing is dropped unless
 * that snapshot is complete and intact, and `bounds` let all those entries go. `out_more`:
 * something was dropped, so there may be more. Errors as archive_ops.read() and trim().
 */
MUST_USE enum err log_cut_at_snapshot(const struct archive_ops *ops, struct archive *archive,
    const struct store_archiver_bounds *bounds, uint64_t base, enum log_cut_precision precision,
    bool *out_more);

/* Whether the archive is larger than its size limit. Any thread. */
bool log_cut_exceeds_size(
    const struct store_archiver_bounds *bounds, const struct archive_stat *stat);

#endif
