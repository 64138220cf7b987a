/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/prediction/rollback_consequences_impl.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define BOUND                                                                                      \
    "pvc/c spec.volumeName: v; pv/v spec.claimRef.uid: <pvc/c>, "                                  \
    "spec.persistentVolumeReclaimPolicy: Delete"
#define TEMPLATE "volumeClaimTemplates: [{metadata: {name: d}}]"
#define USED                                                                                       \
    "pv/u status.phase: Available, metadata.annotations: {pv.kubernetes.io/provisioned-by: "       \
    "x}"
#define PREDICT(commands, lines) script_expect(__LINE__, predict(commands), lines)
#define HOLDS(commands, holds)                                                                     \
    (script_run(commands),                                                                         \
        assert_int_equal(rollback_consequences_hold(&script.outcome, script.latest), holds))

/* The script plays the simulation, from `now` to `settled`. Only the consequences remain. */
static enum err predict(const char *commands)
{
    enum err err;

    script_run(commands);
    assert_int_equal(script_plan(), ERR_OK);
    script.plan.consequences_count = 0;
    err = rollback_consequences_of_claims(&script.plan, script.source.then, &script.outcome);
    script.plan.count = 0;
    return err;
}

TEST_WITH(data_is_lost_if_the_claim_holds_the_volume_at_any_time, NULL, script_teardown)
{
    script_given(BOUND "; cm/a; then");
    PREDICT("now; delete pvc/c pv/v cm/a", "deleteData pvc/c");
    PREDICT("now; pv/v spec.claimRef: null; delete pvc/c", "deleteData pvc/c");
    PREDICT("pv/v spec.claimRef.uid: other; now; delete pvc/c", "delete pvc/c [no volume]");
    PREDICT("delete pv/v; now; delete pvc/c", "delete pvc/c [no volume]");
    PREDICT("pv/v spec.claimRef: null; now; " BOUND
            "; planned; pv/v spec.claimRef: null; delete pvc/c",
        "deleteData pvc/c");
    PREDICT("pv/v spec.claimRef: null; now; planned; " BOUND "; delete pvc/c", "deleteData pvc/c");
}

TEST_WITH(only_an_ephemeral_volume_of_the_owner_is_scratch_space, NULL, script_teardown)
{
    script_given("pvc/p-e spec.volumeName: v; pv/v spec.claimRef.uid: <pvc/p-e>, "
                 "spec.persistentVolumeReclaimPolicy: Delete; "
                 "pod/p spec.volumes: [{name: e, ephemeral: {}}]; then");
    PREDICT("controls pod/p pvc/p-e; now; delete pvc/p-e", "delete pvc/p-e [ephemeral]");
    PREDICT("controls pod/p pvc/p-e; cm/a; --incomplete", "");
    PREDICT("cm/p; controls cm/p pvc/p-e; now; delete pvc/p-e", "deleteData pvc/p-e");
    PREDICT("controls pod/p pvc/p-e; pod/p spec.volumes: [{name: e}, {name: f, ephemeral: {}}]; "
            "now; delete pvc/p-e",
        "deleteData pvc/p-e");
}

#define INDEX(text) "metadata.labels: {apps.kubernetes.io/pod-index: '" text "'}"

TEST_WITH(a_blocked_scale_down_deletes_its_claims_later, NULL, script_teardown)
{
    script_given("sts/s spec: {replicas: 2, " TEMPLATE
                 ", persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}}; pod/s-1 " INDEX(
                     "1") "; controls sts/s pod/s-1; pvc/d-s-1; then; now; sts/s spec.replicas: 1");
    PREDICT("", "delete pvc/d-s-1");
    PREDICT("delete pvc/d-s-1", "delete pvc/d-s-1");
    PREDICT("sts/s spec.ordinals.start: 1", "");
    PREDICT("sts/s spec.ordinals.start: 2", "delete pvc/d-s-1");
    PREDICT("sts/s spec.persistentVolumeClaimRetentionPolicy.whenScaled: Retain", "");
    PREDICT("sts/s spec.replicas: 0; pod/s-1 " INDEX("x"), "");
    PREDICT("sts/s spec.replicas: 0; pod/s-1 metadata.labels: null", "");
    PREDICT("pod/s-2 " INDEX("2") "; cm/s-1 " INDEX("1") "; controls sts/s pod/s-2 cm/s-1",
        "delete pvc/d-s-1");
    PREDICT("--incomplete", "");
}

