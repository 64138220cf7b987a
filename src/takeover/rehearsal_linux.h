/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Confines the server that a takeover starts on a copy of the cluster.
 *
 * Thread   the main thread, before any other is started.
 */
#ifndef TAKEOVER_REHEARSAL_LINUX_H
#define TAKEOVER_REHEARSAL_LINUX_H

#include <stdbool.h>

#include "base/error.h"

/* This file marks the data directory of a rehearsal. It holds the takeover's process ID. */
#define REHEARSAL_FILE "rehearsal"

/* If `dir` is marked, the process from now on cannot connect to anything, ends with its parent, and
 * like the systemd service cannot override file permissions. ERR_REFUSED: the parent is not the
 * takeover. */
MUST_USE enum err rehearsal_enter(const char *dir, bool *out_is_rehearsal, struct error *error);

#endif
