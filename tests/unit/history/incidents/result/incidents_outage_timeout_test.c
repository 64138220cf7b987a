/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/incidents.h"

#include "unit/history/incidents/incidents_rig.h"

static bool is_always_overdue(void *data)
{
    (void)data;
    return true;
}

TEST_WITH(a_query_that_runs_out_of_time_lists_incidents_without_a_cause, setup, teardown)
{
    const struct history_query query = {.log = &past.log, .is_overdue = is_always_overdue};
    const uint64_t change = put_settings(&db, "MODE: fsat");
    struct error error = {0};
    struct doc answer;

    replace_pod(&db, false);
    (void)expect("data", change);
    assert_int_equal(query_question_run(&(struct query_question){.verb = QUERY_INCIDENTS}, &query,
                         past.time_ms, yaml_doc_arena(), &answer, &error),
        ERR_OK);
    expect_text(&answer, "items", "\"name\":\"db\"");
    expect_text(&answer, "items.0.explanation", "not analysed: the query reached its time limit");
    assert_null(tree_at(&answer, "items.0.cause"));
    expect_text(&answer, "coverage.missing", "\"timeout\"");
}
