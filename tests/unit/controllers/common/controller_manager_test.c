/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/common/controller_manager.h"

#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

TEST(only_objects_with_managers_record_a_controller_and_never_its_status)
{
    static const struct reactor *const reactors[] = {&deployment_reactor};
    struct doc doc;

    crew_rig_lead(&rig, reactors, 1);
    crew_rig_put(&rig,
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default, "
        "managedFields: [{manager: ann, operation: Apply, apiVersion: apps/v1, fieldsType: "
        "FieldsV1, fieldsV1: {'f:spec': {'f:replicas': {}}}}]}, spec: {replicas: 1, selector: "
        "{matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: "
        "[{name: c, image: i}]}}}}");
    crew_rig_settle(&rig);
    doc = crew_rig_get(&rig, "deployments", "web");
    assert_string_equal(
        crew_rig_text(&rig, &doc, "metadata.managedFields.1.manager"), "kube-controller-manager");
    assert_int_equal(tree_count(tree_at(&doc, "metadata.managedFields.1.fieldsV1")), 1);
    assert_non_null(tree_at(&doc, "metadata.managedFields.1.fieldsV1.f:metadata.f:annotations"));
    doc = crew_rig_nth(&rig, "replicasets", 0);
    assert_null(tree_at(&doc, "metadata.managedFields"));
    crew_rig_deinit(&rig);
}
