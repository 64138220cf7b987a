/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the file that an OCI runtime writes with `--log FILE --log-format json`.
 *
 * Thread   any; blocks.
 */
#ifndef AGENT_RUNTIME_RUNTIME_LOG_LINUX_H
#define AGENT_RUNTIME_RUNTIME_LOG_LINUX_H

#include <stdbool.h>

#define RUNTIME_LOG_MESSAGE_SIZE 401

/* Get the last message of level "error", cut to fit. Returns false if there is none. */
bool runtime_log_read_error(const char *path, char out_message[RUNTIME_LOG_MESSAGE_SIZE]);

#endif
