/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/container_memory_linux.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/volumes/volume_disk_linux.h"
#include "unit/unit.h"

enum { MACHINE_SIZE = 9000 };

/* Read the cgroup files that `script` creates. */
static bool has_limit(const char *script, struct container_memory *out_memory)
{
    char root[] = "/tmp/reckon-cgroup-XXXXXX", command[512];
    struct error error = {0};
    bool found;

    assert_non_null(mkdtemp(root));
    (void)snprintf(command, sizeof command, "cd %s && mkdir memory && %s", root, script);
    assert_int_equal(system(command), 0);
    found = container_memory_read(root, MACHINE_SIZE, out_memory);
    assert_int_equal(volume_disk_remove(root, &error), ERR_OK);
    return found;
}

TEST(both_cgroup_versions_are_read)
{
    static const char *const scripts[] = {
        "echo 500 >memory.max; echo 300 >memory.current;"
        "printf 'active_file 1\\ninactive_file 20\\n' >memory.stat",
        "cd memory; echo 500 >memory.limit_in_bytes; echo 300 >memory.usage_in_bytes;"
        "printf 'inactive_file 1\\ntotal_inactive_file 20\\n' >memory.stat"};

    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        struct container_memory memory = {0};

        assert_true(has_limit(scripts[i], &memory));
        assert_int_equal(memory.limit, 500);
        assert_int_equal(memory.used, 300);
        assert_int_equal(memory.inactive_file, 20);
    }
}

TEST(only_a_limit_below_the_machines_memory_counts)
{
    struct container_memory memory;

    assert_false(has_limit("true", &memory));
    assert_false(has_limit("echo max >memory.max", &memory));
    assert_false(has_limit("echo 9223372036854771712 >memory/memory.limit_in_bytes", &memory));
}
