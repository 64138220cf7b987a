/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A bundle is a compressed block of a few hundred old log entries, stored as one record of the
 * archive. Layout: docs/internals/formats/archive.md.
 *
 * Thread   any: pure functions.
 * Promise  a checksum covers the whole record, so corruption is detected on reading.
 */
#ifndef LOG_ARCHIVE_BUNDLE_H
#define LOG_ARCHIVE_BUNDLE_H

#include "log/archive_tome.h"

/* Bundles are small, because reading one entry decompresses all of them. */
#define ARCHIVE_BUNDLE_ENTRIES 256u      /* A bundle is full at this many entries. */
#define ARCHIVE_BUNDLE_SIZE (256u << 10) /* It is also full at this uncompressed size. */
#define ARCHIVE_BUNDLE_COLUMNAR 3u       /* Both limits are this many times higher by column. */

/* Whether the archive record of a group of entries is a compressed bundle. */
bool archive_bundle_is_one(struct bytes record);

/* Read the entry count from the header. The checksum is not verified, because that would page in
 * the whole record. */
uint32_t archive_bundle_peek(struct bytes record);

/* Compress the entries of the non-empty `run`, and append the record to `out`. `head` gives their
 * first index, revisions and preceding chain hash; its `place` is unused. With `is_columnar`, they
 * are stored by column if possible. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err archive_bundle_encode(
    const struct archive_reference *head, const struct run *run, struct buffer *out);

/* Verify a record and decode its header. Unless `out_payload` is NULL, replace its contents with
 * the decompressed entries, in the format of archive_tome_view_open(). ERR_CORRUPT,
 * ERR_NO_MEMORY. */
MUST_USE enum err archive_bundle_decode(uint64_t first_index, struct bytes record,
    struct archive_reference *out_head, struct buffer *out_payload);

#endif
