/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/volumes/volumes_host_impl.h"
#include "base/text.h"
#include "support/posix_world.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

enum { CALLS_MAX = 2 * VOLUMES_LANES_MAX };

/* Tests the CSI worker pool alone. No job completes until the loop runs, as if all drivers hung. */
struct rig {
    struct posix_world world;
    struct volumes_host host;
    struct volumes_call calls[CALLS_MAX];
    struct csi_kept volumes[CALLS_MAX];
    size_t count;
    char names[CALLS_MAX][8];
    struct arena arena;
};

static int set_up(void **cmocka_state)
{
    struct rig *rig = calloc(1, sizeof *rig);

    assert_non_null(rig);
    posix_world_init(&rig->world);
    arena_init(&rig->arena, 1 << 20);
    rig->host.env = rig->world.env;
    list_init(&rig->host.calls);
    list_init(&rig->host.driven);
    *cmocka_state = rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    volumes_host_end_lanes(&rig->host);
    volumes_host_forget_driven(&rig->host, NULL);
    for (size_t i = 0; i < rig->count; i++) {
        arena_deinit(&rig->calls[i].arena);
    }
    posix_world_deinit(&rig->world);
    arena_deinit(&rig->arena);
    free(rig);
    return 0;
}

static int done;

static void do_nothing(struct env_job *job)
{
    (void)job;
}

static void on_done(struct env_job *job)
{
    (void)job;
    done++;
}

static struct volumes_call *add_call(struct rig *rig)
{
    struct volumes_call *call = &rig->calls[rig->count++];

    call->host = &rig->host;
    call->job = (struct env_job){.run = do_nothing, .on_done = on_done};
    arena_init(&call->arena, 1 << 20);
    list_push_back(&rig->host.calls, &call->link);
    return call;
}

/* Submit a volume of the driver and return its worker. A NULL `name` means a unique volume. */
static const struct volumes_lane *mount_one(struct rig *rig, const char *driver, const char *name)
{
    struct volumes_call *call = add_call(rig);
    char *own = rig->names[rig->count - 1];

    (void)snprintf(own, sizeof rig->names[0], "v%zu", rig->count);
    volumes_host_add(call, &(struct csi_kept){.driver = driver, .name = name == NULL ? own : name});
    assert_true(volumes_host_go_on(call));
    return call->lane;
}

TEST_WITH(a_volume_has_one_worker_at_a_time, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const struct volumes_lane *first = mount_one(rig, "d", "same");

    assert_ptr_not_equal(mount_one(rig, "d", NULL), first);
    assert_ptr_equal(mount_one(rig, "d", "same"), first);
    assert_int_equal(first->jobs_count, 2);
    assert_int_equal(rig->host.lanes_count, 2);
    /* A finished call frees its worker. */
    done = 0;
    posix_world_run_until(&rig->world, &done, 3);
    for (size_t i = 0; i < 3; i++) {
        assert_false(volumes_host_go_on(&rig->calls[i]));
        assert_int_equal(rig->calls[i].error.code, ERR_OK);
    }
    assert_int_equal(first->jobs_count, 0);
    assert_ptr_equal(mount_one(rig, "other", NULL), first);
    assert_int_equal(rig->host.lanes_count, 2);
}

TEST_WITH(a_driver_that_hangs_leaves_workers_to_others, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    for (size_t i = 0; i < 2 * VOLUMES_LANES_OF_DRIVER_MAX + 2; i++) {
        (void)mount_one(rig, "hung", NULL);
    }
    assert_int_equal(rig->host.lanes_count, VOLUMES_LANES_OF_DRIVER_MAX);
    for (size_t i = 0; i < VOLUMES_LANES_OF_DRIVER_MAX; i++) {
        assert_in_range(rig->host.lanes[i].jobs_count, 2, 3);
    }
    for (size_t i = VOLUMES_LANES_OF_DRIVER_MAX; i < VOLUMES_LANES_MAX; i++) {
        static char drivers[VOLUMES_LANES_MAX][16];

        snprintf(drivers[i], sizeof drivers[i], "well-%zu", i);
        assert_int_equal(mount_one(rig, drivers[i], NULL)->jobs_count, 1);
    }
    assert_int_equal(rig->host.lanes_count, VOLUMES_LANES_MAX);
    /* When all workers are busy, a third driver queues on the least loaded one. */
    assert_int_equal(mount_one(rig, "third", NULL)->jobs_count, 2);
}

