/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/incidents.h"

#include "state/mirror.h"
#include "unit/history/gap_rig.h"
#include "unit/history/incidents/workload_rig.h"

TEST_WITH(a_bad_image_is_blamed_and_not_a_later_change, setup, teardown)
{
    const struct doc *item;
    uint64_t change, start, end;

    start_web();
    change = put_deployment(2, "v2");
    (void)put_settings("slow");
    start = put_pod("new", "v2", PULLING);
    (void)put_pod("newer", "v2", PULLING);
    (void)put("", "pods", "new", NULL);
    end = put("", "pods", "newer", NULL);
    item = only_item(ask(""));
    assert_int_equal(blamed(item), change);
    assert_int_equal(tree_int(tree_at(item, "start"), "revision"), start);
    assert_int_equal(tree_int(tree_at(item, "end"), "revision"), end);
    yaml_doc_assert(tree_at(item, "cause.field"), "spec.template.spec.containers[main].image");
    yaml_doc_assert(tree_at(item, "cause.evidence"), "compared");
    yaml_doc_assert(tree_at(item, "cause.undo.command"), "reckon revert 5 deployment/web -n shop");
}

TEST_WITH(an_edit_that_leaves_the_image_alone_does_not_stop_its_pull, setup, teardown)
{
    start_web();
    (void)put_deployment(2, "v1', workingDir: '/srv");
    (void)put_pod("new", "v2", PULLING);
    assert_int_equal(blamed(only_item(ask(""))), 0);
}

TEST_WITH(a_policy_that_needs_the_registry_is_the_cause, setup, teardown)
{
    uint64_t change;

    start_web();
    change = put_deployment(2, "v1', imagePullPolicy: 'Always");
    (void)put_pod("new", "v2", PULLING);
    assert_int_equal(blamed(only_item(ask(""))), change);
}

TEST_WITH(a_mirror_may_import_a_pod_before_what_it_was_made_from, setup, teardown)
{
    const struct bytes method = past.method;
    uint64_t change;

    past.method = bytes_of_string(MIRROR_BY_INITIAL);
    (void)put_ready_pod("old", "v1");
    (void)put_deployment(1, "v1");
    past.time_ms += MINUTE_MS;
    (void)put_settings("fast");
    past.method = method;
    change = put_deployment(2, "v2");
    (void)put_pod("new", "v2", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), change);
}

TEST_WITH(an_edit_is_only_listed_if_no_earlier_pod_has_worked, setup, teardown)
{
    const struct doc *item;
    uint64_t change;

    (void)put_deployment(1, "v1");
    change = put_deployment(2, "v2");
    (void)put_pod("new", "v2", CRASHING(1));
    item = only_item(ask(""));
    assert_int_equal(blamed(item), 0);
    assert_int_equal(tree_int(tree_at(item, "recentChanges.0.who"), "revision"), change);
}

TEST_WITH(the_creation_of_a_workload_that_never_worked_is_the_cause, setup, teardown)
{
    uint64_t creation;

    (void)put_settings("fast");
    creation = put_deployment(1, "v1");
    (void)put_pod("first", "v1", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), creation);
}

TEST_WITH(it_is_not_if_a_setting_was_edited_before_the_failure, setup, teardown)
{
    (void)put_settings("fast");
    (void)put_deployment(1, "v1");
    (void)put_settings("slow");
    (void)put_pod("second", "v1", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), 0);
}

TEST_WITH(a_pod_that_had_just_started_at_the_failure_can_prove_that_it_works, setup, teardown)
{
    uint64_t change;

    start_web();
    step_ms = 1;
    change = put_deployment(2, "v2");
    (void)put_pod("new", "v2", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), change);
}

TEST_WITH(a_value_that_a_pod_has_started_with_is_not_blamed, setup, teardown)
{
    start_web();
    (void)put_settings("slow");
    (void)put_ready_pod("second", "v1");
    (void)put_pod("third", "v1", CRASHING(1));
    yaml_doc_assert(tree_at(only_item(ask("")), "explanation"), "cause unknown");
}

