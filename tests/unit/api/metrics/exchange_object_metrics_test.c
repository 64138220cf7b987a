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

#define RBAC "/apis/rbac.authorization.k8s.io/v1/"
#define SCRAPER "Impersonate-User: scraper\r\n"
#define COPY "\"kubectl.kubernetes.io/last-applied-configuration\":\"canary\""

static void bind_scraper(void)
{
    api_rig_make_cluster(&rig);
    request("POST", RBAC "clusterrolebindings", json,
        "{\"metadata\":{\"name\":\"b\"},\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":"
        "\"reckon:state-metrics\"},\"subjects\":[{\"kind\":\"User\",\"name\":\"scraper\"}]}",
        201);
    make_map("a", ",\"annotations\":{\"original\":\"canary\"}");
    request("POST", "/api/v1/namespaces/one/secrets", json,
        "{\"metadata\":{\"name\":\"a\",\"annotations\":{\"original\":\"canary\"}}}", 201);
    request("POST", "/api/v1/namespaces/one/resourcequotas", json,
        "{\"metadata\":{\"name\":\"a\",\"annotations\":{\"team\":\"blue\"," COPY "}}}", 201);
}

static struct bytes body_of(const struct api_answer *response)
{
    return bytes_of(
        response->text.base + response->body_at, response->text.size - response->body_at);
}

TEST_WITH(the_built_in_role_scrapes_all_series_and_lists_no_secret, setup, teardown)
{
    struct api_answer complete;

    bind_scraper();
    read_state("metric-labels-allowlist=*=[*]", "");
    complete = answer;
    read_state("metric-labels-allowlist=*=[*]", SCRAPER);
    assert_true(EXPECT_SAMPLE("kube_secret_info{", "} 1", "\"a\""));
    assert_true(bytes_are_equal(body_of(&answer), body_of(&complete)));
    api_answer_deinit(&answer);
    api_answer_deinit(&complete);
    request("GET", "/api/v1/secrets", SCRAPER, "", 403);
    request("GET", "/api/v1/configmaps", SCRAPER, "", 403);
    request("GET", "/api/v1/nodes", SCRAPER, "", 200);
}

TEST_WITH(copies_of_contents_in_annotations_need_the_list_permission, setup, teardown)
{
    static const char *const series[] = {"kube_secret_annotations{", "kube_configmap_annotations{",
        "kube_resourcequota_annotations{"};

    bind_scraper();
    for (int is_admin = 0; is_admin <= 1; is_admin++) {
        read_state("metric-annotations-allowlist=*=[*]", is_admin ? "" : SCRAPER);
        for (size_t i = 0; i < sizeof series / sizeof series[0]; i++) {
            assert_int_equal(EXPECT_SAMPLE(series[i], "} 1", "canary"), is_admin);
        }
        assert_true(EXPECT_SAMPLE(series[2], "} 1", "annotation_team=\"blue\""));
        api_answer_deinit(&answer);
    }
}
