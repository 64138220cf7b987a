/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/lost_container.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct pod_input input;

static bool recover(const char *policy, const char *state)
{
    static struct pod_spec spec;
    const struct doc *pod =
        yaml_doc("{metadata: {uid: u, name: p, namespace: ns}, "
                 "spec: {restartPolicy: %s, containers: [{name: c}]}, status: {containerStatuses: "
                 "[{name: c, containerID: 'reckon://ab', restartCount: 2, state: {%s}}]}}",
            policy, state);

    assert_int_equal(pod_spec_read(pod, &spec), ERR_OK);
    return lost_container_recover(&spec, 0, yaml_doc_arena(), &input);
}

TEST(the_status_shows_which_containers_have_run)
{
    assert_false(recover("Never", "waiting: {reason: ContainerCreating}"));
    assert_false(recover("Always", "running: {startedAt: '1970-01-01T00:00:05Z'}"));
    assert_true(recover("Never", "running: {startedAt: '1970-01-01T00:00:05Z'}"));
    assert_string_equal(input.reason, "ContainerStatusUnknown");
    assert_int_equal(input.exit_code, 137);
    assert_int_equal(input.started_ms, 5000);
    assert_true(recover("OnFailure", "terminated: {exitCode: 0, message: done}"));
    assert_int_equal(input.exit_code, 0);
    assert_int_equal(input.attempt, 2);
    assert_string_equal(input.id, "ab");
    assert_string_equal(input.text, "done");
}
