/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/genesis.h"
#include "api/rights.h"
#include "state/command.h"
#include "state/state.h"
#include "support/posix_world.h"

static void rights_follow_the_view(void **cmocka_state)
{
    struct bytes groups[] = {bytes_of_string("system:authenticated")};
    struct rbac_user user = {.name = bytes_of_string("u"), .groups = groups, .groups_count = 1};
    struct rbac_action action = {.verb = bytes_of_string("get"), .path = bytes_of_string("/apis")};
    struct posix_world world;
    struct state *state = state_create();
    struct change_list changes = {0};
    struct state_entry entry = {.index = 1, .first_revision = 1};
    struct rights rights;
    struct buffer body;
    struct view *view = state_view(state);
    uint32_t failed;
    (void)cmocka_state;

    posix_world_init(&world);
    rights_init(&rights);
    assert_false(rbac_allows(rights_get(&rights, view), &user, &action));
    buffer_init(&body, 1 << 20);
    assert_int_equal(genesis_command(world.env, view, &(struct genesis_options){0}, &body), ERR_OK);
    entry.body = bytes_of(body.base + 16, body.size - 16);
    assert_int_equal(command_operation_count(entry.body, &entry.operations), ERR_OK);
    assert_int_equal(state_apply(state, &entry, &changes, &failed), ERR_OK);
    view_release(&view);
    view = state_view(state);
    assert_true(rbac_allows(rights_get(&rights, view), &user, &action));
    rights_forget(&rights);
    assert_true(rbac_allows(rights_get(&rights, view), &user, &action));
    rights_deinit(&rights);
    change_list_deinit(&changes);
    buffer_deinit(&body);
    view_release(&view);
    state_destroy(&state);
    posix_world_deinit(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rights_follow_the_view),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
