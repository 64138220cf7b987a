/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the keys, tokens, certificates, proofs and checkpoints that users pass as files. Editors,
 * mail programs and password managers change such text, so the reader restores its plain form.
 *
 * Thread   any; blocking.
 * Promise  the text has no byte order mark or CR, no blanks around its lines, and no empty lines at
 *          its ends. Its last line ends with LF if it did in the file.
 */
#ifndef SERVER_CONFIG_KEY_FILE_H
#define SERVER_CONFIG_KEY_FILE_H

#include "base/buffer.h"
#include "base/env.h"

/* Append the text of the file. ERR_INVALID for UTF-16; other errors as data_dir_read_path(). */
MUST_USE enum err key_file_read(
    struct env *env, const char *path, struct buffer *out, struct error *error);

/* The same without the last LF, for a token or a password. */
MUST_USE enum err key_file_read_value(
    struct env *env, const char *path, struct buffer *out, struct error *error);

/* Bring the bytes of `text` from `start` on into the plain form, and wipe those that it frees. */
void key_file_normalize(struct buffer *text, size_t start);

#endif
