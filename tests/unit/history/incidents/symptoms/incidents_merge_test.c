/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/incidents.h"

#include "unit/history/incidents/incidents_rig.h"

static void start(int pod)
{
    db.pod = pod;
    timestamp_write(past.time_ms + 1000, db.started);
    put_running_pod(&db, true);
}

static uint64_t evict(int pod)
{
    char now[TIMESTAMP_SIZE + 1];

    db.pod = pod;
    timestamp_write(past.time_ms, now);
    put_pod(&db, FORMAT("phase: Failed, reason: Evicted, message: the volume is too large, "
                        "containerStatuses: [{name: main, state: {terminated: {exitCode: 137, "
                        "startedAt: '%s', finishedAt: '%s'}}}]",
                     db.started, now));
    return past.revision_next - 1;
}

static uint32_t count_incidents(void)
{
    return tree_count(list_incidents("data", false));
}

TEST_WITH(pods_that_are_evicted_again_and_again_are_an_incident, setup, teardown)
{
    const uint64_t first = evict(1);
    const struct doc *item;
    uint64_t last = 0;

    for (int pod = 2; pod <= 3; pod++) {
        start(pod);
        assert_int_equal(count_incidents(), 0);
        last = evict(pod);
    }
    start(4);
    item = expect("data", 0);
    expect_text(item, "symptom", "Evicted");
    expect_text(item, "message", "the volume is too large");
    assert_int_equal(tree_int(tree_at(item, "start"), "revision"), first);
    for (db.pod = 1; db.pod <= 3; db.pod++) {
        put_pod(&db, NULL);
    }
    wait_s(600);
    (void)expect_ended("data", item, last);
}

TEST_WITH(evictions_after_an_early_edit_are_not_blamed_on_the_creation, setup, teardown)
{
    db = (struct app){"data", "logs", "args: [serve]", "", .generation = 1, .pod = 1};
    (void)put_deployment(&db,
        "conditions: [{type: Available, status: 'False', reason: MinimumReplicasUnavailable}]");
    put_pod(&db, "phase: Pending");
    wait_s(4);
    start(1);
    report_readiness(&db, true);
    (void)deploy(&db, "args: [debug]");
    put_pod(&db, NULL);
    for (int pod = 2; pod <= 4; pod++) {
        start(pod);
        wait_s(10);
        (void)evict(pod);
    }
    assert_null(tree_at(list_incidents("data", false), "0.cause"));
    expect_text(list_incidents("data", false), "0.symptom", "Evicted");
}

TEST_WITH(several_pods_that_are_evicted_once_are_no_incident, setup, teardown)
{
    for (int pod = 2; pod <= 5; pod++) {
        start(pod);
    }
    for (int pod = 1; pod <= 4; pod++) {
        (void)evict(pod);
    }
    assert_int_equal(count_incidents(), 0);
}

TEST_WITH(rare_evictions_are_no_incident, setup, teardown)
{
    for (int pod = 1; pod <= 3; pod++) {
        (void)evict(pod);
        start(pod + 1);
        wait_s(3700);
    }
    assert_int_equal(count_incidents(), 0);
}
