/* SPDX-License-Identifier: Apache-2.0 */
#include "server/autoscaler/metric_query.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const none[] = {NULL};

    (void)cmocka_state;
    crew_rig_init(&rig, none, 0);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void assert_path(const char *json, enum err expected, const char *path)
{
    AUTO(arena_deinit) struct arena arena = {0};
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct label_selector scaled;
    struct error error;
    struct doc metric;
    struct bytes found;

    arena_init(&arena, 1 << 20);
    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &metric, NULL), ERR_OK);
    assert_int_equal(
        label_selector_parse(bytes_of_string("app=web"), &arena, &scaled, &error), ERR_OK);
    assert_int_equal(
        metric_query_path(view, bytes_of_string("one"), &scaled, &metric, &arena, &found),
        expected);
    if (expected == ERR_OK && !text_is(found, path)) {
        fail_msg("%.*s is not %s", TEXT_OF(found), path);
    }
}

#define PODS "{\"type\":\"Pods\",\"pods\":{\"metric\":{\"name\":\"hits\"}}}"

static void register_group(const char *yaml)
{
    crew_rig_put(&rig, yaml);
}

#define EXTERNAL(name) "{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"" name "\"}}}"

TEST_WITH(metrics_have_the_paths_of_their_apis, setup, teardown)
{
    assert_path(PODS, ERR_NOT_FOUND, "");
    register_group("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: "
                   "v1beta1.custom.metrics.k8s.io}}");
    register_group("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: "
                   "v1beta1.external.metrics.k8s.io}}");
    assert_path(PODS, ERR_OK,
        "/apis/custom.metrics.k8s.io/v1beta1/namespaces/one/pods/%2A/hits?labelSelector=app%3Dweb");
    register_group("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: "
                   "v1beta2.custom.metrics.k8s.io}}");
    assert_path(
        "{\"type\":\"Object\",\"object\":{\"describedObject\":{\"apiVersion\":"
        "\"networking.k8s.io/v1\",\"kind\":\"Ingress\",\"name\":\"i\"},\"metric\":{\"name\":"
        "\"hits\",\"selector\":{\"matchLabels\":{\"a\":\"b\"}}}}}",
        ERR_OK,
        "/apis/custom.metrics.k8s.io/v1beta2/namespaces/one/ingresses.networking.k8s.io/i/hits?"
        "metricLabelSelector=a%3Db");
    assert_path("{\"type\":\"Object\",\"object\":{\"describedObject\":{\"apiVersion\":\"v1\","
                "\"kind\":\"Namespace\",\"name\":\"two\"},\"metric\":{\"name\":\"hits\"}}}",
        ERR_OK, "/apis/custom.metrics.k8s.io/v1beta2/namespaces/one/metrics/hits");
    assert_path("{\"type\":\"Object\",\"object\":{\"describedObject\":{\"apiVersion\":\"v1\","
                "\"kind\":\"Node\",\"name\":\"two\"},\"metric\":{\"name\":\"hits\"}}}",
        ERR_OK, "/apis/custom.metrics.k8s.io/v1beta2/namespaces/one/nodes/two/hits");
    assert_path("{\"type\":\"Object\",\"object\":{\"describedObject\":{\"apiVersion\":\"x/v1\","
                "\"kind\":\"Unknown\",\"name\":\"two\"},\"metric\":{\"name\":\"hits\"}}}",
        ERR_INVALID, "");
    assert_path(EXTERNAL("../two/hits"), ERR_INVALID, "");
    assert_path(EXTERNAL(".."), ERR_INVALID, "");
    assert_path(EXTERNAL("."), ERR_INVALID, "");
    assert_path("{\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"queue length\","
                "\"selector\":{\"matchLabels\":{\"a\":\"b\"}}}}}",
        ERR_OK,
        "/apis/external.metrics.k8s.io/v1beta1/namespaces/one/queue%20length?labelSelector=a%3Db");
}

TEST_WITH(an_external_name_is_sent_in_lower_case_to_an_available_version, setup, teardown)
{
    register_group("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: "
                   "v1beta2.external.metrics.k8s.io}, status: {conditions: [{type: Available, "
                   "status: 'False'}]}}");
    assert_path(
        EXTERNAL("Depth"), ERR_OK, "/apis/external.metrics.k8s.io/v1beta2/namespaces/one/depth");
    register_group("{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: "
                   "v1beta1.external.metrics.k8s.io}}");
    assert_path(
        EXTERNAL("Depth"), ERR_OK, "/apis/external.metrics.k8s.io/v1beta1/namespaces/one/depth");
}
