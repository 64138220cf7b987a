/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;
static struct kubectl_paper paper;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
    return 0;
}

/* kubectl gives this answer to every request. `flag` may be NULL. */
static int undo(const char *members, const char *offer, const char *flag)
{
    char answer[1024];

    (void)snprintf(answer, sizeof answer,
        "{\"coverage\":{},%s\"items\":[{\"id\":\"1\",\"cause\":{%s}}]}", members, offer);
    kubectl_paper_answer(&paper, answer, 0);
    return reckon_rig_run(&rig, "incidents", "-n", "shop", "--undo", "1", "--yes", flag, NULL);
}

static void expect_refusal(int code, const char *why)
{
    assert_int_equal(code, EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, why));
    assert_non_null(strstr(kubectl_paper_words(&paper), "get --raw /record/incidents"));
}

#define REVERT "\"undo\":{\"request\":{\"objects\":[{}],\"revision\":9}}"

TEST_WITH(a_cause_without_an_undo_says_why, setup, teardown)
{
    expect_refusal(undo("", "\"noUndo\":\"it is gone\"", NULL), "cannot undo it: it is gone");
}

TEST_WITH(a_mirror_runs_no_undo, setup, teardown)
{
    expect_refusal(undo("\"mirror\":true,", REVERT, NULL), "a mirror is read-only");
}

TEST_WITH(a_revision_is_no_release, setup, teardown)
{
    expect_refusal(undo("", REVERT, "--release"), "not that of a release");
}

TEST_WITH(no_other_command_of_a_server_is_run, setup, teardown)
{
    static const char *const offers[] = {"\"undo\":{\"command\":\"kubectl uncordon n1\"}",
        "\"undo\":{\"request\":{\"objects\":[{}],\"to\":7,\"until\":9}}"};

    for (size_t i = 0; i < sizeof offers / sizeof offers[0]; i++) {
        expect_refusal(undo("", offers[i], NULL), "run its command yourself");
    }
}
