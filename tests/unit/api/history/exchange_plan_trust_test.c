/* SPDX-License-Identifier: Apache-2.0 */
/* A hand-written plan can do no more than ordinary requests. */
#include "support/case_text.h"
#include "unit/api/access_rig.h"

#define WIDGETS "/apis/example.com/v1/namespaces/shop/widgets"

static void apply_item(const char *object, const char *document, unsigned code)
{
    const struct doc *changes = yaml_doc("{from: %llu, items: [{object: {%s}, document: %s}]}",
        (unsigned long long)view_stat(rollback_rig.api.past)->revision, object, document);

    rollback_rig_post("rollback", FORMAT("\"changes\":%s", case_string(case_json(changes))), code);
}

ACCESS_TEST(a_plan_cannot_delete_a_system_namespace)
{
    rollback_rig_mark();
    apply_item("resource: namespaces, name: kube-system", "null", 403);
    assert_says("may not be deleted", true);
    apply_item("resource: namespaces, name: default",
        "{metadata: {deletionTimestamp: '2001-01-01T00:00:00Z'}}", 409);
    apply_item("resource: namespaces, name: default", "{metadata: {labels: {a: b}}}", 200);
    apply_item("resource: namespaces, name: shop", "null", 200);
}

ACCESS_TEST(a_plan_cannot_delete_a_system_priority_class)
{
    rollback_rig_mark();
    apply_item("group: scheduling.k8s.io, resource: priorityclasses, name: system-node-critical",
        "null", 403);
}

ACCESS_TEST(a_plan_cannot_overwrite_a_terminating_custom_resource)
{
    rollback_rig_create("customresourcedefinitions/widgets.example.com",
        "spec: {group: example.com, scope: Namespaced, names: {plural: widgets, kind: Widget}, "
        "versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: "
        "{openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}");
    request(ADMIN, "POST", WIDGETS,
        "{apiVersion: example.com/v1, kind: Widget, metadata: {name: w, finalizers: [a.io/b]}, "
        "spec: {size: 1}}",
        201);
    grant_everywhere(PATH_RULE("/record/rollback"));
    grant_in_shop(RULE("get, create, update", "widgets"));
    rollback_rig_mark();
    request(ADMIN, "DELETE", WIDGETS "/w", "", 200);
    rollback_rig.user = "ann";
    apply_item("group: example.com, resource: widgets, namespace: shop, name: w",
        "{metadata: {name: w}, spec: {size: 2}}", 409);
    assert_says("is being deleted", true);
    get(ADMIN, WIDGETS "/w", 200);
    assert_field("spec", "{size: 1}");
}

ACCESS_TEST(a_new_object_loses_the_fields_that_a_create_drops)
{
    rollback_rig_mark();
    apply_item("resource: serviceaccounts, namespace: shop, name: a",
        "{metadata: {name: a}, secrets: [{name: s, namespace: other}]}", 200);
    get(ADMIN, SHOP "/serviceaccounts/a", 200);
    assert_field("secrets", "[{name: s}]");
}

ACCESS_TEST(a_document_chooses_neither_its_key_nor_its_status)
{
    rollback_rig_mark();
    apply_item("resource: pods, namespace: shop, name: p",
        "{metadata: {name: q, namespace: default}, " ROLLBACK_RIG_POD
        ", status: {podIP: 10.0.0.1}}",
        200);
    assert_string_equal(rollback_rig_field("pods/p", "status.podIP"), "");
    get(ADMIN, "/api/v1/namespaces/default/pods/q", 404);
}
