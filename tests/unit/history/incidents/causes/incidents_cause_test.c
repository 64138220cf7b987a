/* SPDX-License-Identifier: Apache-2.0 */
/* A change is named only with evidence, and only while it is in effect. An ID never changes. */
#include "history/incidents/incidents.h"

#include "unit/history/incidents/list_rig.h"

#define CRASHING                                                                                   \
    "phase: Running, containerStatuses: [{name: main, restartCount: 2, state: {waiting: {reason: " \
    "CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}}]"

/* Unlike ask(), this answers for the moment just after the last write. */
static const struct doc *only_incident(void)
{
    const struct doc *items = tree_at(ask((struct query_question){.verb = QUERY_INCIDENTS,
                                              .request.namespace = bytes_of_string("data"),
                                              .request.to = bytes_of_string("-149s")},
                                          false),
        "items");

    past.time_ms -= 150000;
    assert_int_equal(tree_count(items), 1);
    return &items->elements[0];
}

static const struct doc *report_web(void)
{
    return tree_at(ask((struct query_question){.verb = QUERY_INCIDENTS,
                           .request.type = bytes_of_string("service"),
                           .request.name = bytes_of_string("web"),
                           .request.namespace = bytes_of_string("shop"),
                           .request.failing_since = bytes_of_string("-150s")},
                       false),
        "items.0");
}

/* The old pod is deleted before the new one starts. */
static void evict_pod(struct app *app, bool is_ready)
{
    put_pod(app, NULL);
    app->pod++;
    timestamp_write(past.time_ms + 1000, app->started);
    set_ready(app, is_ready);
}

static uint64_t blamed(const struct doc *item)
{
    return (uint64_t)tree_int(tree_at(item, "cause.who"), "revision");
}

TEST_WITH(a_deletion_that_was_undone_explains_no_later_failure, setup, teardown)
{
    const uint64_t deletion = put(KIND_NAMESPACE, "", "data", NULL);
    uint64_t change;

    assert_int_equal(deletion + 1, put(KIND_NAMESPACE, "", "data", "{}"));
    (void)put(KIND_NAMESPACE, "", "data", "metadata: {deletionTimestamp: '2027-01-15T08:00:00Z'}");
    (void)put(KIND_NAMESPACE, "", "data", NULL);
    (void)put(KIND_NAMESPACE, "", "data", "{}");
    wait_s(60);
    assert_int_equal(blamed(report_web()), 0);
    change = put_service(&web, 81);
    assert_int_equal(blamed(report_web()), change);
}

TEST_WITH(a_setting_that_the_failing_container_has_not_loaded_is_only_listed, setup, teardown)
{
    const uint64_t change = put_settings(&db, "MODE: fsat");

    set_ready(&db, false);
    expect_text(expect_row(expect("data", 0), 0, change), "explanation", "unknown");
}

TEST_WITH(the_evidence_names_both_pods, setup, teardown)
{
    const uint64_t change = put_settings(&db, "MODE: fsat");
    const struct doc *item;

    replace_pod(&db, false);
    item = expect("data", change);
    expect_text(item, "cause.evidence", "compared");
    expect_text(item, "explanation", "pod/db-p2 fails with this change, pod/db-p1 worked without");
    expect_text(item, "confidence", "likely");
}

TEST_WITH(a_cause_is_withdrawn_if_pods_without_it_fail_too, setup, teardown)
{
    const uint64_t change = put_settings(&db, "MODE: fsat");
    const struct doc *before, *after;

    replace_pod(&db, false);
    before = expect("data", change);
    (void)put_settings(&db, "MODE: fast");
    wait_s(5);
    replace_pod(&db, false);
    after = expect("data", 0);
    assert_true(doc_is_equal(tree_at(before, "id"), tree_at(after, "id")));
}

