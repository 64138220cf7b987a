/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds an archive file without segments from the stream of archive_export.h.
 *
 * Owner    the caller's storage; deinit accepts a zeroed struct. The caller flushes the file, or
 *          removes it after a failure.
 * Thread   one; blocking.
 */
#ifndef LOG_TRANSFER_ARCHIVE_IMPORT_H
#define LOG_TRANSFER_ARCHIVE_IMPORT_H

#include "log/archive.h"

struct archive_import {
    struct archive *archive;
    struct buffer pending; /* Bytes of the stream, */
    size_t stored;         /* of which the current transaction has stored these. */
    bool is_complete;
};

/* One record of the stream. */
struct archive_import_record {
    unsigned table;
    struct bytes key, value, payload;
};

/* `path` must be missing or empty. */
MUST_USE enum err archive_import_init(
    struct archive_import *import, struct env *env, const char *path);

void archive_import_deinit(struct archive_import *import);

/* Remove a record from the start of `stream`, and point into it. False if it is incomplete. */
bool archive_import_decode(struct bytes *stream, struct archive_import_record *out_record);

/* Add the next bytes. ERR_VERSION: the archive has a newer format. ERR_MALFORMED, ERR_CORRUPT,
 * ERR_NO_SPACE, ERR_IO, ERR_NO_MEMORY. */
MUST_USE enum err archive_import_feed(struct archive_import *import, struct bytes chunk);

/* Store the rest. Errors as above; ERR_MALFORMED also if the stream is incomplete. */
MUST_USE enum err archive_import_finish(struct archive_import *import);

#endif
