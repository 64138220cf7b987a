/* SPDX-License-Identifier: Apache-2.0 */
/* A plain file stands in for the device. The mount point is missing, so no mount succeeds. */
#include "agent/volumes/local_device_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "unit/unit.h"

static char dir[64], path[80], target[80];
static uint8_t content[(1 << 20) + 4096];
static struct local_device device;
static struct error error;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-blank-XXXXXX");
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/device", dir);
    (void)snprintf(target, sizeof target, "%s/missing", dir);
    device = (struct local_device){.path = path, .target = target, .options = "noexec", .stop = -1};
    memset(content, 0, sizeof content);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    return folder_remove(dir, &error) == ERR_OK ? 0 : -1;
}

static void assert_untouched(size_t size, const char *message)
{
    AUTO(buffer_deinit) struct buffer after = {.size_max = sizeof content};

    error = (struct error){0};
    assert_int_equal(folder_write(path, bytes_of(content, size), 0600, false, &error), ERR_OK);
    assert_int_not_equal(local_device_mount(&device, &error), ERR_OK);
    if (strstr(error.text, message) == NULL) {
        fail_msg("no \"%s\" in \"%s\"", message, error.text);
    }
    assert_int_equal(folder_read(path, &after, &error), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&after), bytes_of(content, size)));
}

TEST_WITH(a_device_filled_with_one_non_zero_byte_is_not_formatted, setup, teardown)
{
    memset(content, 0xff, sizeof content);
    assert_untouched(sizeof content, "it is not blank");
}

TEST_WITH(only_a_device_full_of_zeros_is_given_to_mkfs, setup, teardown)
{
    device.type = "nosuchfs";
    assert_untouched(sizeof content, "mkfs.nosuchfs is missing");
    assert_untouched(0, "it is not blank");
    content[sizeof content - 1] = 1;
    assert_untouched(sizeof content, "it is not blank");
}

TEST_WITH(the_type_may_be_empty_but_not_long, setup, teardown)
{
    content[0] = 1;
    device.type = "";
    assert_untouched(4096, "as type auto");
    device.type = "seventeenletters1";
    assert_untouched(4096, "invalid fsType");
}

TEST_WITH(an_unreadable_device_is_an_error, setup, teardown)
{
    assert_int_equal(local_device_mount(&device, &error), ERR_NOT_FOUND);
    device.path = dir;
    assert_int_not_equal(local_device_mount(&device, &error), ERR_OK);
    assert_memory_equal(error.text, "read ", 5);
}

TEST_WITH(only_a_mounted_device_is_expanded, setup, teardown)
{
    enum err err;

    assert_int_equal(local_device_expand(&device, 0, 0, &error), ERR_NOT_FOUND);
    assert_int_equal(folder_write(path, bytes_of(content, 1), 0600, false, &error), ERR_OK);
    assert_int_equal(local_device_expand(&device, 0, 0, &error), ERR_NOT_FOUND);
    device.target = dir;
    err = local_device_expand(&device, 0, 0, &error);
    assert_true(err == ERR_CONFLICT || err == ERR_UNSUPPORTED); /* By the file system of /tmp. */
}

TEST_WITH(only_ext4_and_xfs_are_expanded, setup, teardown)
{
    assert_int_equal(folder_write(path, bytes_of(content, 1), 0600, false, &error), ERR_OK);
    device.target = "/proc";
    assert_int_equal(local_device_expand(&device, 0, 0, &error), ERR_UNSUPPORTED);
}
