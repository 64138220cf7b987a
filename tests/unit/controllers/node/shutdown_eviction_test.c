/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/node/shutdown_eviction.h"

#include "controllers/roster.h"
#include "support/case_text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define OWNER                                                                                      \
    ", ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: set, controller: true, "    \
    "uid: 11111111-1111-4111-8111-111111111111}]"
#define SCHEDULED "conditions: [{type: PodScheduled, status: 'True'}]"
#define RUNNING SCHEDULED ", containerStatuses: [{name: c, state: {running: {}}}]"
#define TOLERATES(rest)                                                                            \
    "tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists, " rest "}]"
#define CLAIM "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]"
#define VOLUME(source) "volumes: [{name: v, " source "}]"
#define HOST_PATH VOLUME("hostPath: {path: /srv}")
#define TAINT(effect) "taints: [{key: a, effect: " effect "}]"

/* NULL leaves a part as in the case in which the pod is deleted. */
struct scenario {
    const char *owner, *spec, *status; /* Of the pod. */
    const char *mount;                 /* Of its container. */
    const char *template;              /* Of its ReplicaSet. */
    const char *reason;                /* Of its node. */
    const char *other_spec, *other_ready;
    const char *volume_zone; /* The other node is in zone b. */
    const char *volume_source;
    bool is_deleted;
};

static struct crew_rig rig;

static const char *or_default(const char *text, const char *otherwise)
{
    return text != NULL ? text : otherwise;
}

static void put_other_node(const char *spec, const char *ready)
{
    crew_rig_put(
        &rig, PRINTED("{apiVersion: v1, kind: Node, metadata: {name: other, labels: {zone: b}}, "
                      "spec: {%s}, status: {conditions: [{type: Ready, status: '%s'}]}}",
                  spec, ready));
}

static void put_volume(const char *zone, const char *source)
{
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, "
                       "spec: {volumeName: disk}, status: {phase: Bound}}");
    crew_rig_put(&rig,
        PRINTED("{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: "
                "{nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, "
                "operator: In, values: [%s]}]}]}}, %s}}",
            zone, source));
}

static void shut_down(const struct scenario *scenario)
{
    static const struct reactor *const reactors[] = {&node_health_reactor};

    crew_rig_lead(&rig, reactors, 1);
    put_other_node(or_default(scenario->other_spec, ""), or_default(scenario->other_ready, "True"));
    if (scenario->volume_zone != NULL) {
        put_volume(scenario->volume_zone, or_default(scenario->volume_source, "csi: {driver: d}"));
    }
    crew_rig_put(&rig, PRINTED("{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: set}, "
                               "spec: {template: {spec: {%s}}}}",
                           or_default(scenario->template, "")));
    crew_rig_put(&rig,
        PRINTED("{apiVersion: v1, kind: Pod, metadata: {name: p%s}, spec: {nodeName: spot, "
                "containers: [{name: c, image: i, volumeMounts: [%s]}], %s}, status: {%s}}",
            or_default(scenario->owner, OWNER), or_default(scenario->mount, ""),
            or_default(scenario->spec, "priority: 0"), or_default(scenario->status, RUNNING)));
    crew_rig_put(
        &rig, PRINTED("{apiVersion: v1, kind: Node, metadata: {name: spot}, status: {conditions: "
                      "[{type: Ready, status: 'False', reason: %s}]}}",
                  or_default(scenario->reason, "NodeShutdown")));
    crew_rig_settle(&rig);
}

static bool is_deleted(void)
{
    const struct doc pod = crew_rig_get(&rig, "pods", "p");

    return pod.type == DOC_NULL || *crew_rig_text(&rig, &pod, "metadata.deletionTimestamp") != '\0';
}

TEST(only_a_pod_that_can_be_replaced_elsewhere_is_deleted)
{
    static const struct scenario scenarios[] = {
        {.is_deleted = true},
        {.reason = "KubeletNotReady"},
        {.owner = ""},
        {.template = "nodeName: spot"},
        {.status = "phase: Pending"},
        {.status = SCHEDULED ", phase: Failed"},
        {.spec = "restartPolicy: Never"},
        {.spec = "restartPolicy: Never",
            .status = SCHEDULED ", initContainerStatuses: [{name: s, state: {running: {}}}]"},
        {.spec = "restartPolicy: Never", .status = SCHEDULED, .is_deleted = true},
        {.spec = TOLERATES("effect: NoSchedule")},
        {.spec = TOLERATES("effect: NoExecute")},
        {.spec = TOLERATES("effect: NoExecute, tolerationSeconds: 300"), .is_deleted = true},
        {.other_ready = "False"},
        {.other_spec = "unschedulable: true"},
        {.other_spec = TAINT("NoSchedule")},
        {.other_spec = TAINT("PreferNoSchedule"), .is_deleted = true},
        {.other_spec = TAINT("NoSchedule"),
            .spec = "tolerations: [{key: a, operator: Exists}]",
            .is_deleted = true},
        {.spec = "nodeSelector: {zone: a}"},
        {.spec = "nodeSelector: {zone: b}", .is_deleted = true},
        {.spec = CLAIM},
        {.spec = CLAIM, .volume_zone = "a"},
        {.spec = CLAIM, .volume_zone = "b", .is_deleted = true},
        {.spec = CLAIM, .volume_zone = "b", .volume_source = "hostPath: {path: /srv}"},
        {.spec = VOLUME("emptyDir: {}")},
        {.spec = VOLUME("emptyDir: {medium: Memory}"), .is_deleted = true},
        {.spec = VOLUME("ephemeral: {volumeClaimTemplate: {spec: {}}}")},
        {.spec = VOLUME("csi: {driver: d}")},
        {.spec = VOLUME("csi: {driver: d, readOnly: true}"), .is_deleted = true},
        {.spec = HOST_PATH, .mount = "{name: v, mountPath: /v}"},
        {.spec = HOST_PATH
            ", initContainers: [{name: s, image: i, volumeMounts: [{name: v, mountPath: /v}]}]"},
        {.spec = HOST_PATH,
            .mount = "{name: v, mountPath: /v, readOnly: true}",
            .is_deleted = true},
        {.spec = HOST_PATH, .mount = "{name: other, mountPath: /v}", .is_deleted = true},
        {.spec = VOLUME("configMap: {name: m}"),
            .mount = "{name: v, mountPath: /v}",
            .is_deleted = true},
    };

    for (size_t i = 0; i < sizeof scenarios / sizeof scenarios[0]; i++) {
        shut_down(&scenarios[i]);
        if (is_deleted() != scenarios[i].is_deleted || rig.failures != 0) {
            fail_msg("scenario %zu", i);
        }
        crew_rig_deinit(&rig);
    }
}

TEST(a_node_that_becomes_ready_later_takes_the_pod)
{
    struct doc pod;

    shut_down(&(struct scenario){.other_ready = "False"});
    put_other_node("", "True");
    crew_rig_wait(&rig, 5000);
    assert_true(is_deleted());
    pod = crew_rig_get(&rig, "pods", "p");
    assert_string_equal(
        crew_rig_text(&rig, &pod, "status.conditions.1.reason"), "DeletionByNodeShutdown");
    assert_int_equal(crew_rig_count_events(&rig, "NodeShutdown"), 1);
    crew_rig_deinit(&rig);
}
