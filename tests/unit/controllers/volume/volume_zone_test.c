/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/volume/volume_zone.h"

#include <stdio.h>

#include "support/volume_rig.h"
#include "unit/unit.h"

#define ZONE "topology.kubernetes.io/zone: "
#define REGION "topology.kubernetes.io/region: "
#define OLD_ZONE "failure-domain.beta.kubernetes.io/zone: "
#define OLD_REGION "failure-domain.beta.kubernetes.io/region: "

/* Whether a pod with such a volume is scheduled to such a node. */
static bool is_scheduled(const char *volume_labels, const char *node_labels)
{
    static struct crew_rig rig;
    char yaml[512];
    struct doc pod;
    bool has_node;

    volume_rig_init(&rig);
    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Node, metadata: {name: n3, labels: {pool: a, %s}}, status: "
        "{allocatable: {pods: \"1\"}, conditions: [{type: Ready, status: \"True\"}]}}",
        node_labels);
    crew_rig_put(&rig, yaml);
    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: PersistentVolume, metadata: {name: v, labels: {%s}}, spec: "
        "{accessModes: [ReadWriteOnce], storageClassName: shelf, capacity: {storage: 1Gi}, "
        "hostPath: {path: /v}}}",
        volume_labels);
    crew_rig_put(&rig, yaml);
    volume_rig_claim(&rig, "data", "shelf", "1Gi");
    volume_rig_pod(&rig, "p", "data", ", nodeSelector: {pool: a}");
    pod = crew_rig_get(&rig, "pods", "p");
    has_node = crew_rig_text(&rig, &pod, "spec.nodeName")[0] != '\0';
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return has_node;
}

TEST(the_node_must_match_every_label_of_the_volume)
{
    assert_true(is_scheduled(ZONE "a, " REGION "r", ZONE "a, " REGION "r"));
    assert_false(is_scheduled(ZONE "a, " REGION "r", ZONE "b, " REGION "r"));
    assert_false(is_scheduled(ZONE "a, " REGION "r", ZONE "a"));
}

TEST(a_volume_or_node_without_a_location_is_not_restricted)
{
    assert_true(is_scheduled("", ZONE "a"));
    assert_true(is_scheduled(ZONE "a", ""));
    assert_true(volume_zone_allows(NULL, NULL));
}

TEST(a_deprecated_label_of_a_volume_matches_the_current_one_of_a_node)
{
    assert_true(is_scheduled(OLD_ZONE "a, " OLD_REGION "r", ZONE "a, " OLD_REGION "r"));
    assert_false(is_scheduled(OLD_ZONE "a", ZONE "a, " OLD_ZONE "b"));
    assert_false(is_scheduled(ZONE "a", OLD_ZONE "a"));
}

TEST(a_volume_can_list_several_zones)
{
    assert_true(is_scheduled(ZONE "a__b", ZONE "a"));
    assert_true(is_scheduled(ZONE "a__b", ZONE "b"));
    assert_false(is_scheduled(ZONE "a_b__bb", ZONE "b"));
    assert_true(is_scheduled(ZONE "a____b", ZONE "c"));
}
