/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/runtime/process_user.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "schema/tree.h"

static bool is_known(const char *json)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct error error;
    struct doc doc;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &doc, &error), ERR_OK);
    return process_user_read(&doc).is_known;
}

static void ids_that_the_api_would_refuse_make_the_user_unknown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_true(is_known("{\"uid\":0,\"gid\":0,\"additionalGids\":[2147483647]}"));
    assert_false(is_known("{\"uid\":0,\"gid\":0,\"additionalGids\":[2147483648,1]}"));
    assert_false(is_known("{\"uid\":-1,\"gid\":0,\"additionalGids\":[]}"));
    assert_false(is_known("{\"uid\":0,\"gid\":\"0\",\"additionalGids\":[]}"));
    assert_false(is_known("{\"uid\":0,\"gid\":0,\"additionalGids\":{}}"));
    assert_false(is_known("[]"));
    assert_false(process_user_read(NULL).is_known);
}

static void groups_are_complete_or_the_user_is_unknown(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    struct process_user user = {true, 1, 2, PROCESS_USER_GROUPS_MAX, {2, 3}}, again;
    struct doc doc, groups;
    (void)cmocka_state;

    assert_int_equal(process_user_write(&user, "additionalGids", &arena, &doc), ERR_OK);
    again = process_user_read(&doc);
    assert_true(again.is_known && again.uid == 1 && again.gid == 2);
    assert_int_equal(again.groups_count, user.groups_count);
    assert_memory_equal(again.groups, user.groups, sizeof user.groups);

    groups = tree_shallow(&tree, tree_at(&doc, "additionalGids"));
    tree_append(&tree, &groups, doc_int(4));
    tree_set(&tree, &doc, "additionalGids", groups);
    assert_false(process_user_read(&doc).is_known);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ids_that_the_api_would_refuse_make_the_user_unknown),
        cmocka_unit_test(groups_are_complete_or_the_user_is_unknown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
