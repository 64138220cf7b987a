/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the mount options of a volume from its source and the pod's `readOnly`.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_VOLUMES_MOUNT_OPTIONS_LINUX_H
#define AGENT_VOLUMES_MOUNT_OPTIONS_LINUX_H

#include "base/arena.h"
#include "base/doc.h"

struct mount_options {
    bool is_read_only;   /* By the pod, by the source or by a mount option. */
    unsigned long flags; /* Those of mount(2) that a bind mount can have. */
    const char *text;    /* For `mount -o`; it ends with "ro" or "rw". NULL if out of memory. */
};

/* `source` is a PersistentVolume's spec, or a pod's volume. */
struct mount_options mount_options_of(
    const struct doc *source, bool is_read_only, struct arena *arena);

/* "SERVER:PATH", with brackets around an IPv6 address. NULL if out of memory. */
const char *mount_options_nfs_share(const struct doc *nfs, struct arena *arena);

#endif
