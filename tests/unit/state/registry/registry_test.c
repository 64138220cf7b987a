/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "state/object_json.h"
#include "state/registry/registry.h"
#include "support/custom_rig.h"

#define TEXT(text) bytes_of_string(text)

static void a_view_has_the_kinds_of_its_time(void **cmocka_state)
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

static void a_deleted_crd_is_only_found_by_references(void **cmocka_state)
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

/* As `reckon object put` could store them. */
static void a_malformed_or_reserved_crd_defines_nothing(void **cmocka_state)
{
    struct crew_rig *rig = *cmocka_state;
    AUTO(view_release) struct view *view = NULL;
    struct registry_walk walk;

    crew_rig_put(rig, "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, "
                      "metadata: {name: empty.example.com}, status: {conditions: [{type: "
                      "Established, status: 'True'}]}}");
    crew_rig_put(rig,
        "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, "
        "metadata: {name: levels.reckon.dev}, spec: {group: reckon.dev, versions: [" CUSTOM_RIG_V1
        "]}, "
        "status: {acceptedNames: {plural: levels}, conditions: [{type: Established, status: "
        "'True'}]}}");
    view = state_view(rig->state);
    registry_walk_init(&walk, view, TEXT(""));
    assert_null(registry_walk_next(&walk));
}

static bool shows(struct crew_rig *rig, const char *text)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = 1 << 16};
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct object_key key = object_key_of("example.com", "widgets", "default", "a");

    assert_int_equal(
        object_json_append(view_get(view, &key), registry_kind_of(view, &key), &json), ERR_OK);
    return memmem(json.base, json.size, text, strlen(text)) != NULL;
}

static void cached_json_follows_the_defaults_of_the_crd(void **cmocka_state)
{
    struct crew_rig *rig = *cmocka_state;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGET("name: a", "")), ERR_OK);
    assert_true(shows(rig, "\"spec\":{}"));
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_CRD("widgets", "Widget", "",
                                               CUSTOM_RIG_VERSION("v1", "true", ", default: 3"))),
        ERR_OK);
    assert_true(shows(rig, "\"spec\":{\"size\":3}"));
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_true(shows(rig, "\"spec\":{}"));
    assert_false(shows(rig, "storedVersion"));
}

static void the_stored_forms_of_level_6_are_read(void **cmocka_state)
{
    struct crew_rig *rig = *cmocka_state;
    AUTO(view_release) struct view *view = NULL;
    uint8_t command[4096] = {0}; /* After the salt. */
    FILE *file;
    size_t size;

    file = fopen(TESTS_DIR "/golden/body-custom.bin", "rb");
    assert_non_null(file);
    size = fread(command + 16, 1, sizeof command - 16, file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(crew_rig_apply(rig, bytes_of(command, 16 + size)), ERR_OK);
    assert_true(shows(rig, "\"spec\":{\"size\":7}"));
    view = state_view(rig->state);
    assert_string_equal(registry_kind_named(view, TEXT("gadget"))->plural, "gadgets");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_view_has_the_kinds_of_its_time, custom_rig_setup, custom_rig_teardown),
        cmocka_unit_test_setup_teardown(
            a_deleted_crd_is_only_found_by_references, custom_rig_setup, custom_rig_teardown),
        cmocka_unit_test_setup_teardown(
            a_malformed_or_reserved_crd_defines_nothing, custom_rig_setup, custom_rig_teardown),
        cmocka_unit_test_setup_teardown(
            cached_json_follows_the_defaults_of_the_crd, custom_rig_setup, custom_rig_teardown),
        cmocka_unit_test_setup_teardown(
            the_stored_forms_of_level_6_are_read, custom_rig_setup, custom_rig_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
