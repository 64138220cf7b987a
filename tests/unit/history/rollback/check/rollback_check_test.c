/* SPDX-License-Identifier: Apache-2.0 */
/* These scripts write the end state themselves, after `now`, so no planner has a part in it. */
#include "history/rollback/check/rollback_check.h"

#include "state/object_doc.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define ENDS(commands, lines) script_expect(__LINE__, check_script(commands), lines)

static enum err open_stored(void *data, const struct schema_kind *kind, const struct object *object,
    struct arena *arena, struct doc *out_doc)
{
    (void)data;
    return object_doc_of(object, kind, 0, arena, out_doc);
}

static bool is_forbidden, keeps_steps;
static uint64_t oldest_retained;

static bool on_may_read(void *data, struct bytes key, uint64_t revision)
{
    (void)data;
    (void)key;
    (void)revision;
    return !is_forbidden;
}

static enum err check_script(const char *commands)
{
    enum err err;

    script_run(commands);
    script.history.earliest = oldest_retained;
    do {
        assert_int_equal(script_plan(), ERR_OK); /* It has the log read. */
        if (!keeps_steps) {
            script.plan = (struct rollback){.tree = script.plan.tree};
        }
        script.source.open = open_stored;
        script.source.then_ms = 1767225600000; /* 2026-01-01 */
        err = rollback_check(&script.plan, &script.source, script.scopes, &script.options,
            script.latest, on_may_read);
    } while (err == ERR_OK && script.history.is_awaited);
    return err;
}

TEST_WITH(an_object_in_scope_must_be_as_at_the_target, NULL, script_teardown)
{
    script_given("cm/a data.k: old; then");
    ENDS("cm/a data.k: new; now; cm/a data.k: old", "");
    ENDS("cm/a data.k: new", "keep cm/a [data.k]");
    ENDS("cm/a data.k: new; now; cm/a data: {k: old, other: x}; name cm/a", "");
    ENDS("delete cm/a", "keep cm/a [deleted since]");
    ENDS("cm/b", "keep cm/b [created since]");
    ENDS("cm/b; now; recreate cm/b", "keep cm/b [another UID]");
    ENDS("cm/a data.k: new; cm/b; name cm/a; exclude cm/a", "");
    ENDS("cm/b; --keep-new", "");
}

TEST_WITH(a_revert_takes_back_only_its_own_lines, NULL, script_teardown)
{
    script_given("cm/a data.k: \"a\\nb\\nc\"; then; cm/a data.k: \"A\\nb\\nc\"; after; "
                 "cm/a data: {k: \"A\\nb\\nC\", later: x}; now");
    ENDS("cm/a data.k: \"a\\nb\\nC\"", "");
    ENDS("", "keep cm/a [data.k]");
    ENDS("cm/a data.k: \"a\\nB\\nC\"", "keep cm/a [data.k]");
    ENDS("cm/a data: {k: \"a\\nb\\nC\", later: null}", "keep cm/a [data.later]");
}

TEST_WITH(a_resumed_replacement_must_keep_later_changes, NULL, script_teardown)
{
    script_given("--replace; cm/a data: {k: old, later: a}; then; cm/a data.k: new; after; "
                 "cm/a data.later: b; replace cm/a; now");
    ENDS("cm/a data: {k: old, later: b}", "");
    ENDS("cm/a data: {k: old, later: a}", "keep cm/a [data.later]");
}

TEST_WITH(a_change_may_already_be_undone_beside_later_lines, NULL, script_teardown)
{
    script_given("cm/a data.k: \"a\\nb\\nc\"; then");
    ENDS("cm/a data.k: \"A\\nb\\nc\"; after; cm/a data.k: \"a\\nb\\nC\"", "");
    ENDS("cm/a data.k: \"A\\nb\\nc\"; after; cm/a data.k: \"X\\nb\\nC\"", "keep cm/a [data.k]");
    ENDS("cm/a data.k: \"b\\na\\nc\"; after; cm/a data.k: \"b\\na\\nC\"", "keep cm/a [data.k]");
    ENDS("cm/a data.new: x; after; cm/a data.new: z", "keep cm/a [data.new]");
}

