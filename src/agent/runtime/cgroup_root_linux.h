/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The root of the cgroup v2 hierarchy: which controllers it has, and enabling them for its
 * children.
 *
 * Owner    nothing is kept between calls.
 * Thread   any; these block briefly.
 */
#ifndef AGENT_RUNTIME_CGROUP_ROOT_LINUX_H
#define AGENT_RUNTIME_CGROUP_ROOT_LINUX_H

#include <stdbool.h>

#include "base/error.h"

#define CGROUP_ROOT "/sys/fs/cgroup"
#define CGROUP_ROOT_CONTROLLERS "+cpu +memory +pids" /* The controllers that pods need. */

/* Whether `root` is on a cgroup2 file system. */
bool cgroup_root_is_v2(const char *root);

/* ERR_UNSUPPORTED, naming the controller, if `root` lacks one of `controllers` ("+cpu +pids"). */
MUST_USE enum err cgroup_root_check(const char *root, const char *controllers, struct error *error);

/* Enable `controllers` for the children of `root`. In a container, `root` is an inner cgroup, which
 * must have no processes for that: they are moved to its child "init". ERR_BUSY if some remain,
 * such as those outside the caller's PID namespace. */
MUST_USE enum err cgroup_root_enable(
    const char *root, const char *controllers, struct error *error);

#endif
