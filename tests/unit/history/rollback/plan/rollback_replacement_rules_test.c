/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(an_immutable_change_needs_a_replacement, NULL, script_teardown)
{
    script_given("cm/a; then; cm/a immutable: true");
    PLAN("", "refuse cm/a [add --replace]");
    PLAN("--replace", "replace cm/a [!Job]");
    PLAN("--fork", "refuse cm/a [!--replace]");
    PLAN("after; --exact", "refuse cm/a [!--replace]");
}

TEST_WITH(a_replacement_does_not_lose_later_changes, NULL, script_teardown)
{
    script_given("--replace; cm/a; then; cm/a immutable: true; after");
    PLAN("", "replace cm/a");
    PLAN("cm/a metadata.labels.k: later", "refuse cm/a [would undo later changes]");
    PLAN("cm/a metadata.labels.k: later; --recreate", "replace cm/a");
    PLAN("cm/a metadata.labels.k: later; --exact", "replace cm/a");
    PLAN("cm/a metadata.labels.k: later; --fork", "replace cm/a");
    script_given("--replace; cm/owner; deploy/d; owns cm/owner deploy/d; delete cm/owner; then; "
                 "deploy/d spec.selector.matchLabels.a: c; after; deploy/d spec.replicas: 5");
    PLAN("", "refuse deploy/d [(spec.replicas)]");
    PLAN("hpa/h spec.scaleTargetRef: {kind: Deployment, name: d}", "replace deploy/d");
}

TEST_WITH(a_finished_job_is_replaced_only_on_request, NULL, script_teardown)
{
    script_given("job/j status.conditions: [{type: Complete, status: 'True'}]; then; "
                 "job/j spec.template.spec.hostname: new");
    PLAN("", "keep job/j [had finished]");
    PLAN("name job/j", "refuse job/j [add --replace]");
    PLAN("--replace", "replace job/j [!runs again]");
    script_given("--replace; name pod/p; pod/p");
    PLAN("then; pod/p spec.hostname: new", "replace pod/p");
    PLAN("pod/p status.phase: Failed; then; pod/p spec.hostname: new", "keep pod/p [had finished]");
}

TEST_WITH(only_a_rollback_that_recreates_resumes_a_replacement, NULL, script_teardown)
{
    script_given("cm/a; then; cm/a immutable: true; after; cm/a data.k: later; replace cm/a");
    PLAN("--replace --recreate", "undelete cm/a");
    WANTS("cm/a", "data.k: later, immutable: null");
    PLAN("--replace", "keep cm/a");
    PLAN("--recreate", "keep cm/a");
    PLAN("--replace --recreate; then; cm/b; after; terminate cm/b", "");
}

TEST_WITH(a_redacted_version_is_not_recreated, NULL, script_teardown)
{
    script_given("--replace --recreate; cm/a; then");
    PLAN("redact cm/a; then; replace cm/a", "refuse cm/a [redacted]");
    PLAN("redact cm/a; replace cm/a", "undelete cm/a");
    PLAN("cm/a immutable: true; after; redact cm/a; replace cm/a", "refuse cm/a [redacted]");
    PLAN("purge cm/a; after; cm/a metadata.annotations: null; replace cm/a",
        "refuse cm/a [redacted]");
    script_given("--replace --recreate; as cluster; deploy/d; "
                 "hpa/h spec.scaleTargetRef: {kind: Deployment, name: d}; then; "
                 "deploy/d spec.replicas: 5");
    PLAN("replace deploy/d", "undelete deploy/d");
    WANTS("deploy/d", "spec.replicas: 5");
    PLAN("redact deploy/d; replace deploy/d", "undelete deploy/d");
    WANTS("deploy/d", "spec.replicas: 1");
}

