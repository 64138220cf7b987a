/* SPDX-License-Identifier: Apache-2.0 */
/* Replica counts that a rollback leaves to a controller. */
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SPEC                                                                                       \
    "spec: {replicas: 1, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: "      \
    "b}}, " ROLLBACK_RIG_POD "}}"

TEST_WITH(an_orphaned_replica_set_is_scaled_by_its_recreated_deployment, rollback_rig_setup,
    rollback_rig_teardown)
{
    rollback_rig_create("replicasets/web-1", SPEC);
    rollback_rig_patch("replicasets/web-1", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    rollback_rig_create("deployments/web", SPEC);
    rollback_rig_mark();
    rollback_rig_patch("replicasets/web-1", "{\"metadata\":{\"ownerReferences\":null}}");
    rollback_rig_delete("deployments/web");
    rollback_rig_settle();
    rollback_rig_patch("replicasets/web-1", "{\"spec\":{\"replicas\":2}}");
    rollback_rig_ask(ROLLBACK_RIG_SHOP, 200);
    assert_string_equal(rollback_rig_field("replicasets/web-1", "spec.replicas"), "2");
    rollback_rig_settle();
    assert_string_equal(rollback_rig_field("replicasets/web-1", "spec.replicas"), "1");
}

static void undelete_with_maximum(const char *patch, const char *replicas)
{
    rollback_rig_create("deployments/web", SPEC);
    rollback_rig_patch("deployments/web", "{\"spec\":{\"replicas\":3}}");
    rollback_rig_create("horizontalpodautoscalers/web",
        "spec: {maxReplicas: 9, scaleTargetRef: {apiVersion: "
        "apps/v1, kind: Deployment, name: web}}");
    rollback_rig_mark();
    rollback_rig_delete("deployments/web");
    rollback_rig_patch("horizontalpodautoscalers/web", patch);
    rollback_rig_ask(ROLLBACK_RIG_SHOP ",\"onlyGone\":true", 200);
    assert_string_equal(rollback_rig_field("deployments/web", "spec.replicas"), replicas);
}

TEST_WITH(a_recreated_workload_stays_within_its_autoscalers_maximum, rollback_rig_setup,
    rollback_rig_teardown)
{
    undelete_with_maximum("{\"spec\":{\"maxReplicas\":2}}", "2");
}

TEST_WITH(a_higher_maximum_adds_no_replicas, rollback_rig_setup, rollback_rig_teardown)
{
    undelete_with_maximum("{\"spec\":{\"maxReplicas\":4}}", "3");
}
