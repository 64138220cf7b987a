/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/pod_shutdown.h"

#include "support/case_text.h"
#include "support/volume_rig.h"

#define UID "00000000-0000-4000-8000-00000000000"
#define DELETED "deletionTimestamp: '2026-01-01T00:00:00Z', "
#define GRACE(seconds) DELETED "deletionGracePeriodSeconds: " #seconds

static void put_pod(struct crew_rig *rig, const char *name, char uid, const char *metadata)
{
    crew_rig_put(rig, PRINTED("{apiVersion: v1, kind: Pod, metadata: {name: %s, uid: " UID "%c, "
                              "finalizers: [a.io/a], %s}, spec: {nodeName: n1, containers: [{name: "
                              "c, image: i}], volumes: [{name: v, persistentVolumeClaim: "
                              "{claimName: data}}]}}",
                          name, uid, metadata));
}

TEST(only_a_pod_that_is_shut_down_and_owns_the_claim_stops_protecting_it)
{
    static const struct {
        const char *metadata;
        char owner; /* The last digit of the owner's UID; that of the pod is 1. */
        bool has_other_user;
        uint32_t claims_left;
    } rows[] = {{GRACE(0), '1', false, 0}, {"", '1', false, 1}, {GRACE(30), '1', false, 1},
        {GRACE(0), '2', false, 1}, {GRACE(0), '1', true, 1}};
    struct crew_rig rig;

    FOR_ROWS (rows) {
        volume_rig_init(&rig);
        put_pod(&rig, "a", '1', rows[row].metadata);
        if (rows[row].has_other_user) {
            put_pod(&rig, "b", '3', "");
        }
        crew_rig_put(&rig,
            PRINTED("{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, " DELETED
                    "finalizers: [kubernetes.io/pvc-protection], ownerReferences: [{apiVersion: "
                    "v1, kind: Pod, name: a, uid: " UID "%c}]}, spec: {accessModes: "
                    "[ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}",
                rows[row].owner));
        crew_rig_settle(&rig);
        ASSERT_ROW(crew_rig_count(&rig, "persistentvolumeclaims") == rows[row].claims_left);
        crew_rig_deinit(&rig);
    }
}

/* Such a pod may still run, and must keep its devices. */
TEST(a_claim_that_nobody_deletes_is_not_released)
{
    const struct object_key pod = object_key_of("", "pods", "default", "a");
    const struct object_key claim =
        object_key_of("resource.k8s.io", "resourceclaims", "default", "device");
    static const char *const rows[] = {"", DELETED};
    struct crew_rig rig;

    FOR_ROWS (rows) {
        crew_rig_init(&rig, NULL, 0);
        put_pod(&rig, "a", '1', GRACE(0));
        crew_rig_put(&rig,
            PRINTED("{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: "
                    "device, %s ownerReferences: [{apiVersion: v1, kind: Pod, name: a, uid: " UID
                    "1}]}}",
                rows[row]));
        ASSERT_ROW(pod_shutdown_releases(
                       state_get(rig.state, &pod), state_get(rig.state, &claim)) == (row == 1));
        crew_rig_deinit(&rig);
    }
}
