/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves a container's devices on this machine: CDI names through the spec files, and device
 * nodes through the host's.
 *
 * Owner    the arena.
 * Thread   any; it blocks.
 */
#ifndef AGENT_RUNTIME_CDI_LINUX_H
#define AGENT_RUNTIME_CDI_LINUX_H

#include "base/doc.h"
#include "base/error.h"

#define CDI_STATIC_DIR "/etc/cdi"
#define CDI_DYNAMIC_DIR "/var/run/cdi"

/* `text` is a JSON array of containerEdits, which may also name CDI devices in "cdiDevices". The
 * result is ready for cdi_apply(). Later `directories` take precedence; the list ends with NULL.
 * The missing sources of the mounts in `text` are created.
 * ERR_NOT_FOUND names the device, and a spec file that could not be read; ERR_CONFLICT: two files
 * of a directory define it; ERR_INVALID, ERR_MALFORMED, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err cdi_linux_resolve(struct bytes text, const char *const *directories,
    struct arena *arena, struct doc *out_edits, struct error *error);

#endif
