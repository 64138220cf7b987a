/* SPDX-License-Identifier: Apache-2.0 */
/*
 * File systems on the block devices of `local` volumes, with the system's mkfs, mount and resize
 * programs. Each pod mounts the device itself. The kernel shares the file system between these
 * mounts, and releases the device with the last one.
 *
 * Thread   any; blocks.
 * Promise  a device is formatted only if nothing has claimed it and every byte of it is zero.
 */
#ifndef AGENT_VOLUMES_LOCAL_DEVICE_LINUX_H
#define AGENT_VOLUMES_LOCAL_DEVICE_LINUX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

struct local_device {
    const char *path;    /* Absolute, as is `target`. */
    const char *target;  /* The mount point, which exists. */
    const char *type;    /* NULL or "": the existing file system, or else ext4. */
    const char *options; /* For mount(8). */
    bool is_read_only;   /* As `options` say. The device is then never formatted. */
    int stop;            /* A descriptor that cancels the work when it becomes readable, or -1. */
};

/* Format the device if it is blank, and mount it. */
MUST_USE enum err local_device_mount(const struct local_device *device, struct error *error);

/* Expand the mounted file system to fill the device. Fails with ERR_CONFLICT if the device has
 * fewer than `size` bytes, and with ERR_UNSUPPORTED for file systems other than ext3, ext4 and XFS.
 * If the device does not even have `old_size` bytes, the sizes are nominal and not checked. */
MUST_USE enum err local_device_expand(
    const struct local_device *device, int64_t old_size, int64_t size, struct error *error);

#endif
