/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(only_an_unnamed_recreated_controller_revision_is_optional, NULL, script_teardown)
{
    script_given(
        "ds/d; controllerrevision/r revision: 1; controls ds/d controllerrevision/r; then");
    PLAN("delete ds/d controllerrevision/r", "undelete ds/d, undelete controllerrevision/r");
    assert_true(script_step("controllerrevision/r")->is_optional);
    assert_false(script_step("ds/d")->is_optional);
    PLAN("controllerrevision/new revision: 1", "delete controllerrevision/new");
    assert_false(script_step("controllerrevision/new")->is_optional);
    PLAN("controllerrevision/s revision: 1; then; delete controllerrevision/s; "
         "name controllerrevision/s",
        "undelete controllerrevision/s");
    assert_false(script_step("controllerrevision/s")->is_optional);
}

TEST_WITH(a_recreated_pod_gets_a_new_uid_and_no_status_managers, NULL, script_teardown)
{
    PLAN("pod/p; manages kubelet/status pod/p status; cm/a; then; delete pod/p cm/a",
        "undelete pod/p [], undelete cm/a []");
    assert_false(script_step("pod/p")->keeps_uid);
    assert_true(script_step("pod/p")->managers.count == 0);
    assert_true(script_step("cm/a")->keeps_uid);
}

TEST_WITH(a_revert_leaves_later_changes, NULL, script_teardown)
{
    script_given("cm/a data: {k: old, l: old}; manages kubectl cm/a data.k; then");
    PLAN("cm/a data.k: new; after", "restore cm/a []");
    PLAN("cm/a data: {k: new, l: new}; after; cm/a data.l: later",
        "restore cm/a [changed again], keep cm/a [(data.l)]");
    PLAN("cm/a data.k: new; after; delete cm/a", "keep cm/a [a later change]");
    PLAN("cm/a data.k: new; after; recreate cm/a", "keep cm/a [created again later]");
    PLAN("cm/a data.k: new; after; recreate cm/a; --fork", "restore cm/a");
    PLAN("cm/a data.k: new; recreate cm/a", "restore cm/a");
    PLAN("delete cm/a; after; cm/a data.k: new", "keep cm/a [created again later]");
    PLAN("purge cm/a; after", "refuse cm/a [redacted]");
}

TEST_WITH(a_new_object_stays_if_it_is_used_later, NULL, script_teardown)
{
    script_given("crd/widgets; then");
    PLAN("pod/p; after; pod/p spec.nodeName: node", "delete pod/p");
    PLAN("widget/w spec.size: 1; after; widget/w spec.nodeName: node",
        "keep widget/w [changed again later]");
    PLAN("ns/new; new:cm/a", "delete ns/new");
    PLAN("ns/new; new:cm/a; after", "delete ns/new, delete new:cm/a");
    PLAN("ns/new; new:cm/a; after; new:cm/b", "keep ns/new [created later], delete new:cm/a");
    PLAN("cm/a; --only-gone", "");
    PLAN("cm/a; terminate cm/a", "");
}

TEST_WITH(a_session_keeps_what_others_did_in_between, NULL, script_teardown)
{
    script_given("cm/a data.k: old; cm/b; then");
    PLAN("cm/a data.k: new; as other; cm/b data.m: x; cm/a data.l: theirs; after", "restore cm/a");
    WANTS("cm/a", "data: {k: old, l: theirs}");
    PLAN("cm/a data.k: new; as other; cm/a data.k: theirs; after", "keep cm/a [the same fields]");
    PLAN("as other; cm/c; after", "keep cm/c [somebody else created it]");
    PLAN("cm/c; as other; cm/c data.k: theirs; after", "keep cm/c [the same fields]");
    PLAN("cm/c; as other; cm/c metadata.finalizers: [a/b]; after", "delete cm/c");
}

TEST_WITH(the_contents_of_a_namespace_return_with_its_reverted_deletion, NULL, script_teardown)
{
    script_given("ns/shop; shop:cm/a; then");
    PLAN("terminate ns/shop; after; delete shop:cm/a ns/shop",
        "undelete ns/shop, undelete shop:cm/a");
    PLAN("after; delete shop:cm/a", "");
    PLAN("terminate ns/shop; then; after; delete shop:cm/a", "");
    PLAN("shop:cm/a data.k: new; terminate ns/shop; after", "keep ns/shop, restore shop:cm/a");
}