TEST_WITH(a_recreation_waits_for_the_garbage_collector, NULL, script_teardown)
{
    script_given("--replace --recreate; as cluster; crd/widgets; widget/w; pod/p; pvc/c; cm/a; "
                 "name widget/w");
    PLAN("controls widget/w pod/p; then; replace widget/w",
        "refuse widget/w [objects that it owned]");
    PLAN("controls widget/w pod/p; then; replace widget/w; terminate pod/p", "undelete widget/w");
    PLAN("controls widget/w cm/a; then; replace widget/w; terminate cm/a", "refuse widget/w");
    PLAN("controls widget/w pvc/c; then; replace widget/w; terminate pvc/c",
        "undelete widget/w, undelete pvc/c");
    PLAN("controls widget/w pvc/c; then; replace widget/w; recreate pvc/c; terminate pvc/c",
        "refuse widget/w");
    PLAN("then; controls widget/w pvc/c; replace widget/w; terminate pvc/c", "refuse widget/w");
}

TEST_WITH(dependents_of_a_replaced_object_return_in_their_last_version, NULL, script_teardown)
{
    script_given(
        "--replace --recreate; as cluster; cm/owner; cm/a data.k: old; controls cm/owner cm/a; "
        "then; cm/a data.k: last");
    PLAN("delete cm/owner cm/a", "undelete cm/owner");
    PLAN("replace cm/owner; delete cm/a", "undelete cm/owner, undelete cm/a");
    WANTS("cm/a", "data.k: last");
    PLAN("as user; replace cm/owner; delete cm/a",
        "undelete cm/owner, undelete cm/a, keep cm/a [its last version]");
    PLAN("cm/owner immutable: true; then; cm/owner immutable: false; after; as user; "
         "cm/a data.k: later; replace cm/owner; delete cm/a",
        "undelete cm/owner, undelete cm/a");
    PLAN("replace cm/owner; redact cm/a; delete cm/a", "undelete cm/owner, undelete cm/a");
    WANTS("cm/a", "data.k: old");
    PLAN("redact cm/a; then; replace cm/owner; delete cm/a", "undelete cm/owner");
    PLAN("redact cm/a; then; as user; replace cm/owner; after; delete cm/a",
        "undelete cm/owner, keep cm/a");
    PLAN("replace cm/owner; terminate cm/a", "refuse cm/owner");
    PLAN("replace cm/owner; cm/owner; delete cm/a", "");
}

TEST_WITH(indirect_dependents_of_a_replaced_object_return, NULL, script_teardown)
{
    script_given("--replace --recreate; as cluster; cm/top; cm/middle; cm/other; cm/a; "
                 "controls cm/top cm/middle");
    PLAN("owns cm/middle cm/a; then; cm/a data.k: last; replace cm/top; delete cm/middle cm/a",
        "undelete cm/top, undelete cm/middle, undelete cm/a");
    WANTS("cm/a", "data.k: last");
    PLAN("owns cm/other cm/a; controls cm/middle cm/a; then; replace cm/top; "
         "delete cm/other cm/middle cm/a",
        "undelete cm/top, undelete cm/other, undelete cm/middle, undelete cm/a");
}

TEST_WITH(
    workloads_and_claims_follow_a_replaced_custom_resource_but_pods_do_not, NULL, script_teardown)
{
    script_given("--replace --recreate; as cluster; crd/widgets; widget/w; deploy/d; pod/p; pvc/c");
    PLAN("controls widget/w deploy/d; then; deploy/d spec.replicas: 5; replace widget/w; "
         "delete deploy/d",
        "undelete widget/w, undelete deploy/d");
    WANTS("deploy/d", "spec.replicas: 5");
    PLAN("owns widget/w pod/p pvc/c; then; widget/w spec.size: 2; after; replace widget/w; "
         "delete pod/p; terminate pvc/c",
        "undelete widget/w, undelete pvc/c");
}

TEST_WITH(the_reason_quotes_the_validation_error, NULL, script_teardown)
{
    PLAN("deploy/d; then; deploy/d spec.selector.matchLabels.a: c",
        "refuse deploy/d [spec.selector: Invalid value]");
    PLAN("pod/p; then; pod/p spec.hostname: new", "refuse pod/p [pod updates may not change]");
}
