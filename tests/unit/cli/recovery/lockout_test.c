/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/lockout.h"

#include <stdio.h>

#include "api/history/timeline.h"
#include "api/identity/revocation.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "log/entry.h"
#include "server/join_record.h"
#include "state/state.h"
#include "unit/unit.h"

struct applying {
    struct state *state;
    unsigned applied, rejected;
};

static enum err apply(void *data, struct entry encoded)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct applying *applying = data;
    struct state_entry entry = {.index = state_stat(applying->state).index + 1,
        .first_revision = state_stat(applying->state).revision + 1,
        .body = bytes_of(encoded.body.base + ENTRY_SALT_SIZE, encoded.body.size - ENTRY_SALT_SIZE)};
    uint32_t failed;

    assert_int_equal(entry_header_operations(encoded.header, &entry.operations), ERR_OK);
    if (state_apply(applying->state, &entry, &changes, &failed) == ERR_OK) {
        applying->applied++;
    } else {
        applying->rejected++;
    }
    return ERR_OK;
}

TEST(revisions_are_skipped_and_ids_are_not_reused)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(state_destroy) struct state *state = state_create();
    AUTO(view_release) struct view *view = state_view(state);
    const struct object_key key = timeline_key();
    struct members members = {0};
    struct applying applying = {.state = state};
    struct lockout_options options = {.view = view,
        .members = &members,
        .address = "b:1",
        .command = "test",
        .skipped = ENTRY_OPERATIONS_MAX + 5,
        .timeline = bytes_of_string("\x80")};

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(members_add(&members, 3, "a:1", true), ERR_OK);
    options.env = env;
    options.server_id = lockout_unused_id(view, &members, 1);
    assert_int_equal(options.server_id, 1001);
    assert_int_equal(lockout_encode(&options, apply, &applying), ERR_OK);
    assert_int_equal(applying.rejected, 2);
    assert_int_equal(applying.applied, 1);
    view_release(&view);
    view = state_view(state);
    assert_int_equal(object_revision(view_get(view, &key)), ENTRY_OPERATIONS_MAX + 6);
    assert_int_equal(lockout_unused_id(view, &(struct members){0}, 1), 2001);
    assert_int_equal(lockout_unused_id(view, &(struct members){0}, 3), 3001);
}

static void put(struct state *state, struct env *env, struct object_key key, const char *body)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = ENTRY_BODY_MAX};
    AUTO(change_list_deinit) struct change_list changes = {0};
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    const struct operation operation = {
        .kind = OPERATION_PUT, .key = key, .uid = uid, .payload = bytes_of_string(body)};
    struct state_entry entry = {.index = state_stat(state).index + 1,
        .first_revision = state_stat(state).revision + 1,
        .operations = 1};
    uint32_t failed;

    assert_int_equal(join_record_encode_body(env, &operation, 1, &encoded), ERR_OK);
    entry.body = buffer_rest(&encoded, ENTRY_SALT_SIZE, SIZE_MAX);
    assert_int_equal(state_apply(state, &entry, &changes, &failed), ERR_OK);
}

TEST(many_revocations_and_the_uses_of_a_token_are_carried_forward)
{
    enum { REVOCATIONS = 1500 };
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(state_destroy) struct state *state = state_create();
    AUTO(view_release) struct view *view = NULL;
    AUTO(view_release) struct view *later = NULL;
    AUTO(state_destroy) struct state *future = state_create();
    AUTO(buffer_deinit) struct buffer notes = {.size_max = LOCKOUT_NOTES_MAX};
    const struct object_key token = object_key_of("reckon.dev", "nodetokens", "", "t");
    struct applying applying = {.state = state};
    struct members members = {0};
    char name[16];

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(members_add(&members, 3, "a:1", true), ERR_OK);
    put(state, env, token, "\x81\xa1u\x09");
    put(future, env, token, "\x81\xa1u\x09");
    put(future, env, token, "\x81\xa1u\x08");
    put(future, env, revocation_key(bytes_of_string("server-3")), "\x80");
    for (int i = 0; i < REVOCATIONS; i++) {
        (void)snprintf(name, sizeof name, "%d", i);
        put(future, env, revocation_key(bytes_of_string(name)), "\x80");
    }
    view = state_view(state);
    later = state_view(future);
    assert_int_equal(
        lockout_encode(&(struct lockout_options){.env = env,
                           .view = view,
                           .members = &members,
                           .server_id = 1001,
                           .address = "b:1",
                           .command = "test",
                           .later = &(struct lockout_later){.view = later, .is_complete = true},
                           .notes = &notes},
            apply, &applying),
        ERR_OK);
    assert_int_equal(applying.rejected, 0);
    view_release(&view);
    view = state_view(state);
    for (int i = 0; i < REVOCATIONS; i++) {
        (void)snprintf(name, sizeof name, "%d", i);
        assert_true(revocation_has(view, bytes_of_string(name)));
    }
    assert_memory_equal(object_body(view_get(view, &token)).base, "\x81\xa1u\x08", 4);
}
