/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_version.h"

#include "base/auto.h"
#include "support/history_rig.h"
#include "unit/unit.h"

static bool allows_nothing(void *data, const struct past_change *change)
{
    (void)data, (void)change;
    return false;
}

TEST(a_version_is_found_while_it_exists_and_may_be_read)
{
    AUTO(history_rig_deinit) struct history_rig rig;
    AUTO(object_release) struct object *object = NULL;
    const struct object_key parts = operation_delete("a", ANY_REVISION).key;
    struct history_query query = {.log = &rig.log};
    struct object_key_bytes encoded;
    struct bytes key;
    uint64_t revision;

    history_rig_init(&rig);
    assert_int_equal(object_key_encode(&parts, &encoded), ERR_OK);
    key = object_key_bytes_of(&encoded);
    revision = history_rig_put(&rig, "a", "{'k': 1}");
    history_rig_delete(&rig, "a");
    assert_int_equal(query_version_find(&query, key, 0, &object), ERR_NOT_FOUND);
    assert_int_equal(query_version_find(&query, key, revision, &object), ERR_OK);
    assert_int_equal(object_revision(object), revision);
    query.is_allowed = allows_nothing;
    assert_int_equal(query_version_find(&query, key, revision, &object), ERR_NOT_FOUND);
}
