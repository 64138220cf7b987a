/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "support/metric_line.h"
#include "unit/unit.h"

static struct api_rig rig;
static struct api_answer answer;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    api_rig_make_namespace(&rig, "one");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_deinit(&rig);
    return 0;
}

static void request(
    const char *method, const char *path, const char *headers, const char *body, unsigned code)
{
    api_rig_request(&rig, method, path, headers, bytes_of_string(body), &answer);
    assert_int_equal(answer.code, code);
    api_answer_deinit(&answer);
}

#define EXPECT_SAMPLE(name, value, ...)                                                            \
    metric_line_is_there(&answer, name, (const char *const[]){__VA_ARGS__, NULL}, value)

static const char json[] = "Content-Type: application/json\r\n";

static void make_map(const char *name, const char *more)
{
    char body[512];

    (void)snprintf(body, sizeof body, "{\"metadata\":{\"name\":\"%s\"%s}}", name, more);
    request("POST", "/api/v1/namespaces/one/configmaps", json, body, 201);
}

static void read_state(const char *parameters, const char *headers)
{
    char path[256];

    (void)snprintf(path, sizeof path, "/metrics/state?%s", parameters);
    api_rig_request(&rig, "GET", path, headers, bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
}

TEST_WITH(only_requested_kinds_and_labels_are_exported, setup, teardown)
{
    make_map("a", ",\"labels\":{\"app\":\"web\",\"team\":\"x\"}");
    read_state("resources=configmaps&metric-labels-allowlist=configmaps=[app]", "");
    assert_true(EXPECT_SAMPLE("kube_configmap_info{", "} 1", "\"a\""));
    assert_true(EXPECT_SAMPLE("kube_configmap_labels{", "} 1", "label_app=\"web\""));
    assert_false(EXPECT_SAMPLE("kube_configmap_labels{", "} 1", "team"));
    assert_false(EXPECT_SAMPLE("kube_namespace_created", "", ""));
    api_answer_deinit(&answer);
    read_state("resources=configmaps", "");
    assert_false(EXPECT_SAMPLE("kube_configmap_labels", "", ""));
    api_answer_deinit(&answer);
}

/* The output spans several chunks of the stream. */
TEST_WITH(every_object_is_exported_once, setup, teardown)
{
    enum { COUNT = 1500 };
    struct bytes rest, line;
    int lines = 0;

    for (int i = 0; i < COUNT; i++) {
        char name[200];

        (void)snprintf(name, sizeof name, "%0150d", i);
        make_map(name, "");
    }
    read_state("resources=configmaps", "");
    rest = bytes_of(answer.text.base + answer.body_at, answer.text.size - answer.body_at);
    assert_true(rest.size > 240 << 10);
    while (text_next(&rest, '\n', &line)) {
        lines += text_begins(line, "kube_configmap_info{");
    }
    assert_int_equal(lines, COUNT);
    api_answer_deinit(&answer);
}

TEST_WITH(object_metrics_need_the_list_permission, setup, teardown)
{
    make_map("a", "");
    /* A service account that may do nothing else. */
    request("POST", "/apis/rbac.authorization.k8s.io/v1/clusterroles", json,
        "{\"metadata\":{\"name\":\"r\"},\"rules\":[{\"nonResourceURLs\":[\"/metrics/state\"],"
        "\"verbs\":[\"get\"]},{\"apiGroups\":[\"\"],\"resources\":[\"namespaces\"],\"verbs\":["
        "\"list\"]}]}",
        201);
    request("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", json,
        "{\"metadata\":{\"name\":\"b\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\","
        "\"kind\":\"ClusterRole\",\"name\":\"r\"},\"subjects\":[{\"kind\":\"User\",\"apiGroup\":"
        "\"rbac.authorization.k8s.io\",\"name\":\"alice\"}]}",
        201);
    read_state("", "Impersonate-User: alice\r\n");
    assert_true(EXPECT_SAMPLE("kube_namespace_created{", "", "\"one\""));
    assert_false(EXPECT_SAMPLE("kube_configmap_info", "", ""));
    api_answer_deinit(&answer);
    request("GET", "/metrics/state", "Impersonate-User: bob\r\n", "", 403);
}
