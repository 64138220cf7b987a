/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file that can be replaced while the server runs. While it cannot be read, its last contents
 * stay in use: a new file is briefly missing, or only root's
 * (docs/internals/decisions/0443-replaced-files.md).
 *
 * Owner    the caller's storage, zeroed at first.
 * Thread   one at a time; blocking.
 */
#ifndef SERVER_CONFIG_RELOADED_FILE_H
#define SERVER_CONFIG_RELOADED_FILE_H

#include "base/buffer.h"
#include "base/env.h"

struct reloaded_file {
    struct buffer text;
    bool is_loaded;
    bool is_stale; /* The last attempt to read it failed. */
};

/* Update `file->text`. Fails like data_dir_read_path(), unless the old contents stay in use. */
MUST_USE enum err reloaded_file_read(struct reloaded_file *file, struct env *env, const char *path,
    size_t size_max, struct error *error);

/* Wipes the contents. */
void reloaded_file_deinit(struct reloaded_file *file);

/* Whether a reload with the result `err` leaves the old contents in use. Logs `cause` for the first
 * such result in a row, which `is_stale` tracks. */
bool reloaded_file_keeps_old(enum err err, const struct error *cause, bool *is_stale);

#endif