TEST_WITH(a_later_change_may_have_reverted_some_lines, NULL, script_teardown)
{
    script_given("cm/a data.k: \"a\\nb\"; then; cm/a data.k: \"x\\na\\nb\\ny\"; after; "
                 "cm/a data.k: \"a\\nb\\ny\\nz\"; now");
    ENDS("cm/a data.k: \"a\\nb\\nz\"", "");
    ENDS("cm/a data.k: \"a\\ny\\nz\"", "keep cm/a [data.k]");
}

TEST_WITH(an_excluded_object_must_stay, NULL, script_teardown)
{
    ENDS("then; ns/b; b:cm/a; now; delete b:cm/a ns/b; exclude :cm/", "delete b:cm/a [excluded]");
    ENDS("deploy/d; then; exclude deploy/d; now; deploy/d spec.template.metadata.annotations: "
         "{kubectl.kubernetes.io/restartedAt: now}",
        "keep deploy/d [should stay]");
}

TEST_WITH(a_suspension_must_stay, NULL, script_teardown)
{
#define SUSPEND "cm/a metadata.annotations: {kustomize.toolkit.fluxcd.io/reconcile: disabled}"
    script_given("cm/a data.k: old; then");
    ENDS(SUSPEND, "");
    ENDS(SUSPEND "; after", "keep cm/a [reconcile]");
    ENDS(SUSPEND "; now; cm/a metadata.annotations: null", "keep cm/a [would resume]");
    ENDS(SUSPEND "; now; cm/a metadata.annotations: null; name cm/a", "");
}

TEST_WITH(the_table_allows_what_the_cluster_and_operators_maintain, NULL, script_teardown)
{
    script_given("cm/a data.k: old; deploy/d; cm/b; controls deploy/d cm/b; then");
    ENDS("cm/a metadata.finalizers: [a.test/b]; delete cm/b; pvc/new", "");
    ENDS("as operator; cm/a data.k: new", "");
    ENDS("as operator; cm/a data.k: new; name cm/a", "keep cm/a [data.k]");
    ENDS("as operator; cm/a data.k: new; as user; cm/a data.other: x", "keep cm/a [data.other]");
    ENDS("pvc/new; name pvc/new", "keep pvc/new [created since]");
}

TEST_WITH(zero_replicas_that_a_user_has_set_are_not_autoscaled, NULL, script_teardown)
{
    script_given("deploy/d spec.replicas: 2; name deploy/d; "
                 "hpa/h spec.scaleTargetRef: {kind: Deployment, name: d}");
    ENDS("then; deploy/d spec.replicas: 5", "");
    ENDS("then; deploy/d spec.replicas: 0", "keep deploy/d [spec.replicas]");
    ENDS("deploy/d spec.replicas: 0; then; deploy/d spec.replicas: 5",
        "keep deploy/d [spec.replicas]");
    ENDS("then; deploy/d spec.replicas: 0; "
         "hpa/h status.conditions: [{type: ScaledToZero, status: 'True'}]",
        "");
}

TEST_WITH(a_count_is_autoscaled_only_if_the_autoscaler_remains, NULL, script_teardown)
{
    script_given("crd/widgets; deploy/d spec.replicas: 2; then; name deploy/d; "
                 "deploy/d spec.replicas: 5; manages keda/scale deploy/d spec.replicas; "
                 "widget/w spec.scaleTargetRef: {kind: Deployment, name: d}; now");
    ENDS("", "");
    ENDS("delete widget/w", "keep deploy/d [spec.replicas]");
    ENDS("--exact; delete widget/w", "");
    ENDS("terminate widget/w", "keep deploy/d [spec.replicas]");
    ENDS("widget/w spec.scaleTargetRef.name: other", "keep deploy/d [spec.replicas]");
}

