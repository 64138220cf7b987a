/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/etcd_export.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static enum err on_value(void *data, struct bytes key, struct bytes value)
{
    assert_true(text_is(key, "/registry/minions/a"));
    *(struct doc *)data = *yaml_doc("%.*s", TEXT_OF(value));
    return ERR_OK;
}

TEST(what_kube_apiserver_lacks_is_reported)
{
    AUTO(view_release) struct view *view = NULL;
    struct findings findings = {.tree = *yaml_doc_tree()};
    struct doc node = doc_null();
    struct etcd_export export = {.findings = &findings, .on_value = on_value, .data = &node};
    struct crew_rig rig;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig,
        "{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {taints: [{key: k, effect: "
        "NoSchedule}]}, status: {nodeInfo: {kubeletVersion: v1.36.0-reckon1}}}");
    view = state_view(rig.state);
    export.view = view;
    export.openapi = *yaml_doc(
        "definitions: {Taint: {properties: {key: {}}}, Node: {x-kubernetes-group-version-kind: "
        "[{group: '', version: v1, kind: Node}], properties: {apiVersion: {}, kind: {}, metadata: "
        "{}, status: {}, spec: {properties: {taints: {items: {$ref: '#/definitions/Taint'}}}}}}}");
    assert_int_equal(etcd_export_run(&export), ERR_OK);
    assert_int_equal(export.count, 1);
    assert_non_null(tree_at(&node, "metadata.uid"));
    assert_null(tree_at(&node, "metadata.resourceVersion"));
    yaml_doc_assert(&findings.lines[FINDING_LOSS],
        "['namespaces default: kube-apiserver does not serve this kind', 'nodes a: kube-apiserver "
        "does not know the field effect']");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 1);
    crew_rig_deinit(&rig);
}
