/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/reclaim.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/text.h"
#include "schema/tree.h"
#include "support/api_rig.h"
#include "unit/unit.h"

static bool is_due(const char *path, const char *policy, const char *phase)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc volume = doc_object(), spec = doc_object(), local = doc_object(),
               status = doc_object();
    struct tree tree;

    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    tree_set(&tree, &local, "path", doc_text(path));
    tree_set(&tree, &spec, "local", local);
    tree_set(&tree, &spec, "persistentVolumeReclaimPolicy", doc_text(policy));
    tree_set(&tree, &status, "phase", doc_text(phase));
    tree_set(&tree, &volume, "spec", spec);
    tree_set(&tree, &volume, "status", status);
    return reclaim_is_due(&volume);
}

TEST(only_released_deletable_local_volumes_are_removed)
{
    struct doc nothing = doc_null();

    assert_true(is_due("persistent/v", "Delete", "Released"));
    assert_false(is_due("persistent/v", "Retain", "Released"));
    assert_false(is_due("persistent/v", "Delete", "Bound"));
    assert_false(is_due("persistent/v", "Delete", "Available"));
    assert_false(is_due("/srv/data", "Delete", "Released"));
    assert_false(reclaim_is_due(&nothing));
}

#define VOLUMES "/api/v1/persistentvolumes"

enum { ROUND_MS = 10000 };

static void create_released_volume(struct api_rig *rig)
{
    static const char volume[] =
        "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"capacity\":{\"storage\":\"1Gi\"},"
        "\"accessModes\":[\"ReadWriteOnce\"],\"persistentVolumeReclaimPolicy\":\"Delete\","
        "\"local\":{\"path\":\"persistent/v\"},\"nodeAffinity\":{\"required\":{"
        "\"nodeSelectorTerms\":[{\"matchExpressions\":[{\"key\":\"kubernetes.io/hostname\","
        "\"operator\":\"In\",\"values\":[\"n1\"]}]}]}}}}";
    struct api_answer answer;

    api_rig_request(rig, "POST", VOLUMES, "", bytes_of_string(volume), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    api_rig_request(rig, "PATCH", VOLUMES "/v/status",
        "Content-Type: " API_CLIENT_MERGE_PATCH "\r\n",
        bytes_of_string("{\"status\":{\"phase\":\"Released\"}}"), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
}

static bool has_reason(struct api_rig *rig, const char *reason)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    api_rig_request(rig, "GET", VOLUMES "/v", "", bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
    return text_is(api_answer_text(&answer, "status.reason"), reason);
}

/* Directories are listed on the simulated disk, but removed from the real one. */
static void make_on_both_disks(struct env *env, const char *path)
{
    assert_int_equal(env_dir_make(env, path), ERR_OK);
    assert_int_equal(mkdir(path, 0700), 0);
}

TEST(a_postponed_erasure_and_a_failed_report_are_retried)
{
    static struct api_rig rig;
    char dir[] = "/tmp/reckon-reclaim-XXXXXX", parent[64], path[80];
    const char *address;
    struct api_client_options options = {
        .agent = "test", .addresses = &address, .addresses_count = 1};
    struct api_client *client;
    struct reclaim *reclaim;

    api_rig_init_simulated(&rig);
    address = front_address(rig.front);
    options.env = rig.world.env;
    assert_int_equal(api_client_create(&options, &client), ERR_OK);
    create_released_volume(&rig);
    assert_non_null(mkdtemp(dir));
    (void)snprintf(parent, sizeof parent, "%s/persistent", dir);
    (void)snprintf(path, sizeof path, "%s/v", parent);
    assert_int_equal(env_dir_make(options.env, "/tmp"), ERR_OK);
    assert_int_equal(env_dir_make(options.env, dir), ERR_OK);
    make_on_both_disks(options.env, parent);
    make_on_both_disks(options.env, path);
    assert_int_equal(reclaim_create(options.env, client, dir, &reclaim), ERR_OK);

    /* The erasure is postponed while the directory is a link to data. */
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(symlink(dir, path), 0);
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_true(has_reason(&rig, "VolumeFailedDelete"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(mkdir(path, 0700), 0);

    rig.propose_refusal = ERR_FORBIDDEN;
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(env_path_remove(options.env, path), ERR_OK);
    assert_false(has_reason(&rig, "FolderRemoved"));

    /* A round that cannot even fetch the volume must not forget the report. */
    rig.read_refusal = ERR_FORBIDDEN;
    api_rig_run_for(&rig, ROUND_MS);
    rig.read_refusal = rig.propose_refusal = ERR_OK;
    api_rig_run_for(&rig, 2 * ROUND_MS);
    assert_true(has_reason(&rig, "FolderRemoved"));

    reclaim_destroy(&reclaim);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    assert_int_equal(rmdir(parent), 0);
    assert_int_equal(rmdir(dir), 0);
}
