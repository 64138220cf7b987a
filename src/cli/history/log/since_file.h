/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads earlier checkpoints of a log from a file that holds one, or many as a witness file does.
 * Signatures are not verified here, because the file is the user's own.
 *
 * Owner    the caller's storage; read/deinit.
 * Limit    SINCE_FILE_SIZE_MAX bytes.
 */
#ifndef CLI_HISTORY_LOG_SINCE_FILE_H
#define CLI_HISTORY_LOG_SINCE_FILE_H

#include "base/error.h"
#include "log/checkpoint.h"

#define SINCE_FILE_SIZE_MAX (256u << 20)

struct since_file {
    struct buffer text;
    struct checkpoint *list; /* Sorted by log size. */
    size_t count;
    struct bytes last; /* The signed note of the last checkpoint in the file. */
};

/*
 * Read a checkpoint, key or proof into the empty `out_text`, with the line ends that it was signed
 * with. Errors as key_file_read().
 */
MUST_USE enum err since_file_read_text(
    const char *path, struct buffer *out_text, struct error *error);

/* ERR_INVALID: the file has no checkpoint; other errors as key_file_read(). */
MUST_USE enum err since_file_read(
    const char *path, struct since_file *out_file, struct error *error);

/* Accepts a zeroed struct. */
void since_file_deinit(struct since_file *file);

#endif