TEST_WITH(a_later_edit_of_another_line_leaves_a_change_in_effect, setup, teardown)
{
    uint64_t change;

    (void)put_settings(&db, "FILE: \"a=1\\nb=1\\n\"");
    run(&db, db.container);
    change = put_settings(&db, "FILE: \"a=x\\nb=1\\n\"");
    replace_pod(&db, false);
    wait_s(60);
    (void)put_settings(&db, "FILE: \"a=x\\nb=2\\n\"");
    assert_null(strstr(json_of(expect("data", change)), "has been undone"));
    (void)put_settings(&db, "FILE: \"a=2\\nb=2\\n\"");
    yaml_doc_assert_text(json_of(ask((struct query_question){.verb = QUERY_INCIDENTS}, false)),
        "undone or overwritten");
}

TEST_WITH(an_incident_keeps_its_id_and_cause_until_the_workload_is_ready, setup, teardown)
{
    const uint64_t change = deploy(&db, "args: [typo]");
    const struct doc *first, *item;

    replace_pod(&db, false);
    put_pod(&db, CRASHING);
    first = only_incident();
    assert_int_equal(blamed(first), change);

    wait_s(60);
    put_pod(&db, NULL);
    db.generation++; /* A harmless edit. */
    db.container = "args: [typo], env: [{name: THEME, value: dark}]";
    set_ready(&db, false);
    wait_s(20);
    put_pod(&db, CRASHING);
    item = only_incident();
    assert_true(doc_is_equal(tree_at(first, "id"), tree_at(item, "id")));
    assert_int_equal(blamed(item), change);

    put_pod(&db, NULL);
    db.generation++; /* The rollback. */
    db.container = "args: [serve]";
    db.pod++;
    set_ready(&db, false);
    wait_s(10);
    assert_null(tree_at(only_incident(), "end"));
    set_ready(&db, true);
    item = only_incident();
    assert_int_equal(tree_int(tree_at(item, "end"), "revision"), past.revision_next - 1);
    assert_true(doc_is_equal(tree_at(first, "id"), tree_at(item, "id")));
    assert_int_equal(blamed(item), change);

    wait_s(600);
    run(&db, "args: [other]");
    first = only_incident();
    assert_true(doc_is_equal(tree_at(first, "id"), tree_at(item, "id")));
    assert_true(doc_is_equal(tree_at(first, "end"), tree_at(item, "end")));
    assert_int_equal(blamed(first), change);
}

/* With maxUnavailable 1, a Deployment of one pod keeps its condition Available. */
TEST_WITH(the_outage_of_an_available_deployment_keeps_its_id_and_cause, setup, teardown)
{
    const struct doc *ongoing, *ended;
    uint64_t change;

    (void)put_deployment(&db, "replicas: 1, readyReplicas: 1");
    change = put_settings(&db, "MODE: fsat");
    db.pod++;
    put_pod(&db, "phase: Running");
    (void)put(KIND_POD, "data", "db-p1", NULL);
    (void)put(KIND_ENDPOINTS, "data", "db", "{}");
    (void)put_deployment(&db, "replicas: 1");
    wait_s(60);
    ongoing = only_incident();
    assert_int_equal(blamed(ongoing), change);
    (void)put_settings(&db, "MODE: fast");
    replace_pod(&db, true);
    ended = only_incident();
    assert_non_null(tree_at(ended, "end"));
    assert_int_equal(blamed(ended), change);
    assert_true(doc_is_equal(tree_at(ongoing, "id"), tree_at(ended, "id")));
}

static void fail_for(struct app *app, uint64_t seconds)
{
    set_ready(app, false);
    wait_s(seconds);
    set_ready(app, true);
}

TEST_WITH(outages_that_follow_each_other_closely_stay_apart, setup, teardown)
{
    for (int i = 1; i <= 4; i++) {
        fail_for(&db, 60);
        wait_s(40);
    }
    assert_int_equal(tree_count(list_incidents("data", false)), 4);
}

