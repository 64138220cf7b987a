/* SPDX-License-Identifier: Apache-2.0 */
#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/images/children/unpack_proxy_linux.h"
#include "agent/images/content/digest_linux.h"
#include "agent/images/folder_linux.h"
#include "base/auto.h"

/* An archive in memory, and the folder it is unpacked into. */
struct scene {
    int fd;
    struct archive *archive;
    char dir[64];
    struct error error;
};

static void begin(struct scene *scene, int filter)
{
    *scene = (struct scene){.fd = memfd_create("layer", MFD_CLOEXEC)};
    snprintf(scene->dir, sizeof scene->dir, "/tmp/reckon-unpack-XXXXXX");
    assert_non_null(mkdtemp(scene->dir));
    scene->archive = archive_write_new();
    assert_int_equal(archive_write_add_filter(scene->archive, filter), ARCHIVE_OK);
    assert_int_equal(archive_write_set_format_pax_restricted(scene->archive), ARCHIVE_OK);
    assert_int_equal(archive_write_open_fd(scene->archive, scene->fd), ARCHIVE_OK);
}

static struct archive_entry *entry_of(const char *path, mode_t type, mode_t mode)
{
    struct archive_entry *entry = archive_entry_new();

    archive_entry_set_pathname(entry, path);
    archive_entry_set_filetype(entry, type);
    archive_entry_set_perm(entry, mode);
    archive_entry_set_mtime(entry, 1000000000, 0);
    archive_entry_set_size(entry, 0);
    return entry;
}

static void put(struct scene *scene, struct archive_entry *entry, const char *content)
{
    archive_entry_set_size(entry, (la_int64_t)strlen(content));
    assert_int_equal(archive_write_header(scene->archive, entry), ARCHIVE_OK);
    assert_int_equal(archive_write_data(scene->archive, content, strlen(content)), strlen(content));
    archive_entry_free(entry);
}

static void put_file(struct scene *scene, const char *path, const char *content)
{
    put(scene, entry_of(path, AE_IFREG, 0644), content);
}

static void put_symlink(struct scene *scene, const char *path, const char *target)
{
    struct archive_entry *entry = entry_of(path, AE_IFLNK, 0777);

    archive_entry_set_symlink(entry, target);
    put(scene, entry, "");
}

static void put_hard_link(struct scene *scene, const char *path, const char *target)
{
    struct archive_entry *entry = entry_of(path, AE_IFREG, 0644);

    archive_entry_set_hardlink(entry, target);
    archive_entry_unset_size(entry);
    assert_int_equal(archive_write_header(scene->archive, entry), ARCHIVE_OK);
    archive_entry_free(entry);
}

static enum err unpack(struct scene *scene, const char *diff_id)
{
    assert_int_equal(archive_write_close(scene->archive), ARCHIVE_OK);
    assert_int_equal(lseek(scene->fd, 0, SEEK_SET), 0);
    return unpack_proxy_run(
        &(struct unpack_job){.fd = scene->fd, .dir = scene->dir, .diff_id = diff_id},
        &scene->error);
}

/* The archive is not compressed. */
static enum err unpack_above(struct scene *scene, const char *lower)
{
    AUTO(buffer_deinit) struct buffer archive = {.size_max = 1 << 20};
    char path[32], diff_id[REFERENCE_DIGEST_SIZE + 1];
    struct unpack_job job = {
        .fd = scene->fd, .dir = scene->dir, .diff_id = diff_id, .lower = &lower, .lower_count = 1};
    enum err err;

    assert_int_equal(archive_write_close(scene->archive), ARCHIVE_OK);
    snprintf(path, sizeof path, "/proc/self/fd/%d", scene->fd);
    assert_int_equal(folder_read(path, &archive, NULL), ERR_OK);
    digest_of(buffer_bytes(&archive), diff_id);
    assert_int_equal(lseek(scene->fd, 0, SEEK_SET), 0);
    err = unpack_proxy_run(&job, &scene->error);
    assert_true(job.uses_lower);
    return err;
}

static void end(struct scene *scene)
{
    struct error error = {0};

    archive_write_free(scene->archive);
    close(scene->fd);
    assert_int_equal(folder_remove(scene->dir, &error), ERR_OK);
}

