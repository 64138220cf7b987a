/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/symptoms/incidents_paths.h"

#include "server/alerts/incident_alerts.h"
#include "unit/history/incidents/incidents_rig.h"

#define CLAIM_UID "30313233-3435-3637-3839-616263646500" /* The usual one in this log. */
#define SECOND_UID ((const uint8_t *)"the second claim")

/* db restarts on a new claim. Returns the revision of the deletion. */
static uint64_t replace_claim(bool is_in_use)
{
    static const char pod[] =
        "{metadata: {ownerReferences: [{apiVersion: apps/v1, kind: "
        "StatefulSet, name: store, controller: true, uid: " CLAIM_UID "}]}, "
        "spec: {volumes: [{name: d, persistentVolumeClaim: {claimName: d}}]}}";
    uint64_t deletion;

    (void)put(KIND_PERSISTENT_VOLUME_CLAIM, "data", "d", "spec: {volumeName: old}");
    (void)put(KIND_POD, "data", "store-0", pod);
    (void)put(KIND_POD, "data", "store-0", is_in_use ? pod : NULL);
    deletion = put(KIND_PERSISTENT_VOLUME_CLAIM, "data", "d", NULL);
    (void)put(KIND_TRASHED_VOLUME, "", "old",
        "{spec: {volume: {claimRef: {namespace: data, name: d, uid: " CLAIM_UID "}}}, "
        "status: {expirationTimestamp: '2027-01-16T08:00:00Z'}}");
    next_uid = SECOND_UID;
    (void)put(KIND_PERSISTENT_VOLUME_CLAIM, "data", "d", "spec: {volumeName: new}");
    (void)put(KIND_POD, "data", "store-0", pod);
    return deletion;
}

TEST_WITH(a_restart_on_an_empty_volume_is_an_incident_while_the_trash_has_the_data, setup, teardown)
{
    const struct doc *item = expect("", replace_claim(true));

    expect_text(item, "symptom", "EmptyVolume");
    expect_text(item, "explanation", "until 2027-01-16T08:00:00Z");
    expect_text(item, "cause.undo.command", "undelete persistentvolumeclaim/d -n data");
    assert_int_equal(tree_count(list_incidents("", true)), 0);
    assert_int_equal(tree_count(list_incidents("shop", false)), 0);
    assert_null(
        tree_at(expect_ended("", item, put(KIND_TRASHED_VOLUME, "", "old", NULL)), "cause.undo"));
}

TEST_WITH(the_deletion_of_an_unused_claim_is_no_incident, setup, teardown)
{
    (void)replace_claim(false);
    assert_int_equal(tree_count(list_incidents("", false)), 0);
}

TEST_WITH(an_empty_volume_matters_only_while_there_is_a_claim, setup, teardown)
{
    const uint64_t deletion = replace_claim(true);
    const struct doc *item = expect("data", deletion);

    (void)put(KIND_POD, "data", "store-0", NULL);
    (void)expect("data", deletion);
    next_uid = SECOND_UID;
    (void)expect_ended("data", item, put(KIND_PERSISTENT_VOLUME_CLAIM, "data", "d", NULL));
}

TEST_WITH(the_alert_for_an_empty_volume_says_when_the_data_is_erased, setup, teardown)
{
    const struct query_question question = {.verb = QUERY_INCIDENTS};
    AUTO(incident_alerts_deinit) struct incident_alerts alerts = {0};

    (void)replace_claim(true);
    assert_int_equal(
        incident_alerts_update(&alerts, ask(question, false), bytes_of_string("")), ERR_OK);
    expect_text(&alerts.items, "0.labels.workload", "statefulset/store");
    expect_text(&alerts.items, "0.annotations", "until 2027-01-16T08:00:00Z");
    expect_text(&alerts.items, "0.annotations.undo", "undelete persistentvolumeclaim/d -n data");
    (void)put(KIND_TRASHED_VOLUME, "", "old", NULL);
    assert_int_equal(
        incident_alerts_update(&alerts, ask(question, false), bytes_of_string("")), ERR_OK);
    expect_text(&alerts.items, "0.status", "resolved");
}
