/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/container_memory_linux.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The number on the first line that starts with `key`; 0 if there is none, or for "max". */
static int64_t read_number(const char *directory, const char *name, const char *key)
{
    char text[PATH_MAX];
    int64_t number = 0;
    FILE *file;

    (void)snprintf(text, sizeof text, "%s/%s", directory, name);
    file = fopen(text, "re");
    if (file == NULL) {
        return 0;
    }
    while (fgets(text, sizeof text, file) != NULL) {
        if (strncmp(text, key, strlen(key)) == 0) {
            number = strtoll(text + strlen(key), NULL, 10);
            break;
        }
    }
    (void)fclose(file);
    return number;
}

bool container_memory_read(
    const char *cgroup_root, int64_t machine_size, struct container_memory *out_memory)
{
    static const struct {
        const char *limit, *used, *stat, *inactive_file;
    } versions[] = {
        {"memory.max", "memory.current", "memory.stat", "inactive_file "},
        {"memory/memory.limit_in_bytes", "memory/memory.usage_in_bytes", "memory/memory.stat",
            "total_inactive_file "},
    };

    for (size_t i = 0; i < sizeof versions / sizeof versions[0]; i++) {
        const int64_t limit = read_number(cgroup_root, versions[i].limit, "");

        if (limit > 0 && limit < machine_size) {
            *out_memory = (struct container_memory){.limit = limit,
                .used = read_number(cgroup_root, versions[i].used, ""),
                .inactive_file =
                    read_number(cgroup_root, versions[i].stat, versions[i].inactive_file)};
            return true;
        }
    }
    return false;
}
