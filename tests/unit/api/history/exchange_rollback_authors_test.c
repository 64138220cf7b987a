/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "state/command.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define SHOP ROLLBACK_RIG_SHOP

static void change_two_maps(void)
{
    rollback_rig_create("configmaps/busy", "data: {colour: blue}");
    rollback_rig_create("configmaps/quiet", "data: {colour: blue}");
    rollback_rig_mark();
    rollback_rig_patch("configmaps/busy", "{\"data\":{\"colour\":\"red\"}}");
    rollback_rig_patch("configmaps/quiet", "{\"data\":{\"colour\":\"red\"}}");
}

TEST_WITH(
    an_object_that_changes_in_every_attempt_is_named, rollback_rig_setup, rollback_rig_teardown)
{
    AUTO(buffer_deinit) struct buffer command = {.size_max = 4096};
    AUTO(view_release) struct view *view = NULL;
    struct operation put = {
        .kind = OPERATION_PUT, .key = object_key_of("", "configmaps", "shop", "busy")};

    change_two_maps();
    view = state_view(rollback_rig.api.state);
    put.uid = object_uid(view_get(view, &put.key));
    put.payload = object_body(view_get(view, &put.key));
    assert_int_equal(command_encode(&put, 1, &command), ERR_OK);
    rollback_rig.api.rival = buffer_bytes(&command);
    rollback_rig.api.rivals = 15;
    rollback_rig_ask(SHOP, 409);
    assert_true(rollback_rig_says("configmap/shop/busy was last written by user; stop"));
    rollback_rig_ask(SHOP ",\"reportBusy\":true", 200);
    assert_true(rollback_rig_says("\"busyObject\":\"configmap/shop/busy\""));
    rollback_rig_ask("\"objects\":[{\"type\":\"cm\",\"namespace\":\"shop\",\"name\":\"busy\"}],"
                     "\"reportBusy\":true",
        409);
    assert_string_equal(rollback_rig_field("configmaps/quiet", "data.colour"), "red");
    rollback_rig_ask(SHOP ",\"exclude\":[\"configmap/shop/busy\"]", 200);
    assert_string_equal(rollback_rig_listed("changes"), "restore configmap/quiet");
}

TEST_WITH(a_malformed_filter_is_refused, rollback_rig_setup, rollback_rig_teardown)
{
    static const char *const members[] = {"\"exclude\":[\"nothing\"]", "\"exclude\":[\"cm/\"]",
        "\"exclude\":[\"cm//a\"]", "\"exclude\":[\"ns/a/b\"]", "\"exclude\":[\"cm/a/b/c\"]",
        "\"exclude\":[\"/\"]", "\"exclude\":\"cm\"", "\"exclude\":[1]", "\"excludeAuthors\":[\"\"]",
        "\"selector\":\"a in\"", "\"selector\":1", "\"selector\":\"a\",\"changes\":{}"};

    change_two_maps();
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        rollback_rig_ask(members[i], 400);
    }
}

TEST_WITH(a_tenant_learns_nothing_of_hidden_objects, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_add_tenant("{apiGroups: [''], resources: [configmaps], verbs: ['*']}");
    change_two_maps();
    rollback_rig_create("secrets/hidden", "");
    rollback_rig.user = "tenant";
    rollback_rig_ask(SHOP ",\"exclude\":[\"secrets\",\"cm/busy\"]", 200);
    assert_true(rollback_rig_says("\"excluded\":1"));
    assert_true(rollback_rig_says("\"action\":\"undo\",\"objects\":1"));
    assert_false(rollback_rig_says("hidden"));
}
