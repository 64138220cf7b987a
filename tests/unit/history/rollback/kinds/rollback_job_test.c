/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

TEST_WITH(a_finished_job_returns_unless_it_would_expire_or_run, NULL, script_teardown)
{
    script_given("job/j status.conditions: [{type: Failed, status: 'True', "
                 "lastTransitionTime: '2026-12-21T02:06:00Z'}]; name job/j");
    PLAN("job/j spec.ttlSecondsAfterFinished: 6; then; delete job/j", "undelete job/j []");
    PLAN("job/j spec.ttlSecondsAfterFinished: 5; then; delete job/j", "keep job/j [TTL]");
    PLAN("then; delete job/j; --mirror", "keep job/j [would run again]");
}

TEST_WITH(only_jobs_and_pods_finish, NULL, script_teardown)
{
    PLAN("deploy/d status.conditions: [{type: Failed, status: 'True'}]; then; "
         "deploy/d spec.selector.matchLabels.a: c",
        "refuse deploy/d [add --replace]");
}

TEST_WITH(a_newer_pod_security_label_is_left_to_admission, NULL, script_teardown)
{
    PLAN("pod/p; then; delete pod/p; ns/default metadata.labels: "
         "{pod-security.kubernetes.io/enforce: restricted}",
        "restore ns/default, undelete pod/p []");
}
