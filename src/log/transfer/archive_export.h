/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Streams the records of the LMDB archive, so that a backup needs no disk space on the server.
 * archive_import.h builds the backup from the stream. Layout: docs/internals/formats/client.md.
 *
 * Owner    begin/end; it ends before the archive is closed.
 * Thread   one at a time, any.
 * Limit    ARCHIVE_EXPORTS_MAX at once. Meanwhile, freed pages are neither reused nor erased.
 * Promise  the stream is the archive as it was at the beginning.
 */
#ifndef LOG_TRANSFER_ARCHIVE_EXPORT_H
#define LOG_TRANSFER_ARCHIVE_EXPORT_H

#include "log/archive.h"

#define ARCHIVE_EXPORTS_MAX 4
#define ARCHIVE_EXPORT_TABLES 8 /* Also the table number that ends the stream. */
#define ARCHIVE_EXPORT_HEAD 10  /* Table, and the sizes of key, value and journal payload. */

/* ERR_TOO_MANY, ERR_NO_MEMORY, ERR_IO. */
MUST_USE enum err archive_export_begin(struct archive *archive, struct archive_export **out_export);

/* Read up to `size` bytes; 0 at the end. ERR_BUSY: the archive has outgrown its memory map, so the
 * export must be repeated. ERR_CORRUPT, ERR_IO, ERR_NO_MEMORY. */
MUST_USE enum err archive_export_read(
    struct archive_export *export, uint8_t *out, size_t size, size_t *out_size);

/* Frees `*export` and sets it to NULL. It may already be NULL. */
void archive_export_end(struct archive_export **export);

/* The LMDB handle of the table with this number in the stream. */
unsigned archive_export_table(const struct archive *archive, unsigned number);

#endif
