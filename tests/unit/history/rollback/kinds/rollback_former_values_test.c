/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

#define SINCE(year)                                                                                \
    "pod/p spec.containers: [{name: c, envFrom: [{configMapRef: {name: a}}]}], "                   \
    "status.containerStatuses: [{state: {running: {startedAt: '" #year "-01-01T00:00:00Z'}}}]; "
#define BAD "cm/a data.k: new; "
#define GOOD "cm/a data.k: old; "

TEST_WITH(a_pod_holds_a_value_that_was_already_set_back, NULL, script_teardown)
{
    script_given("--restart; cm/a data.k: old; cm/b; then; name cm/a");
    PLAN(BAD SINCE(1971) GOOD, "keep pod/p [keeps the reverted values]");
    PLAN(BAD GOOD SINCE(1971), "");
    PLAN(BAD SINCE(2099) GOOD, "");
    PLAN(SINCE(1971) "cm/a metadata.labels.k: v; cm/a metadata.labels: null", "");
    PLAN(BAD SINCE(1971) GOOD "exclude cm/a", "");
    PLAN("after; " BAD SINCE(1971) GOOD, "");
}

TEST_WITH(a_pod_that_started_before_the_change_keeps_running, NULL, script_teardown)
{
    script_given("--restart; cm/a data.k: old; then; name cm/a");
    PLAN(SINCE(1971) BAD, "restore cm/a");
    PLAN(BAD SINCE(1971), "restore cm/a, keep pod/p [keeps the reverted values]");
    PLAN(SINCE(1971) BAD SINCE(2099), "restore cm/a, keep pod/p [keeps the reverted values]");
}