TEST_WITH(a_container_that_fails_as_it_did_before_its_restart_has_no_cause, setup, teardown)
{
    const struct doc *item;

    start_web();
    (void)put_settings("slow");
    (void)put_pod(
        "old", "v1", "{containerStatuses: [{name: main, state: {terminated: {exitCode: 1}}}]}");
    (void)put_pod("old", "v1", CRASHING(1));
    item = only_item(ask(""));
    assert_int_equal(blamed(item), 0);
    assert_true(tree_is_true(tree_at(item, "recentChanges.0"), "onPath"));
}

/* Without a readiness probe, the pod is ready in each of its runs. A query is a minute later. */
TEST_WITH(a_crash_loop_has_not_ended_before_the_next_crash_is_due, setup, teardown)
{
#define RUNNING_AGAIN(restarts, finished)                                                          \
    "{conditions: [{type: Ready, status: 'True'}], containerStatuses: [{name: main, "              \
    "restartCount: " #restarts                                                                     \
    ", state: {running: {}}, lastState: {terminated: {exitCode: 1, startedAt: "                    \
    "'2027-01-01T00:00:00Z', finishedAt: '2027-01-01T" finished "Z'}}}]}"
    static const struct {
        const char *status;
        bool has_ended;
    } cases[] = {{RUNNING_AGAIN(2, "00:00:55"), false}, {RUNNING_AGAIN(2, "00:00:45"), true},
        {RUNNING_AGAIN(2, "01:00:00"), true}, {RUNNING_AGAIN(1, "00:00:55"), true}};

    start_web();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        (void)put_pod("old", "v1", CRASHING(1));
        (void)put_pod("old", "v1", cases[i].status);
        assert_int_equal(tree_at(only_item(ask("")), "end") != NULL, cases[i].has_ended);
    }
}

TEST_WITH(a_container_that_fails_in_a_new_way_after_a_restart_has_a_cause, setup, teardown)
{
    uint64_t change;

    start_web();
    (void)put_ready_pod("second", "v1");
    change = put_settings("slow");
    (void)put_pod(
        "old", "v1", "{containerStatuses: [{name: main, state: {terminated: {exitCode: 143}}}]}");
    (void)put_pod("old", "v1", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), change);
}

TEST_WITH(a_late_report_of_readiness_proves_nothing, setup, teardown)
{
    char time[TIMESTAMP_SIZE + 1], status[256];
    uint64_t change;

    start_web();
    change = put_settings("slow");
    (void)put_ready_pod("new", "v1");
    timestamp_write(past.time_ms, time);
    (void)snprintf(status, sizeof status,
        "{containerStatuses: [{name: main, state: {terminated: {exitCode: 1, startedAt: '%s', "
        "finishedAt: '%s'}}}]}",
        time, time);
    (void)put_pod("new", "v1", status);
    (void)put_pod("new", "v1", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), change);
}

TEST_WITH(a_value_that_was_changed_back_is_not_blamed, setup, teardown)
{
    start_web();
    (void)put_settings("slow");
    (void)put_settings("fast");
    (void)put_pod("new", "v1", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), 0);
}

TEST_WITH(a_recreated_object_is_restored_to_the_deleted_one, setup, teardown)
{
    start_web();
    assert_int_equal(put("", "configmaps", "settings", NULL), 5);
    (void)put_settings("slow");
    (void)put_pod("new", "v1", CRASHING(1));
    assert_int_equal(blamed(only_item(ask(""))), 6);
}

TEST_WITH(two_differences_are_only_listed, setup, teardown)
{
    const struct doc *item;
    uint64_t first, second;

    start_web();
    first = put_settings("slow");
    second = put_deployment(2, "v2");
    (void)put_pod("new", "v2", CRASHING(1));
    item = only_item(ask(""));
    assert_int_equal(blamed(item), 0);
    assert_int_equal(tree_int(tree_at(item, "recentChanges.0.who"), "revision"), second);
    assert_int_equal(tree_int(tree_at(item, "recentChanges.1.who"), "revision"), first);
}