TEST_WITH(a_step_must_hold_even_if_only_the_cluster_had_written, NULL, script_teardown)
{
    script_given("deploy/d spec.replicas: 2; then; as cluster; deploy/d spec.replicas: 5; now");
    ENDS("", "");
    keeps_steps = true;
    ENDS("", "restore deploy/d, keep deploy/d [spec.replicas]");
    ENDS("deploy/d spec.replicas: 2", "restore deploy/d");
    keeps_steps = false;
}

TEST_WITH(a_claim_must_have_its_volume, NULL, script_teardown)
{
    ENDS("pvc/a spec.volumeName: v; then; recreate pvc/a; pvc/a spec.volumeName: w",
        "keep pvc/a [volume v]");
    ENDS("pvc/a; then; pvc/a spec.volumeName: v; delete pvc/a; pvc/a spec.volumeName: w",
        "keep pvc/a [volume v]");
    ENDS("pvc/a; then; pvc/a spec.volumeName: v", "");
}

#define RUNS(id, year)                                                                             \
    "status.containerStatuses: [{name: c, imageID: '" id "', state: {running: {startedAt: '" #year \
    "-01-01T00:00:00Z'}}}]"
#define READER(year)                                                                               \
    "pod/p spec.containers: [{name: c, volumeMounts: [{name: v}]}], spec.volumes: [{name: v, "     \
    "configMap: {name: a}}], " RUNS("", year) "; "

TEST_WITH(no_container_keeps_a_reverted_value, NULL, script_teardown)
{
    script_given("--restart; cm/a data.k: old; then; name cm/a");
    ENDS("cm/a data.k: new; " READER(2027) "now; cm/a data.k: old", "keep pod/p [configmap/a]");
    ENDS("cm/a data.k: new; " READER(2027) "now; cm/a data.k: old; delete pod/p", "");
    ENDS(READER(2025) "cm/a data.k: new; now; cm/a data.k: old", "");
    ENDS("cm/a data.k: new; " READER(2025) "cm/a data.k: old", "keep pod/p [configmap/a]");
}

#define POD(name, id)                                                                              \
    "pod/" name                                                                                    \
    " spec.containers: [{name: c, image: 'app:1'}], " RUNS(id, 2025) "; "                          \
                                                                     "controls ds/d pod/" name     \
                                                                     "; "

TEST_WITH(a_moved_tag_is_pinned_by_a_command, NULL, script_teardown)
{
    script_given("ds/d; " POD("p", "r.test/app@sha256:aa") "then; as cluster; delete pod/p; "
                                                           "ds/d status.numberReady: 1");
    ENDS(POD("q", "r.test/app@sha256:bb"),
        "keep ds/d [kubectl set image daemonset/d -n default c=r.test/app@sha256:aa]");
    ENDS(POD("q", "docker-pullable://mirror.test/app@sha256:aa"), "");
    ENDS(POD("q", "sha256:cc"), "");
    ENDS(POD("q", "r.test/app@sha256:bb") "now; delete pod/q; " POD("r", ""), "keep ds/d [moved]");
}

#define USER(name, reads, year)                                                                    \
    "pod/" name " spec.containers: [{name: c, " reads                                              \
    "}], " RUNS("", year) "; controls ds/d pod/" name "; "
#define TIMES_4(text) text text text text
#define ALL_KEYS "envFrom: [{configMapRef: {name: a}}]"
#define ONE_KEY "env: [{name: K, valueFrom: {configMapKeyRef: {name: a, key: k}}}]"
#define STARTED(reads) "--restart; cm/a data: {k: old, other: x}; ds/d; " USER("p", reads, 2025)
#define REPLACED "as cluster; delete pod/p; " USER("q", ALL_KEYS, 2027)

