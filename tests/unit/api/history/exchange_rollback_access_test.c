/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/text.h"
#include "support/rollback_rig.h"
#include "unit/unit.h"

#define CONFIG_MAPS "{apiGroups: [''], resources: [configmaps], verbs: ['*']}"
#define SECRET "\"objects\":[{\"resource\":\"secrets\",\"namespace\":\"shop\",\"name\":\"db\"}]"
#define OTHER "\"objects\":[{\"resource\":\"namespaces\",\"name\":\"other\"}]"

/* The message of the 403 that the request gets. */
static struct bytes denial(const char *members)
{
    rollback_rig_ask(members, 403);
    return text_format(
        &rollback_rig.arena, "%.*s", TEXT_OF(api_answer_text(&rollback_rig.answer, "message")));
}

TEST_WITH(a_denial_is_the_same_whether_the_secret_exists_or_not, rollback_rig_setup,
    rollback_rig_teardown)
{
    struct bytes missing;

    rollback_rig_add_tenant(CONFIG_MAPS);
    rollback_rig_mark();
    missing = denial(SECRET);
    rollback_rig_create("secrets/db", "");
    assert_true(bytes_are_equal(denial(SECRET), missing));
    rollback_rig_mark();
    assert_true(bytes_are_equal(denial(SECRET), missing));
}

TEST_WITH(a_denial_is_the_same_whatever_other_namespaces_contain, rollback_rig_setup,
    rollback_rig_teardown)
{
    struct bytes other, all;

    rollback_rig_add_tenant(CONFIG_MAPS);
    rollback_rig_mark();
    other = denial(OTHER);
    all = denial("");
    api_rig_make_namespace(&rollback_rig.api, "other");
    assert_true(bytes_are_equal(denial(OTHER), other));
    assert_true(bytes_are_equal(denial(""), all));
}

TEST_WITH(
    a_denial_names_no_object_that_the_user_may_not_get, rollback_rig_setup, rollback_rig_teardown)
{
    rollback_rig_add_tenant(CONFIG_MAPS);
    rollback_rig_mark();
    rollback_rig_create("secrets/payroll", "");
    rollback_rig_ask(ROLLBACK_RIG_SHOP, 403);
    assert_false(rollback_rig_says("payroll") || rollback_rig_says("secret"));
}

TEST_WITH(pods_using_a_config_map_are_named_only_to_authorized_users, rollback_rig_setup,
    rollback_rig_teardown)
{
    rollback_rig_add_tenant(CONFIG_MAPS);
    rollback_rig_create("configmaps/a", "");
    rollback_rig_create("pods/reader",
        "spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: a}}]}]}");
    api_rig_keep_past(&rollback_rig.api, 0);
    rollback_rig_patch("configmaps/a", "{\"data\":{\"k\":\"v\"}}");
    rollback_rig_settle();
    rollback_rig_ask(ROLLBACK_RIG_SHOP ",\"dryRun\":true", 200);
    assert_false(rollback_rig_says("reader"));
    rollback_rig_ask(ROLLBACK_RIG_SHOP, 409);
    assert_false(rollback_rig_says("reader"));
    rollback_rig.user = NULL;
    rollback_rig_ask(ROLLBACK_RIG_SHOP ",\"partial\":true", 200);
    assert_true(rollback_rig_says("reader"));
}

TEST_WITH(a_former_tenants_objects_cannot_be_probed, rollback_rig_setup, rollback_rig_teardown)
{
    static const char undelete[] = "{\"onlyGone\":true," SECRET "}";
    struct api_answer answer;

    rollback_rig_create("secrets/db", "");
    rollback_rig_mark();
    rollback_rig_delete("namespaces/shop");
    rollback_rig_settle();
    api_rig_make_namespace(&rollback_rig.api, "shop");
    rollback_rig_add_tenant("{apiGroups: [''], resources: ['*'], verbs: ['*']}");
    rollback_rig_ask(SECRET, 403);
    rollback_rig_ask(
        "\"objects\":[{\"resource\":\"secrets\",\"namespace\":\"shop\",\"name\":\"none\"}]", 403);
    api_rig_request(&rollback_rig.api, "POST", "/record/rollback", "Impersonate-User: tenant\r\n",
        bytes_of_string(undelete), &answer);
    assert_int_equal(answer.code, 404); /* As for a name that was never used. */
    api_answer_deinit(&answer);
}