TEST_WITH(an_incident_includes_no_healthy_rollout_before_or_after_it, setup, teardown)
{
    const struct doc *item;
    uint64_t start, end;

    db.generation++;
    fail_for(&db, 0);
    (void)deploy(&db, "args: [typo]");
    db.pod++;
    put_pod(&db, CRASHING);
    start = past.revision_next - 1;
    wait_s(60);
    put_pod(&db, NULL);
    end = past.revision_next - 1;
    db.generation++;
    db.pod++;
    fail_for(&db, 0);
    item = only_incident();
    assert_int_equal(tree_int(tree_at(item, "start"), "revision"), start);
    assert_int_equal(tree_int(tree_at(item, "end"), "revision"), end);
}

static uint64_t put_wording(const char *text)
{
    return put(KIND_CONFIG_MAP, "data", "wording", FORMAT("data: {text: %s}", text));
}

TEST_WITH(the_search_for_the_first_failure_says_when_it_reaches_its_limit, setup, teardown)
{
    const struct query_question question = {.verb = QUERY_INCIDENTS};

    for (int i = 1; i <= 18; i++) {
        put_pod(&db, NULL);
        (void)deploy(&db, "args: [serve]");
        (void)deploy(&db, FORMAT("args: [try-%d]", i));
        db.pod++;
        put_pod(&db, CRASHING);
        wait_s(20);
        if (i == 10) {
            assert_null(strstr(json_of(ask(question, false)), "earlier failures"));
        }
    }
    expect_text(
        ask(question, false), "coverage.missing", "earlier failures of a workload beyond 16");
}

TEST_WITH(a_restart_after_the_failure_is_no_evidence_against_what_it_loads, setup, teardown)
{
    (void)put_settings(&db, "MODE: fast, THEME: dark");
    set_ready(&db, false);
    wait_s(5);
    replace_pod(&db, false);
    (void)expect("data", 0);
}

TEST_WITH(a_path_that_closes_just_before_a_pod_fails_is_its_cause, setup, teardown)
{
    uint64_t change;

    (void)put_settings(&web, "DB_HOST: db.data, DB_PORT: '80'");
    run(&web, "args: [serve]");
    change = put(KIND_SERVICE, "data", "db",
        "spec: {selector: {app: db}, ports: [{port: 81, protocol: TCP, targetPort: 8080}]}");
    set_ready(&web, false);
    expect_text(expect("", change), "cause.evidence", "evaluated");
}

TEST_WITH(separate_changes_are_only_listed_if_no_pod_without_them_works, setup, teardown)
{
    const uint64_t edit = put_settings(&db, "MODE: slow");
    const uint64_t release = deploy(&db, "args: [serve], workingDir: /missing");
    const struct doc *item;

    replace_pod(&db, false);
    item = expect_row(expect("data", 0), 0, release);
    expect_text(expect_row(item, 1, edit), "explanation", "cause unknown");
}

TEST_WITH(a_file_that_the_working_pod_has_too_is_not_named_before_a_release, setup, teardown)
{
    uint64_t release;

    (void)put_wording("old");
    run(&db, "volumeMounts: [{name: wording, mountPath: /etc/app}]");
    (void)put_wording("new");
    release =
        deploy(&db, FORMAT("%s, securityContext: {readOnlyRootFilesystem: true}", db.container));
    db.pod++;
    put_pod(&db, CRASHING);
    (void)expect_row(expect("data", 0), 0, release);
}

TEST_WITH(the_deletion_of_a_pod_is_no_difference, setup, teardown)
{
    const uint64_t change = put_settings(&db, "MODE: fsat");

    wait_s(3600);
    evict_pod(&db, false);
    expect_text(expect("data", change), "cause.evidence", "compared");
}