TEST_WITH(the_revert_of_an_unfinished_deletion_says_how_to_save_the_data, NULL, script_teardown)
{
    script_given(
        "as cluster; ns/shop; shop:pvc/c spec.volumeName: v; "
        "pv/v spec.claimRef.uid: <shop:pvc/c>; then; terminate ns/shop; after; name ns/shop");
    PLAN("", "keep ns/shop [try again when it is gone]");
    PLAN("pv/v spec.persistentVolumeReclaimPolicy: Delete", "keep ns/shop [kubectl patch pv]");
    PLAN("recreate ns/shop; terminate ns/shop", "keep ns/shop [created again later]");
    PLAN("ns/shop metadata.deletionTimestamp: null, metadata.labels.k: later", "");
}

TEST_WITH(an_object_that_was_terminating_counts_as_deleted, NULL, script_teardown)
{
    script_given("cm/a; terminate cm/a; then");
    PLAN("delete cm/a; name cm/a", "");
    PLAN("recreate cm/a", "delete cm/a");
    PLAN("cm/a metadata.deletionTimestamp: null", "");
}

TEST_WITH(only_jobs_that_need_not_run_again_return_with_their_cron_job, NULL, script_teardown)
{
    script_given("cronjob/c; job/j; controls cronjob/c job/j; name cronjob/c");
    PLAN("then; delete cronjob/c job/j", "undelete cronjob/c");
    PLAN("then; delete cronjob/c", "undelete cronjob/c, undelete job/j");
    PLAN("job/j status.conditions: [{type: Failed, status: 'True'}]; then; "
         "delete cronjob/c job/j",
        "undelete cronjob/c, undelete job/j");
    PLAN("delete job/j; then; job/k; controls cronjob/c job/k; delete cronjob/c",
        "undelete cronjob/c");
}

TEST_WITH(an_existing_dependent_is_protected_when_its_owner_returns, NULL, script_teardown)
{
    script_given("cm/other; cm/owner; cm/a");
    PLAN("owns cm/other cm/a; owns cm/owner cm/a; then; delete cm/owner",
        "undelete cm/owner, undelete cm/a");
    PLAN("owns cm/owner cm/a; redact cm/a; then; delete cm/owner",
        "undelete cm/owner, undelete cm/a");
    PLAN("controls cm/owner cm/a; then; delete cm/owner", "undelete cm/owner");
    PLAN("pod/p; controls cm/owner pod/p; then; delete cm/owner; name cm/owner pod/p",
        "undelete cm/owner");
    PLAN("owns cm/owner cm/a; then; cm/a data.k: new; cm/other data.k: new; delete cm/owner; "
         "--only-gone",
        "undelete cm/owner, undelete cm/a");
    WANTS("cm/a", "data.k: new");
}

TEST_WITH(an_unchanged_owner_reference_stays, NULL, script_teardown)
{
    PLAN("cm/owner; cm/a; owns cm/owner cm/a; delete cm/owner; then; cm/a data.k: new",
        "restore cm/a");
    WANTS("cm/a", "metadata.ownerReferences.0.name: owner");
}

TEST_WITH(naming_overrides_a_controller_unless_it_has_a_template, NULL, script_teardown)
{
    script_given("sts/s; cm/a; pvc/c; resourceclaim/r; controllerrevision/r; "
                 "controls sts/s cm/a pvc/c resourceclaim/r controllerrevision/r; then");
    PLAN("cm/a data.k: new", "keep cm/a [name it]");
    PLAN("delete cm/a", "keep cm/a [name it]");
    PLAN("cm/a data.k: new; name cm/a", "restore cm/a");
    PLAN("pvc/c metadata.labels.k: new; name pvc/c", "refuse pvc/c [managed by StatefulSet s]");
    PLAN("delete resourceclaim/r; name resourceclaim/r", "refuse resourceclaim/r");
    PLAN("delete controllerrevision/r; name controllerrevision/r", "refuse controllerrevision/r");
}

TEST_WITH(an_adopted_object_is_released_from_an_owner_that_the_plan_deletes, NULL, script_teardown)
{
    script_given("as cluster; cm/old; cm/a; pod/p; then; cm/new");
    PLAN("controls cm/new cm/a pod/p", "delete cm/new, restore cm/a, restore pod/p");
    PLAN("controls cm/old cm/a", "delete cm/new");
    PLAN("controls cm/new cm/a; terminate cm/a", "delete cm/new");
    PLAN("controls cm/new cm/a; --keep-new", "");
    PLAN("controls cm/new cm/a; after", "delete cm/new, restore cm/a");
    PLAN("controls cm/new pod/p; name pod/p", "refuse pod/p");
    PLAN("controls cm/new pod/p; name pod/p cm/new; --only-gone", "refuse pod/p");
    script_given("as cluster; cm/old; cm/a; pod/p; controls cm/old cm/a pod/p; then; cm/new");
    PLAN("cm/a metadata.ownerReferences: null; pod/p metadata.ownerReferences: null; "
         "controls cm/new cm/a pod/p",
        "delete cm/new, restore cm/a");
}

