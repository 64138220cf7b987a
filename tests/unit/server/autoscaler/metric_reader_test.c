/* SPDX-License-Identifier: Apache-2.0 */
#include "server/autoscaler/metric_reader.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/autoscaler/autoscaler_sample.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/view_resource.h"
#include "support/node_paper.h"
#include "unit/unit.h"

#define AUTOSCALERS "/apis/autoscaling/v2/namespaces/one/horizontalpodautoscalers"
#define DEPLOYMENTS "/apis/apps/v1/namespaces/one/deployments"
#define ANSWER(value)                                                                              \
    "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: "                                     \
    "29\r\n\r\n{\"items\":[{\"value\":\"" value "\"}]}"

enum { NO_SAMPLE = -1, NOT_ASKED = -2 };

static struct api_rig rig;
static struct node_paper adapter;
static struct metric_reader *reader;
static bool is_leading;

static struct view *view_of_leader(void *data)
{
    (void)data;
    return is_leading ? state_view(rig.state) : NULL;
}

static void make(const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(
        &rig, "POST", path, "Content-Type: application/json\r\n", bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 201);
    api_answer_deinit(&answer);
}

static void make_autoscaler(const char *name, const char *target)
{
    char body[512];

    (void)snprintf(body, sizeof body,
        "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"maxReplicas\":5,\"scaleTargetRef\":{"
        "\"apiVersion\":\"apps/v1\",\"kind\":\"Deployment\",\"name\":\"%s\"},\"metrics\":[{"
        "\"type\":\"External\",\"external\":{\"metric\":{\"name\":\"queue\"},\"target\":{"
        "\"type\":\"Value\",\"value\":\"10\"}}}]}}",
        name, target);
    make(AUTOSCALERS, body);
}

static int setup(void **cmocka_state)
{
    const char *address;
    struct metric_reader_options options = {.on_view_wanted = view_of_leader,
        .client = {.agent = "test", .addresses = &address, .addresses_count = 1}};

    (void)cmocka_state;
    api_rig_init(&rig, NULL);
    node_paper_init(&adapter, rig.world.env);
    api_rig_make_namespace(&rig, "one");
    make("/apis/apiregistration.k8s.io/v1/apiservices",
        "{\"metadata\":{\"name\":\"v1beta1.external.metrics.k8s.io\"},\"spec\":{\"group\":"
        "\"external.metrics.k8s.io\",\"version\":\"v1beta1\",\"groupPriorityMinimum\":100,"
        "\"versionPriority\":10,\"service\":{\"namespace\":\"one\",\"name\":\"a\"}}}");
    make("/api/v1/namespaces/one/services", "{\"metadata\":{\"name\":\"a\"},\"spec\":{"
                                            "\"clusterIP\":\"None\",\"ports\":[{\"port\":443}]}}");
    node_paper_stand_behind(&rig, "a", "", node_paper_port(&adapter));
    make_autoscaler("h", "d");
    make(DEPLOYMENTS,
        "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"selector\":{\"matchLabels\":"
        "{\"a\":\"b\"}},\"template\":{\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":"
        "{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}}}");
    adapter.answer = bytes_of_string(ANSWER("2500m"));
    options.client.env = options.adapters.env = rig.world.env;
    address = front_address(rig.front);
    is_leading = true;
    assert_int_equal(metric_reader_create(&options, &reader), ERR_OK);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    metric_reader_destroy(&reader);
    node_paper_deinit(&adapter);
    api_rig_deinit(&rig);
    return 0;
}

/* The value that the autoscaler controller would read. */
static int64_t heard(void)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    AUTO(buffer_deinit) struct buffer measured = {.size_max = AUTOSCALER_SAMPLE_SIZE_MAX};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    const struct object_key key =
        object_key_of("autoscaling", "horizontalpodautoscalers", "one", "h");
    const struct object *object = view_get(view, &key);
    uint8_t id[AUTOSCALER_METRIC_ID_SIZE];
    struct autoscaler_sample sample;
    struct pack_reader value;
    struct doc doc;

    assert_int_equal(
        object_doc_of(object, builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER), 0, &arena, &doc),
        ERR_OK);
    assert_int_equal(
        autoscaler_sample_identify(GET(&doc, HorizontalPodAutoscaler.spec.metrics)->elements, id),
        ERR_OK);
    assert_int_equal(autoscaler_sample_append(view, object_key_encoded(object), &measured), ERR_OK);
    if (!autoscaler_sample_find(buffer_bytes(&measured), id, &sample)) {
        return NO_SAMPLE;
    }
    pack_reader_init(&value, sample.value);
    return pack_reader_next(&value) == PACK_NIL ? NOT_ASKED : pack_read_int(&value);
}

static void await_value(int64_t value)
{
    while (heard() != value) {
        posix_world_run_for(&rig.world, 50);
    }
}

static void patch(const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(&rig, "PATCH", path, "Content-Type: application/merge-patch+json\r\n",
        bytes_of_string(body), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);
}

TEST_WITH(metric_updates_are_heartbeats_and_write_no_entry, setup, teardown)
{
    unsigned writes;

    await_value(2500);
    patch(AUTOSCALERS "/h", "{\"spec\":{\"maxReplicas\":6}}"); /* Causes a poll at once. */
    writes = rig.writes;
    adapter.answer = bytes_of_string(ANSWER("3500m"));
    await_value(3500);
    assert_int_equal(rig.writes, writes);
    assert_true(rig.heartbeats > 0);
}

TEST_WITH(an_inactive_autoscaler_causes_no_request, setup, teardown)
{
    patch(DEPLOYMENTS "/d", "{\"spec\":{\"replicas\":0}}");
    await_value(NOT_ASKED);
    assert_int_equal(adapter.connections, 0);
}

static size_t count_measurements(void)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct view_list list;

    assert_int_equal(
        view_list_kind(&list, view, builtin_kind(KIND_MEASUREMENT), VIEW_NO_NAMESPACE), ERR_OK);
    return list.left;
}

TEST_WITH(a_measurement_that_no_autoscaler_needs_is_deleted, setup, teardown)
{
    patch(AUTOSCALERS "/h", "{\"spec\":{\"metrics\":null}}");
    make("/apis/reckon.dev/v1/measurements",
        "{\"metadata\":{\"name\":\"autoscaler-22222222-2222-4222-8222-222222222222\"},"
        "\"status\":{\"figures\":\"gA==\"}}");
    while (count_measurements() > 0) {
        posix_world_run_for(&rig.world, 50);
    }
    assert_int_equal(adapter.connections, 0);
}

/* The walk needs several steps, and "h" is its last key. */
TEST_WITH(every_autoscaler_gets_its_turn, setup, teardown)
{
    enum { OTHERS = 300 };
    char name[16];

    for (unsigned i = 0; i < OTHERS; i++) {
        (void)snprintf(name, sizeof name, "a%u", i);
        make_autoscaler(name, "missing");
    }
    await_value(2500);
    while (count_measurements() < OTHERS + 1) {
        posix_world_run_for(&rig.world, 50);
    }
}

TEST_WITH(only_the_leader_queries_metrics, setup, teardown)
{
    is_leading = false;
    posix_world_run_for(&rig.world, 2500);
    assert_int_equal(adapter.connections, 0);
}
