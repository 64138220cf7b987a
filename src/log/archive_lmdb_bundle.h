/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compresses old log entries into blocks (archive_bundle.h).
 *
 * Thread   archive worker.
 */
#ifndef LOG_ARCHIVE_LMDB_BUNDLE_H
#define LOG_ARCHIVE_LMDB_BUNDLE_H

#include "log/archive.h"

MUST_USE enum err archive_lmdb_bundle(struct archive *archive, uint64_t last, bool *out_done);

void archive_lmdb_enable_columns(struct archive *archive);

#endif
