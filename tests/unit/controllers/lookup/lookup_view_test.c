/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/lookup/lookup_view.h"

#include "support/crew_rig.h"
#include "unit/unit.h"

TEST(a_list_has_the_objects_of_its_namespace)
{
    struct object_key key =
        lookup_key_in(KIND_CONFIG_MAP, bytes_of_string("default"), bytes_of_string("map"));
    struct crew_rig rig;
    struct view_list list;
    struct view *view;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: map}}");
    view = state_view(rig.state);
    lookup_list_all(&list, view, KIND_CONFIG_MAP);
    assert_int_equal(list.left, 1);
    assert_ptr_equal(view_list_next(&list), view_get(view, &key));
    lookup_list(&list, view, KIND_CONFIG_MAP, bytes_of_string("other"));
    assert_null(view_list_next(&list));
    lookup_list(&list, view, KIND_CONFIG_MAP, key.namespace);
    assert_int_equal(list.left, 1);
    lookup_list(&list, view, KIND_CONFIG_MAP, bytes_of_string("invalid\n"));
    assert_null(view_list_next(&list));
    view_release(&view);
    crew_rig_deinit(&rig);
}
