/* SPDX-License-Identifier: Apache-2.0 */
#include "history/redact/snapshot_redactor_purge.h"

#include "base/auto.h"
#include "support/history_rig.h"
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
