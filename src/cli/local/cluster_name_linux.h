/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the names of a machine's running `reckon up` clusters distinct.
 *
 * A name has only 16 bits, so random names can collide, and the two clusters would then share their
 * pods' parent cgroup. That cgroup marks a name as used: unlike the cluster's bridge, it is visible
 * from every network namespace. A stopped cluster does not hold its name.
 *
 * Thread   any. Everything blocks.
 */
#ifndef CLI_LOCAL_CLUSTER_NAME_LINUX_H
#define CLI_LOCAL_CLUSTER_NAME_LINUX_H

#include <stdint.h>

/* Return the first name without a cgroup, counting up from `first`; `first` if all have one. */
uint16_t cluster_name_choose(uint16_t first);

/* Create the name's cgroup, which otherwise appears only with the first pod. up_host_close()
 * removes it. Does nothing if cgroups are not writable, which the agents report. */
void cluster_name_reserve(uint16_t name);

#endif
