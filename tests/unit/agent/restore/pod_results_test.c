/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/restore/pod_results.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/env_posix.h"
#include "server/data_dir.h"
#include "support/golden_file.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct pod_results pods;
static struct pod_spec spec;
static struct pod_life_container container;
static struct pod_life life;
static char dir[64], path[96];

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-finished-XXXXXX");
    pods = (struct pod_results){.data_dir = mkdtemp(dir), .incarnation = 5};
    (void)snprintf(path, sizeof path, "%s/finished-pods/61", dir);
    spec.uid = bytes_of_string("a");
    spec.count = 1;
    spec.containers[0].name = bytes_of_string("work");
    container = (struct pod_life_container){.attempt = 2,
        .end = {.is_set = true, .exit_code = 3, .started_ms = 1000, .finished_ms = 2000}};
    life = (struct pod_life){.containers = &container, .is_failed = true};
    return env_posix_create(&pods.env) != ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(folder_remove(dir, &(struct error){0}), ERR_OK);
    env_posix_destroy(&pods.env);
    return 0;
}

TEST_WITH(a_result_applies_only_after_a_restore, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("finished-pods-1.txt");
    AUTO(buffer_deinit) struct buffer text = {.size_max = POD_RESULTS_FILE_MAX};

    assert_int_equal(pod_results_add(&pods, &spec, &life), ERR_OK);
    assert_int_equal(data_dir_read_path(pods.env, path, &text, NULL), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&text), buffer_bytes(&golden)));
    container = (struct pod_life_container){0};
    life.is_failed = false;
    assert_false(pod_results_find(&pods, &spec, &life));
    pods.incarnation++;
    assert_true(pod_results_find(&pods, &spec, &life));
    assert_true(life.is_over && life.is_failed);
    assert_int_equal(container.end.exit_code, 3);
    assert_int_equal(container.attempt, 2);
}

TEST_WITH(a_full_file_drops_its_oldest_records, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = POD_RESULTS_FILE_MAX};

    assert_int_equal(pod_results_add(&pods, &spec, &life), ERR_OK);
    spec.uid = bytes_of_string("1r"); /* It has the same hash. */
    for (int i = 0; i < 1000; i++) {
        assert_int_equal(pod_results_add(&pods, &spec, &life), ERR_OK);
    }
    assert_int_equal(data_dir_read_path(pods.env, path, &text, NULL), ERR_OK);
    pods.incarnation++;
    assert_true(pod_results_find(&pods, &spec, &life));
    spec.uid = bytes_of_string("a");
    assert_false(pod_results_find(&pods, &spec, &life));
}

TEST_WITH(a_result_keeps_its_reasons, setup, teardown)
{
    spec.pod = yaml_doc(
        "{status: {phase: Failed, reason: Evicted, message: low, conditions: [{type: "
        "DisruptionTarget, reason: TerminationByKubelet}], containerStatuses: [{name: work, "
        "state: {terminated: {exitCode: 137, reason: OOMKilled}}}]}}");
    assert_int_equal(pod_results_add_reported(&pods, &spec), ERR_OK);
    pods.incarnation++;
    assert_true(pod_results_find(&pods, &spec, &life));
    assert_string_equal(container.end.reason, "OOMKilled");
    assert_string_equal(life.end_reason, "Evicted");
    assert_string_equal(life.end_message, "low");
    assert_true(life.is_disrupted);
}
