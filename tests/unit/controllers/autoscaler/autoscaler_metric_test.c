/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_metric.h"

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "unit/unit.h"

enum { TENTH = AUTOSCALER_NANOS / 10, PODS = 4 };

#define SOME "{\"metric\":{\"name\":\"m\"},\"target\":{"
#define EXTERNAL(target) "{\"type\":\"External\",\"external\":" SOME target "}}}"
#define OBJECT(target)                                                                             \
    "{\"type\":\"Object\",\"object\":{\"describedObject\":{\"kind\":\"Ingress\",\"name\":\"i\"},"  \
    "\"metric\":{\"name\":\"m\"},\"target\":{" target "}}}"
#define EACH "{\"type\":\"Pods\",\"pods\":" SOME "\"averageValue\":\"10\"}}}"

/* Encode a metrics API response as the controller receives it. */
static void pack(struct buffer *out, const struct doc *metric, const char *answer)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct pack_writer writer;
    struct doc doc;

    arena_init(&arena, 1 << 20);
    assert_int_equal(doc_json_decode(bytes_of_string(answer), &arena, &doc, NULL), ERR_OK);
    pack_writer_init(&writer, out);
    autoscaler_metric_write(&writer, autoscaler_metric_type(metric), &doc);
    assert_int_equal(pack_writer_result(&writer), ERR_OK);
}

static int64_t unready, missing;

/* Return the desired replicas for `current` pods, or -1. `text` gets the status value or the
 * error. */
static int64_t count(const char *metric_json, const char *answer, int64_t current, char text[200])
{
    static const char *const names[PODS] = {"p0", "p1", "p2", "p3"};
    AUTO(buffer_deinit) struct buffer values = {.size_max = 1 << 16};
    AUTO(arena_deinit) struct arena arena = {0};
    struct autoscaler_pod pods[PODS] = {{0}};
    struct bytes name_texts[PODS];
    struct autoscaler_metric metric = {.pods = pods,
        .names = name_texts,
        .pods_count = (uint32_t)(current - missing),
        .ready = current - unready,
        .current = current,
        .more = TENTH,
        .less = TENTH};
    struct doc doc, status, cause;
    const struct doc *value;
    struct tree tree;
    int64_t replicas;

    for (int i = 0; i < PODS; i++) {
        name_texts[i] = bytes_of_string(names[i]);
    }
    arena_init(&arena, 1 << 20);
    tree_init(&tree, &arena);
    assert_int_equal(doc_json_decode(bytes_of_string(metric_json), &arena, &doc, NULL), ERR_OK);
    pack(&values, &doc, answer);
    metric.metric = &doc;
    metric.value = buffer_bytes(&values);
    if (autoscaler_metric_count(&metric, &tree, &replicas, &status, &cause) != ERR_OK) {
        (void)snprintf(text, 200, "%.*s", TEXT_OF(doc_bytes(&cause)));
        return -1;
    }
    value = tree_at(&status, "external.current.value");
    value = value == NULL ? tree_at(&status, "external.current.averageValue") : value;
    value = value == NULL ? tree_at(&status, "object.current.value") : value;
    value = value == NULL ? tree_at(&status, "pods.current.averageValue") : value;
    assert_non_null(value);
    (void)snprintf(text, 200, "%.*s", TEXT_OF(doc_bytes(value)));
    return replicas;
}

#define ITEMS(items) "{\"items\":[" items "]}"
#define VALUE(value) "{\"value\":\"" value "\"}"
#define OF_POD(name, value) "{\"describedObject\":{\"name\":\"" name "\"},\"value\":\"" value "\"}"

TEST(external_metrics_are_summed)
{
    char text[200];

    assert_int_equal(
        count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("10") "," VALUE("5")), 2, text), 3);
    assert_string_equal(text, "15");
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("10500m")), 2, text), 2);
    assert_int_equal(count(EXTERNAL("\"averageValue\":\"10\""), ITEMS(VALUE("45")), 3, text), 5);
    assert_string_equal(text, "15");
    assert_int_equal(count(EXTERNAL("\"averageValue\":\"10\""), ITEMS(VALUE("31")), 3, text), 3);
    assert_int_equal(count(OBJECT("\"value\":\"100\""), ITEMS(VALUE("50")), 4, text), 2);
}

