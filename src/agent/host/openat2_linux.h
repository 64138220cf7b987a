/* SPDX-License-Identifier: Apache-2.0 */
/*
 * openat2(2). With RESOLVE_BENEATH or RESOLVE_IN_ROOT, a path with ".." fails with EAGAIN if
 * anything on the machine is mounted or renamed during the lookup.
 */
#ifndef AGENT_HOST_OPENAT2_LINUX_H
#define AGENT_HOST_OPENAT2_LINUX_H

#include <errno.h>
#include <linux/openat2.h>
#include <sys/syscall.h>
#include <unistd.h>

#define OPENAT2_TRIES_MAX 128

/* Returns a descriptor, or -1 and sets errno. */
static inline int openat2_retrying(int dir, const char *path, const struct open_how *how)
{
    int fd, tries = 0;

    do {
        fd = (int)syscall(SYS_openat2, dir, path, how, sizeof *how);
    } while (fd < 0 && errno == EAGAIN && ++tries < OPENAT2_TRIES_MAX);
    return fd;
}

#endif
