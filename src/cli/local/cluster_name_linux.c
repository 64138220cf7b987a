/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/cluster_name_linux.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/cgroup_root_linux.h"
#include "cli/up_host_linux.h"

enum { PATH_SIZE = 64 };

static void cgroup_path(uint16_t name, char out[PATH_SIZE])
{
    char cgroup[UP_HOST_NAME_MAX + 1];

    up_host_cgroup(&(struct up_record){.name = name}, cgroup);
    (void)snprintf(
        out, PATH_SIZE, CGROUP_ROOT "/%s%s", cgroup_root_is_v2(CGROUP_ROOT) ? "" : "pids/", cgroup);
}

uint16_t cluster_name_choose(uint16_t first)
{
    char path[PATH_SIZE];

    for (uint32_t i = 0; i <= UINT16_MAX; i++) {
        uint16_t name = (uint16_t)(first + i);

        cgroup_path(name, path);
        if (access(path, F_OK) != 0) {
            return name;
        }
    }
    return first;
}

void cluster_name_reserve(uint16_t name)
{
    char path[PATH_SIZE];

    cgroup_path(name, path);
    (void)mkdir(path, 0755);
    (void)chmod(path, 0755); /* Whatever the umask: pods with a user namespace must enter it. */
}
