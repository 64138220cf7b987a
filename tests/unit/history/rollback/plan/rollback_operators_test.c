/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(fields_of_an_operator_keep_their_latest_values, NULL, script_teardown)
{
    script_given("cm/a data.k: old; manages operator cm/a data.k; then");
    PLAN("as account; cm/a data.k: new", "keep cm/a [operator maintains it]");
    PLAN("as account; cm/a data.k: new; name cm/a", "restore cm/a []");
    PLAN("as account; cm/a data.l: new", "restore cm/a []");
    PLAN("as account; cm/a data.l: new; manages operator/scale cm/a data.l", "restore cm/a []");
    PLAN("cm/a data.k: new", "restore cm/a []");
    PLAN("cm/a data.k: new; --mirror", "restore cm/a [may be an operator]");
    PLAN("cm/a data.k: new; --mirror --no-history", "restore cm/a []");
    PLAN("as account; cm/a data.k: new; delete cm/a", "undelete cm/a, keep cm/a");
    WANTS("cm/a", "data.k: new");
    PLAN("as account; cm/a data.k: new; delete cm/a; --fork", "undelete cm/a");
    WANTS("cm/a", "data.k: old, metadata.generation: null");
}

TEST_WITH(an_operator_goes_on_owning_the_fields_that_it_added, NULL, script_teardown)
{
    PLAN("cm/a data: {k: old, u: old}, metadata.managedFields: [{manager: empty}]; "
         "manages kubectl cm/a data.u; manages operator/scale cm/a spec; "
         "manages operator cm/a data.k; then; as account; cm/a data: {l: new, u: new}; "
         "manages operator cm/a data.k data.l",
        "restore cm/a, keep cm/a");
    WANTS("cm/a", "data: {k: old, l: new, u: old}");
    assert_non_null(doc_lookup(&script_step("cm/a")->managers, "3.fieldsV1.f:data.f:l"));
}

TEST_WITH(a_new_object_stays_if_only_an_operator_wrote_it, NULL, script_teardown)
{
    script_given("then; as account; cm/a");
    PLAN("", "delete cm/a");
    PLAN("manages operator cm/a data", "keep cm/a [operator maintains it]");
    PLAN("manages operator cm/a data; after", "keep cm/a [operator maintains it]");
    PLAN("manages operator cm/a data; manages kubelet cm/a a; manages kubectl/status cm/a status",
        "keep cm/a");
    PLAN("cm/a metadata.managedFields: [{manager: operator, fieldsV1: {invalid: 1}}]",
        "delete cm/a");
    PLAN("as user; manages operator cm/a data", "delete cm/a");
    PLAN("manages operator cm/a data; name cm/a", "delete cm/a");
    PLAN("then; as cluster; cm/b; manages operator cm/b data", "delete cm/b");
}

TEST_WITH(
    workloads_permissions_and_extensions_are_rolled_back_whoever_wrote_them, NULL, script_teardown)
{
    script_given("then; as account");
    PLAN("pod/a; manages operator pod/a spec", "delete pod/a");
    PLAN("role/a; manages operator role/a rules", "delete role/a");
    PLAN("ns/a; manages operator ns/a spec", "delete ns/a");
    PLAN("crd/widgets; manages operator crd/widgets spec", "delete crd/widgets");
    PLAN("apiservice/a; manages operator apiservice/a spec", "delete apiservice/a");
    PLAN("validatingadmissionpolicy/a; manages operator validatingadmissionpolicy/a spec",
        "delete validatingadmissionpolicy/a");
}

TEST_WITH(fields_that_an_operator_added_stay_unless_it_may_have_reacted, NULL, script_teardown)
{
#define ADDS "cm/a data.l: new; manages newcomer cm/a data.l"
    script_given("cm/a data.k: old; manages kubectl cm/a data.k; then; as account");
    PLAN(ADDS, "keep cm/a [newcomer maintains it]");
    PLAN(ADDS "; cm/a data.m: new; manages second cm/a data.m", "keep cm/a [second maintains it]");
    PLAN(ADDS "; name cm/a", "restore cm/a []");
    PLAN(ADDS "; recreate cm/a", "restore cm/a []");
    PLAN("cm/a data.k: new; " ADDS, "restore cm/a []");
    WANTS("cm/a", "data: {k: old}");
    PLAN("as user; cm/a data.l: typo; as account; " ADDS, "restore cm/a []");
    PLAN("as cluster; " ADDS, "restore cm/a []");
    PLAN("as unknown; --mirror; " ADDS, "restore cm/a [may be an operator]");
    PLAN("cm/a data.l: new; manages helm cm/a data.l", "restore cm/a []");
    PLAN("cm/a data.k: new; manages kubectl cm/a; manages newcomer cm/a data.k", "restore cm/a []");
    PLAN("deploy/d; then; deploy/d spec.paused: true; manages newcomer deploy/d spec.paused",
        "restore deploy/d []");
}

