/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The process's limit on open files (RLIMIT_NOFILE).
 *
 * Thread   main thread, before any child process is started.
 */
#ifndef BASE_ENV_FILE_LIMIT_H
#define BASE_ENV_FILE_LIMIT_H

#include <stdint.h>

/* Raise the soft limit to the hard limit, and return the resulting limit. Child processes get the
 * original one, because programs that use select(2) depend on it. */
uint64_t env_file_limit_raise(void);

#endif