TEST_WITH(a_new_container_must_start_as_those_of_the_target_had, NULL, script_teardown)
{
    script_given(STARTED(ALL_KEYS));
    ENDS("cm/a data.k: new; then; " REPLACED, "keep ds/d [the key k of configmap/a]");
    ENDS(
        "cm/a data.k: new; then; now; " REPLACED, "keep ds/d [daemonset/d configmap/a -n default]");
    ENDS("cm/a data.k: new; then; name ns/default; " REPLACED, "keep ds/d [rollback ns/default]");
    ENDS("cm/a data.k: new; then; name cm/a; " REPLACED, "keep ds/d [the key k]");
    ENDS("cm/a data.k: new; then; pod/p " RUNS("", 2027), "keep ds/d [the key k]");
    ENDS("cm/a data.added: x; then; " REPLACED, "keep ds/d [the key added]");
    ENDS("delete cm/a; then; " REPLACED, "keep ds/d [of configmap/a]");
    ENDS("cm/a data.k: null; then; " REPLACED, "keep ds/d [the key k]");
    ENDS("delete cm/a; cm/a data: {k: new, other: x}; then; " REPLACED, "keep ds/d [the key k]");
    ENDS("cm/a data.k: new; then; " REPLACED "cm/b; after; delete cm/b", "");
    ENDS("cm/a data.k: new; then; " REPLACED
         "cm/a data.k: newer; after; delete pod/q; cm/a data.k: new; now; " USER(
             "r", ALL_KEYS, 2027),
        "warning ds/d [the key k]");
}

TEST_WITH(an_edit_before_the_target_may_make_no_difference, NULL, script_teardown)
{
    script_given(STARTED(ONE_KEY));
    ENDS("cm/a data.k: new; then; pod/p status.message: m", "");
    ENDS("cm/a data.other: z; then; " REPLACED, "");
    ENDS("cm/a data.k: new; cm/a data.k: old; then; " REPLACED, "");
    ENDS("cm/a data.k: new; " USER("r", ONE_KEY, 2027) "then; " REPLACED, "");
    ENDS("cm/a data.k: new; cm/b; then; name cm/b; " REPLACED, "");
}

TEST_WITH(an_object_may_be_older_than_its_entry_in_the_log, NULL, script_teardown)
{
    script_given("--restart; ds/d; " USER("p", ALL_KEYS, 2025));
    ENDS("cm/a data.k: v, metadata.creationTimestamp: '2024-01-01T00:00:00Z'; then; " REPLACED, "");
    ENDS("cm/a data.k: v, metadata.creationTimestamp: '2026-01-01T00:00:00Z'; then; " REPLACED,
        "keep ds/d [the key k]");
}

TEST_WITH(an_edit_before_the_target_may_be_allowed, NULL, script_teardown)
{
    script_given(STARTED(ALL_KEYS));
    ENDS("as cluster; cm/a data.k: new; then; " REPLACED, "");
    ENDS("as operator; cm/a data.k: new; then; " REPLACED, "");
    ENDS("as operator; cm/a data.k: new; as user; cm/a data.other: z; then; " REPLACED,
        "keep ds/d [the key other]");
    ENDS("as account; cm/a data.k: new; then; " REPLACED, "keep ds/d [the key k]");
    ENDS("cm/a data.k: new; then; exclude cm/a; " REPLACED, "");
    ENDS("cm/a data.k: new; then; exclude ds/d; " REPLACED, "");
}

TEST_WITH(unknown_history_before_the_target_is_not_guessed, NULL, script_teardown)
{
    script_given(STARTED(ALL_KEYS) "cm/a data.k: new; ");
    is_forbidden = true;
    ENDS("then; " REPLACED, "warning ds/d [you may not read]");
    is_forbidden = false;
    oldest_retained = UINT64_MAX;
    ENDS("then; " REPLACED, "warning ds/d [has expired]");
    oldest_retained = 0;
    ENDS("redact cm/a; cm/a data.k: newer; then; " REPLACED, "warning ds/d [cannot be read]");
    ENDS(TIMES_4(TIMES_4(
             "cm/a data.k: a; cm/a data.k: b; cm/a data.k: c; cm/a data.k: d; ")) "then; " REPLACED,
        "warning ds/d [too often]");
}
