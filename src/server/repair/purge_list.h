/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file `purges` (docs/internals/formats/purges.md).
 *
 * Thread   any: pure functions.
 */
#ifndef SERVER_REPAIR_PURGE_LIST_H
#define SERVER_REPAIR_PURGE_LIST_H

#include "base/buffer.h"

#define PURGE_LIST_OVERHEAD 24 /* Bytes besides the indexes. */

struct purge_list {
    struct bytes indexes; /* 8 bytes each, for bytes_get_u64(). They point into the file. */
    uint64_t cleaning;    /* The purge after which the archive is to be erased; 0: none. */
};

/* ERR_NO_MEMORY. */
MUST_USE enum err purge_list_encode(
    const uint64_t *indexes, size_t count, uint64_t cleaning, struct buffer *out);

/* Also accepts the files of older versions, which have no checksum. ERR_CORRUPT. */
MUST_USE enum err purge_list_decode(struct bytes file, struct purge_list *out_list);

#endif