TEST_WITH(an_eviction_is_listed_for_the_wait_for_the_next_pod, setup, teardown)
{
    static const char format[] = "{metadata: {generation: 1}, status: {conditions: [{type: "
                                 "Available, status: '%s', reason: MinimumReplicas%s}]}}";
    uint64_t eviction;

    start_web();
    eviction = put("", "pods", "old", NULL);
    past.time_ms -= MINUTE_MS;
    (void)put("apps", "deployments", "web", yaml_doc(format, "False", "Unavailable"));
    assert_int_equal(blamed(only_item(ask(""))), 0);
    (void)put("apps", "deployments", "web", yaml_doc(format, "True", "Available"));
    assert_int_equal(
        tree_int(tree_at(only_item(ask("")), "recentChanges.1.who"), "revision"), eviction);
}

TEST_WITH(an_incident_keeps_its_start_and_cause_before_the_period, setup, teardown)
{
    const struct doc *item;
    uint64_t change, start;

    start_web();
    change = put_settings("slow");
    start = put_pod("new", "v1", CRASHING(1));
    (void)put("", "pods", "old", NULL);
    past.time_ms += (uint64_t)3000 * MINUTE_MS;
    (void)put_settings("slower");
    item = only_item(ask("-1h"));
    assert_int_equal(blamed(item), change);
    assert_int_equal(tree_int(tree_at(item, "start"), "revision"), start);
    assert_null(tree_at(item, "end"));

    (void)put("", "pods", "new", NULL);
    assert_non_null(tree_at(only_item(ask("-1h")), "end"));
    past.time_ms += (uint64_t)3000 * MINUTE_MS;
    assert_int_equal(tree_count(tree_at(ask("-1h"), "items")), 0);
}

TEST_WITH(an_incident_that_is_older_than_the_log_says_so, setup, teardown)
{
    start_web();
    (void)put_deployment(2, "v2");
    (void)put_pod("new", "v2", PULLING);
    history_rig_fill(&past, 2 * (uint64_t)LOG_INDEX_BLOCK);
    history_rig_snapshot(&past);
    history_rig_image(&past);
    history_rig_trim(&past, past.index_next - 1);
    (void)put_settings("slow");
    yaml_doc_assert(tree_at(only_item(ask("")), "explanation"),
        "'cause unknown: it began before the retained history'");
}

TEST_WITH(the_log_index_does_not_change_the_answer, setup, teardown)
{
    struct doc scanned;

    start_web();
    for (int i = 0; i < 3; i++) {
        const char *image = i % 2 == 0 ? "v2" : "v3";

        (void)put_deployment(2 + i, image);
        (void)put_pod("new", image, PULLING);
        history_rig_fill(&past, (uint64_t)(i + 1) * LOG_INDEX_ENTRIES * 3 / 4);
        (void)put("", "pods", "new", NULL);
    }
    past.log.effects = &past.effects;
    scanned = *ask("");
    assert_int_equal(tree_count(tree_at(&scanned, "items")), 3);
    assert_int_equal(history_rig_log_index(&past), 2);
    assert_true(doc_is_equal(&scanned, ask("")));
}

TEST_WITH(the_limit_never_hides_an_ongoing_incident, setup, teardown)
{
    const struct doc *answer;

    start_web();
    (void)put_pod("first", "v2", PULLING);
    for (int i = 0; i < 2; i++) {
        (void)put_pod("next", "v3", CRASHING(1));
        (void)put("", "pods", "next", NULL);
    }
    answer = ask_as(
        &(struct history_query){.log = &past.log}, (struct query_question){.request.limit = 1});
    assert_int_equal(tree_count(tree_at(answer, "items")), 2);
    assert_true(text_is(tree_text(&tree_at(answer, "items")->elements[0], "pod"), "first"));
    assert_true(tree_is_true(answer, "more"));
}

