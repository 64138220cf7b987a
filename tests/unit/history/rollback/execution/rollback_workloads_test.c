/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_workloads.h"

#include "base/auto.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define MOUNTS "spec.volumes: [{name: v, configMap: {name: a}}]"

/* `expected` is the only workload, or NULL. */
static void expect(const char *commands, const char *expected)
{
    AUTO(object_map_deinit) struct object_map workloads = {0};
    struct object_key_bytes encoded;

    script_run(commands);
    assert_int_equal(script_plan(), ERR_OK);
    assert_int_equal(
        rollback_workloads_find(&script.plan, &script.source, script.scopes, &workloads), ERR_OK);
    assert_int_equal(workloads.count, expected != NULL);
    if (expected != NULL) {
        const struct object_key key = script_key(expected);

        assert_int_equal(object_key_encode(&key, &encoded), ERR_OK);
        assert_non_null(object_map_get(&workloads, object_key_bytes_of(&encoded)));
    }
}

TEST_WITH(written_and_named_workloads_are_followed, NULL, script_teardown)
{
    expect("deploy/d; ds/other; then; deploy/d spec.replicas: 2", "deploy/d");
    expect("ds/d; then; delete ds/d", "ds/d");
    expect("deploy/d; then; name deploy/d", "deploy/d");
    expect("then; deploy/d; name deploy/d", NULL);
    expect("job/j; then; delete job/j", NULL);
    expect("pvc/data; then; name pvc/data", "pvc/data");
    expect("crd/widgets; widget/w; then; widget/w spec.size: 2", "widget/w");
}

TEST_WITH(an_unready_user_of_a_restored_object_is_followed, NULL, script_teardown)
{
    script_given("cm/a; cm/b; sts/s; pod/p " MOUNTS "; controls sts/s pod/p");
    expect("then; delete cm/a", "sts/s");
    expect("then; delete cm/b", NULL);
    expect("pod/p status.conditions: [{type: Ready, status: 'True'}]; then; delete cm/a", NULL);
}

TEST_WITH(a_plan_without_steps_follows_the_unready_workloads_of_its_scope, NULL, script_teardown)
{
    script_given("ns/a; ns/b; a:sts/s spec.replicas: 1");
    expect("then; name ns/a", "a:sts/s");
    expect("then", "a:sts/s");
    expect("then; name ns/b", NULL);
    expect("then; exclude a:sts/s", NULL);
    expect("then; exclude a:sts/other", "a:sts/s");
    expect("then; select app=web", NULL);
    expect("terminate a:sts/s; then; name ns/a", NULL);
    expect("a:sts/s spec.replicas: 0, status.observedGeneration: 9; then; name ns/a", NULL);
}
