/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/pod_fit.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static const struct host_facts host = {.cpu_millis = 4000, .memory = 1000, .disk = 1000, .pods = 5};

static const struct pod_spec *pod(const char *resources)
{
    struct pod_spec *spec = arena_alloc(yaml_doc_arena(), sizeof *spec);
    const struct doc *doc = yaml_doc("{metadata: {uid: u, name: p, namespace: ns}, "
                                     "spec: {containers: [{name: c, resources: {%s}}]}}",
        resources);

    assert_int_equal(pod_spec_read(doc, spec), ERR_OK);
    return spec;
}

TEST(storage_and_the_number_of_pods_are_checked)
{
    char message[POD_MESSAGE_MAX];
    struct pod_fit fit;

    pod_fit_init(&fit, &host, pod("requests: {ephemeral-storage: '600'}"));
    pod_fit_add(&fit, pod("requests: {ephemeral-storage: '400', cpu: '9'}"));
    assert_null(pod_fit_check(&fit, message));
    pod_fit_add(&fit, pod("requests: {ephemeral-storage: '1'}"));
    assert_string_equal(pod_fit_check(&fit, message), "OutOfephemeral-storage");
    yaml_doc_assert_text(message, "requested: 600, used: 401, capacity: 1000");
    for (int i = 0; i < 3; i++) {
        pod_fit_add(&fit, pod(""));
    }
    assert_string_equal(pod_fit_check(&fit, message), "OutOfpods");
}

TEST(the_smallest_sufficient_pod_is_preempted)
{
    const struct pod_spec *enough = pod("requests: {cpu: '1'}");
    struct pod_fit fit;

    pod_fit_init(&fit, &host, enough);
    pod_fit_add(&fit, pod("requests: {cpu: '4'}"));
    assert_false(pod_fit_is_better_victim(&fit, pod(""), NULL));
    assert_true(pod_fit_is_better_victim(&fit, enough, pod("requests: {cpu: 500m}")));
    assert_true(pod_fit_is_better_victim(&fit, enough, pod("requests: {cpu: '2'}")));
}
