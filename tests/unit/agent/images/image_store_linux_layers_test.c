/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/image_store_linux.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/images/content/digest_linux.h"
#include "base/auto.h"
#include "unit/unit.h"

static char dir[64], a[REFERENCE_DIGEST_SIZE + 1], b[sizeof a], top[sizeof a];
static const char *const on_a[] = {a, top, NULL}, *const on_b[] = {b, top, NULL};
static struct image_store *store;
static struct error error;

static void create_directory(const char *name, char out_path[FOLDER_PATH_MAX])
{
    assert_int_equal(folder_path(out_path, &error, "%s/%s", dir, name), ERR_OK);
    assert_int_equal(folder_make(out_path, &error), ERR_OK);
}

/* Each line of the golden file has a directory and its chain ID. */
static void open_golden_store(void)
{
    char name[80], chain[80], path[FOLDER_PATH_MAX];
    FILE *golden;

    if (geteuid() != 0) {
        print_message("not tested: trusted attributes need root\n");
        skip();
    }
    digest_of(bytes_of_string("a"), a);
    digest_of(bytes_of_string("b"), b);
    digest_of(bytes_of_string("top"), top);
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-layers-XXXXXX");
    assert_non_null(mkdtemp(dir));
    golden = fopen(TESTS_DIR "/golden/image-layers-1.txt", "re");
    assert_non_null(golden);
    while (fscanf(golden, "%79s %79s", name, chain) == 2) {
        create_directory(name, path);
        assert_true(chain[0] == '-' ||
                    setxattr(path, "trusted.reckon.chain", chain, strlen(chain), 0) == 0);
    }
    (void)fclose(golden);
    assert_int_equal(image_store_create(dir, &store, &error), ERR_OK);
}

static void close_store(void)
{
    image_store_destroy(&store);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
}

static enum err prune(void)
{
    return image_store_prune(store, (const char *const[]){NULL}, 1, 0, &error);
}

TEST(a_layer_fits_its_own_chain_or_any_if_it_names_none)
{
    char path[FOLDER_PATH_MAX];

    open_golden_store();
    assert_true(image_store_has_layer(store, on_a, 1));
    assert_int_equal(image_store_layer_path(store, on_b, 1, path, &error), ERR_OK);
    assert_non_null(strstr(path, "/chains/"));
    assert_false(image_store_has_layer(store, on_a + 1, 0));
    assert_true(image_store_has_layer(store, (const char *const[]){b, a}, 1));
    close_store();
}

TEST(a_lease_or_an_image_keeps_only_its_own_layers)
{
    static const struct descriptor blobs[2];
    const struct manifest manifest = {.layers = blobs, .layers_count = 2};
    const struct image_config config = {.diff_ids = on_b, .layers_count = 2};
    const struct image_record record = {.id = top, .layers = on_b};
    struct image_lease lease = {0};

    open_golden_store();
    assert_int_equal(image_lease_init(&lease, store, &error), ERR_OK);
    assert_int_equal(image_lease_hold(&lease, &manifest, &config, &error), ERR_OK);
    assert_int_equal(prune(), ERR_OK);
    assert_false(image_store_has_layer(store, on_a, 0));
    assert_int_equal(image_store_add(store, &record, "a.example/b:1", NULL, &error), ERR_OK);
    folder_close(&lease.fd); /* As if its process had died. */
    assert_int_equal(prune(), ERR_OK);
    assert_false(folder_has(lease.dir));
    assert_true(image_store_has_layer(store, on_b, 1));
    assert_int_equal(image_store_untag(store, "a.example/b:1", &error), ERR_OK);
    assert_int_equal(prune(), ERR_OK);
    assert_false(image_store_has_layer(store, on_b, 1));
    close_store();
}

TEST(pruning_enters_neither_a_link_nor_a_bind_mount)
{
    char data[FOLDER_PATH_MAX], outside[FOLDER_PATH_MAX], inside[FOLDER_PATH_MAX];

    open_golden_store();
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    create_directory("outside/data", data);
    create_directory("outside", outside);
    create_directory("work/old/inside", inside);
    assert_int_equal(mount(outside, inside, NULL, MS_BIND, NULL), 0);
    assert_int_not_equal(prune(), ERR_OK);
    assert_int_equal(umount(inside), 0);
    assert_int_equal(rmdir(inside), 0);
    assert_int_equal(symlink(outside, inside), 0);
    assert_int_equal(prune(), ERR_OK);
    assert_false(folder_has(inside));
    assert_true(folder_has(data));
    close_store();
}