static bool hides_resource(void *data, const struct past_change *change)
{
    return memmem(change->key.base, change->key.size, data, strlen(data)) == NULL;
}

TEST_WITH(nothing_is_named_that_the_user_may_not_read, setup, teardown)
{
    struct history_query query = {
        .log = &past.log, .is_allowed = hides_resource, .data = (char[]){"configmaps"}};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};
    const struct doc *item;

    start_web();
    (void)put_settings("slow");
    (void)put_pod("new", "v1", CRASHING(1));
    item = only_item(ask_as(&query, (struct query_question){0}));
    assert_true(tree_is_true(item, "hidden"));
    assert_int_equal(doc_json_encode(item, DOC_JSON_COMPACT, &text), ERR_OK);
    assert_null(memmem(text.base, text.size, "settings", strlen("settings")));
    assert_null(memmem(text.base, text.size, "slow", strlen("slow")));

    query.data = (char[]){"pods"};
    assert_int_equal(tree_count(tree_at(ask_as(&query, (struct query_question){0}), "items")), 0);
    query.data = (char[]){"deployments"};
    assert_int_equal(tree_count(tree_at(ask_as(&query, (struct query_question){0}), "items")), 0);
}

TEST_WITH(the_change_that_closes_the_last_node_is_reverted, setup, teardown)
{
    static const char *const cases[] = {"spec: {unschedulable: true}",
        "spec: {taints: [{key: a, effect: NoExecute}]}", "metadata: {labels: {disk: hdd}}"};

    (void)put("apps", "deployments", "web",
        yaml_doc(
            "spec: {replicas: 1, template: {spec: " SPEC ", nodeSelector: {disk: ssd}}}}", "v1"));
    (void)put_ready_pod("old", "v1");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *labels = i < 2 ? "metadata: {labels: {disk: ssd}}" : "";
        char command[64];
        uint64_t change;

        (void)put("", "nodes", "n1", yaml_doc("metadata: {labels: {disk: ssd}}"));
        change = put("", "nodes", "n1", yaml_doc("%s\n%s", labels, cases[i]));
        (void)put("", "pods", "new",
            yaml_doc(POD "status: {conditions: [{type: PodScheduled, status: 'False', reason: "
                         "Unschedulable}]}",
                "v1", "v1", "v1", "''"));
        (void)put("", "pods", "new", NULL);
        (void)snprintf(command, sizeof command, "reckon revert %d node/n1", (int)change);
        yaml_doc_assert(tree_at(ask(""), "items.0.cause.undo.command"), command);
    }
}

TEST_WITH(an_incident_from_a_gap_with_the_end_of_a_log_index_is_found, setup, teardown)
{
    char from[24];

    start_web();
    history_rig_fill(&past, LOG_INDEX_ENTRIES - 2);
    begin_gap(&past);
    history_rig_fill(&past, LOG_INDEX_ENTRIES + 2);
    (void)put_deployment(2, "v2");
    (void)put_pod("new", "v2", PULLING);
    end_gap(&past);
    (void)snprintf(from, sizeof from, "%d", (int)put("", "configmaps", "a", yaml_doc("{}")));
    (void)put("", "configmaps", "b", yaml_doc("{}"));
    (void)only_item(ask(from));
    read_as_copy(&past);
    (void)only_item(ask(from));
}

TEST_WITH(the_first_change_after_a_gap_can_be_the_cause, setup, teardown)
{
    uint64_t cause;

    (void)put_settings("slow");
    begin_gap(&past);
    start_web();
    end_gap(&past);
    cause = put_deployment(2, "v2");
    (void)put_pod("new", "v2", PULLING);
    read_as_copy(&past);
    assert_int_equal(blamed(only_item(ask(""))), cause);
}
