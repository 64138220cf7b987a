/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_replacement.h"

#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SEQUENCE "\"sequence\":true,\"replace\":true,\"dryRun\":true"
#define JOB(image)                                                                                 \
    "spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: " image "}]}}}"

TEST_WITH(a_claim_in_use_cannot_be_replaced, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create_set(1, "");
    rollback_rig_mark();
    rollback_rig_patch(
        "pvc/d-db-0", "{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"2Mi\"}}}}");
    rollback_rig_settle();
    rollback_rig_ask(SEQUENCE
        ",\"objects\":[{\"type\":\"pvc\",\"namespace\":\"shop\",\"name\":\"d-db-0\"}]",
        409);
    assert_true(rollback_rig_says("pod still holds it"));
}

TEST_WITH(the_recreation_uses_the_freed_quota, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("resourcequotas/q", "spec: {hard: {secrets: '1'}}");
    rollback_rig_create("secrets/a", "");
    rollback_rig_mark();
    rollback_rig_patch("secrets/a", "{\"immutable\":true}");
    rollback_rig_ask(SEQUENCE, 200);
    assert_string_equal(rollback_rig_listed("changes"), "replace secret/a, undelete secret/a");
}

TEST_WITH(the_reason_does_not_quote_a_template, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("jobs/j", JOB("old"));
    rollback_rig_mark();
    rollback_rig_delete("jobs/j");
    rollback_rig_create("jobs/j", JOB("new"));
    rollback_rig_ask(SEQUENCE, 200);
    assert_true(rollback_rig_says("spec.template: field is immutable; the old Job runs again"));
    assert_string_equal(rollback_rig_listed("consequences"), "runJob job/j");
}

TEST_WITH(a_pod_that_cannot_return_is_not_deleted, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create("pods/p", ROLLBACK_RIG_POD);
    rollback_rig_patch("pods/p/status", "{\"status\":{\"phase\":\"Failed\"}}");
    rollback_rig_mark();
    rollback_rig_delete("pods/p");
    rollback_rig_create("pods/p", "spec: {hostname: other, containers: [{name: c, image: i}]}");
    rollback_rig_ask(SEQUENCE, 200);
    assert_string_equal(rollback_rig_listed("changes"), "");
    assert_string_equal(rollback_rig_listed("consequences"), "keep pod/p");
}
