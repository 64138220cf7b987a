/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files and folders of the agent's store, on Linux: read whole, written whole, removed whole.
 *
 * Owner    nothing is kept between calls.
 * Thread   any; these block.
 * Promise  what stands under a path is replaced at once or not at all; removal follows no link and
 *          leaves the file system of the folder in no case.
 */
#ifndef AGENT_IMAGES_FOLDER_LINUX_H
#define AGENT_IMAGES_FOLDER_LINUX_H

#include "base/buffer.h"
#include "base/error.h"

#define FOLDER_PATH_MAX 4096 /* With the terminating NUL. */

/* Make the folder and those above it that are missing, mode 0700. */
MUST_USE enum err folder_make(const char *path, struct error *error);

/* Append the file to `out`, whose bound is that of the file. ERR_NOT_FOUND, ERR_TOO_BIG, ... */
MUST_USE enum err folder_read(const char *path, struct buffer *out, struct error *error);

/* Open for reading the file of an O_PATH descriptor. Returns -1 and sets errno on failure. */
int folder_reopen(int path_fd);

/* Open a file of an image or a volume for reading. Symbolic links resolve within `root`. The type
 * is checked first, because opening a FIFO or a device has effects. ERR_NOT_FOUND; ERR_MALFORMED
 * if it is not a regular file. */
MUST_USE enum err folder_open_inside(int root, const char *name, int *out_fd, struct error *error);

/* Like folder_read(), for a file that folder_open_inside() opens. */
MUST_USE enum err folder_read_inside(
    const char *root, const char *name, struct buffer *out, struct error *error);

/* Replace the file. With `is_durable` it is on stable storage afterwards, its name too. */
MUST_USE enum err folder_write(
    const char *path, struct bytes content, unsigned mode, bool is_durable, struct error *error);

/* Remove the file or folder with all that is in it; success where there is none. */
MUST_USE enum err folder_remove(const char *path, struct error *error);

/* The same for what `name` says in the folder `dir`, an open descriptor. */
MUST_USE enum err folder_remove_at(int dir, const char *name, struct error *error);

/* Whether something stands there. */
bool folder_has(const char *path);

/* Call `on_name` for each name in the folder but "." and "..", in byte order; a name that begins
 * with a dot is left out. ERR_NOT_FOUND. */
typedef void (*folder_name_fn)(void *data, const char *name);
MUST_USE enum err folder_list(
    const char *path, folder_name_fn on_name, void *data, struct error *error);

/* Write a path like printf does. ERR_TOO_BIG where it has more than FOLDER_PATH_MAX - 1 bytes. */
__attribute__((format(printf, 3, 4))) MUST_USE enum err folder_path(
    char out_path[FOLDER_PATH_MAX], struct error *error, const char *format, ...);

/* Write everything; a short write goes on. */
MUST_USE enum err folder_write_all(int fd, struct bytes content);

/* Close the descriptor unless it is negative: for AUTO(). */
void folder_close(int *fd);

/* error_set() with what errno says: "open /x: no such file". */
enum err folder_fail(struct error *error, const char *what, const char *path);

#endif
