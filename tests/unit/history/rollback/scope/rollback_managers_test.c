/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/scope/rollback_managers.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "history/releases/gitops_tracking.h"
#include "unit/unit.h"

static void check(const char *managers, const char *scaler, const char *applier)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc object = doc_object(), metadata = doc_object(), list;
    struct tree tree;

    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    assert_int_equal(doc_yaml_decode(bytes_of_string(managers), &arena, &list, NULL), ERR_OK);
    tree_set(&tree, &metadata, "managedFields", list);
    tree_set(&tree, &object, "metadata", metadata);
    assert_true(text_is(rollback_managers_scaler(&object), scaler));
    assert_true(text_is(gitops_tracking_tool_of(&object), applier));
}

TEST(tools_are_known_by_their_names)
{
    check("[]", "", "");
    check("[{manager: kubectl, subresource: scale, fieldsV1: {'f:spec': {'f:replicas': {}}}}]", "",
        "");
    check("[{manager: keda, subresource: scale, fieldsV1: {'f:spec': {'f:replicas': {}}}}]", "keda",
        "");
    check("[{manager: keda, subresource: scale, fieldsV1: {'f:status': {}}}]", "", "");
    check("[{manager: kubectl}, {manager: argocd-controller}]", "", "argocd-controller");
}
