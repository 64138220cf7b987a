/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files without a name, for the standard streams of a child process. They exist only in memory, and
 * only while a process has them open, so no signal can leave their content behind.
 *
 * Owner    create/close. A descriptor of -1 is no file.
 * Thread   any.
 */
#ifndef CLI_HISTORY_KUBECTL_MEMORY_FILE_LINUX_H
#define CLI_HISTORY_KUBECTL_MEMORY_FILE_LINUX_H

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/err.h"

/* Create a file that holds `content` and is positioned at its start. Returns the system's error. */
MUST_USE enum err memory_file_create(struct bytes content, int *out_file);

/* Append the file's whole content to `out`, without changing its position. ERR_TOO_BIG,
 * ERR_NO_MEMORY, ERR_IO. */
MUST_USE enum err memory_file_read(int file, struct buffer *out);

/* Close the file and set `*file` to -1; it may already be -1. */
void memory_file_close(int *file);

#endif
