/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/shutdown/node_shutdown.h"

#include <stdio.h>

#include "base/text.h"
#include "support/posix_world.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

enum { PODS_MAX = 3 };

/* These stand in for the real workers, which tests/e2e/host/packaged_test.py uses. */
struct pod_worker {
    struct doc doc;
    struct pod_spec spec;
    struct pod_life life;
    struct pod_life_container container;
    uint64_t grace_ms;
    int told, caught_up;
};

static struct {
    struct posix_world world;
    struct arena arena;
    struct pod_worker pods[PODS_MAX];
    uint32_t count;
    struct node_shutdown *shutdown;
    bool is_node_reporting;
    int done;
} rig;

const struct pod_spec *pod_worker_spec(const struct pod_worker *worker)
{
    return &worker->spec;
}

const struct pod_life *pod_worker_life(const struct pod_worker *worker)
{
    return &worker->life;
}

bool pod_worker_is_reporting(const struct pod_worker *worker)
{
    (void)worker;
    return false;
}

void pod_worker_shut_down(struct pod_worker *worker, uint64_t grace_ms)
{
    worker->life.is_shutting_down = true;
    worker->grace_ms = grace_ms;
    worker->told++;
}

static struct pod_worker *next_pod(void *data, uint32_t *cursor)
{
    (void)data;
    return *cursor < rig.count ? &rig.pods[(*cursor)++] : NULL;
}

static void on_pod_stopping(void *data, struct pod_worker *worker)
{
    (void)data;
    worker->caught_up++;
}

static bool is_node_reporting(void *data)
{
    (void)data;
    return rig.is_node_reporting;
}

static void on_done(void *data)
{
    (void)data;
    rig.done++;
}

static struct pod_worker *add_pod(int priority, int grace_s)
{
    struct pod_worker *pod = &rig.pods[rig.count++];
    char text[256];

    snprintf(text, sizeof text,
        "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\"},"
        "\"spec\":{\"priority\":%d,"
        "\"terminationGracePeriodSeconds\":%d,\"containers\":[{\"name\":\"c\"}]}}",
        priority, grace_s);
    pod->doc = wire_vector_json(text, &rig.arena);
    assert_int_equal(pod_spec_read(&pod->doc, &pod->spec), ERR_OK);
    pod->container.stage = CONTAINER_RUNNING;
    pod->life = (struct pod_life){.stage = POD_RUNNING, .containers = &pod->container};
    return pod;
}

static int setup(void **cmocka_state)
{
    struct node_shutdown_options options = {.on_pod_wanted = next_pod,
        .on_pod_stopping = on_pod_stopping,
        .is_node_reporting = is_node_reporting,
        .expects_deletions = true,
        .on_done = on_done};

    (void)cmocka_state;
    memset(&rig, 0, sizeof rig);
    posix_world_init(&rig.world);
    arena_init(&rig.arena, 1 << 20);
    options.env = rig.world.env;
    return node_shutdown_create(&options, &rig.shutdown) == ERR_OK ? 0 : 1;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    node_shutdown_destroy(&rig.shutdown);
    posix_world_deinit(&rig.world);
    arena_deinit(&rig.arena);
    return 0;
}

TEST_WITH(a_higher_priority_waits_for_all_pods_of_a_lower_one, setup, teardown)
{
    struct pod_worker *high = add_pod(5, 30);
    struct pod_worker *first = add_pod(-1, 7);
    struct pod_worker *second = add_pod(-1, 30);

    posix_world_run_until(&rig.world, &first->told, 1);
    assert_int_equal(first->grace_ms, 7000);
    assert_int_equal(second->told, 1);
    first->container.stage = CONTAINER_EXITED;
    posix_world_run_for(&rig.world, 150);
    assert_int_equal(high->told, 0);
    second->container.stage = CONTAINER_EXITED;
    posix_world_run_until(&rig.world, &high->told, 1);
    assert_int_equal(rig.done, 0);
    high->container.stage = CONTAINER_EXITED;
    posix_world_run_until(&rig.world, &rig.done, 1);
}

TEST_WITH(a_driver_waits_for_the_deletion_of_a_pod_with_a_claim, setup, teardown)
{
    struct pod_worker *low = add_pod(0, 30);
    struct pod_worker *driver = add_pod(1, 30);

    low->doc = wire_vector_json(
        "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\",\"ownerReferences\":[{}]},"
        "\"spec\":{\"containers\":[{\"name\":\"c\"}],"
        "\"volumes\":[{\"persistentVolumeClaim\":{\"claimName\":\"c\"}}]}}",
        &rig.arena);
    assert_int_equal(pod_spec_read(&low->doc, &low->spec), ERR_OK);
    posix_world_run_until(&rig.world, &low->told, 1);
    low->container.stage = CONTAINER_EXITED;
    posix_world_run_for(&rig.world, 150);
    assert_int_equal(driver->told, 0);
    low->spec.is_deleted = true;
    posix_world_run_until(&rig.world, &driver->told, 1);
}

TEST_WITH(a_long_grace_period_leaves_time_for_higher_priorities, setup, teardown)
{
    struct pod_worker *low = add_pod(0, 86400);

    add_pod(1, 30);
    posix_world_run_until(&rig.world, &low->told, 1);
    assert_in_range(low->grace_ms, NODE_SHUTDOWN_MAX_MS / 4, NODE_SHUTDOWN_MAX_MS / 2);
}

TEST_WITH(a_deletion_waits_for_the_turn_of_its_pod, setup, teardown)
{
    const struct doc deleted = wire_vector_json(
        "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}", &rig.arena);
    struct pod_worker *low = add_pod(0, 30);
    struct pod_worker *high = add_pod(1, 30);

    posix_world_run_until(&rig.world, &low->caught_up, 1);
    assert_false(node_shutdown_defers(low, &deleted));
    assert_false(node_shutdown_defers(high, &high->doc));
    assert_true(node_shutdown_defers(high, &deleted));
    assert_int_equal(high->caught_up, 0);
    high->spec.restart = POD_RESTART_NEVER;
    assert_false(node_shutdown_defers(high, &deleted));
    low->container.stage = CONTAINER_EXITED;
    posix_world_run_until(&rig.world, &high->caught_up, 1);
}

static int told_by(struct pod_worker *pod, const char *metadata, const char *reason)
{
    const struct bytes text = text_format(&rig.arena,
        "{\"metadata\":{%s},\"status\":{\"conditions\":[{\"type\":\"DisruptionTarget\",\"reason\":"
        "\"%s\"}]}}",
        metadata, reason);
    const struct doc doc = wire_vector_json((const char *)text.base, &rig.arena);

    node_shutdown_prepare_update(rig.shutdown, pod, &doc);
    return pod->told;
}

TEST_WITH(a_job_is_stopped_before_the_shutdown_deletes_its_pod, setup, teardown)
{
    static const char deleted[] = "\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"";
    struct pod_worker *pod = add_pod(1, 7);

    assert_int_equal(told_by(pod, deleted, "DeletionByNodeShutdown"), 0);
    pod->spec.restart = POD_RESTART_NEVER;
    assert_int_equal(told_by(pod, "", "DeletionByNodeShutdown"), 0);
    assert_int_equal(told_by(pod, deleted, "EvictionByEvictionAPI"), 0);
    assert_int_equal(told_by(pod, deleted, "DeletionByNodeShutdown"), 1);
    assert_int_equal(pod->grace_ms, 7000);
    assert_int_equal(told_by(pod, deleted, "DeletionByNodeShutdown"), 1);
}
