/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/eviction/largest_volumes_linux.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static void add_volume(const char *path, off_t mib)
{
    char name[FOLDER_PATH_MAX];
    int fd;

    assert_int_equal(mkdir(path, 0700), 0);
    (void)snprintf(name, sizeof name, "%s/file", path);
    fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(posix_fallocate(fd, 0, (mib << 20) + 1), 0);
    (void)close(fd);
}

TEST(the_three_largest_volumes_are_named_in_order)
{
    char dir[] = "/tmp/reckon-largest-XXXXXX", text[LARGEST_VOLUMES_TEXT_SIZE];
    struct largest_volumes volumes;
    struct beacon stop = {0};

    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    add_volume("persistent", 0);
    add_volume("persistent/small", 0);
    largest_volumes_measure(dir, NULL, &volumes);
    largest_volumes_describe(&volumes, text);
    assert_string_equal(text, "no local volume or emptyDir on it has 1 MiB or more");

    add_volume("persistent/a", 1);
    add_volume("persistent/b", 4);
    add_volume("persistent/c", 2);
    add_volume("volumes", 0);
    add_volume("volumes/uid", 0);
    add_volume("volumes/uid/cache", 3);
    largest_volumes_measure(dir, &stop, &volumes);
    largest_volumes_name_claim(
        &volumes.items[0], yaml_doc("spec: {claimRef: {namespace: shop, name: db}}"));
    largest_volumes_name_claim(&volumes.items[2], NULL);
    largest_volumes_name_pod(&volumes, yaml_doc("metadata: {uid: uid, namespace: shop, name: a}"));
    largest_volumes_name_pod(&volumes, yaml_doc("metadata: {uid: not, namespace: shop, name: b}"));
    largest_volumes_describe(&volumes, text);
    assert_string_equal(text, "the largest volumes are claim shop/db (4 MiB, 2 inodes), volume "
                              "cache of pod shop/a (3 MiB, 2 inodes), volume c (2 MiB, 2 inodes)");
    assert_int_equal(volumes.count, 4);

    beacon_show(&stop, 1);
    largest_volumes_measure(dir, &stop, &volumes);
    assert_int_equal(volumes.count, 0);
    assert_int_equal(chdir("/"), 0);
    assert_int_equal(folder_remove(dir, NULL), ERR_OK);
}

static uint64_t excess_of(
    const char *capacity, const char *phase, const char *namespace, const char *volume)
{
    static struct largest_volumes volumes = {.count = 1};

    volumes.items[0] = (struct largest_volume){.bytes = 5};
    largest_volumes_name_claim(
        &volumes.items[0], yaml_doc("{spec: {capacity: {storage: '%s'}, claimRef: {namespace: "
                                    "shop, name: p-v}}, status: {phase: %s}}",
                               capacity, phase));
    return largest_volumes_excess(
        &volumes, yaml_doc("{metadata: {namespace: %s, name: p}, spec: {volumes: [{name: v, %s}]}}",
                      namespace, volume));
}

TEST(only_pods_that_may_write_to_a_bound_claim_have_its_excess)
{
    static const char claim[] = "persistentVolumeClaim: {claimName: p-v}";

    assert_int_equal(excess_of("3", "Bound", "shop", claim), 2);
    assert_int_equal(excess_of("3", "Bound", "shop", "ephemeral: {}"), 2);
    assert_int_equal(excess_of("6", "Bound", "shop", claim), 0);
    assert_int_equal(excess_of("3", "Released", "shop", claim), 0);
    assert_int_equal(excess_of("3", "Bound", "other", claim), 0);
    assert_int_equal(excess_of("3", "Bound", "shop", "emptyDir: {}"), 0);
    assert_int_equal(
        excess_of("3", "Bound", "shop", "persistentVolumeClaim: {claimName: p-v, readOnly: true}"),
        0);
}
