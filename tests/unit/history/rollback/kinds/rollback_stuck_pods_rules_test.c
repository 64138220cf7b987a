/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text_match.h"
#include "history/rollback/kinds/rollback_stuck_pods.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define NEWER "metadata.labels.controller-revision-hash: new"
#define STUCK                                                                                      \
    "as cluster; sts/s status.updateRevision: old; then; "                                         \
    "sts/s spec.template.spec.hostname: new; pod/p " NEWER "; controls sts/s pod/p; name sts/s"

TEST_WITH(only_an_unready_pod_of_the_newer_template_is_stuck, NULL, script_teardown)
{
    script_given(STUCK);
    PLAN("", "restore sts/s [unready pods]");
    PLAN("--fork", "restore sts/s []");
    PLAN("sts/s spec.serviceName: new", "refuse sts/s [!unready pods]");
    PLAN("sts/s spec.template.spec.hostname: null, spec.replicas: 2", "restore sts/s []");
    PLAN("then; sts/s spec.template.spec.hostname: newer", "restore sts/s []");
    PLAN("pod/p metadata.ownerReferences: null", "restore sts/s []");
    PLAN("terminate pod/p", "restore sts/s []");
    PLAN("pod/p metadata.labels: null", "restore sts/s []");
    PLAN("pod/p metadata.labels.controller-revision-hash: old", "restore sts/s []");
    script_given("as cluster; ds/d; then; ds/d spec.template.spec.hostname: new");
    PLAN("pod/p " NEWER "; controls ds/d pod/p", "restore ds/d []");
}

TEST_WITH(all_stuck_pods_are_deleted_and_five_are_named, NULL, script_teardown)
{
    struct bytes text;

    script_given(STUCK);
    PLAN("pod/a " NEWER "; pod/b " NEWER "; pod/c " NEWER "; pod/d " NEWER "; pod/e " NEWER
         "; controls sts/s pod/a pod/b pod/c pod/d pod/e; cm/a; name cm/a",
        "delete cm/a, restore sts/s");
    assert_int_equal(
        rollback_stuck_pods_resolve(&script.plan, &script.source, true, &text), ERR_OK);
    assert_true(text_ends_with(text, "pod/e -n default, and 1 more"));
    assert_int_equal(script.plan.count, 8);
}
