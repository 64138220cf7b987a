/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "controllers/service/service_pods.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static unsigned count(struct crew_rig *rig, const char *name)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct object_key key = object_key_of("", "services", "default", name);
    struct service_pods pods;
    unsigned found = 0;

    assert_int_equal(service_pods_init(&pods, view, view_get(view, &key)), ERR_OK);
    while (service_pods_next(&pods) != NULL) {
        found++;
    }
    return found;
}

TEST(a_service_finds_the_pods_with_all_its_labels)
{
    struct crew_rig rig;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Pod, metadata: {name: a, labels: {app: web, tier: "
        "front, pod-template-hash: '1'}}, spec: {containers: [{name: c, image: i}]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: b, labels: {app: web}}, spec: "
                       "{containers: [{name: c, image: i}]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: one}, spec: {selector: "
                       "{app: web, tier: front}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: all}, spec: {selector: "
                       "{app: web}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: hash}, spec: {selector: "
                       "{pod-template-hash: '1'}}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: none}, spec: {}}");
    assert_int_equal(count(&rig, "one"), 1);
    assert_int_equal(count(&rig, "all"), 2);
    assert_int_equal(count(&rig, "hash"), 1);
    assert_int_equal(count(&rig, "none"), 0);
    crew_rig_deinit(&rig);
}
