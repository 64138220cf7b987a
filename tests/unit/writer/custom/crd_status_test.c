/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "state/command.h"
#include "support/custom_rig.h"
#include "unit/unit.h"

#define TWO                                                                                        \
    CUSTOM_RIG_CRD("widgets", "Widget", "",                                                        \
        CUSTOM_RIG_VERSION("v1", "false", "") "," CUSTOM_RIG_VERSION("v2", "true", ""))
#define SECOND CUSTOM_RIG_CRD("widgets", "Widget", "", CUSTOM_RIG_VERSION("v2", "true", ""))

static const char *text_of(struct crew_rig *rig, const char *name, const char *path)
{
    struct doc crd = crew_rig_get(rig, "customresourcedefinitions", name);

    return crew_rig_text(rig, &crd, path);
}

TEST_WITH(
    an_established_crd_keeps_its_names_if_new_ones_are_taken, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(custom_rig_write(rig,
                         CUSTOM_RIG_CRD("gadgets", "Gadget", ", shortNames: [gg]", CUSTOM_RIG_V1)),
        ERR_OK);
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_CRD("gadgets", "Gadget",
                                               ", shortNames: [widget]", CUSTOM_RIG_V1)),
        ERR_OK);
    assert_string_equal(
        text_of(rig, "gadgets.example.com", "status.conditions.0.reason"), "ShortNamesConflict");
    assert_string_equal(text_of(rig, "gadgets.example.com", "status.conditions.1.status"), "True");
    assert_string_equal(
        text_of(rig, "gadgets.example.com", "status.acceptedNames.shortNames.0"), "gg");
}

TEST_WITH(crds_that_are_created_at_once_get_no_name_twice, custom_rig_setup, custom_rig_teardown)
{
    static const char *const rivals[] = {
        CUSTOM_RIG_CRD("as", "Widget", ", singular: a, listKind: As", CUSTOM_RIG_V1),
        CUSTOM_RIG_CRD("as", "WidgetList", "", CUSTOM_RIG_V1),
        CUSTOM_RIG_CRD("as", "A", ", shortNames: [x, wg]", CUSTOM_RIG_V1),
        CUSTOM_RIG_CRD("as", "A", ", singular: widgets", CUSTOM_RIG_V1),
        CUSTOM_RIG_CRD("widget", "A", "", CUSTOM_RIG_V1),
        CUSTOM_RIG_CRD("as", "A", "", CUSTOM_RIG_V1)};
    const size_t count = sizeof rivals / sizeof rivals[0];
    struct crew_rig *rig = *cmocka_state;
    AUTO(view_release) struct view *view = state_view(rig->state);

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    for (size_t i = 0; i < count; i++) {
        AUTO(buffer_deinit) struct buffer command = {.size_max = COMMAND_SIZE_MAX};

        assert_int_equal(custom_rig_prepare(rig, view, rivals[i], false, &command), ERR_OK);
        /* The last one shares no name. */
        assert_int_equal(
            crew_rig_apply(rig, buffer_bytes(&command)), i + 1 < count ? ERR_STALE : ERR_OK);
    }
}

TEST_WITH(a_waiting_crd_does_not_get_a_name_that_another_took_meanwhile, custom_rig_setup,
    custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(
        custom_rig_write(rig, CUSTOM_RIG_CRD("as", "Widget", ", shortNames: [x]", CUSTOM_RIG_V1)),
        ERR_OK);
    assert_int_equal(
        custom_rig_write(rig, CUSTOM_RIG_CRD("bs", "B", ", shortNames: [x]", CUSTOM_RIG_V1)),
        ERR_OK);
    assert_int_equal(custom_rig_delete(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    crew_rig_settle(rig);
    assert_string_equal(text_of(rig, "bs.example.com", "status.conditions.1.status"), "True");
    assert_string_equal(
        text_of(rig, "as.example.com", "status.conditions.0.reason"), "ShortNamesConflict");
    assert_string_equal(text_of(rig, "as.example.com", "status.conditions.1.status"), "False");
}

TEST_WITH(a_version_can_go_once_no_object_is_stored_in_it, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGET("name: a", "")), ERR_OK);
    assert_int_equal(custom_rig_write(rig, TWO), ERR_OK);
    assert_string_equal(text_of(rig, "widgets.example.com", "status.storedVersions.1"), "v2");
    assert_int_equal(custom_rig_write(rig, SECOND), ERR_INVALID);
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGET("name: a", "size: 1")), ERR_OK);
    assert_int_equal(custom_rig_write(rig, SECOND), ERR_OK);
    assert_string_equal(text_of(rig, "widgets.example.com", "status.storedVersions.0"), "v2");
    assert_string_equal(text_of(rig, "widgets.example.com", "status.storedVersions.1"), "");
}
