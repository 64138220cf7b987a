/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks what a confined process is refused, by trying it and by reading /proc.
 */
#ifndef SUPPORT_CONFINEMENT_CONFINED_PROCESS_H
#define SUPPORT_CONFINEMENT_CONFINED_PROCESS_H

#include "agent/confinement/confinement_linux.h"

/* Skip the test unless it runs as root. */
void confined_process_require_root(void);

/* Fail the test unless /proc shows that `pid` is confined like this, and cannot see `secret`. */
void confined_process_inspect(int pid, const struct confinement *confinement, const char *secret);

/* Fork and confine a process. Fail the test if it can read the existing file `secret`, write beside
 * it, start a program or act on another process, or if `more` (may be NULL) returns false in it. */
void confined_process_check(
    const struct confinement *confinement, const char *secret, bool (*more)(void));

#endif
