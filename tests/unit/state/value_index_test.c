/* SPDX-License-Identifier: Apache-2.0 */
#include "state/value_index.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)
#define UID "61616161-6161-6161-6161-616161616161"

enum { NAMES = 3, STEPS = 600 };

/* An object with the value `found` in its YAML is in the index, and one with `other` is not. */
static const struct shape {
    enum value_index index;
    const char *scope, *value, *resource, *version, *kind, *yaml, *found, *other;
} shapes[] = {
    {VALUE_INDEX_PODS_BY_CLAIM, "default", "data", "pods", "v1", "Pod",
        "}, spec: {volumes: [{name: a, emptyDir: {}}, {name: b, persistentVolumeClaim: "
        "{claimName: @}}]}",
        "data", "logs"},
    {VALUE_INDEX_CLAIMS_BY_VOLUME, "", "v", "persistentvolumeclaims", "v1", "PersistentVolumeClaim",
        "}, spec: {volumeName: @}", "v", "w"},
    {VALUE_INDEX_PENDING_CLAIMS, "", "", "persistentvolumeclaims", "v1", "PersistentVolumeClaim",
        "}, status: {phase: @}", "Pending", "Bound"},
    {VALUE_INDEX_UNBOUND_VOLUMES, "", "", "persistentvolumes", "v1", "PersistentVolume",
        "}, status: {phase: @}", "Released", "Bound"},
    {VALUE_INDEX_VOLUMES_BY_HANDLE, "d", "h", "persistentvolumes", "v1", "PersistentVolume",
        "}, spec: {csi: {driver: d, volumeHandle: @}}", "h", "i"},
    {VALUE_INDEX_LOCAL_VOLUMES_BY_NODE, "", "n1", "persistentvolumes", "v1", "PersistentVolume",
        "}, spec: {local: {path: /a}, nodeAffinity: {required: {nodeSelectorTerms: "
        "[{matchExpressions: [{key: k, operator: In, values: [@]}]}]}}}",
        "n1", "n2"},
    {VALUE_INDEX_REVISIONS_BY_OWNER, "default", "aaaaaaaaaaaaaaaa", "controllerrevisions",
        "apps/v1", "ControllerRevision", ", ownerReferences: [@]}",
        "{apiVersion: v1, kind: A, name: a, uid: " UID "}", ""},
    {VALUE_INDEX_SLICES_BY_SERVICE, "default", "s", "endpointslices", "discovery.k8s.io/v1",
        "EndpointSlice", ", labels: {kubernetes.io/service-name: @}}", "s", "t"},
    {VALUE_INDEX_API_SERVICES_BY_SERVICE, "a", "s", "apiservices", "apiregistration.k8s.io/v1",
        "APIService", "}, spec: {@}", "service: {namespace: a, name: s}", ""},
    {VALUE_INDEX_BALANCED_SERVICES, "", "", "services", "v1", "Service", "}, spec: {type: @}",
        "LoadBalancer", "NodePort"},
    {VALUE_INDEX_TOPOLOGY_SERVICES, "", "", "services", "v1", "Service",
        ", annotations: {@: Auto}}", "service.kubernetes.io/topology-mode", "a"},
    {VALUE_INDEX_SECRETS_BY_ACCOUNT, "default", "a", "secrets", "v1", "Secret",
        ", annotations: {kubernetes.io/service-account.name: @}}", "a", "b"},
    {VALUE_INDEX_CUSTOM_AUTOSCALERS, "default", "", "horizontalpodautoscalers", "autoscaling/v2",
        "HorizontalPodAutoscaler", "}, spec: {scaleTargetRef: {apiVersion: @}}", "a.dev/v1",
        "apps/v1"},
    {VALUE_INDEX_EXTERNAL_IP_SERVICES, "", "", "services", "v1", "Service",
        "}, spec: {externalIPs: [@]}", "192.0.2.1", ""},
    {VALUE_INDEX_UNREADY_NODES, "", "", "nodes", "v1", "Node",
        "}, status: {conditions: [{type: Ready, status: '@'}]}", "Unknown", "True"},
    {VALUE_INDEX_UNREADY_NODES, "", "", "nodes", "v1", "Node",
        "}, spec: {taints: [{key: @}]}, status: {conditions: [{type: Ready, status: 'True'}]}",
        "node.kubernetes.io/unreachable", "k"},
    {VALUE_INDEX_AGGREGATED_ROLES, "", "", "clusterroles", "rbac.authorization.k8s.io/v1",
        "ClusterRole", "}, @", "aggregationRule: {}", "rules: []"},
    {VALUE_INDEX_STATUS_ROLES, "", "", "clusterroles", "rbac.authorization.k8s.io/v1",
        "ClusterRole", "}, rules: [{resources: [@]}]", "services/status", "services"},
    {VALUE_INDEX_LARGE_OWNERS_BY_UID, "default", "aaaaaaaaaaaaaaaa", "replicasets", "apps/v1",
        "ReplicaSet", ", uid: " UID "}, spec: {replicas: @}", "32", "31"},
    {VALUE_INDEX_LARGE_OWNERS_BY_UID, "default", "aaaaaaaaaaaaaaaa", "statefulsets", "apps/v1",
        "StatefulSet", ", uid: " UID "}, spec: {replicas: @}", "32", "31"},
    {VALUE_INDEX_LARGE_OWNERS_BY_UID, "default", "aaaaaaaaaaaaaaaa", "jobs", "batch/v1", "Job",
        ", uid: " UID "}, spec: {parallelism: @}", "32", "31"},
    {VALUE_INDEX_LARGE_OWNERS_BY_UID, "default", "aaaaaaaaaaaaaaaa", "jobs", "batch/v1", "Job",
        ", uid: " UID "}, spec: {completions: @}", "32", "31"},
    {VALUE_INDEX_ROLES_BY_LABEL, "k", "v", "clusterroles", "rbac.authorization.k8s.io/v1",
        "ClusterRole", ", labels: {a: b, k: @}}", "v", "w"},
    {VALUE_INDEX_ROLES_BY_SELECTOR, "k", "v", "clusterroles", "rbac.authorization.k8s.io/v1",
        "ClusterRole", "}, aggregationRule: {clusterRoleSelectors: [{}, {matchLabels: {k: @}}]}",
        "v", "w"},
};

