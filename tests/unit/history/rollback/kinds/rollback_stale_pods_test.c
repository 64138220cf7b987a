/* SPDX-License-Identifier: Apache-2.0 */
#include "state/object_doc.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define READS                                                                                      \
    "spec.containers: [{name: c, envFrom: [{configMapRef: {name: a}}, "                            \
    "{secretRef: {name: a}}]}]"
#define MOUNTS(mount) "pod/p spec.containers: [{name: c, volumeMounts: [{" mount "}]}]"
#define STALE(commands, is_stale) assert_int_equal(count_readers(commands), is_stale)

static uint32_t count_readers(const char *commands)
{
    uint32_t count = 0;

    script_run(commands);
    script.source.then_ms = 1767225600000; /* 2026-01-01 */
    assert_int_equal(script_plan(), ERR_OK);
    for (uint32_t i = 0; i < script.plan.count; i++) {
        count += tree_count(&script.plan.steps[i].readers);
    }
    return count;
}

TEST_WITH(a_sub_path_is_stale_if_it_may_hold_the_changed_key, NULL, script_teardown)
{
    script_given("cm/a data.k: old; then; cm/a data.k: new; name cm/a; "
                 "pod/p spec.volumes: [{name: v, configMap: {name: a}}]");
    STALE(MOUNTS("name: v, subPath: k"), true);
    STALE(MOUNTS("name: v, subPath: other"), false);
    STALE(MOUNTS("name: other, subPath: k"), false);
    STALE(MOUNTS("name: v, subPathExpr: x"), true);
    STALE(MOUNTS("name: v, subPath: ..data"), true);
    STALE(MOUNTS("name: v, subPath: k/"), true);
    STALE(MOUNTS("name: v, subPath: dir") ", spec.volumes: [{name: v, configMap: {name: a, items: "
                                          "[{key: k, path: dir/k}]}}]",
        true);
}

TEST_WITH(a_started_pod_holds_the_last_values_of_a_deleted_object, NULL, script_teardown)
{
    script_given(
        "cm/owner; cm/a data.k: old; owns cm/owner cm/a; pod/p " READS "; then; cm/a data.k: new");
    STALE("delete cm/a", true);
    STALE("delete cm/a; pod/p status.phase: Pending", false);
    STALE("redact cm/a; delete cm/a", false);
    STALE("recreate cm/a; cm/a data.k: old; delete cm/owner", false);
    STALE("cm/a immutable: true; --replace", true);
    STALE("cm/a immutable: true; --replace --recreate", false);
}

#define STARTED(year) "[{state: {running: {startedAt: '" #year "-01-01T00:00:00Z'}}}]"

TEST_WITH(a_pod_that_has_run_since_the_target_is_not_stale, NULL, script_teardown)
{
    script_given("cm/a; pod/p " READS
                 ", status.containerStatuses: " STARTED(2025) "; then; cm/a data.k: new");
    STALE("", false);
    STALE("pod/p status.phase: Running", false);
    STALE("--fork", true);
    STALE("recreate pod/p", true);
    STALE("pod/p status.containerStatuses: null", true);
    STALE("pod/p status.containerStatuses: [{state: {waiting: {}}}]", true);
    STALE("pod/p status.initContainerStatuses: " STARTED(2026), true);
    STALE("pod/p status.containerStatuses: " STARTED(2026) "; then; cm/a data.k: newer", false);
}

TEST_WITH(readers_are_found_in_each_namespace_of_the_plan, NULL, script_teardown)
{
    script_given("m:pod/p " READS "; then");
    STALE("m:secret/a data.k: eA==", true);
    STALE("a:cm/a; m:cm/a data.k: new", true);
    STALE("a:secret/a; m:secret/a data.k: eA==", true);
    STALE("z:cm/a; z:secret/a; m:secret/a data.k: eA==", true);
}

#define RESTARTED(time)                                                                            \
    "spec.template.metadata.annotations: {kubectl.kubernetes.io/restartedAt: '" time "'}"

