/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/last_seen.h"

#include "support/history_rig.h"
#include "unit/unit.h"

static struct history_rig rig;

static int begin(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_init(&rig);
    return 0;
}

static int end(void **cmocka_state)
{
    (void)cmocka_state;
    history_rig_deinit(&rig);
    return 0;
}

static enum err find(const char *name, struct when *out_when)
{
    struct operation operation = operation_delete(name, ANY_REVISION);
    struct object_key_bytes key;

    assert_int_equal(object_key_encode(&operation.key, &key), ERR_OK);
    return last_seen_find(&rig.log, object_key_bytes_of(&key), out_when);
}

/* The last revision at which the object existed. */
static uint64_t departure_of(const char *name)
{
    struct when when = {0};

    assert_int_equal(find(name, &when), ERR_OK);
    return when.revision;
}

TEST_WITH(a_deletion_can_begin_before_the_log, begin, end)
{
    history_rig_put(&rig, "a", "{'metadata': {'deletionTimestamp': 'now'}}");
    history_rig_delete(&rig, "a");
    assert_int_equal(find("a", &(struct when){0}), ERR_GONE);
}

TEST_WITH(an_object_is_last_seen_before_its_deletion_starts, begin, end)
{
    uint64_t last;

    history_rig_put(&rig, "a", "{'k': 1}");
    last = history_rig_put(&rig, "a", "{'k': 2}");
    assert_int_equal(find("a", &(struct when){0}), ERR_EXISTS);
    assert_int_equal(find("b", &(struct when){0}), ERR_NOT_FOUND);
    history_rig_put(&rig, "a", "{'metadata': {'deletionTimestamp': 'now'}}");
    history_rig_put(&rig, "b", "{'k': 1}");
    assert_int_equal(departure_of("a"), last);
    history_rig_delete(&rig, "a");
    assert_int_equal(departure_of("a"), last);
}

TEST_WITH(objects_deleted_together_are_last_seen_before_that_entry, begin, end)
{
    struct operation operations[2];
    uint64_t last;

    history_rig_put(&rig, "a", "{'k': 1}");
    last = history_rig_put(&rig, "b", "{'k': 1}");
    operations[0] = operation_delete("a", ANY_REVISION);
    operations[1] = operation_delete("b", ANY_REVISION);
    assert_int_equal(history_rig_write(&rig, operations, 2), ERR_OK);
    assert_int_equal(departure_of("b"), last);
    history_rig_put(&rig, "a", "{'k': 1}");
    assert_int_equal(find("a", &(struct when){0}), ERR_EXISTS);
    assert_int_equal(departure_of("b"), last);
}
