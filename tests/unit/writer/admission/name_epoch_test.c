/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/name_epoch.h"

#include "base/auto.h"
#include "base/text.h"
#include "state/state.h"
#include "unit/unit.h"

/* Servers of all releases must agree. The number is that of the reference XXH3 for these seeds. */
TEST(a_name_has_a_fixed_epoch_that_a_command_writes_once)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(state_destroy) struct state *state = state_create();
    AUTO(view_release) struct view *view = state_view(state);
    const struct bytes parts[] = {bytes_of_string("a"), bytes_of_string("b")};
    struct writing writing;

    writing_init(&writing, &(struct writing_source){.view = view, .arena = &arena});
    assert_int_equal(name_epoch_advance(&writing, parts, 2), ERR_OK);
    assert_int_equal(name_epoch_advance(&writing, parts, 2), ERR_OK);
    assert_int_equal(writing.count, 1);
    assert_true(text_is(writing.operations[0].key.name, "devices-1292"));
}
