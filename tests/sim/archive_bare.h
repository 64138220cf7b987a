/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An empty snapshot table (shelf) for an archive that has none. Simulations store nothing in it,
 * and a search for historical snapshots finds none.
 *
 * Thread   any: pure functions.
 */
#ifndef SIM_ARCHIVE_BARE_H
#define SIM_ARCHIVE_BARE_H

#include "log/archive.h"

/* As archive_ops.shelf_get, and as shelf_find and shelf_next: always ERR_NOT_FOUND. */
MUST_USE enum err archive_bare_get(
    struct archive *archive, uint64_t index, uint32_t part, struct buffer *out_content);
MUST_USE enum err archive_bare_find(struct archive *archive, uint64_t index, uint64_t *out_index);

/* These operations, for the table of an archive. */
#define ARCHIVE_BARE_SHELF                                                                         \
    .shelf_get = archive_bare_get, .shelf_find = archive_bare_find, .shelf_next = archive_bare_find

#endif
