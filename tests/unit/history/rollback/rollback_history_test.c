/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_history.h"

#include "base/auto.h"
#include "state/object_key.h"
#include "unit/unit.h"

static struct object *version(uint64_t revision)
{
    static const uint8_t uid[OBJECT_UID_SIZE], empty_map[] = {0x80};
    const struct object_key key = object_key_of("", "secrets", "shop", "a");
    struct object_key_bytes encoded;

    assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
    return object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
        .uid = uid,
        .created_revision = 1,
        .revision = revision,
        .body = bytes_of(empty_map, sizeof empty_map)});
}

TEST(authors_are_looked_up_again_for_a_newer_version)
{
    AUTO(rollback_history_deinit) struct rollback_history history = {0};
    AUTO(object_release) struct object *first = version(1);
    AUTO(object_release) struct object *second = version(2);

    assert_false(rollback_history_authors(&history, first).has_user);
    assert_true(rollback_history_is_pending(&history));
    rollback_history_add_author(&history, object_key_encoded(first), AUTHORSHIP_USER);
    rollback_history_finish(&history);
    assert_true(rollback_history_authors(&history, first).has_user);
    assert_false(rollback_history_is_pending(&history));
    assert_false(rollback_history_authors(&history, second).has_account);
    assert_true(rollback_history_is_pending(&history));
}

TEST(the_last_version_is_the_one_that_was_deleted)
{
    AUTO(rollback_history_deinit) struct rollback_history history = {0};
    AUTO(object_release) struct object *first = version(1);
    AUTO(object_release) struct object *second = version(2);

    assert_null(rollback_history_last(&history, first));
    rollback_history_add_change(&history, first, second);
    rollback_history_add_change(&history, second, NULL);
    rollback_history_finish(&history);
    assert_ptr_equal(rollback_history_last(&history, first), second);
}
