/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The production archive: one LMDB environment in the files `archive` and `archive-lock` of the
 * data directory.
 *
 * Tables, keys and values: docs/internals/formats/archive.md. Commits are fully synced. The map is
 * sparse and grows by itself.
 */
#ifndef LOG_ARCHIVE_LMDB_H
#define LOG_ARCHIVE_LMDB_H

#include "log/archive.h"

extern const struct archive_ops archive_lmdb_ops;

/* Bytes of address space that the map takes at first; a larger file gets a larger map. */
#define ARCHIVE_LMDB_MAP_SIZE (32ull << 30)

/* As archive_lmdb_ops.open, with a map of at least `map_size` bytes: tests make it small. */
MUST_USE enum err archive_lmdb_open(struct env *env, const char *dir, bool is_read_only,
    uint64_t map_size, struct archive **out_archive, struct error *error);

/* As archive_lmdb_ops.open, read-only, without a look at the last group: to find out what is wrong.
 */
MUST_USE enum err archive_lmdb_open_damaged(
    struct env *env, const char *dir, struct archive **out_archive, struct error *error);

/* Read-only and without LMDB's lock file, so it needs no permission to write. The caller makes sure
 * that nobody writes. */
MUST_USE enum err archive_lmdb_open_fixed(
    struct env *env, const char *dir, struct archive **out_archive, struct error *error);

/* Called with the archive's path when an assertion in LMDB fails, which damage since the start can
 * cause. The process aborts if it returns. Set it before any archive is opened. */
typedef void (*archive_lmdb_fault_fn)(const char *path);
void archive_lmdb_on_fault(archive_lmdb_fault_fn callback);

/* R. Whether version 0.1.0 was the last to write it. */
bool archive_lmdb_is_first_release(struct archive *archive);

/* R. Where reading from `index` on gave ERR_CORRUPT: what can be told apart in that record goes to
 * `on_entry` from `index` on, until it fails (that code is returned) or there is no more
 * (ERR_CORRUPT). Nothing of it is vouched for. */
MUST_USE enum err archive_lmdb_salvage(
    struct archive *archive, uint64_t index, archive_entry_fn on_entry, void *data);

/* Give a restored copy another identity, which set_identity refuses. */
MUST_USE enum err archive_lmdb_replace_identity(
    struct archive *archive, struct archive_identity *identity);

#endif