static struct stat look(struct scene *scene, const char *path)
{
    char whole[FOLDER_PATH_MAX];
    struct stat status = {0};

    snprintf(whole, sizeof whole, "%s/%s", scene->dir, path);
    (void)lstat(whole, &status); /* Zeros where nothing is there. */
    return status;
}

static void a_layer_is_unpacked_as_it_says(void **cmocka_state)
{
    static const int filters[] = {ARCHIVE_FILTER_NONE, ARCHIVE_FILTER_GZIP, ARCHIVE_FILTER_ZSTD};
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof filters / sizeof *filters; i++) {
        struct archive_entry *entry = entry_of("bin/tool", AE_IFREG, 04755), *link;
        struct scene scene;

        begin(&scene, filters[i]);
        put(&scene, entry_of("./bin/", AE_IFDIR, 0711), "");
        archive_entry_set_uid(entry, 12);
        archive_entry_set_gid(entry, 34);
        archive_entry_xattr_add_entry(entry, "user.note", "x", 1);
        archive_entry_xattr_add_entry(entry, "trusted.overlay.opaque", "y", 1);
        link = archive_entry_clone(entry);
        put(&scene, entry, "content");
        put_symlink(&scene, "bin/link", "/etc/passwd");
        archive_entry_set_pathname(link, "usr/same");
        archive_entry_set_hardlink(link, "./bin/tool");
        put(&scene, link, "");
        put_file(&scene, "/deep/er/\xc3\xa4.txt", "");
        put(&scene, entry_of("pipe", AE_IFIFO, 0600), "");
        assert_int_equal(unpack(&scene, NULL), ERR_OK);
        assert_int_equal(look(&scene, "bin").st_mode, S_IFDIR | 0711);
        assert_int_equal(look(&scene, "bin").st_mtime, 1000000000);
        assert_int_equal(look(&scene, "bin/tool").st_mode, S_IFREG | 04755);
        assert_int_equal(look(&scene, "bin/tool").st_uid, 12);
        assert_int_equal(look(&scene, "bin/tool").st_gid, 34);
        assert_int_equal(look(&scene, "bin/tool").st_nlink, 2);
        assert_int_equal(look(&scene, "bin/tool").st_size, 7);
        assert_int_equal(look(&scene, "usr/same").st_ino, look(&scene, "bin/tool").st_ino);
        assert_true(S_ISLNK(look(&scene, "bin/link").st_mode));
        assert_true(S_ISREG(look(&scene, "deep/er/\xc3\xa4.txt").st_mode));
        assert_true(S_ISFIFO(look(&scene, "pipe").st_mode));
        end(&scene);
    }
}

static void whiteouts_take_the_form_of_overlayfs(void **cmocka_state)
{
    char path[FOLDER_PATH_MAX];
    char value[4] = "";
    struct scene scene;
    (void)cmocka_state;

    begin(&scene, ARCHIVE_FILTER_GZIP);
    put_file(&scene, "etc/.wh.passwd", "");
    put_file(&scene, "var/.wh..wh..opq", "");
    put_file(&scene, "var/.wh..wh.plnk", "");
    assert_int_equal(unpack(&scene, NULL), ERR_OK);
    assert_true(S_ISCHR(look(&scene, "etc/passwd").st_mode));
    assert_int_equal(look(&scene, "etc/passwd").st_rdev, makedev(0, 0));
    snprintf(path, sizeof path, "%s/var", scene.dir);
    assert_int_equal(getxattr(path, "trusted.overlay.opaque", value, sizeof value), 1);
    assert_string_equal(value, "y");
    assert_int_equal(look(&scene, "var/.wh..wh.plnk").st_mode, 0);
    end(&scene);
}

static bool is_opaque(struct scene *scene, const char *name)
{
    char path[FOLDER_PATH_MAX];
    char value;

    snprintf(path, sizeof path, "%s/%s", scene->dir, name);
    return getxattr(path, "trusted.overlay.opaque", &value, 1) == 1 && value == 'y';
}