TEST_WITH(nor_is_a_restart_of_the_workload, setup, teardown)
{
    const uint64_t change = put_settings(&db, "MODE: fsat");

    (void)put(KIND_DEPLOYMENT, "data", "db",
        FORMAT("{metadata: {generation: %d}, spec: {replicas: 1, template: {metadata: {labels: "
               "{app: db}, annotations: {restartedAt: now}}, spec: " TEMPLATE "}}}}",
            ++db.generation, db.container, ""));
    put_pod(&(struct app){"data", "db", "", "", 1, 1}, NULL);
    db.pod++;
    put_pod(&db, CRASHING);
    (void)expect("data", change);
}

/* Roll out a template with a further label. Its pod crashes. */
static uint64_t deploy_label(void)
{
    const struct app old = db;
    const uint64_t change = put(KIND_DEPLOYMENT, "data", "db",
        FORMAT("{metadata: {generation: %d}, spec: {replicas: 1, template: {metadata: {labels: "
               "{app: db, team: a}}, spec: " TEMPLATE "}}}}",
            ++db.generation, db.container, ""));

    put_pod(&old, NULL);
    db.pod++;
    put_pod(&db, CRASHING);
    return change;
}

TEST_WITH(a_label_alone_is_only_listed, setup, teardown)
{
    const uint64_t change = deploy_label();

    (void)expect_row(expect("data", 0), 0, change);
}

TEST_WITH(a_label_is_named_if_the_pod_reads_it, setup, teardown)
{
    run(&db, "env: [{name: T, valueFrom: {fieldRef: {fieldPath: \"metadata.labels['team']\"}}}]");
    (void)expect("data", deploy_label());
}

TEST_WITH(a_label_is_named_if_admission_has_altered_the_pod, setup, teardown)
{
    db.injected = ", workingDir: /injected";
    (void)expect("data", deploy_label());
}

TEST_WITH(a_label_is_named_with_the_rest_of_its_change, setup, teardown)
{
    db.container = "args: [typo]";
    (void)expect("data", deploy_label());
}

/* A new template crashes, and is undone. Then a pod of the former template crashes. */
static uint64_t crash_after_undo(bool recovers)
{
    struct app former = db;
    const uint64_t change = deploy(&db, "args: [serve, -v]");

    put_pod(&former, NULL);
    report_readiness(&db, false);
    db.pod++;
    put_pod(&db, CRASHING);
    wait_s(60);
    db.generation++;
    db.container = former.container;
    report_readiness(&db, false);
    put_pod(&db, NULL);
    former.pod = db.pod + 1;
    if (recovers) {
        put_running_pod(&former, true);
        report_readiness(&db, true);
        wait_s(30);
        report_readiness(&db, false);
    }
    put_pod(&former, CRASHING);
    return change;
}

TEST_WITH(a_cause_is_withdrawn_if_the_former_template_fails_too, setup, teardown)
{
    (void)crash_after_undo(false);
    (void)expect("data", 0);
    assert_null(strstr(json_of(list_incidents("data", false)), "compared"));
}

TEST_WITH(a_cause_stays_if_its_undo_has_helped_for_a_while, setup, teardown)
{
    const uint64_t change = crash_after_undo(true);

    assert_int_equal(blamed(tree_at(list_incidents("data", false), "1")), change);
}

static uint64_t put_addressed_service(const char *name, const char *app, const char *address)
{
    return put(KIND_SERVICE, "data", name,
        FORMAT("spec: {clusterIP: %s, selector: {app: %s}, ports: [{port: 80, protocol: TCP, "
               "targetPort: 8080}]}",
            address, app));
}

TEST_WITH(the_variables_of_its_new_service_are_a_second_difference, setup, teardown)
{
    const uint64_t service = put_addressed_service("sql", "db", "10.96.0.7");
    const uint64_t edit = put_settings(&db, "MODE: slow");

    evict_pod(&db, false);
    assert_non_null(find_row(expect_marked(expect("data", 0), edit), service));
}