TEST_WITH(only_workloads_that_can_read_the_restored_value_are_restarted, NULL, script_teardown)
{
    script_given("--restart; as cluster; cm/b; deploy/d; sts/s " RESTARTED(
        "2026-12-21T02:06:04Z") "; pod/p " READS "; controls sts/s pod/p");
    PLAN("cm/a; then; cm/a data.k: new; delete cm/b; deploy/d spec.replicas: 2",
        "restore cm/a, undelete cm/b, restore deploy/d, restart sts/s");
    WANTS("sts/s", RESTARTED("2026-12-21T02:06:05Z"));
    WANTS("deploy/d", "spec.template.metadata.annotations: null");
    PLAN("then; cm/a data.k: new", "delete cm/a");
    PLAN("cm/a; then; cm/a data.k: new; terminate sts/s", "restore cm/a, refuse sts/s");
    WANTS("sts/s", "spec: null");
    PLAN("cm/a; then; cm/a data.k: new; recreate sts/s", "restore cm/a");
    PLAN("cm/a; widget/w; controls widget/w sts/s; then; cm/a data.k: new",
        "restore cm/a, restart sts/s");
}

#define RUNS ", status.containerStatuses: [{state: {running: {}}}]"
#define CHANGE "cm/a; then; cm/a data.k: new"
#define READY ", status.conditions: [{type: Ready, status: 'True'}]"

static bool is_unmet(void)
{
    return script.plan.consequences_count == 1 &&
           rollback_is_unmet(&script.plan, &script.plan.consequences[0], false);
}

TEST_WITH(a_restarted_pod_is_not_listed_as_a_reader, NULL, script_teardown)
{
    script_given("as cluster; ds/d; pod/p " READS RUNS "; controls ds/d pod/p");
    STALE(CHANGE, true);
    STALE(CHANGE "; --restart", false);
    STALE(CHANGE "; terminate pod/p", false);
    STALE(CHANGE "; pod/p status.phase: Succeeded", false);
    PLAN(CHANGE "; --restart", "restore cm/a, restart ds/d");
}

TEST_WITH(a_pod_that_no_strategy_replaces_is_unmet, NULL, script_teardown)
{
    script_given("--restart; as cluster; pod/s-1 " READS RUNS);
    PLAN(CHANGE, "restore cm/a, keep pod/s-1 [nothing replaces it]");
    assert_true(is_unmet());
    PLAN("deploy/d; controls deploy/d pod/s-1; exclude deploy/d; " CHANGE,
        "restore cm/a, keep pod/s-1 [excluded]");
    PLAN("deploy/d spec.paused: true; controls deploy/d pod/s-1; " CHANGE,
        "restore cm/a, keep pod/s-1 [paused]");
    PLAN("ds/d spec.updateStrategy.type: OnDelete; controls ds/d pod/s-1; " CHANGE,
        "restore cm/a, keep pod/s-1 [OnDelete]");
    PLAN("sts/s spec.updateStrategy.rollingUpdate.partition: 2; controls sts/s pod/s-1; " CHANGE,
        "restore cm/a, keep pod/s-1 [partition]");
    PLAN("sts/s spec.updateStrategy.rollingUpdate.partition: 1; controls sts/s pod/s-1; " CHANGE,
        "restore cm/a, restart sts/s");
    /* These get the restored values, or end, without a further command. */
    PLAN("job/j; controls job/j pod/s-1; " CHANGE, "restore cm/a");
    PLAN("pod/s-1 status.containerStatuses: [{state: {waiting: {}}}]; " CHANGE, "restore cm/a");
}

TEST_WITH(an_unready_reader_of_a_stateful_set_is_deleted, NULL, script_teardown)
{
    script_given("--restart; as cluster; sts/s; pod/s-0 " READS RUNS
                 ", spec.nodeName: n; controls sts/s pod/s-0");
    PLAN(CHANGE, "restore cm/a, restart sts/s, delete pod/s-0");
    PLAN("pod/s-0 spec.nodeName: n" READY "; " CHANGE, "restore cm/a, restart sts/s");
}

