/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "support/volume_rig.h"
#include "support/work.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)

enum { DISKS = 4 };

static struct crew_rig rig;

/* The work of scheduling a pod with a late-binding claim, if `count` nodes have local disks. */
static uint64_t binding_work(unsigned count)
{
    uint64_t work;

    volume_rig_init(&rig);
    crew_rig_put(&rig,
        "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disks}, provisioner: "
        "kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}");
    for (unsigned i = 0; i < count; i++) {
        crew_rig_put(&rig, FORMAT("{apiVersion: v1, kind: Node, metadata: {name: m%03u, labels: "
                                  "{kubernetes.io/hostname: m%03u}}, status: {allocatable: {pods: "
                                  "'9'}, conditions: [{type: Ready, status: 'True'}]}}",
                               i, i));
    }
    for (unsigned i = 0; i < DISKS * count; i++) {
        crew_rig_put(&rig,
            FORMAT("{apiVersion: v1, kind: PersistentVolume, metadata: {name: d%u}, spec: "
                   "{accessModes: [ReadWriteOnce], storageClassName: disks, capacity: {storage: "
                   "1Gi}, local: {path: /d}, nodeAffinity: {required: {nodeSelectorTerms: "
                   "[{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: "
                   "[m%03u]}]}]}}}}",
                i, i / DISKS));
    }
    volume_rig_claim(&rig, "data", "disks", "1Gi");
    rig.again = UINT32_MAX; /* Do not repeat decisions without the caches. */
    work = work_done();
    volume_rig_pod(&rig, "p", "data", "");
    work = work_done() - work;
    volume_rig_assert(&rig, "persistentvolumeclaims", "data", "status.phase", "Bound");
    crew_rig_deinit(&rig);
    return work;
}

TEST(a_node_does_not_try_the_disks_of_other_nodes)
{
    assert_in_range(binding_work(100), 1, 10 * binding_work(10));
}
