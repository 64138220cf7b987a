/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Standard error, optionally behind a queue, so that a hung disk or a full pipe stops no thread.
 *
 * Thread   any.
 * Limit    ENV_STDERR_QUEUE_MAX bytes wait. Further lines are dropped.
 * Promise  lines keep their order, and each is written with one system call if possible.
 */
#ifndef BASE_ENV_STDERR_H
#define BASE_ENV_STDERR_H

#include <stdbool.h>

#include "base/bytes.h"

#define ENV_STDERR_QUEUE_MAX (1u << 20)

/* From now on, a thread of its own writes the lines. If it cannot start, nothing changes. */
void env_stderr_start_queue(void);

/* Returns false if the line was dropped. While writes are fast, this waits up to 10 ms for the
 * queue, so that a line is visible before its consequences are, and survives a SIGKILL. */
bool env_stderr_write(struct bytes line);

/* Wait until the queue is empty, for at most about 2 s. Safe in a signal handler. */
void env_stderr_flush(void);

#endif
