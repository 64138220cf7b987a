/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compresses log entries by column. Entries of one writer that differ in only a few bytes, such as
 * the renewals of a Lease, form a series. Only its first entry and the differing bytes are stored.
 * Body hashes are left out, because they can be computed. Layout:
 * docs/internals/formats/archive.md.
 *
 * Thread   any: pure functions.
 * Promise  an encoding is returned only after it has been decoded and compared with the entries.
 */
#ifndef LOG_COLUMNS_ENTRY_COLUMNS_H
#define LOG_COLUMNS_ENTRY_COLUMNS_H

#include "base/buffer.h"
#include "log/run.h"

/* Append the encoding of a non-empty run. ERR_INVALID: a body does not match the hash in its
 * header, so this form cannot hold it. ERR_TOO_BIG, ERR_NO_MEMORY. `out` is then unchanged. */
MUST_USE enum err entry_columns_encode(const struct run *run, struct buffer *out);

/* Append the `count` packed entries, with zeros for the hash of each command that has a body.
 * ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err entry_columns_decode(struct bytes encoded, uint32_t count, struct buffer *out);

/* Whether the encoding leaves out this entry's body hash. */
bool entry_columns_omits_hash(const struct entry *entry);

#endif