/* Whichever stands first (OCI image specification, layer.md, "Whiteouts"). */
static void whiteouts_hide_nothing_of_their_own_layer(void **cmocka_state)
{
    struct scene scene;
    (void)cmocka_state;

    begin(&scene, ARCHIVE_FILTER_NONE);
    put_file(&scene, "a/file", "new");
    put_file(&scene, "a/.wh.file", "");
    put_file(&scene, "a/folder/file", "new");
    put_file(&scene, "a/.wh.folder", "");
    put_file(&scene, "b/.wh.file", "");
    put_file(&scene, "b/file", "new");
    put_file(&scene, "b/.wh.folder", "");
    put_file(&scene, "b/folder/file", "new");
    put_file(&scene, "b/.wh.named", "");
    put(&scene, entry_of("b/named/", AE_IFDIR, 0711), "");
    assert_int_equal(unpack(&scene, NULL), ERR_OK);
    assert_int_equal(look(&scene, "a/file").st_size, 3);
    assert_int_equal(look(&scene, "a/folder/file").st_size, 3);
    assert_int_equal(look(&scene, "b/file").st_size, 3);
    assert_int_equal(look(&scene, "b/folder/file").st_size, 3);
    assert_int_equal(look(&scene, "b/named").st_mode, S_IFDIR | 0711);
    assert_true(is_opaque(&scene, "a/folder") && is_opaque(&scene, "b/folder"));
    assert_true(is_opaque(&scene, "b/named") && !is_opaque(&scene, "b"));
    end(&scene);
}

static void folders_without_an_entry_are_as_in_the_layers_below(void **cmocka_state)
{
    struct archive_entry *entry = entry_of("tmp/", AE_IFDIR, 01777);
    struct scene below, above;
    (void)cmocka_state;

    begin(&below, ARCHIVE_FILTER_NONE);
    archive_entry_set_uid(entry, 12);
    put(&below, entry, "");
    put(&below, entry_of("usr/lib/", AE_IFDIR, 0711), "");
    put_symlink(&below, "lib", "usr/lib");
    put_symlink(&below, "usr/lib/up", "../../tmp");
    put_symlink(&below, "usr/lib/side", "../share");
    put_symlink(&below, "round", "round/x");
    assert_int_equal(unpack(&below, NULL), ERR_OK);

    begin(&above, ARCHIVE_FILTER_NONE);
    put_file(&above, "tmp/file", "new");
    put_file(&above, "lib/deep/file", "new");
    put_file(&above, "lib/up/more", "new");
    put_file(&above, "lib/side/more", "new");
    assert_int_equal(unpack_above(&above, below.dir), ERR_OK);
    assert_int_equal(look(&above, "tmp").st_mode, S_IFDIR | 01777);
    assert_int_equal(look(&above, "tmp").st_uid, 12);
    assert_true(S_ISLNK(look(&above, "lib").st_mode)); /* Else it would hide all that is there. */
    assert_int_equal(look(&above, "usr/lib").st_mode, S_IFDIR | 0711);
    assert_int_equal(look(&above, "usr/lib/deep/file").st_size, 3);
    assert_int_equal(look(&above, "tmp/more").st_size, 3);
    assert_int_equal(look(&above, "usr/share/more").st_size, 3);
    assert_int_equal(look(&above, "share").st_mode, 0);
    end(&above);

    begin(&above, ARCHIVE_FILTER_NONE);
    put_file(&above, "round/file", "x");
    assert_int_not_equal(unpack_above(&above, below.dir), ERR_OK);
    end(&above);
    end(&below);
}

static void no_name_leads_out_of_the_layer(void **cmocka_state)
{
    static const char *const paths[] = {"../out", "a/../../out", "..", "a/.wh...", ".wh."};
    char outside[80];
    struct stat status;
    struct scene scene;
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        begin(&scene, ARCHIVE_FILTER_NONE);
        put_file(&scene, paths[i], "x");
        assert_int_equal(unpack(&scene, NULL), ERR_INVALID);
        end(&scene);
    }
    /* Through links: to a folder that is not there inside, and by a hard link. */
    begin(&scene, ARCHIVE_FILTER_NONE);
    snprintf(outside, sizeof outside, "%s.outside", scene.dir);
    assert_int_equal(mkdir(outside, 0700), 0);
    put_symlink(&scene, "way", outside);
    put_file(&scene, "way/file", "x");
    assert_int_not_equal(unpack(&scene, NULL), ERR_OK);
    assert_int_equal(rmdir(outside), 0);
    end(&scene);
    begin(&scene, ARCHIVE_FILTER_NONE);
    put_symlink(&scene, "up", "../../../../tmp");
    put_hard_link(&scene, "mine", "up/../../etc/passwd");
    assert_int_equal(unpack(&scene, NULL), ERR_INVALID);
    end(&scene);
    begin(&scene, ARCHIVE_FILTER_NONE);
    put_symlink(&scene, "etc", "/etc");
    put_hard_link(&scene, "mine", "etc/hostname");
    assert_int_not_equal(unpack(&scene, NULL), ERR_OK);
    assert_int_equal(look(&scene, "mine").st_mode, 0);
    end(&scene);
    assert_int_not_equal(stat("/tmp/out", &status), 0);
}

