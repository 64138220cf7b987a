/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/reclaim.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_ops.h"
#include "base/text.h"
#include "schema/tree.h"
#include "support/api_rig.h"
#include "support/trace_record.h"
#include "unit/unit.h"

static bool is_due(const char *directory, const char *policy, const char *phase)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc volume = doc_object(), spec = doc_object(), local = doc_object(),
               status = doc_object();
    struct tree tree;

    arena_init(&arena, 1 << 16);
    tree_init(&tree, &arena);
    tree_set(&tree, &local, "path", doc_text(directory));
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

static struct api_rig rig;

static void create_released_volume(void)
{
    static const char volume[] =
        "{\"metadata\":{\"name\":\"v\"},\"spec\":{\"capacity\":{\"storage\":\"1Gi\"},"
        "\"accessModes\":[\"ReadWriteOnce\"],\"persistentVolumeReclaimPolicy\":\"Delete\","
        "\"local\":{\"path\":\"persistent/v\"},\"nodeAffinity\":{\"required\":{"
        "\"nodeSelectorTerms\":[{\"matchExpressions\":[{\"key\":\"kubernetes.io/hostname\","
        "\"operator\":\"In\",\"values\":[\"n1\"]}]}]}}}}";
    struct api_answer answer;

    api_rig_request(&rig, "POST", VOLUMES, "", bytes_of_string(volume), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    api_rig_request(&rig, "PATCH", VOLUMES "/v/status",
        "Content-Type: " API_CLIENT_MERGE_PATCH "\r\n",
        bytes_of_string("{\"status\":{\"phase\":\"Released\"}}"), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
}

static bool has_reason(const char *reason)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    api_rig_request(&rig, "GET", VOLUMES "/v", "", bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
    return text_is(api_answer_text(&answer, "status.reason"), reason);
}

/* Directories are listed on the simulated disk, but removed from the real one. */
static void make_on_both_disks(struct env *env, const char *directory)
{
    assert_int_equal(env_dir_make(env, directory), ERR_OK);
    assert_int_equal(mkdir(directory, 0700), 0);
}

static char dir[32], parent[64], path[80];
static struct api_client *client;
static struct reclaim *reclaim;

static int setup(void **cmocka_state)
{
    const char *address;
    struct api_client_options options = {
        .agent = "test", .addresses = &address, .addresses_count = 1};

    (void)cmocka_state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-reclaim-XXXXXX");
    api_rig_init_simulated(&rig);
    address = front_address(rig.front);
    options.env = rig.world.env;
    assert_int_equal(api_client_create(&options, &client), ERR_OK);
    create_released_volume();
    assert_non_null(mkdtemp(dir));
    (void)snprintf(parent, sizeof parent, "%s/persistent", dir);
    (void)snprintf(path, sizeof path, "%s/v", parent);
    assert_int_equal(env_dir_make(options.env, "/tmp"), ERR_OK);
    assert_int_equal(env_dir_make(options.env, dir), ERR_OK);
    make_on_both_disks(options.env, parent);
    make_on_both_disks(options.env, path);
    assert_int_equal(reclaim_create(options.env, client, dir, &reclaim), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reclaim_destroy(&reclaim);
    api_client_destroy(&client);
    api_rig_deinit(&rig);
    return folder_remove(dir, NULL) == ERR_OK ? 0 : -1;
}

TEST_WITH(a_postponed_erasure_and_a_failed_report_are_retried, setup, teardown)
{
    /* The erasure is postponed while the directory is a link to data. */
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(symlink(dir, path), 0);
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_true(has_reason("VolumeFailedDelete"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(mkdir(path, 0700), 0);

    rig.propose_refusal = ERR_FORBIDDEN;
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(env_path_remove(rig.world.env, path), ERR_OK);
    assert_false(has_reason("FolderRemoved"));

    /* A round that cannot even fetch the volume must not forget the report. */
    rig.read_refusal = ERR_FORBIDDEN;
    api_rig_run_for(&rig, ROUND_MS);
    rig.read_refusal = rig.propose_refusal = ERR_OK;
    api_rig_run_for(&rig, 2 * ROUND_MS);
    assert_true(has_reason("FolderRemoved"));
}

static void set_status(const char *patch)
{
    AUTO(api_answer_deinit) struct api_answer answer = {0};

    api_rig_request(&rig, "PATCH", VOLUMES "/v/status",
        "Content-Type: " API_CLIENT_MERGE_PATCH "\r\n", bytes_of_string(patch), &answer);
    assert_int_equal(answer.code, 200);
}

TEST_WITH(the_directory_of_a_bound_volume_stays, setup, teardown)
{
    set_status("{\"status\":{\"phase\":\"Bound\"}}");
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_true(folder_has(path));
    reclaim_destroy(&reclaim);
}

TEST_WITH(a_directory_is_not_taken_for_the_volume_that_its_url_names, setup, teardown)
{
    char other[96];

    (void)snprintf(other, sizeof other, "%s?copy", path);
    make_on_both_disks(rig.world.env, other);
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_false(folder_has(path));
    assert_true(folder_has(other));
}

TEST_WITH(a_failed_report_is_dropped_if_the_volume_is_bound_again, setup, teardown)
{
    rig.propose_refusal = ERR_FORBIDDEN;
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_int_equal(env_path_remove(rig.world.env, path), ERR_OK);
    rig.propose_refusal = ERR_OK;
    set_status("{\"status\":{\"phase\":\"Bound\"}}");
    api_rig_run_for(&rig, ROUND_MS);
    set_status("{\"status\":{\"phase\":\"Released\"}}");
    api_rig_run_for(&rig, ROUND_MS);
    assert_false(has_reason("FolderRemoved"));
}

TEST_WITH(a_failed_report_is_dropped_if_the_volume_is_deleted, setup, teardown)
{
    AUTO(api_answer_deinit) struct api_answer patched = {0};
    AUTO(api_answer_deinit) struct api_answer deleted = {0};

    rig.propose_refusal = ERR_FORBIDDEN;
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_int_equal(env_path_remove(rig.world.env, path), ERR_OK);
    rig.propose_refusal = ERR_OK;
    api_rig_request(&rig, "DELETE", VOLUMES "/v", "", bytes_of(NULL, 0), &deleted);
    api_rig_request(&rig, "PATCH", VOLUMES "/v", "Content-Type: " API_CLIENT_MERGE_PATCH "\r\n",
        bytes_of_string("{\"metadata\":{\"finalizers\":null}}"), &patched);
    api_rig_run_for(&rig, ROUND_MS);
    create_released_volume();
    api_rig_run_for(&rig, ROUND_MS);
    assert_false(has_reason("FolderRemoved"));
}

TEST_WITH(a_round_ends_although_its_report_cannot_be_sent, setup, teardown)
{
    const char *address = front_address(rig.front);
    const struct api_client_options options = {.env = rig.world.env,
        .agent = "test",
        .addresses = &address,
        .addresses_count = 1,
        .is_read_only = true};

    reclaim_destroy(&reclaim);
    api_client_destroy(&client);
    assert_int_equal(api_client_create(&options, &client), ERR_OK);
    assert_int_equal(reclaim_create(options.env, client, dir, &reclaim), ERR_OK);
    api_rig_run_for(&rig, ROUND_MS * 3 / 2);
    assert_false(folder_has(path));
    assert_true(reclaim_is_idle(reclaim));
}

/* -- A fake directory listing ------------------------------------------------------------------ */

static struct {
    const char *prefix; /* Of the names before "v". */
    unsigned others, listings, syncs;
    enum err sync_result;
} disk;

static enum err list_dir(
    struct env *env, const char *directory, void (*on_name)(void *, const char *), void *data)
{
    (void)env;
    (void)directory;
    disk.listings++;
    for (unsigned i = 0; i < disk.others; i++) {
        char name[512];

        (void)snprintf(name, sizeof name, "%s%04u", disk.prefix, i);
        on_name(data, name);
    }
    on_name(data, "v");
    return ERR_OK;
}

static enum err sync_dir(struct env *env, const char *directory)
{
    (void)env;
    assert_string_equal(directory, parent);
    disk.syncs++;
    return disk.sync_result;
}

static int setup_listing(void **cmocka_state)
{
    static struct env_ops ops;

    (void)setup(cmocka_state);
    memset(&disk, 0, sizeof disk);
    ops = *rig.world.env->ops;
    ops.dir_list = list_dir;
    ops.dir_sync = sync_dir;
    rig.world.env->ops = &ops;
    return 0;
}

/* Further requests to start have no effect on a round in progress. */
static void run_round(void)
{
    const unsigned listings = disk.listings;

    reclaim_start_round(reclaim);
    while (disk.listings == listings) {
        assert_true(env_sim_step(rig.sim));
    }
    assert_false(reclaim_is_idle(reclaim));
    reclaim_start_round(reclaim);
    while (!reclaim_is_idle(reclaim)) {
        assert_true(env_sim_step(rig.sim));
    }
    assert_int_equal(disk.listings, listings + 1);
}

TEST_WITH(a_removal_is_flushed_or_else_a_warning_is_logged, setup_listing, teardown)
{
    AUTO(trace_record_stop) struct buffer lines = {0};

    trace_record_start(&lines);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(symlink(dir, path), 0);
    run_round();
    assert_int_equal(disk.syncs, 0);
    assert_int_equal(unlink(path), 0);
    run_round();
    assert_int_equal(trace_record_count(&lines, "cannot flush"), 0);
    disk.sync_result = ERR_IO;
    run_round();
    assert_int_equal(trace_record_count(&lines, "cannot flush"), 1);
}

TEST_WITH(a_round_continues_where_a_full_one_ended, setup_listing, teardown)
{
    disk.prefix = "a";
    disk.others = RECLAIM_DIRECTORIES_MAX;
    run_round();
    assert_true(folder_has(path));
    run_round();
    assert_false(folder_has(path));
}

TEST_WITH(names_that_no_volume_can_have_do_not_fill_a_round, setup_listing, teardown)
{
    static char too_long[251];

    disk.others = RECLAIM_DIRECTORIES_MAX;
    disk.prefix = ".";
    run_round();
    assert_int_equal(mkdir(path, 0700), 0);
    disk.prefix = memset(too_long, 'a', sizeof too_long - 1);
    run_round();
    assert_false(folder_has(path));
}
