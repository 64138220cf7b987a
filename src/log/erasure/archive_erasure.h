/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Overwrites what deleted records have left in the files of the LMDB archive, in place and in steps
 * (docs/internals/decisions/0093-proofs-and-redaction.md).
 *
 * Thread   archive worker.
 * Promise  when it is done, the archive's files have nothing that was deleted before it began.
 */
#ifndef LOG_ERASURE_ARCHIVE_ERASURE_H
#define LOG_ERASURE_ARCHIVE_ERASURE_H

#include "base/env.h"
#include "log/archive.h"

/* As archive_ops.erase. */
MUST_USE enum err archive_erasure_step(struct archive *archive, struct archive_erasure *erasure);

/* All steps, for an archive that nobody else uses. */
MUST_USE enum err archive_erasure_run(struct archive *archive);

/* Check an LMDB file, then durably zero every byte that the newest transaction does not use, in
 * LMDB_USAGE_PAGES pages from `*page` on. Nobody may read an older transaction. `*page` advances,
 * and becomes 0 at the end of the file. Errors as lmdb_check_file(); a damaged file is not changed.
 */
MUST_USE enum err archive_erasure_zero_pages(struct env *env, const char *path, uint64_t *page);

#endif
