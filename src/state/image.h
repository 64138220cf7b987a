/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An image: the whole state as one stream of bytes, written from a view and read back into a map.
 *
 * The format is in docs/internals/formats/image.md. The same state gives the same bytes.
 *
 * Owner    the creator of a writer or a reader.
 * Thread   one at a time; any, since a view never changes: a worker writes while the core applies.
 * Limit    a writer gives at most as many bytes at a time as it is asked for. A reader holds one
 *          record beside the objects read so far: memory grows with the bytes that came.
 * Promise  what image_reader_finish() accepts is complete, well-formed and has the digest that it
 *          says; any cut of the stream into chunks gives the same result.
 */
#ifndef STATE_IMAGE_H
#define STATE_IMAGE_H

#include "base/buffer.h"
#include "base/error.h"
#include "base/sha256.h"
#include "state/view.h"

#define IMAGE_HEAD_SIZE 72 /* Bytes before the first record (object_record.h), */
#define IMAGE_END_SIZE 32  /* and behind the last. */

struct image_writer;
struct image_reader;

/* Holds a reference to `view`. */
struct image_writer *image_writer_create(struct view *view);
void image_writer_destroy(struct image_writer **writer);

/* Append the next at most `size_max` (not 0) bytes of the image to `out`; none appended means that
 * it is complete. ERR_TOO_BIG, ERR_NO_MEMORY of `out`, which then keeps what was appended before;
 * a further call goes on from there. */
MUST_USE enum err image_writer_next(
    struct image_writer *writer, size_t size_max, struct buffer *out);

/* What stands for the image of `view` before others: nobody finds another one that has the same.
 * ERR_NO_MEMORY. */
MUST_USE enum err image_hash(struct view *view, uint8_t out_hash[SHA256_SIZE]);

struct image_reader *image_reader_create(void);
void image_reader_destroy(struct image_reader **reader);

/* Before the first bytes: nobody will look for anything by the index, which stays empty. It takes
 * as long as all the rest. */
void image_reader_leave_index(struct image_reader *reader);

/* Take the next bytes of the stream. Errors stick: ERR_VERSION for a format that is not known,
 * ERR_MALFORMED, ERR_CORRUPT where the bytes are not those that were written. */
MUST_USE enum err image_reader_feed(
    struct image_reader *reader, struct bytes chunk, struct error *error);

/* The stream is over: hand out the map, which the caller deinits, and what the image says of it,
 * for state_install(). ERR_MALFORMED where it is not complete, and as image_reader_feed(). */
MUST_USE enum err image_reader_finish(struct image_reader *reader, struct object_map *out_map,
    struct view_stat *out_stat, struct error *error);

/* Then: hand out the map's index as well, which has grown with what was fed: nothing is left to do
 * that takes longer the more objects there are. */
void image_reader_take_index(struct image_reader *reader, struct index *out_index);

#endif
