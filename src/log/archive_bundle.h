/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A bundle: some hundred entries that lie far enough back, packed together as one record of the
 * archive. Layout: docs/internals/formats/archive.md.
 *
 * Thread   any: pure functions.
 * Promise  what is read is what was written: the checksum covers all of it.
 */
#ifndef LOG_ARCHIVE_BUNDLE_H
#define LOG_ARCHIVE_BUNDLE_H

#include "log/archive_tome.h"

/* Who wants one entry unpacks them all. */
#define ARCHIVE_BUNDLE_ENTRIES 256u      /* A bundle ends when it has so many, */
#define ARCHIVE_BUNDLE_SIZE (256u << 10) /* or so many bytes of them. */

/* Whether a group's record is a bundle. */
bool archive_bundle_is_one(struct bytes record);

/* How many entries it says that it has: from its first bytes, unchecked, since reading all of it
 * would bring it from the disk. */
uint32_t archive_bundle_peek(struct bytes record);

/* Append the record of all entries of `run` (not empty): `head` says what is true before them, but
 * for its place. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err archive_bundle_encode(
    const struct archive_reference *head, const struct run *run, struct buffer *out);

/* What the record says of its entries; and, unless it is NULL, replace what is in `out_payload` by
 * them, as archive_tome_view_open() wants them. ERR_CORRUPT, ERR_NO_MEMORY. */
MUST_USE enum err archive_bundle_decode(uint64_t first_index, struct bytes record,
    struct archive_reference *out_head, struct buffer *out_payload);

#endif
