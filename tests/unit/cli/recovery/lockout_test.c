/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/lockout.h"

#include "api/history/timeline.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "log/entry.h"
#include "state/state.h"
#include "unit/unit.h"

static enum err apply(
    struct state *state, const struct lockout_options *options, typeof(lockout_encode) *encode)
{
    AUTO(buffer_deinit) struct buffer header = {.size_max = ENTRY_HEADER_MAX};
    AUTO(buffer_deinit) struct buffer body = {.size_max = ENTRY_BODY_MAX};
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct state_entry entry = {
        .index = state_stat(state).index + 1, .first_revision = state_stat(state).revision + 1};
    uint32_t failed;

    assert_int_equal(encode(options, &header, &body), ERR_OK);
    assert_int_equal(entry_header_operations(buffer_bytes(&header), &entry.operations), ERR_OK);
    entry.body = buffer_rest(&body, ENTRY_SALT_SIZE, SIZE_MAX);
    return state_apply(state, &entry, &changes, &failed);
}

TEST(revisions_are_skipped_and_ids_are_not_reused)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(state_destroy) struct state *state = state_create();
    AUTO(view_release) struct view *view = state_view(state);
    const struct object_key key = timeline_key();
    struct members members = {0};
    struct lockout_options options = {.view = view,
        .members = &members,
        .address = "b:1",
        .command = "test",
        .timeline = bytes_of_string("\x80")};

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(members_add(&members, 3, "a:1", true), ERR_OK);
    options.env = env;
    options.server_id = lockout_unused_id(view, &members, 1);
    assert_int_equal(options.server_id, 1001);
    assert_int_equal(apply(state, &options, lockout_encode_skip), ERR_MALFORMED);
    assert_int_equal(apply(state, &options, lockout_encode), ERR_OK);
    view_release(&view);
    view = state_view(state);
    assert_int_equal(object_revision(view_get(view, &key)), ENTRY_OPERATIONS_MAX + 1);
    assert_int_equal(lockout_unused_id(view, &(struct members){0}, 1), 2001);
    assert_int_equal(lockout_unused_id(view, &(struct members){0}, 3), 3001);
}