TEST_WITH(an_older_or_headless_service_or_that_of_others_is_no_difference, setup, teardown)
{
    uint64_t change;

    (void)put_addressed_service("sql", "db", "10.96.0.7");
    run(&db, db.container);
    (void)put_addressed_service("peers", "db", "None");
    (void)put_addressed_service("cache", "cache", "10.96.0.8");
    change = put_settings(&db, "MODE: fsat");
    evict_pod(&db, false);
    (void)expect("data", change);
}

static uint64_t scale_db(int replicas)
{
    return put(KIND_DEPLOYMENT, "data", "db",
        FORMAT("{metadata: {generation: %d}, spec: {replicas: %d, template: {metadata: {labels: "
               "{app: db}}, spec: " TEMPLATE "}}}}",
            db.generation, replicas, db.container, ""));
}

static void add_crashing_pod(void)
{
    db.pod++;
    put_pod(&db, CRASHING);
}

TEST_WITH(a_scale_up_is_a_second_difference, setup, teardown)
{
    const uint64_t edit = put_settings(&db, "MODE: slow");
    const uint64_t scale = scale_db(2);

    add_crashing_pod();
    (void)expect_marked(expect_row(expect("data", 0), 0, scale), edit);
}

TEST_WITH(a_scale_up_that_was_undone_is_no_difference, setup, teardown)
{
    const uint64_t edit = put_settings(&db, "MODE: fsat");

    (void)scale_db(2);
    (void)scale_db(1);
    add_crashing_pod();
    (void)expect("data", edit);
}

TEST_WITH(a_scale_up_is_named_with_the_rest_of_its_change, setup, teardown)
{
    uint64_t change;

    db.generation++;
    db.container = "args: [typo]";
    change = scale_db(2);
    add_crashing_pod();
    (void)expect("data", change);
}

TEST_WITH(stopping_a_failing_workload_is_not_the_cause, setup, teardown)
{
    const uint64_t edit = put_settings(&db, "MODE: fsat");

    replace_pod(&db, false);
    set_ready(&web, false);
    wait_s(60);
    (void)scale_db(0);
    put_pod(&db, NULL);
    (void)expect("", edit);
}

TEST_WITH(an_edit_that_was_taken_back_is_no_second_difference, setup, teardown)
{
    uint64_t change;

    (void)put_settings(&db, "MODE: slow");
    (void)put_settings(&db, "MODE: fast");
    change = put_settings(&db, "MODE: fsat");
    evict_pod(&db, false);
    (void)expect("data", change);
}

TEST_WITH(two_edits_of_one_object_are_two_differences, setup, teardown)
{
    const uint64_t first = put_settings(&db, "MODE: fsat");
    const uint64_t second = put_settings(&db, "MODE: fsat, THEME: dark");

    evict_pod(&db, false);
    (void)expect_marked(expect_row(expect("data", 0), 0, second), first);
}

TEST_WITH(a_change_of_a_callee_that_no_pod_has_worked_with_is_a_difference, setup, teardown)
{
    const uint64_t edit = put_settings(&web, "MODE: slow");
    uint64_t release;

    put_pod(&web, NULL);
    release = deploy(&db, "args: [serve, --strict]");
    web.pod++;
    put_pod(&web, CRASHING);
    (void)expect_marked(expect_row(expect("shop", 0), 0, release), edit);
}

TEST_WITH(a_release_is_only_listed_if_the_pod_without_it_fails_too, setup, teardown)
{
    const struct app old = db;
    const uint64_t change = deploy(&db, "args: [serve, --verbose]");

    db.pod++;
    put_pod(&db, CRASHING);
    assert_int_equal(blamed(only_incident()), change);
    put_running_pod(&old, false);
    (void)expect_row(expect("data", 0), 0, change);
}

/* The new pod exits, while the old one keeps working. */
static uint64_t roll_out_crash(const char *container)
{
    const uint64_t change = deploy(&db, container);

    db.pod++;
    put_pod(&db, CRASHING);
    return change;
}

