/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

TEST(a_server_that_sends_no_coverage_is_too_old)
{
    static const char *const lines[][2] = {{"show", "99"}, {"history", "--grep=a"},
        {"history", "-la"}, {"history", "--watch"}, {"blame", "cm/a"}};
    static struct reckon_rig rig;
    static struct kubectl_paper paper;

    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    kubectl_paper_answer(&paper, "{\"items\":[{\"object\":{\"namespace\":\"a\"}}]}", 0);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        assert_int_equal(
            reckon_rig_run(&rig, lines[i][0], lines[i][1], "-na", "--context=c", NULL), 1);
        assert_non_null(strstr(rig.err, "the server is too old"));
        assert_string_equal(rig.out, "");
    }
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
}

/* A current server sends no fields for an object whose type it does not know. */
TEST(a_change_without_fields_is_not_blamed_on_the_version)
{
    static struct reckon_rig rig;
    static struct kubectl_paper paper;

    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    kubectl_paper_answer(&paper,
        "{\"coverage\":{},\"items\":[{\"change\":\"changed\",\"who\":{\"revision\":9},"
        "\"object\":{\"resource\":\"things\",\"name\":\"a\"}}]}",
        0);
    assert_int_equal(reckon_rig_run(&rig, "show", "9", "-na", "--context=c", NULL), 0);
    assert_non_null(strstr(rig.out, "its type is unknown"));
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
}
