/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/snapshot_redactor_purge.h"

#include "base/auto.h"
#include "support/history_rig.h"
#include "support/packed.h"
#include "unit/unit.h"

TEST(only_a_snapshot_from_before_the_purge_gets_stubs)
{
    static struct history_rig rig;
    AUTO(object_map_deinit) struct object_map stubs = {0};
    uint64_t index;

    history_rig_init(&rig);
    history_rig_fill(&rig, 10);
    index = rig.index_next;
    (void)history_rig_put(&rig, "a", "{'data': {'password': 'hidden'}}");
    history_rig_trim(&rig, index);
    history_rig_redact(&rig, index);
    assert_int_equal(snapshot_redactor_purge_collect(&rig.log, index + 1, &stubs), ERR_OK);
    assert_int_equal(stubs.count, 0);
    assert_int_equal(snapshot_redactor_purge_collect(&rig.log, index, &stubs), ERR_OK);
    assert_int_equal(stubs.count, 1);
    history_rig_deinit(&rig);
}

TEST(a_complete_log_needs_no_stubs)
{
    static struct history_rig rig;
    AUTO(object_map_deinit) struct object_map stubs = {0};

    history_rig_init(&rig);
    (void)history_rig_put(&rig, "a", "{'p': 'hidden'}");
    history_rig_redact(&rig, 1);
    assert_int_equal(snapshot_redactor_purge_collect(&rig.log, 1, &stubs), ERR_OK);
    assert_int_equal(stubs.count, 0);
    history_rig_deinit(&rig);
}

static void put(struct object_map *map, uint64_t revision, const char *text)
{
    static const char key[] = "\0configmaps\0default\0a";
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1000};
    const struct object_parts parts = {
        bytes_of(key, sizeof key - 1), operations_uid, revision, revision, packed(&body, text)};

    object_unref(object_map_put(map, object_create(&parts)));
}

TEST(an_object_is_erased_once_if_its_later_edits_are_unknown)
{
    AUTO(object_map_deinit) struct object_map stubs = {0};
    AUTO(object_map_deinit) struct object_map snapshot = {0};

    put(&stubs, 5, "{'p': 'written again'}");
    for (uint64_t revision = 4; revision <= 6; revision++) {
        put(&snapshot, revision, "{'p': 'hidden'}");
        assert_int_equal(snapshot_redactor_purge_apply(&stubs, &snapshot), revision == 6);
    }
    assert_false(snapshot_redactor_purge_apply(&stubs, &snapshot));
}

TEST(a_rejected_edit_does_not_change_a_stub)
{
    static const char key[] = "\0configmaps\0default\0a";
    static struct history_rig rig;
    AUTO(object_map_deinit) struct object_map stubs = {0};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1000};
    const struct operation stale = operation_delta("a", 1, packed(&body, "{'q': [1, 2]}"));

    history_rig_init(&rig);
    history_rig_fill(&rig, 2);
    (void)history_rig_put(&rig, "a", "{'p': 'hidden'}");
    assert_int_not_equal(history_rig_write(&rig, &stale, 1), ERR_OK);
    history_rig_trim(&rig, 3);
    history_rig_redact(&rig, 3);
    assert_int_equal(snapshot_redactor_purge_collect(&rig.log, 4, &stubs), ERR_OK);
    assert_int_equal(object_revision(object_map_get(&stubs, bytes_of(key, sizeof key - 1))), 3);
    history_rig_deinit(&rig);
}
