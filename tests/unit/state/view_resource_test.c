/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view_resource.h"

#include "schema/builtin.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

TEST(objects_are_listed_and_found_by_kind_and_namespace)
{
    static struct crew_rig rig;
    const struct bytes name = bytes_of_string("a"), other = bytes_of_string("other");
    const struct schema_kind *kind = builtin_kind(KIND_CONFIG_MAP);
    struct view_list list;
    struct view *view;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: other}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: a}}");
    view = state_view(rig.state);

    assert_int_equal(view_list_kind(&list, view, kind, VIEW_ALL_NAMESPACES), ERR_OK);
    assert_int_equal(list.left, 2);
    assert_int_equal(view_list_kind(&list, view, kind, other), ERR_OK);
    assert_int_equal(list.left, 1);
    assert_ptr_equal(view_list_next(&list), view_get_named(view, "", "configmaps", other, name));
    assert_non_null(view_get_named(view, "", "nodes", VIEW_NO_NAMESPACE, name));
    assert_null(view_get_named(view, "", "nodes", VIEW_NO_NAMESPACE, other));
    view_release(&view);
    crew_rig_deinit(&rig);
}
