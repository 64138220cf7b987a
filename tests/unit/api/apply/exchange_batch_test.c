/* SPDX-License-Identifier: Apache-2.0 */
#include "api/apply/exchange_batch.h"

#include "state/level.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define MAP(name)                                                                                  \
    "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"" name "\"},"          \
    "\"data\":{\"a\":\"1\"}}"
#define ITEMS(items) "\"namespace\":\"shop\",\"items\":[" items "]"
#define SMALLER                                                                                    \
    "{\"apiVersion\":\"apps/v1\",\"kind\":\"StatefulSet\",\"metadata\":{\"name\":\"db\"},"         \
    "\"spec\":{\"replicas\":1}}"

TEST_WITH(all_documents_are_one_entry, rollback_rig_setup, rollback_rig_teardown)
{
    unsigned writes = rollback_rig.api.writes;

    rollback_rig_post("apply", ITEMS(MAP("a") "," MAP("b")), 200);
    assert_string_equal(rollback_rig_listed("changes"), "create configmap/a, create configmap/b");
    assert_int_equal(rollback_rig.api.writes, writes + 1);
}

TEST_WITH(a_lost_race_is_retried_five_times, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig.api.rivals = 5;
    rollback_rig_post("apply", ITEMS(MAP("a")), 409);
    assert_string_equal(rollback_rig_field("configmaps/a", "data.a"), "absent");
    rollback_rig.api.rivals = 4;
    rollback_rig_post("apply", ITEMS(MAP("a")), 200);
    assert_string_equal(rollback_rig_field("configmaps/a", "data.a"), "1");
}

TEST_WITH(a_change_that_destroys_data_needs_confirmation, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_create_set(2, "persistentVolumeClaimRetentionPolicy: {whenScaled: Delete},");
    rollback_rig_settle();
    rollback_rig_post("apply", ITEMS(SMALLER) ",\"force\":true", 409);
    assert_true(rollback_rig_says("persistentvolumeclaim/d-db-1"));
    rollback_rig_post("apply", ITEMS(SMALLER) ",\"force\":true,\"deleteData\":true", 200);
    assert_string_equal(rollback_rig_field("statefulsets/db", "spec.replicas"), "1");
}

TEST_WITH(a_client_side_release_omits_only_documents_with_unknown_fields, rollback_rig_setup,
    rollback_rig_teardown)
{
#define RELEASE ",\"dryRun\":true,\"release\":\"helm/a\""
#define CHANGED(name, member)                                                                      \
    "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"" name                 \
    "\",\"labels\":{"                                                                              \
    "\"app.kubernetes.io/managed-by\":\"Helm\"}}," member "}"
    static const char owned[] =
        "{\"metadata\":{\"labels\":{\"app.kubernetes.io/managed-by\":\"Helm\"},"
        "\"annotations\":{\"meta.helm.sh/release-name\":\"a\",\"meta.helm.sh/"
        "release-namespace\":\"shop\"}}}";

    rollback_rig_create("configmaps/a", "");
    rollback_rig_create("configmaps/b", "");
    rollback_rig_patch("configmaps/a", owned);
    rollback_rig_patch("configmaps/b", owned);
    rollback_rig_post("apply", ITEMS(CHANGED("a", "\"unknown\":1")) RELEASE, 200);
    assert_true(rollback_rig_says("it has unknown fields"));
    rollback_rig_post("apply",
        ITEMS(CHANGED("a", "\"unknown\":1") "," CHANGED("b", "\"data\":{\"!\":\"1\"}")) RELEASE,
        400);
    assert_true(rollback_rig_says("1 of 2 documents was refused"));
}

TEST_WITH(a_deadline_needs_all_servers_upgraded, rollback_rig_setup, rollback_rig_teardown)
{
    api_rig_put_level(&rollback_rig.api, LEVEL_CLUSTER, "0.3.0", LEVEL_EXTENSIONS);
    rollback_rig_post("apply", ITEMS(MAP("a")) ",\"confirmWithinSeconds\":60", 403);
    assert_true(rollback_rig_says("all servers must run reckon 0.4.0"));
    rollback_rig_post("apply", ITEMS(MAP("a")), 200);
}

TEST_WITH(malformed_requests_are_refused, rollback_rig_setup, rollback_rig_teardown)
{
    static const char *const requests[] = {"", ITEMS(""), ITEMS("1,null,[],{}"),
        ITEMS("{\"apiVersion\":\"v1\",\"kind\":\"Status\",\"metadata\":{\"name\":\"a\"}}"),
        ITEMS(MAP("..")), ITEMS(MAP("a")) ",\"sources\":[]", ITEMS(MAP("a")) ",\"dryRun\":\"All\"",
        ITEMS(MAP("a")) ",\"confirmWithinSeconds\":86401",
        ITEMS(MAP("a")) ",\"release\":\"helm/a\"", ITEMS(MAP("a")) ",\"listErrors\":true",
        ITEMS(MAP("a")) ",\"dryRun\":true,\"release\":\"\"",
        ITEMS(MAP("a")) ",\"dryRun\":true,\"release\":\"helm/a\",\"applySet\":\"a\"",
        ITEMS(MAP("a")) ",\"dryRun\":true,\"release\":\"helm/a\",\"confirmWithinSeconds\":9",
        ITEMS(MAP("a")) ",\"healthyWithinSeconds\":0"};

    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        rollback_rig_post("apply", requests[i], 400);
    }
}
