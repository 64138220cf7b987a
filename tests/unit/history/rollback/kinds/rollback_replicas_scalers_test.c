/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/text.h"
#include "history/rollback/scope/rollback_managers.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define TARGET "spec.scaleTargetRef: {kind: Deployment, name: d}"
#define AT_ZERO "status.conditions: [{type: ScaledToZero, status: 'True'}]"

TEST_WITH(replicas_are_left_to_an_autoscaler_that_outlasts_the_plan, NULL, script_teardown)
{
    script_given("as cluster; deploy/d; then; deploy/d spec.replicas: 5; hpa/h " TARGET);
    PLAN("", "restore deploy/d, delete hpa/h");
    PLAN("name deploy/d", "keep deploy/d [HorizontalPodAutoscaler]");
    PLAN("cm/a; controls cm/a hpa/h; name deploy/d cm/a", "restore deploy/d, delete cm/a");
    script_given("deploy/d spec.replicas: 0; hpa/h " TARGET);
    PLAN("then; deploy/d spec.replicas: 5", "restore deploy/d []");
    PLAN("hpa/h spec.minReplicas: 0; then; deploy/d spec.replicas: 5", "restore deploy/d []");
    PLAN(
        "hpa/h spec.minReplicas: 0, " AT_ZERO "; then; deploy/d spec.replicas: 5", "keep deploy/d");
    PLAN("manages keda/scale deploy/d spec.replicas; crd/widgets; widget/w " TARGET
         "; then; deploy/d spec.replicas: 5",
        "keep deploy/d [left to keda]");
    PLAN("deploy/d spec.replicas: 1; crd/widgets; widget/w " TARGET
         "; then; deploy/d spec.replicas: 5",
        "keep deploy/d [HorizontalPodAutoscaler]");
}

TEST_WITH(zero_replicas_are_left_only_to_the_autoscaler_that_set_them, NULL, script_teardown)
{
    script_given("deploy/d spec.replicas: 2; hpa/h spec.minReplicas: 0, " TARGET
                 "; then; deploy/d spec.replicas: 0; name deploy/d");
    PLAN("", "restore deploy/d []");
    PLAN("hpa/h " AT_ZERO, "keep deploy/d [HorizontalPodAutoscaler]");
}

TEST_WITH(a_custom_autoscaler_counts_only_while_it_scales_the_workload, NULL, script_teardown)
{
    script_given("crd/widgets; deploy/d; then; deploy/d spec.replicas: 5; "
                 "manages keda/scale deploy/d spec.replicas; widget/w " TARGET "; name deploy/d");
    PLAN("", "keep deploy/d [left to keda]");
    PLAN("name widget/w", "restore deploy/d, delete widget/w");
    PLAN("terminate widget/w", "restore deploy/d");
    PLAN("widget/w spec.scaleTargetRef.name: other", "restore deploy/d");
}

TEST_WITH(the_count_of_a_deleted_custom_autoscaler_is_restored, NULL, script_teardown)
{
    script_given("crd/widgets; deploy/d spec.replicas: 2; then; "
                 "widget/w spec.scaleTargetRef.name: d");
    PLAN("as operator; deploy/d spec.replicas: 0; manages keda/scale deploy/d spec.replicas",
        "delete widget/w, restore deploy/d");
    PLAN("as operator; deploy/d spec.replicas: 0; manages keda/scale deploy/d spec.replicas; "
         "exclude widget/w",
        "keep deploy/d [maintains]");
    PLAN("after; as operator; deploy/d spec.replicas: 0",
        "delete widget/w, restore deploy/d [autoscaler had set]");
    PLAN("after; deploy/d spec.replicas: 0", "delete widget/w, warning deploy/d [stays 0]");
    PLAN("as operator; deploy/d spec.replicas: 0; name widget/w",
        "delete widget/w, warning deploy/d [stays 0]");
}

TEST_WITH(the_count_of_an_autoscaler_is_restored_with_its_owner, NULL, script_teardown)
{
    PLAN("crd/widgets; deploy/d spec.replicas: 2; then; widget/w; after; as cluster; hpa/h " TARGET
         "; controls widget/w hpa/h; deploy/d spec.replicas: 5",
        "delete widget/w, restore deploy/d [autoscaler had set]");
}

TEST_WITH(an_automatic_rollback_restores_the_count_only_in_its_own_objects, NULL, script_teardown)
{
    script_given("--exact; deploy/d spec.replicas: 2; then; hpa/h " TARGET);
    PLAN("deploy/d spec.replicas: 3; after; deploy/d spec.replicas: 5; name deploy/d hpa/h; "
         "deploy/d spec.paused: true",
        "delete hpa/h, restore deploy/d [autoscaler had set]");
    PLAN("deploy/d spec.paused: true; after; deploy/d spec.replicas: 5; name deploy/d hpa/h",
        "restore deploy/d [autoscaler had set], delete hpa/h");
    PLAN(
        "after; deploy/d spec.replicas: 5; name hpa/h", "delete hpa/h, warning deploy/d [stays 5]");
}

TEST_WITH(an_orphaned_replica_set_is_scaled_by_its_recreated_deployment, NULL, script_teardown)
{
    script_given("as cluster; deploy/d; cm/a; rs/r; sts/s");
    PLAN("controls deploy/d rs/r sts/s; then; delete deploy/d; "
         "rs/r spec.replicas: 5, metadata.ownerReferences: null; "
         "sts/s spec.replicas: 5, metadata.ownerReferences: null",
        "undelete deploy/d, restore rs/r [its Deployment], restore sts/s []");
    PLAN("controls deploy/d rs/r; then; rs/r spec.replicas: 5, metadata.ownerReferences: null",
        "restore rs/r []");
    PLAN("controls cm/a rs/r; then; delete cm/a; "
         "rs/r spec.replicas: 5, metadata.ownerReferences: null",
        "undelete cm/a, restore rs/r []");
    PLAN("owns cm/a rs/r sts/s; then; delete rs/r", "undelete rs/r");
    WANTS("rs/r", "spec.replicas: 1");
}

TEST_WITH(the_first_autoscaler_is_found_with_and_without_an_index, NULL, script_teardown)
{
    AUTO(view_release) struct view *plain = NULL;
    const struct object_key key = object_key_of("apps", "deployments", "default", "d");

    script_run("hpa/a spec.scaleTargetRef: {kind: StatefulSet, name: d}; "
               "hpa/b spec.scaleTargetRef: {kind: Deployment, name: other}; hpa/f " TARGET
               "; hpa/e " TARGET "; hpa/cc " TARGET "; hpa/d " TARGET "; then; name deploy/d");
    plain = view_create(view_map(script.latest), NULL, NULL, view_stat(script.latest));
    for (int i = 0; i < 2; i++) {
        assert_true(text_is(rollback_managers_autoscaler(i == 0 ? plain : script.latest,
                                script.scopes->kind, &key, script.source.arena),
            "cc"));
    }
}
