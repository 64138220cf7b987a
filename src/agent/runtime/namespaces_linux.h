/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Namespaces that outlive processes: pinned by a bind mount on a file.
 *
 * Owner    nothing is kept between calls; a pin stays until it is removed or its mount namespace
 *          ends.
 * Thread   any thread, which is in its own namespaces again when the call returns.
 */
#ifndef AGENT_RUNTIME_NAMESPACES_LINUX_H
#define AGENT_RUNTIME_NAMESPACES_LINUX_H

#include <stdbool.h>

#include "base/error.h"

/* Make new UTS and IPC namespaces and pin them on the files `uts` and `ipc`; either may be NULL.
 * The UTS namespace gets the host name. */
MUST_USE enum err namespaces_pin(
    const char *uts, const char *hostname, const char *ipc, struct error *error);

/* Pin the namespace `type` ("pid", "net") that the process lives in. */
MUST_USE enum err namespaces_pin_of(
    int pid, const char *type, const char *path, struct error *error);

/* Whether a namespace is pinned there: the file alone is not enough. */
bool namespaces_is_pinned(const char *path);

/* Unmount what is mounted on `path`, if anything; the file stays. */
MUST_USE enum err namespaces_unmount(const char *path, struct error *error);

#endif