TEST_WITH(an_optional_object_that_comes_or_goes_needs_a_restart, NULL, script_teardown)
{
    script_given("--restart; as cluster; ds/d; pod/p spec.containers: [{name: c, envFrom: "
                 "[{configMapRef: {name: a, optional: true}}]}]; controls ds/d pod/p; as user");
    PLAN("then; cm/a data.k: new", "delete cm/a, restart ds/d");
    PLAN("cm/a data.k: old; then; delete cm/a", "undelete cm/a, restart ds/d");
}

#define INIT(fields) "pod/p spec.initContainers: [{name: i, volumeMounts: [{name: v}]" fields "}]"
#define ITEMS(key) ", spec.volumes: [{name: v, configMap: {name: a, items: [{key: " key "}]}}]"

TEST_WITH(every_container_may_read_its_files_only_once, NULL, script_teardown)
{
    script_given("cm/a data.k: old; then; cm/a data.k: new; name cm/a; "
                 "pod/p spec.volumes: [{name: v, configMap: {name: a}}]");
    STALE(MOUNTS("name: v"), true);
    STALE(MOUNTS("name: v") ITEMS("other"), false);
    STALE(INIT(""), true);
    STALE(INIT(", restartPolicy: Always"), true);
    STALE(INIT("") ITEMS("k"), true);
    STALE(INIT("") ITEMS("other"), false);
}

#define NEEDS(fields)                                                                              \
    "ds/d spec.template.spec.containers: [{name: c, env: [{name: A, valueFrom: "                   \
    "{configMapKeyRef: {" fields "}}}]}]; "

TEST_WITH(no_pod_is_replaced_by_one_that_cannot_start, NULL, script_teardown)
{
    script_given("--restart; as cluster; ds/d; pod/p " READS RUNS "; controls ds/d pod/p");
    PLAN(NEEDS("name: a, key: k") CHANGE, "restore cm/a, keep pod/p [a new pod needs]");
    assert_true(is_unmet());
    PLAN(NEEDS("name: a, key: k, optional: true") CHANGE, "restore cm/a, restart ds/d");
    PLAN(NEEDS("name: a, key: k") "cm/a data.k: old; " CHANGE, "restore cm/a, restart ds/d");
    PLAN("ds/d spec.template.spec.volumes: [{name: v, configMap: {name: b}}]; " CHANGE
         "; as user; cm/b",
        "restore cm/a, delete cm/b, keep pod/p [a new pod needs]");
}

#define IMAGE(name) "spec.template.spec.containers: [{name: c, image: " name "}]"

TEST_WITH(a_reverted_template_replaces_only_the_pods_that_have_it, NULL, script_teardown)
{
    script_given(
        "--restart; cm/a; deploy/d " IMAGE("good") "; as cluster; rs/r; controls deploy/d "
                                                   "rs/r; pod/p " READS "; controls rs/r pod/p");
    PLAN("rs/r " IMAGE("bad") "; then; cm/a data.k: new; deploy/d " IMAGE("bad"),
        "restore cm/a, restore deploy/d");
    WANTS("deploy/d", "spec.template.metadata.annotations: null");
    PLAN("rs/r " IMAGE("good") "; then; cm/a data.k: new; deploy/d " IMAGE("bad"),
        "restore cm/a, restore deploy/d");
    WANTS("deploy/d", RESTARTED("2026-12-21T02:06:05Z"));
}

static enum err open_result;

static enum err open_only_target(void *data, const struct schema_kind *kind,
    const struct object *object, struct arena *arena, struct doc *out_doc)
{
    (void)data;
    return object_revision(object) > view_stat(script.source.then)->revision
               ? open_result
               : object_doc_of(object, kind, 0, arena, out_doc);
}

TEST_WITH(only_a_missing_key_of_the_last_version_is_tolerated, NULL, script_teardown)
{
    script_run("secret/a; pod/p " READS "; then; secret/a data.k: eA==; delete secret/a");
    script.source.open = open_only_target;
    open_result = ERR_UNAVAILABLE;
    assert_int_equal(script_plan(), ERR_OK);
    open_result = ERR_CORRUPT;
    assert_int_equal(script_plan(), ERR_CORRUPT);
}