TEST_WITH(volumes_of_a_call_come_one_after_the_other, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct volumes_call *call = add_call(rig);
    static char names[CSI_VOLUMES_MAX + 1][8];

    volumes_host_add(call, &(struct csi_kept){.driver = "d", .name = "a"});
    volumes_host_add(call, &(struct csi_kept){.driver = "d", .name = "b"});
    volumes_host_add(call, &(struct csi_kept){.driver = "d", .name = "a"}); /* A duplicate. */
    assert_true(volumes_host_go_on(call));
    assert_string_equal(call->volume->name, "a");
    done = 0;
    posix_world_run_until(&rig->world, &done, 1);
    assert_true(volumes_host_go_on(call));
    assert_string_equal(call->volume->name, "b");
    posix_world_run_until(&rig->world, &done, 2);
    assert_false(volumes_host_go_on(call));
    assert_int_equal(call->error.code, ERR_OK);
    /* No further work starts for a pod that is being removed. */
    call = add_call(rig);
    volumes_host_add(call, &(struct csi_kept){.driver = "d", .name = "a"});
    call->is_late = true;
    assert_false(volumes_host_go_on(call));
    assert_int_equal(call->error.code, ERR_CANCELED);
    /* Too many volumes are an error; none is dropped silently. */
    call = add_call(rig);
    for (size_t i = 0; i <= CSI_VOLUMES_MAX; i++) {
        assert_int_equal(call->error.code, ERR_OK);
        (void)snprintf(names[i], sizeof names[i], "v%zu", i);
        volumes_host_add(call, &(struct csi_kept){.driver = "d", .name = names[i]});
    }
    assert_int_equal(call->error.code, ERR_TOO_MANY);
    assert_false(volumes_host_go_on(call));
}

/* A call that has mounted a volume of a driver in the pod. */
static struct volumes_call *mounted(struct rig *rig, const char *pod_uid, const char *size)
{
    struct volumes_call *call = add_call(rig);
    struct doc *volume = arena_alloc(&rig->arena, sizeof *volume);
    struct volume_part *part = arena_alloc(&rig->arena, sizeof *part);
    char json[128];

    (void)snprintf(json, sizeof json,
        "{\"spec\":{\"capacity\":{\"storage\":\"%s\"},\"csi\":{\"driver\":\"d\"}}}", size);
    *volume = wire_vector_json(json, &rig->arena);
    *part = (struct volume_part){.answer = volume};
    assert_int_equal(csi_plan_make(volume, &rig->arena, &part->csi), ERR_OK);
    call->pod_uid = pod_uid;
    call->plans = arena_alloc(&rig->arena, sizeof *call->plans);
    *call->plans =
        (struct volume_plan){.name = "v", .type = VOLUME_CLAIM, .parts = part, .parts_count = 1};
    call->plans_count = 1;
    return call;
}

TEST_WITH(a_csi_mount_is_tracked_for_refresh_while_its_pod_runs, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    struct volumes_call *call = mounted(rig, "one", "1Gi");

    volumes_host_keep_driven(call);
    assert_true(call->refresh_at_ms > env_wall_ms(rig->world.env));
    assert_string_equal(volumes_host_find_driven(&rig->host, "one", "v")->size, "1Gi");
    volumes_host_keep_driven(mounted(rig, "two", "1Gi"));
    volumes_host_keep_driven(mounted(rig, "one", "2Gi"));
    assert_string_equal(volumes_host_find_driven(&rig->host, "one", "v")->size, "2Gi");
    assert_string_equal(volumes_host_find_driven(&rig->host, "two", "v")->size, "1Gi");
    assert_null(volumes_host_find_driven(&rig->host, "one", "w"));
    volumes_host_forget_driven(&rig->host, "one");
    assert_null(volumes_host_find_driven(&rig->host, "one", "v"));
    assert_non_null(volumes_host_find_driven(&rig->host, "two", "v"));
}