static struct crew_rig rig;

/* Objects are named by one letter. The result has a bit for each. */
static unsigned find(enum value_index index, const char *scope, const char *value)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    const struct object *found;
    struct index_walk walk;
    unsigned letters = 0;

    value_index_walk(&walk, view, index, bytes_of_string(scope), bytes_of_string(value));
    while ((found = index_walk_next(&walk)) != NULL) {
        letters |= 1u << (lookup_key(found).name.base[0] - 'a');
    }
    return letters;
}

static void assert_rebuild_is_equal(void)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    AUTO(index_deinit) struct index rebuilt = {0};
    struct object_map_cursor cursor;
    const struct object *entry;

    index_rebuild(&rebuilt, view_map(view));
    assert_int_equal(rebuilt.map.count, view_index(view)->map.count);
    object_map_seek(&cursor, &rebuilt.map, bytes_of(NULL, 0));
    while ((entry = object_map_next(&cursor)) != NULL) {
        assert_non_null(object_map_get(&view_index(view)->map, object_key_encoded(entry)));
    }
}

static void change_at_random(const struct shape *shape, struct dice *dice, unsigned *letters)
{
    unsigned number = (unsigned)dice_below(dice, NAMES), choice = (unsigned)dice_below(dice, 3);
    const char *name = FORMAT("%c", 'a' + number), *gap = strchr(shape->yaml, '@');

    *letters = (*letters & ~(1u << number)) | (unsigned)(choice == 0) << number;
    if (choice == 2 && crew_rig_get(&rig, shape->resource, name).type != DOC_NULL) {
        crew_rig_drop(&rig, shape->resource, name);
        return;
    }
    crew_rig_put(&rig, FORMAT("{apiVersion: %s, kind: %s, metadata: {name: %s%.*s%s%s}",
                           shape->version, shape->kind, name, (int)(gap - shape->yaml), shape->yaml,
                           choice == 0 ? shape->found : shape->other, gap + 1));
}

TEST(each_index_finds_what_was_written_and_equals_a_rebuilt_one_after_random_changes)
{
    struct dice dice = dice_start("value_index", 1);

    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        unsigned letters = 0;

        crew_rig_init(&rig, NULL, 0);
        for (size_t step = 0; step < STEPS / (sizeof shapes / sizeof shapes[0]); step++) {
            change_at_random(&shapes[i], &dice, &letters);
            assert_int_equal(find(shapes[i].index, shapes[i].scope, shapes[i].value), letters);
            assert_rebuild_is_equal();
        }
        crew_rig_deinit(&rig);
    }
}

TEST(a_pod_is_found_by_the_claim_of_its_ephemeral_volume)
{
    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {volumes: [{name: v, "
        "ephemeral: {volumeClaimTemplate: {spec: {}}}}]}}");
    assert_int_equal(find(VALUE_INDEX_PODS_BY_CLAIM, "default", "a-v"), 1);
    assert_int_equal(find(VALUE_INDEX_PODS_BY_CLAIM, "other", "a-v"), 0);
    crew_rig_deinit(&rig);
}
