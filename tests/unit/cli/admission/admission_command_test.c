/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;
static struct kubectl_paper paper;

static int setup(void **state)
{
    (void)state;
    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
    return 0;
}

TEST_WITH(a_suspension_with_a_type_is_one_request, setup, teardown)
{
    kubectl_paper_answer(&paper, "{}", 0);
    assert_int_equal(reckon_rig_run(&rig, "admission", "suspend", "MutatingAdmissionPolicy/a",
                         "--reason", "why", NULL),
        0);
    assert_non_null(strstr(kubectl_paper_request(&paper),
        "{\"rule\":\"a\",\"resource\":\"mutatingadmissionpolicies\","));
    assert_non_null(strstr(rig.out, "mutatingadmissionpolicies/a is suspended until 2"));
    assert_int_equal(
        reckon_rig_run(&rig, "admission", "suspend", "pods/a", "--reason", "why", NULL), 1);
    assert_int_equal(
        reckon_rig_run(&rig, "admission", "suspend", "a", "--all", "--reason", "why", NULL), 2);
    assert_int_equal(reckon_rig_run(&rig, "admission", "resume", "--all", NULL), 1);
}

TEST_WITH(a_backtest_prints_its_findings_and_totals, setup, teardown)
{
    char file[128];

    (void)snprintf(file, sizeof file, "%s/answer", paper.dir); /* Any JSON will do. */
    kubectl_paper_answer(&paper,
        "{\"from\":5,\"checked\":9,\"counts\":{\"refused\":2},\"items\":[{\"who\":{\"revision\":7,"
        "\"time\":\"then\",\"user\":\"ann\"},\"object\":{\"type\":\"pod\",\"namespace\":\"shop\","
        "\"name\":\"a\"},\"operation\":\"CREATE\",\"outcome\":\"refused\",\"message\":\"no\"}]}",
        0);
    assert_int_equal(
        reckon_rig_run(&rig, "backtest", "-f", file, "--since", "30d", "--limit", "1", NULL), 0);
    assert_non_null(strstr(kubectl_paper_words(&paper), "/record/backtest?from=-30d&limit=1"));
    assert_non_null(strstr(rig.out, "7         then  ann   CREATE     pod/a -n shop  refused  no\n"
                                    "Checked 9 writes after revision 5: 2 refused, 0 warned, 0 "
                                    "audited, 0 pruned.\nOnly the first"));
}

TEST_WITH(a_backtest_that_ran_out_of_time_fails, setup, teardown)
{
    char file[128];

    (void)snprintf(file, sizeof file, "%s/answer", paper.dir);
    kubectl_paper_answer(
        &paper, "{\"coverage\":{\"missing\":[{\"reason\":\"timeout\",\"message\":\"late\"}]}}", 0);
    assert_int_equal(reckon_rig_run(&rig, "backtest", "-f", file, NULL), 1);
    assert_non_null(strstr(rig.err, "Warning: late."));
}