#define SUSPENDED                                                                                  \
    "job/j spec.suspend: true, spec.manualSelector: true, spec.selector.matchLabels.a: b, "        \
    "spec.template.metadata.labels.a: b"
#define SELECTOR "spec.template.spec.nodeSelector"
#define ADMITS(manager)                                                                            \
    "job/j spec.suspend: false, " SELECTOR ": {a: b}; manages kubectl job/j spec.parallelism; "    \
    "manages " manager " job/j spec.suspend " SELECTOR

TEST_WITH(a_job_that_a_queue_admitted_goes_on_running, NULL, script_teardown)
{
    script_given(SUSPENDED "; manages kubectl job/j spec.suspend spec.parallelism; "
                           "then; as account");
    PLAN(ADMITS("kueue"), "keep job/j [kueue maintains it]");
    PLAN(ADMITS("kueue") "; after", "keep job/j [kueue maintains it]");
    PLAN("as unknown; --mirror; " ADMITS("kueue"), "keep job/j [kueue maintains it]");
    PLAN(ADMITS("kueue") "; as user; job/j spec.parallelism: 5", "restore job/j, keep job/j");
    WANTS("job/j", "spec.suspend: false, spec.parallelism: 1");
    assert_null(doc_lookup(&script_step("job/j")->managers, "0.fieldsV1.f:spec.f:suspend"));
    assert_non_null(doc_lookup(&script_step("job/j")->managers, "1.fieldsV1.f:spec.f:suspend"));
    PLAN(ADMITS("kueue") "; then; job/j spec.suspend: true, " SELECTOR ": null; "
                         "manages kueue job/j spec.suspend",
        "keep job/j [kueue maintains it]");
}

TEST_WITH(a_job_that_anyone_else_resumed_is_suspended_again, NULL, script_teardown)
{
#define RESUMES "job/j spec.suspend: false; manages "
    script_given(SUSPENDED "; then; as account");
    PLAN(RESUMES "kueue job/j spec.suspend", "keep job/j");
    PLAN(RESUMES "kueue job/j spec.suspend; name job/j", "restore job/j []");
    PLAN(RESUMES "kueue job/j spec.suspend; recreate job/j", "restore job/j []");
    PLAN(RESUMES "helm job/j spec.suspend", "restore job/j []");
    PLAN(RESUMES "deployer job/j spec.suspend spec.template.spec.containers", "restore job/j []");
    PLAN("as user; " RESUMES "script job/j spec.suspend", "restore job/j []");
    PLAN("job/j spec.parallelism: 2; manages deployer job/j spec.parallelism", "restore job/j []");
    PLAN("job/j spec.parallelism: 2; manages deployer job/j spec.parallelism spec.suspend",
        "restore job/j []");
    PLAN("cronjob/c; then; cronjob/c spec.suspend: true; manages kueue cronjob/c spec.suspend",
        "restore cronjob/c []");
}

TEST_WITH(queues_also_admit_pods_and_custom_resources, NULL, script_teardown)
{
#define LABELS "then; as account; pod/p metadata.labels.k: v; manages kueue pod/p metadata.labels.k"
    PLAN("pod/p spec.schedulingGates: [{name: g}]; then; as account; "
         "pod/p spec.schedulingGates: null, spec.nodeSelector.a: b; "
         "manages kueue pod/p spec.nodeSelector",
        "keep pod/p [kueue maintains it]");
    PLAN("pod/p; " LABELS, "restore pod/p []");
    PLAN("pod/p spec.schedulingGates: [{name: g}]; " LABELS " spec.containers", "restore pod/p []");
    PLAN("crd/widgets; widget/w spec.runPolicy.suspend: true; "
         "manages kubectl widget/w spec.runPolicy.suspend; then; as account; "
         "widget/w spec.runPolicy.suspend: false; manages kubectl widget/w; "
         "manages kueue widget/w spec.runPolicy.suspend",
        "keep widget/w [kueue maintains it]");
}

TEST_WITH(a_mirror_knows_an_operator_by_the_status_of_its_new_object, NULL, script_teardown)
{
    script_given("crd/widgets; then; widget/w; manages operator widget/w spec");
    PLAN("--mirror; manages operator/status widget/w status", "keep widget/w [operator maintains]");
    PLAN("--mirror; manages other/status widget/w status", "delete widget/w");
    PLAN("--mirror", "delete widget/w");
    PLAN("manages operator/status widget/w status", "delete widget/w");
}
