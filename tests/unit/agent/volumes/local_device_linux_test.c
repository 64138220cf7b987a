/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/local_device_linux.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#include "agent/runtime/command_linux.h"
#include "agent/volumes/volume_disk_linux.h"
#include "agent/volumes/volume_mount_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

static char dir[64], path[80], target[80];
static struct local_device device;
static struct error error;

/* Run a script in the test's directory, where `device` is a link to the loop device of `image`. */
static bool shell(const char *script)
{
    const char *const args[] = {"sh", "-ec", "cd $0; eval \"$1\"", dir, script, NULL};

    return command_run(args, 600000, &error) == ERR_OK;
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-device-XXXXXX");
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/device", dir);
    (void)snprintf(target, sizeof target, "%s/a", dir);
    device = (struct local_device){.path = path, .target = target, .options = "noexec", .stop = -1};
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    assert_true(shell("[ ! -e device ] || losetup -d $(readlink device)"));
    return volume_disk_remove(dir, &error) == ERR_OK ? 0 : -1;
}

static void attach(void)
{
    if (!shell("mkdir a b; truncate -s 16M image; d=$(losetup -f --show image); ln -s $d device")) {
        print_message("not tested: no loop device: %s\n", error.text);
        skip();
    }
}

TEST_WITH(a_blank_device_is_formatted_once, set_up, tear_down)
{
    attach();
    device.is_read_only = true;
    assert_int_equal(local_device_mount(&device, &error), ERR_CONFLICT);
    device.is_read_only = false;
    assert_int_equal(local_device_mount(&device, &error), ERR_OK);
    assert_true(shell("findmnt a | grep 'ext4.*noexec'; echo kept >a/file; umount a"));
    device.type = "xfs";
    assert_int_not_equal(local_device_mount(&device, &error), ERR_OK);
    device.type = "../ext4";
    assert_int_equal(local_device_mount(&device, &error), ERR_INVALID);
    device.type = "ext4";
    assert_int_equal(local_device_mount(&device, &error), ERR_OK);
    target[strlen(target) - 1] = 'b';
    assert_int_equal(local_device_mount(&device, &error), ERR_OK);
    assert_true(shell("grep kept a/file; grep kept b/file"));
}

TEST_WITH(one_byte_of_data_prevents_formatting, set_up, tear_down)
{
    attach();
    assert_true(shell("printf x | dd of=device bs=1 seek=9000001 conv=fsync; cp image before"));
    assert_int_not_equal(local_device_mount(&device, &error), ERR_OK);
    assert_non_null(strstr(error.text, "not formatted"));
    assert_true(shell("cmp device before"));
}

static struct doc volume_of_size(const char *size, struct arena *arena)
{
    struct bytes json = text_format(
        arena, "{\"local\":{\"path\":\"%s\"},\"capacity\":{\"storage\":\"%s\"}}", path, size);

    return wire_vector_json((const char *)json.base, arena);
}

TEST_WITH(an_interrupted_mount_still_gets_its_fs_group, set_up, tear_down)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc source;

    attach();
    source = volume_of_size("16Mi", &arena);
    assert_true(shell("mkfs.ext4 -q device; mkdir a.staging; mount device a.staging"));
    assert_int_equal(
        volume_mount(
            &(struct volume_mount){.source = &source, .path = target, .group = 77}, &arena, &error),
        ERR_OK);
    assert_true(shell("[ $(stat -c %g a/lost+found) = 77 ]; [ ! -e a.staging ]"));
    target[strlen(target) - 1] = 'b';
    assert_int_equal(
        volume_mount(
            &(struct volume_mount){.source = &source, .path = target, .is_read_only = true}, &arena,
            &error),
        ERR_OK);
    assert_true(shell("touch a/file; [ -e b/file ]; ! touch b/file"));
}

static enum err expand(const char *old_size, const char *size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct bytes json =
        text_format(&arena, "{\"status\":{\"capacity\":{\"storage\":\"%s\"}}}", old_size);
    struct doc source = volume_of_size(size, &arena);
    struct doc claim = wire_vector_json((const char *)json.base, &arena);
    const struct volume_mount volume = {.source = &source, .claim = &claim, .path = target};
    bool has_grown = false;

    return volume_mount_expand_local(&volume, &arena, &has_grown, &error);
}

/* XFS, because expanding a mounted ext4 needs CAP_SYS_RESOURCE, which containers often lack. */
TEST_WITH(a_file_system_grows_with_its_device, set_up, tear_down)
{
    attach();
    if (!shell("grep -w xfs /proc/filesystems")) {
        print_message("not tested: the kernel has no XFS\n");
        skip();
    }
    assert_true(shell("truncate -s 300M image; losetup -c $(readlink device)"));
    device.type = "xfs";
    assert_int_equal(local_device_mount(&device, &error), ERR_OK);
    assert_int_equal(expand("300Mi", "600Mi"), ERR_CONFLICT);
    assert_true(shell("truncate -s 600M image; losetup -c $(readlink device)"));
    assert_int_equal(expand("300Mi", "600Mi"), ERR_OK);
    assert_true(shell("[ $(df -m --output=size a | tail -1) -gt 500 ]"));
    /* A capacity that never was the device's size, as in Kubernetes' own test. */
    assert_true(shell("truncate -s 900M image; losetup -c $(readlink device)"));
    assert_int_equal(expand("2Gi", "3Gi"), ERR_OK);
    assert_true(shell("[ $(df -m --output=size a | tail -1) -gt 800 ]"));
}

TEST_WITH(a_reader_leaves_the_device_unchanged_and_admits_a_writer, set_up, tear_down)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc source;
    struct volume_mount volume = {.source = &source, .path = target, .is_read_only = true};

    attach();
    source = volume_of_size("16Mi", &arena);
    assert_true(shell("mkfs.ext4 -q device; cp image before"));
    assert_int_equal(volume_mount(&volume, &arena, &error), ERR_OK);
    assert_true(shell("sync device; cmp image before"));
    target[strlen(target) - 1] = 'b';
    volume.is_read_only = false;
    assert_int_equal(volume_mount(&volume, &arena, &error), ERR_OK);
    assert_true(shell("touch b/file; [ -e a/file ]; ! touch a/file"));
}

TEST_WITH(a_writer_does_not_inherit_an_interrupted_read_only_mount, set_up, tear_down)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc source = volume_of_size("16Mi", &arena);
    const struct volume_mount volume = {
        .source = &source, .path = target, .group = VOLUME_NO_GROUP};

    attach();
    assert_true(shell(
        "mkfs.ext4 -q device; mkdir a.staging; mount -r device b; mount -r device a.staging"));
    assert_int_equal(volume_mount(&volume, &arena, &error), ERR_OK);
    assert_true(shell("touch a/file; [ -e b/file ]; ! touch b/file"));
}

TEST_WITH(a_failed_mount_and_the_expansion_of_another_device_are_reported, set_up, tear_down)
{
    attach();
    device.options = "nosuchoption";
    assert_int_equal(local_device_mount(&device, &error), ERR_IO);
    assert_null(strstr(error.text, "not formatted"));
    assert_true(shell("mount device a"));
    target[strlen(target) - 1] = 'c';
    device.is_read_only = true;
    assert_int_equal(local_device_mount(&device, &error), ERR_IO);
    target[strlen(target) - 1] = 'a';
    (void)snprintf(path, sizeof path, "%s/image", dir);
    assert_int_equal(local_device_expand(&device, 0, 0, &error), ERR_CONFLICT);
}