TEST_WITH(a_claim_is_taken_back_from_a_pod_or_a_newer_stateful_set, NULL, script_teardown)
{
    script_given("as cluster; --keep-new; pod/p; sts/old; pvc/c; then");
    PLAN("controls pod/p pvc/c", "restore pvc/c");
    PLAN("controls sts/old pvc/c", "");
    PLAN("sts/new; controls sts/new pvc/c", "restore pvc/c");
    PLAN("cm/new; controls cm/new pvc/c", "");
    PLAN("controls pod/p pvc/c; terminate pvc/c; --fork", "");
    PLAN("controls pod/p pvc/c; then; pvc/c metadata.labels.k: new", "");
    PLAN("controls sts/old pvc/c; then; pvc/c metadata.ownerReferences: null; "
         "controls pod/p pvc/c",
        "restore pvc/c");
}

TEST_WITH(by_products_are_not_listed, NULL, script_teardown)
{
    script_given("then");
    PLAN("event/e; ipaddress/a metadata.labels: {ipaddress.kubernetes.io/managed-by: x}", "");
    PLAN("event/e; name event/e", "keep event/e");
    PLAN("event/e; after; --exact", "delete event/e");
    PLAN("ipaddress/a", "keep ipaddress/a");
    PLAN("cm/a metadata.labels: {ipaddress.kubernetes.io/managed-by: x}", "delete cm/a");
}

TEST_WITH(a_version_that_was_restored_later_is_not_another_object, NULL, script_teardown)
{
    PLAN("cm/a data.k: old; then; cm/a data.k: new; now; recreate cm/a; after", "restore cm/a");
}

TEST_WITH(a_remaining_object_of_a_terminating_namespace_is_reverted, NULL, script_teardown)
{
    PLAN("ns/shop; shop:cm/a data.k: old; then; shop:cm/a data.k: new; terminate ns/shop; "
         "after; name shop:cm/a",
        "restore shop:cm/a");
}

TEST_WITH(an_object_that_is_named_besides_its_namespace_is_planned_once, NULL, script_teardown)
{
    PLAN("then; pvc/c; name ns/default pvc/c", "delete pvc/c");
    script_given("crd/widgets; widget/w; cm/a; controls widget/w cm/a; then");
    PLAN("terminate widget/w; after; delete widget/w cm/a; name widget/w cm/a",
        "undelete widget/w, undelete cm/a");
    PLAN("terminate crd/widgets; after; delete widget/w crd/widgets; name crd/widgets widget/w",
        "undelete crd/widgets, undelete widget/w, undelete cm/a");
}

TEST_WITH(a_later_undelete_is_not_taken_for_an_unfinished_deletion, NULL, script_teardown)
{
    PLAN("cm/a data.k: old; then; terminate cm/a; after; "
         "cm/a metadata.deletionTimestamp: null, data.k: later",
        "keep cm/a [created again later]");
}

TEST_WITH(a_revert_leaves_a_cluster_scoped_object_that_was_deleted_later, NULL, script_teardown)
{
    PLAN("clusterrole/r; then; after; delete clusterrole/r", "");
}

TEST_WITH(the_replicas_of_a_replica_set_without_an_owner_are_restored, NULL, script_teardown)
{
    PLAN("rs/r; then; rs/r spec.replicas: 5", "restore rs/r []");
    WANTS("rs/r", "spec.replicas: 1");
}

TEST_WITH(a_named_object_that_cannot_return_is_refused, NULL, script_teardown)
{
    PLAN("lease/l; then; delete lease/l; name lease/l", "refuse lease/l [never rolled back]");
    PLAN("node/a; then; delete node/a", "keep node/a [joins again]");
}

TEST_WITH(a_created_object_that_others_changed_in_a_session_stays, NULL, script_teardown)
{
    PLAN("then; cm/c; as other; cm/c immutable: true; after", "keep cm/c [the same fields]");
    PLAN(
        "then; cm/c data.k: mine; as other; cm/c data: null; after", "keep cm/c [the same fields]");
}