TEST_WITH(a_claim_may_be_bound_to_a_used_volume, NULL, script_teardown)
{
    script_given("then; pv/u status.phase: Available");
    PREDICT("now; pvc/c", "");
    PREDICT("then; now; pvc/c", "");
    PREDICT("pv/u metadata.annotations: {pv.kubernetes.io/bound-by-controller: 'yes'}; now; pvc/c",
        "reuseVolume pvc/c");
    script_given("then; " USED "; now; pvc/c");
    PREDICT("", "reuseVolume pvc/c");
    PREDICT("pvc/c spec.storageClassName: other", "");
    PREDICT("pvc/c spec.volumeName: own", "");
    PREDICT("planned; terminate pvc/c", "delete pvc/c");
    PREDICT("planned; pvc/c spec.volumeName: u; now; terminate pvc/c",
        "delete pvc/c, reuseVolume pvc/c");
}

TEST_WITH(only_a_claim_that_a_controller_creates_starts_empty, NULL, script_teardown)
{
    script_given(
        BOUND "; then; delete pvc/c pv/v; trashedvolume/v spec.volume.claimRef.uid: <pvc/c>");
    PREDICT("now; planned; pvc/c; pvc/new", "warning pvc/c [starts empty]");
    PREDICT("pvc/c; now; planned; pvc/c", "");
}

#define NEWER "trashedvolume/w spec.volume.claimRef: {namespace: default, name: new}"
#define TRASH                                                                                      \
    "then; delete pvc/c pv/v; trashedvolume/v spec.volume.claimRef: {namespace: default, "         \
    "name: c, uid: <pvc/c>}"

TEST_WITH(newer_claims_of_an_operator_are_listed, NULL, script_teardown)
{
    script_given("ns/other; crd/widgets; widget/w; " BOUND "; controls widget/w pvc/c; name pvc/c");
    PREDICT(TRASH "; " NEWER, "warning pvc/new [newer than the target]");
    PREDICT(TRASH "; " NEWER "; pvc/new", "warning pvc/new");
    PREDICT(TRASH "; " NEWER "; now; pvc/new", "");
    PREDICT(NEWER "; " TRASH, "");
    PREDICT(TRASH "; trashedvolume/w spec.volume.claimRef: {namespace: other, name: new}", "");
    PREDICT(TRASH "; trashedvolume/w spec.volume.claimRef: {namespace: gone, name: new}", "");
    PREDICT("pvc/c metadata.ownerReferences: null; " TRASH "; " NEWER, "");
    PREDICT(
        "pvc/c metadata.ownerReferences: null; sts/s; controls sts/s pvc/c; " TRASH "; " NEWER, "");
}

TEST_WITH(an_incomplete_prediction_assumes_the_worst, NULL, script_teardown)
{
    script_given("ns/other; " BOUND "; pvc/pending; gone:pvc/c; sts/s spec: {" TEMPLATE "}; then");
    PREDICT("cm/a", "");
    PREDICT("--incomplete; cm/a", "deleteData pvc/c [incomplete]");
    PREDICT("--incomplete; other:cm/a", "");
    PREDICT("--incomplete; clusterrole/r", "deleteData pvc/c [incomplete]");
    PREDICT("--incomplete; cm/a; now; delete pvc/c", "deleteData pvc/c [!incomplete]");
    PREDICT("--incomplete; cm/a; delete sts/s", "deleteData pvc/c");
    PREDICT("--incomplete; cm/a; delete sts/s; " USED, "deleteData pvc/c, reuseVolume sts/s");
}

TEST_WITH(a_prediction_ends_when_a_claim_near_a_deletion_changes, NULL, script_teardown)
{
    script_given("ns/other; " BOUND "; cm/a; then; now; delete cm/a; planned; settled");
    HOLDS("pvc/c metadata.labels.k: new; other:pvc/new", true);
    HOLDS("owns cm/a pvc/c", false);
    HOLDS("terminate pvc/c", false);
    HOLDS("pvc/c spec.volumeName: w", false);
    HOLDS("pv/v spec.claimRef.uid: other", false);
    script_given("cm/a; then; now; cm/a data.k: new; planned; settled; pvc/new");
    HOLDS("", true);
    HOLDS("--incomplete", false);
}

TEST_WITH(a_prediction_ends_when_a_new_claim_could_get_another_volume, NULL, script_teardown)
{
    script_given("pv/free; pv/v spec.claimRef.uid: other; then; now; secret/s");
    HOLDS("pvc/c; planned; settled", true);
    HOLDS("pvc/c; planned; settled; pv/new", false);
    HOLDS("pvc/c; planned; settled; pv/v spec.claimRef: null", false);
    HOLDS("pvc/c spec.volumeName: own; planned; settled; pv/new", true);
}
