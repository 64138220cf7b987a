/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

TEST(a_deleted_object_is_restored_to_its_last_version)
{
    static struct reckon_rig rig;
    struct kubectl_paper paper;

    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    kubectl_paper_answer(&paper, "{\"to\":7,\"time\":\"2026-12-21T02:06:02Z\",\"changes\":[]}", 0);
    assert_int_equal(reckon_rig_run(&rig, "undelete", "ns/shop", NULL), 0);
    assert_string_equal(kubectl_paper_request(&paper),
        "{\"command\":\"reckon "
        "undelete\",\"replace\":true,\"onlyGone\":true,\"restart\":true,"
        "\"objects\":[{\"resource\":\"namespaces\",\"name\":\"shop\"}]"
        ","
        "\"ifTooLarge\":\"preview\",\"sequence\":true,\"reportBusy\":true,\"reportUndecided\":"
        "true}");
    assert_string_equal(
        rig.out, "Nothing to do: no changes to restore revision 7 (2026-12-21T02:06:02Z).\n");
    assert_int_equal(reckon_rig_run(&rig, "undelete", "--all", NULL), EXIT_CODE_USAGE);
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
}
