/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data directory of a server: keys, certificates and addresses, beside the store's own files.
 *
 * Thread   loop thread, while starting and stopping: everything blocks.
 * Limit    DATA_FILE_SIZE_MAX bytes per file.
 * Promise  a file is replaced as a whole or not at all, and is durable when the call returns. Files
 *          have mode 0600, folders 0700.
 */
#ifndef SERVER_DATA_DIR_H
#define SERVER_DATA_DIR_H

#include "base/buffer.h"
#include "base/env.h"

#define DATA_FILE_SIZE_MAX (128u << 10)

enum data_file {
#define DATA_FILE(name, path) DATA_FILE_##name,
#include "server/data_dir.def"
#undef DATA_FILE
    DATA_FILE_COUNT
};

/* Make the directory, its parents and its folder for keys, where they are missing. */
MUST_USE enum err data_dir_make(struct env *env, const char *dir, struct error *error);

/* Append the file's bytes. ERR_NOT_FOUND, ERR_TOO_BIG, ERR_IO; the error names the file. */
MUST_USE enum err data_dir_read(
    struct env *env, const char *dir, enum data_file file, struct buffer *out, struct error *error);

/* Append a node's certificate and its key to two empty buffers. Both may hold the key. */
MUST_USE enum err data_dir_read_node(struct env *env, const char *dir,
    struct buffer *out_certificate, struct buffer *out_key, struct error *error);

/* The file's path inside the directory. */
const char *data_dir_name(enum data_file file);

MUST_USE enum err data_dir_write(struct env *env, const char *dir, enum data_file file,
    struct bytes content, struct error *error);

/* data_dir_write() unless the file already has this content, so that a server can start on a full
 * disk. */
MUST_USE enum err data_dir_update(struct env *env, const char *dir, enum data_file file,
    struct bytes content, struct error *error);

/* What a file is to hold. */
struct data_text {
    enum data_file file;
    struct bytes content;
};

/* Write two files of one folder that belong together, such as a key and its certificate. Where
 * there is no room for both, both stay as they were; who is interrupted may find only the first
 * replaced. */
MUST_USE enum err data_dir_write_both(
    struct env *env, const char *dir, const struct data_text texts[2], struct error *error);

/* Any file, by its path, up to `out`'s bound. */
MUST_USE enum err data_dir_read_path(
    struct env *env, const char *path, struct buffer *out, struct error *error);

/* The same for writing. */
MUST_USE enum err data_dir_write_path(
    struct env *env, const char *path, struct bytes content, struct error *error);

/* Give the directory another name, durably. */
MUST_USE enum err data_dir_rename(
    struct env *env, const char *from, const char *to, struct error *error);

/* Remove the directory with all that is in it; ERR_OK where there is none. */
MUST_USE enum err data_dir_remove(struct env *env, const char *dir, struct error *error);

/* Remove what a server that was killed has left half-done. */
void data_dir_clean(struct env *env, const char *dir);

#endif
