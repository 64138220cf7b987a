/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "state/registry/type_registry.h"
#include "support/custom_rig.h"
#include "unit/unit.h"

#define TEXT(text) bytes_of_string(text)

TEST_WITH(a_view_has_the_kinds_of_its_time, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;
    AUTO(view_release) struct view *before = state_view(rig->state);
    AUTO(view_release) struct view *after = NULL;
    const struct schema_kind *kind;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    after = state_view(rig->state);
    kind = registry_resource(after, TEXT("example.com"), TEXT("v1"), TEXT("widgets"));
    assert_string_equal(kind->kind, "Widget");
    assert_ptr_equal(registry_kind_typed(after, TEXT("example.com/v1"), TEXT("Widget")), kind);
    assert_ptr_equal(registry_kind_named(after, TEXT("WG")), kind);
    assert_ptr_equal(registry_kind_named(after, TEXT("widget.example.com")), kind);
    assert_null(registry_kind_named(after, TEXT("widget.example.org")));
    assert_null(registry_resource(after, TEXT("example.com"), TEXT("v2"), TEXT("widgets")));
    assert_null(registry_resource(after, TEXT("com"), TEXT("v1"), TEXT("widgets.example")));
    assert_null(registry_resource(before, TEXT("example.com"), TEXT("v1"), TEXT("widgets")));
    assert_true(registry_serves(after, TEXT("example.com"), TEXT("v1")));
    assert_false(registry_serves(after, TEXT(""), TEXT("v1")));
    assert_string_equal(registry_kind_named(NULL, TEXT("cm"))->kind, "ConfigMap");
}

TEST_WITH(a_deleted_crd_is_only_found_by_references, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;
    struct object_key key = object_key_of("example.com", "widgets", "default", "a");
    AUTO(view_release) struct view *view = NULL;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(custom_rig_delete(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    crew_rig_settle(rig);
    view = state_view(rig->state);
    assert_null(registry_resource(view, key.group, TEXT("v1"), key.resource));
    assert_false(registry_serves(view, key.group, TEXT("")));
    assert_string_equal(
        registry_kind_referenced(view, TEXT("example.com/v0"), TEXT("Widget"))->plural, "widgets");
    assert_string_equal(registry_kind_of(view, &key)->kind, "Widget");
}

/* A CRD that was read has its names cached. */
TEST_WITH(a_kind_is_found_without_reading_other_crds, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;
    const struct object_key other = object_key_of(CRD_GROUP, CRD_RESOURCE, "", "mice.example.com");
    AUTO(view_release) struct view *view = NULL;

    assert_int_equal(
        custom_rig_write(rig, CUSTOM_RIG_CRD("policies", "Policy", "", CUSTOM_RIG_V1)), ERR_OK);
    assert_int_equal(
        custom_rig_write(rig, CUSTOM_RIG_CRD("mice", "Mouse", "", CUSTOM_RIG_V1)), ERR_OK);
    view = state_view(rig->state);
    assert_string_equal(
        registry_kind_typed(view, TEXT("example.com/v1"), TEXT("Policy"))->plural, "policies");
    assert_null(object_derived(view_get(view, &other)));
    assert_string_equal(
        registry_kind_typed(view, TEXT("example.com/v1"), TEXT("Mouse"))->plural, "mice");
    assert_null(registry_kind_typed(view, TEXT("example.org/v1"), TEXT("Policy")));
    assert_null(registry_kind_typed(view, TEXT("example.com/v1"), TEXT("y")));
}