TEST(external_metrics_scale_to_and_from_zero)
{
    char text[200];

    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("0")), 2, text), 0);
    assert_int_equal(count(EXTERNAL("\"averageValue\":\"10\""), ITEMS(VALUE("0")), 1, text), 0);
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("0")), 0, text), 0);
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("1")), 0, text), 1);
    assert_int_equal(count(EXTERNAL("\"averageValue\":\"10\""), ITEMS(VALUE("21")), 0, text), 3);
}

TEST(pod_metrics_are_averaged)
{
    char text[200];

    assert_int_equal(
        count(EACH, ITEMS(OF_POD("p0", "30") "," OF_POD("p1", "10") "," OF_POD("other", "99")), 2,
            text),
        4);
    assert_string_equal(text, "20");
    /* A pod without metrics dampens scaling up. */
    assert_int_equal(count(EACH, ITEMS(OF_POD("p0", "20")), 2, text), 2);
}

TEST(a_missing_metric_is_named)
{
    char text[200];

    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(""), 2, text), -1);
    assert_string_equal(text, "unable to get external metric m: no metrics returned");
    assert_int_equal(count(OBJECT("\"value\":\"10\""), ITEMS(VALUE("much")), 2, text), -1);
    assert_string_equal(text, "unable to get Ingress metric m: no metrics returned");
    assert_int_equal(count(EACH, ITEMS(OF_POD("other", "1")), 2, text), -1);
    assert_string_equal(text, "unable to get pods metric m: did not receive metrics for targeted "
                              "pods (pods might be unready)");
}

TEST(a_value_on_target_keeps_the_replicas_while_no_pod_is_ready)
{
    char text[200];
    int64_t replicas;

    unready = PODS;
    replicas = count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("10")), PODS, text);
    unready = 0;
    assert_int_equal(replicas, PODS);
}

TEST(the_oldest_timestamp_counts_within_bounds)
{
    static const struct {
        const char *answer;
        uint64_t taken_ms;
    } cases[] = {{ITEMS(VALUE("1")), 50000},
        {ITEMS("{\"timestamp\":\"1970-01-01T00:00:47Z\"},{\"timestamp\":\"1970-01-01T00:00:49Z\"}"),
            47000},
        {ITEMS("{\"timestamp\":\"1970-01-01T00:00:01Z\"}"), 35000},
        {ITEMS("{\"timestamp\":\"2999-01-01T00:00:00Z\"}"), 50000}};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct doc doc;

        assert_int_equal(
            doc_json_decode(bytes_of_string(cases[i].answer), &arena, &doc, NULL), ERR_OK);
        assert_int_equal(autoscaler_metric_time(&doc, 50000), cases[i].taken_ms);
    }
}

TEST(responses_and_targets_are_read_as_in_kubernetes)
{
    char text[200];

    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS("{\"value\":20}"), 2, text), 4);
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS("{\"value\":2.5}"), 4, text), 1);
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS("{\"value\":[]}"), 4, text), -1);
    assert_int_equal(
        count(OBJECT("\"value\":\"10\""), ITEMS(VALUE("1") "," VALUE("9")), 2, text), -1);
    assert_int_equal(count(OBJECT("\"type\":\"Value\",\"value\":\"10\",\"averageValue\":\"1\""),
                         ITEMS(VALUE("10")), 2, text),
        2);
}

TEST(a_value_needs_pods_unless_it_is_on_target)
{
    char text[200];

    unready = missing = 4;
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("15")), 4, text), -1);
    assert_non_null(strstr(text, "no pods returned by selector"));
    assert_int_equal(count(EXTERNAL("\"value\":\"10\""), ITEMS(VALUE("10")), 4, text), 4);
    assert_int_equal(count(EXTERNAL("\"averageValue\":\"10\""), ITEMS(VALUE("15")), 4, text), 2);
    unready = missing = 0;
}
