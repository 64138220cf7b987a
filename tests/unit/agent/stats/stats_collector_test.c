/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stats/stats_collector.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "support/repeated.h"
#include "support/stats_rig.h"
#include "unit/unit.h"

#define METRICS "/apis/metrics.k8s.io/v1beta1"

static struct stats_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    stats_rig_init(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    stats_rig_deinit(&rig);
    return 0;
}

/* The text at `at` of the answer to a GET. */
static void assert_answer(const char *path, const char *at, const char *expected)
{
    struct api_answer answer;

    api_rig_request(&rig.api, "GET", path, "", bytes_of(NULL, 0), &answer);
    if (!text_is(api_answer_text(&answer, at), expected)) {
        fail_msg("%s: %s is not %s: %.*s", path, at, expected, (int)answer.text.size,
            (const char *)answer.text.base);
    }
    api_answer_deinit(&answer);
}

TEST_WITH(pods_and_nodes_are_measured_and_shown, setup, teardown)
{
    runtime_paper_work(rig.paper, 250);
    runtime_paper_write(rig.paper, 3 << 20);
    stats_rig_make_pod(&rig, "p");
    stats_rig_make_pod(&rig, "q");
    api_rig_run_for(&rig.api, 3 * STATS_COLLECTOR_MS);
    assert_answer(METRICS "/nodes/n1", "usage.cpu", "250m");
    assert_answer(METRICS "/nodes/n1", "usage.memory", "3Mi");
    assert_answer(METRICS "/nodes", "items.0.metadata.name", "n1");
    assert_answer(METRICS "/namespaces/one/pods/p", "containers.1.name", "side");
    assert_answer(METRICS "/namespaces/one/pods/p", "containers.1.usage.cpu", "250m");
    assert_answer(METRICS "/namespaces/one/pods/p", "window", "10s");
    assert_answer(METRICS "/pods", "items.1.metadata.name", "q");
    assert_answer(METRICS "/pods?labelSelector=app%3Dq", "items.0.metadata.name", "q");
    assert_answer(METRICS "/namespaces/two/pods", "items.0.metadata.name", "");
}

TEST_WITH(measuring_writes_nothing_to_the_log, setup, teardown)
{
    unsigned writes, heartbeats;

    stats_rig_make_pod(&rig, "p");
    api_rig_run_for(&rig.api, 3 * STATS_COLLECTOR_MS);
    writes = rig.api.writes;
    heartbeats = rig.api.heartbeats;
    api_rig_run_for(&rig.api, 10 * STATS_COLLECTOR_MS);
    assert_int_equal(rig.api.writes, writes);
    assert_true(rig.api.heartbeats >= heartbeats + 10);
}

TEST_WITH(metrics_of_a_silent_node_are_omitted, setup, teardown)
{
    struct api_answer answer;

    stats_rig_make_pod(&rig, "p");
    api_rig_run_for(&rig.api, 3 * STATS_COLLECTOR_MS);
    assert_answer(METRICS "/pods", "items.0.metadata.name", "p");
    stats_rig_end_agent(&rig);
    api_rig_request(&rig.api, "PATCH", "/api/v1/nodes/n1/status",
        "Content-Type: application/strategic-merge-patch+json\r\n",
        bytes_of_string(
            "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"Unknown\"}]}}"),
        &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
    assert_answer(METRICS "/pods", "items.0.metadata.name", "");
    assert_answer(METRICS "/nodes", "items.0.metadata.name", "");
    assert_answer(METRICS "/nodes/n1", "message", "nodes.metrics.k8s.io \"n1\" not found");
}

TEST_WITH(a_pod_with_many_containers_does_not_hide_the_others, setup, teardown)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    const char *pod = repeated_text(&arena, "{'metadata':{'name':'a'},'spec':{'nodeName':'n1',"
                                            "'containers':[<65:{'name':'c#','image':'web'}>]}}");
    struct api_answer answer;

    api_rig_request(
        &rig.api, "POST", "/api/v1/namespaces/one/pods", "", bytes_of_string(pod), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
    stats_rig_make_pod(&rig, "p");
    api_rig_run_for(&rig.api, 3 * STATS_COLLECTOR_MS);
    assert_answer("/api/v1/namespaces/one/pods/a", "status.phase", "Running");
    assert_answer(METRICS "/namespaces/one/pods/p", "containers.1.name", "side");
}

TEST_WITH(a_pod_that_has_just_started_has_no_cpu_rate, setup, teardown)
{
    enum { STEP_MS = 2000 };

    api_rig_run_for(&rig.api, STATS_COLLECTOR_MS);
    for (int i = 0; i <= STATS_COLLECTOR_MS / STEP_MS; i++) {
        char name[16], path[128];

        snprintf(name, sizeof name, "p%d", i);
        snprintf(path, sizeof path, METRICS "/namespaces/one/pods/%s", name);
        stats_rig_make_pod(&rig, name);
        api_rig_run_for(&rig.api, STEP_MS);
        assert_answer(path, "reason", "NotFound");
    }
}