static void later_entries_replace_earlier_ones(void **cmocka_state)
{
    struct scene scene;
    (void)cmocka_state;

    begin(&scene, ARCHIVE_FILTER_NONE);
    put_symlink(&scene, "a", "/etc/passwd");
    put_file(&scene, "a", "mine");
    put_file(&scene, "b/c/d", "x");
    put_file(&scene, "b", "now a file");
    put_file(&scene, "e", "x");
    put(&scene, entry_of("f/", AE_IFDIR, 0700), "");
    put(&scene, entry_of("f/", AE_IFDIR, 0755), "");
    assert_int_equal(unpack(&scene, NULL), ERR_OK);
    assert_int_equal(look(&scene, "a").st_size, 4);
    assert_true(S_ISREG(look(&scene, "b").st_mode));
    assert_int_equal(look(&scene, "f").st_mode, S_IFDIR | 0755);
    end(&scene);
}

/* Were each folder looked for from the root, a handful of such names would take minutes. */
static void deep_folders_are_made_in_one_go(void **cmocka_state)
{
    char path[FOLDER_PATH_MAX];
    struct scene scene;

    (void)cmocka_state;
    begin(&scene, ARCHIVE_FILTER_NONE);
    for (int i = 0; i < 3; i++) {
        size_t size = (size_t)snprintf(path, sizeof path, "%d", i);

        while (size < 3900) {
            path[size++] = '/';
            path[size++] = 'a';
        }
        path[size] = '\0';
        put_file(&scene, path, "x");
    }
    assert_int_equal(unpack(&scene, NULL), ERR_OK);
    assert_int_equal(look(&scene, path).st_size, 1);
    end(&scene);
}

static void another_content_is_refused(void **cmocka_state)
{
    struct scene scene;
    (void)cmocka_state;

    begin(&scene, ARCHIVE_FILTER_GZIP);
    put_file(&scene, "a", "x");
    assert_int_equal(unpack(&scene, "sha256:"
                                    "000000000000000000000000000000000000000000000000000000000000"
                                    "0000"),
        ERR_CORRUPT);
    end(&scene);
    begin(&scene, ARCHIVE_FILTER_NONE);
    put_file(&scene, "a", "a content that is longer");
    assert_int_equal(archive_write_close(scene.archive), ARCHIVE_OK);
    assert_int_equal(ftruncate(scene.fd, 512 + 10), 0);
    (void)!unpack(&scene, NULL);
    end(&scene);
    begin(&scene, ARCHIVE_FILTER_NONE);
    assert_int_equal(write(scene.fd, "this is no archive at all, it is a text", 39), 39);
    assert_int_equal(unpack(&scene, NULL), ERR_CORRUPT);
    end(&scene);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_layer_is_unpacked_as_it_says),
        cmocka_unit_test(whiteouts_take_the_form_of_overlayfs),
        cmocka_unit_test(whiteouts_hide_nothing_of_their_own_layer),
        cmocka_unit_test(folders_without_an_entry_are_as_in_the_layers_below),
        cmocka_unit_test(no_name_leads_out_of_the_layer),
        cmocka_unit_test(later_entries_replace_earlier_ones),
        cmocka_unit_test(deep_folders_are_made_in_one_go),
        cmocka_unit_test(another_content_is_refused),
    };

    child_dispatch(argc, argv);
    assert_non_null(setlocale(LC_CTYPE, "C.UTF-8")); /* For the archives that are written. */
    if (geteuid() != 0) {
        fprintf(stderr, "not root: owners and devices cannot be set, skipped\n");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
