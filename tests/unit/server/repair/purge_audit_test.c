/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/purge_audit.h"

#include "support/history_rig.h"
#include "unit/unit.h"

static enum err forget_purge(struct archive *archive, uint64_t index)
{
    (void)archive;
    (void)index;
    return ERR_OK;
}

TEST(only_a_body_that_outlived_its_purge_is_found)
{
    static struct history_rig rig;
    static struct purge found;
    struct archive_ops forgetful;

    history_rig_init(&rig);
    history_rig_fill(&rig, 10);
    history_rig_redact(&rig, 3);
    forgetful = *rig.log.ops;
    forgetful.purge_body = forget_purge;
    rig.log.ops = &forgetful;
    history_rig_redact(&rig, 5);
    assert_int_equal(purge_audit_find(&rig.log, &found), ERR_OK);
    assert_int_equal(found.count, 1);
    assert_int_equal(found.indices[0], 5);
    history_rig_deinit(&rig);
}