TEST_WITH(the_pod_that_started_last_is_the_one_to_compare_with, setup, teardown)
{
    struct app old = db;
    const uint64_t change = deploy(&db, "args: [serve, --verbose]");
    const struct doc *item;

    wait_s(5);
    old.pod = 9;
    timestamp_write(past.time_ms + 1000, old.started);
    put_running_pod(&old, true);
    wait_s(30);
    db.pod++;
    put_pod(&db, CRASHING);
    item = expect("data", change);
    expect_text(item, "confidence", "likely");
    expect_text(item, "explanation", "pod/db-p9 worked without it");
}

TEST_WITH(a_comparison_is_withdrawn_when_a_pod_starts_with_the_change, setup, teardown)
{
    const uint64_t change = deploy(&db, "args: [serve, --verbose]");
    const struct doc *item;

    evict_pod(&db, false);
    put_pod(&db, CRASHING);
    (void)expect("data", change);
    evict_pod(&db, true);
    item = expect_row(only_incident(), 0, change);
    expect_text(item, "notExamined", "container logs");
}

TEST_WITH(it_stays_if_the_failing_pod_is_only_deleted, setup, teardown)
{
    const uint64_t change = roll_out_crash("args: [serve, --verbose]");

    wait_s(60);
    put_pod(&db, NULL);
    assert_int_equal(blamed(tree_at(list_incidents("data", false), "0")), change);
}

TEST_WITH(a_reported_failure_names_a_failed_node_beside_unrelated_changes, setup, teardown)
{
    (void)put_settings(&web, "MODE: slow");
    run(&web, CALLS_DB ", tty: true");
    (void)put(KIND_NODE, "", "n1", "status: {conditions: [{type: Ready, status: Unknown}]}");
    set_ready(&db, false);
    expect_text(report_web(), "explanation", "no change explains this: node n1 is not ready");
}

TEST_WITH(a_repair_does_not_change_the_list, setup, teardown)
{
    const struct doc *ongoing;

    (void)put_settings(&db, "MODE: fsat");
    (void)deploy(&db, "args: [serve, --verbose]");
    replace_pod(&db, false);
    ongoing = expect("data", 0);
    (void)put_settings(&db, "MODE: fast");
    replace_pod(&db, true);
    assert_int_equal(blamed(only_incident()), 0);
    assert_string_equal(json_of(tree_at(only_incident(), "recentChanges")),
        json_of(tree_at(ongoing, "recentChanges")));
}

TEST_WITH(a_new_pod_with_the_name_of_the_working_one_refutes_nothing, setup, teardown)
{
    const uint64_t change = deploy(&db, "args: [typo]");

    db.pod++;
    put_pod(&db, CRASHING);
    db.pod--;
    put_pod(&db, NULL);
    put_pod(&db, CRASHING);
    (void)expect("data", change);
}

#define NO_ROOM                                                                                    \
    "conditions: [{type: PodScheduled, status: 'False', reason: Unschedulable, message: 1 "        \
    "Insufficient memory}]"

TEST_WITH(an_edit_is_not_blamed_for_the_lack_of_room_for_any_pod, setup, teardown)
{
    const uint64_t change = deploy(&db, "args: [new]");

    db.pod++;
    put_pod(&db, NO_ROOM);
    (void)expect_row(expect("data", 0), 0, change);
}

TEST_WITH(a_workload_that_took_the_room_is_listed, setup, teardown)
{
    struct app batch = {"shop", "batch", "", ""};
    uint64_t change;

    run(&web, "resources: {requests: {memory: 1Gi}}");
    (void)put_deployment(&web, "observedGeneration: 2, readyReplicas: 1, updatedReplicas: 1");
    change = deploy(&batch, "resources: {requests: {memory: 500Mi}}");
    put_pod(&web, NULL);
    replace_pod(&batch, true);
    web.pod++;
    put_pod(&web, NO_ROOM);
    (void)expect_row(expect("shop", 0), 0, change);
}
