/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The first process of a PID namespace that a pod's containers share.
 *
 * Such a namespace lives as long as its first process does, which inherits all that lose their
 * parent. This one only waits: the kernel reaps what it inherits. Its memory holds a few
 * instructions, its root nothing but its program, and it has no capabilities, as the pod's
 * containers may look into it.
 *
 * Owner    nobody: the process is no child of ours. It is found by its control group and ends when
 *          that is removed.
 * Thread   any; this blocks shortly.
 */
#ifndef AGENT_RUNTIME_PAUSE_LINUX_H
#define AGENT_RUNTIME_PAUSE_LINUX_H

#include "agent/runtime/cgroup_linux.h"

struct pause {
    const char *group;         /* Its control group, from cgroup_path(). */
    const char *dir;           /* Any folder: the process's own root is mounted there, unseen. */
    const char *namespaces[3]; /* Paths of pinned ones that it lives in; NULL: the host's. */
    const char *user; /* The same of its user namespace, which then owns the PID namespace. */
};

/* Start it. A crash leaves it in its group, or nothing. ERR_UNSUPPORTED on machines whose
 * instructions we do not know. */
MUST_USE enum err pause_start(
    struct cgroup *cgroup, const struct pause *pause, int *out_pid, struct error *error);

#endif
