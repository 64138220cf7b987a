/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compressed log entries as they are stored (archive_bundle.h), for a client that reads the whole
 * log. The server neither decompresses nor hashes them (docs/internals/formats/client.md).
 *
 * Thread   any that may read the archive.
 * Limit    BUNDLE_BATCH_SIZE_MAX bytes per batch.
 */
#ifndef LOG_TRANSFER_BUNDLE_BATCH_H
#define LOG_TRANSFER_BUNDLE_BATCH_H

#include "log/archive.h"

#define BUNDLE_BATCH_SIZE_MAX (2u << 20)

/* Replace `out` with consecutive bundles that hold the `count` entries from `index` on, or the
 * first of them. It is empty if that entry is in no bundle. ERR_CORRUPT, ERR_IO, ERR_NO_MEMORY. */
MUST_USE enum err bundle_batch_read(const struct archive_ops *ops, struct archive *archive,
    uint64_t index, uint64_t count, struct buffer *out);

/* Call `on_entry` for up to `count` entries from `index` on, without chain values and possibly
 * without body hashes. ERR_MALFORMED, ERR_CORRUPT, and the callback's errors. */
MUST_USE enum err bundle_batch_decode(
    struct bytes batch, uint64_t index, uint64_t count, archive_entry_fn on_entry, void *data);

#endif
