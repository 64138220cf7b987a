/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/devices_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "unit/unit.h"

static void put(const char *dir, const char *name, mode_t type, dev_t device)
{
    char path[FOLDER_PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_int_equal(type == S_IFDIR ? mkdir(path, 0755) : mknod(path, type | 0640, device), 0);
}

TEST(devices_are_found_in_all_directories)
{
    AUTO(arena_deinit) struct arena arena = {0};
    char dir[] = "/tmp/reckon-devices-XXXXXX";
    const struct oci_config_device *devices;
    struct error error = {0};
    size_t count;

    arena_init(&arena, 1 << 20);
    assert_non_null(mkdtemp(dir));
    put(dir, "console", S_IFCHR, makedev(5, 1));
    put(dir, "log", S_IFIFO, 0);
    put(dir, "null", S_IFCHR, makedev(1, 3));
    put(dir, "net", S_IFDIR, 0);
    put(dir, "net/tun", S_IFCHR, makedev(10, 200));
    put(dir, "net/deep", S_IFDIR, 0);
    put(dir, "net/deep/disk", S_IFBLK, makedev(8, 1));
    put(dir, "pts", S_IFDIR, 0);
    put(dir, "pts/0", S_IFCHR, makedev(136, 0));
    assert_int_equal(devices_linux_list(dir, &arena, &devices, &count, &error), ERR_OK);
    assert_int_equal(count, 3);
    assert_string_equal(devices[0].path, "/dev/null");
    assert_string_equal(devices[1].path, "/dev/net/tun");
    assert_true(devices[1].major == 10 && devices[1].minor == 200 && !devices[1].is_block);
    assert_string_equal(devices[2].path, "/dev/net/deep/disk");
    assert_true(devices[2].is_block && (devices[2].mode & 0700) == 0600);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
    assert_int_equal(devices_linux_list(dir, &arena, &devices, &count, &error), ERR_NOT_FOUND);
}

/* /dev/cpu has a directory for each CPU. */
TEST(a_large_host_has_all_its_devices)
{
    enum { CPUS = 1100 };
    AUTO(arena_deinit) struct arena arena = {.size_max = 4 << 20};
    char dir[] = "/tmp/reckon-devices-XXXXXX", name[32];
    const struct oci_config_device *devices;
    struct error error = {0};
    size_t count;

    assert_non_null(mkdtemp(dir));
    for (unsigned i = 0; i < CPUS; i++) {
        (void)snprintf(name, sizeof name, "%u", i);
        put(dir, name, S_IFDIR, 0);
        (void)snprintf(name, sizeof name, "%u/cpuid", i);
        put(dir, name, S_IFCHR, makedev(203, i));
    }
    assert_int_equal(devices_linux_list(dir, &arena, &devices, &count, &error), ERR_OK);
    assert_int_equal(count, CPUS);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
}

TEST(pod_devices_override_host_devices)
{
    static const struct oci_config_device of_host[] = {{.path = "/dev/sda"}, {.path = "/dev/sdb"}};
    AUTO(arena_deinit) struct arena arena = {0};
    char dir[] = "/tmp/reckon-devices-XXXXXX", path[64];
    struct runtime_mount mounts[] = {{.source = "/etc", .target = "/etc"},
        {.source = path, .target = "/dev/sdb", .is_device = true, .is_read_only = true},
        {.source = path, .target = "/disk", .is_device = true}};
    const struct runtime_container container = {.mounts = mounts, .mounts_count = 3};
    const struct oci_config_device *devices = of_host;
    struct error error = {0};
    size_t count = 2;

    arena_init(&arena, 1 << 20);
    assert_non_null(mkdtemp(dir));
    put(dir, "disk", S_IFBLK, makedev(7, 250));
    snprintf(path, sizeof path, "%s/disk", dir);
    assert_int_equal(devices_linux_add(&container, &arena, &devices, &count, &error), ERR_OK);
    assert_int_equal(count, 3);
    assert_string_equal(devices[0].path, "/dev/sda");
    assert_string_equal(devices[1].path, "/dev/sdb");
    assert_true(devices[1].is_read_only && devices[1].major == 7 && devices[1].minor == 250);
    assert_string_equal(devices[2].path, "/disk");
    assert_true(devices[2].is_block && !devices[2].is_read_only);
    mounts[1].source = "/etc";
    assert_int_equal(devices_linux_add(&container, &arena, &devices, &count, &error), ERR_INVALID);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
}

int main(void)
{
    if (geteuid() != 0) {
        fprintf(stderr, "not root: devices cannot be made, skipped\n");
        return 77;
    }
    return unit_run(NULL, NULL);
}
