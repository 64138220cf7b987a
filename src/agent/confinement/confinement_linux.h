/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes privileges away from the calling process, before it reads untrusted input.
 *
 *   root          a mount namespace with an empty, read-only root and the listed paths
 *   user          nobody, unless the process writes files for other users
 *   capabilities  none, or those that set the owner, mode and attributes of files
 *   seccomp       a list of allowed system calls; all others fail with ENOSYS
 *
 * A confined process cannot start a program, fork, signal or trace another process, mount, or map
 * executable memory. It must load its libraries first.
 *
 * Thread   the process must have one thread. It may start more afterwards.
 * Promise  descriptors stay open. Close those of directories: ".." leads out of the root.
 */
#ifndef AGENT_CONFINEMENT_CONFINEMENT_LINUX_H
#define AGENT_CONFINEMENT_CONFINEMENT_LINUX_H

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

#define CONFINEMENT_NOBODY 65534

/* The bits of `out_skipped`. */
enum confinement_step {
    CONFINEMENT_ROOT = 1 << 0,
    CONFINEMENT_USER = 1 << 1,
    CONFINEMENT_CAPABILITIES = 1 << 2,
    CONFINEMENT_SECCOMP = 1 << 3,
};

/* A file or directory that stays visible under its absolute path, without the mounts below it
 * unless the kernel insists on them. A read-only file of up to 16 MiB is a copy that every user may
 * read. List a directory before its contents. */
struct confinement_path {
    const char *path;
    bool is_writable;
    bool is_optional; /* It may be missing. */
};

struct confinement {
    const struct confinement_path *paths;
    size_t path_count;
    bool has_network;  /* It may open TCP and UDP sockets. */
    bool writes_files; /* It may create files of any type and owner in the writable paths. */
};

/* A step that the kernel or an outer container forbids is left out, and set in `*out_skipped`.
 * After an error the process is partly confined and must exit. */
MUST_USE enum err confinement_enter(
    const struct confinement *confinement, unsigned *out_skipped, struct error *error);

#endif
