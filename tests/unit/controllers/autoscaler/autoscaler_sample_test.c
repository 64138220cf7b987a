/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_sample.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "state/view_resource.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define METRIC(type, source, members)                                                              \
    "{\"type\":\"" type "\",\"" source "\":{\"metric\":{\"name\":" members "}}"

static void identify(const char *json, uint8_t id[AUTOSCALER_METRIC_ID_SIZE])
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct doc metric;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &metric, NULL), ERR_OK);
    assert_int_equal(autoscaler_sample_identify(&metric, id), ERR_OK);
}

TEST(a_metric_is_identified_by_what_it_measures)
{
    static const char *const metrics[] = {METRIC("External", "external", "\"a\"}"),
        METRIC("External", "external", "\"b\"}"), METRIC("Pods", "pods", "\"a\"}"),
        METRIC("Pods", "pods", "\"a\",\"selector\":{\"matchLabels\":{\"x\":\"y\"}}}"),
        METRIC("Object", "object", "\"a\"},\"describedObject\":{\"name\":\"one\"}"),
        METRIC("Object", "object", "\"a\"},\"describedObject\":{\"name\":\"two\"}")};
    uint8_t ids[sizeof metrics / sizeof metrics[0]][AUTOSCALER_METRIC_ID_SIZE];

    for (size_t i = 0; i < sizeof metrics / sizeof metrics[0]; i++) {
        identify(metrics[i], ids[i]);
        for (size_t k = 0; k < i; k++) {
            assert_memory_not_equal(ids[i], ids[k], sizeof ids[0]);
        }
    }
    identify(METRIC("External", "external", "\"a\"},\"target\":{\"value\":\"5\"}"), ids[1]);
    assert_memory_equal(ids[0], ids[1], sizeof ids[0]);
}

enum { SCALED_MS = 500000, NOW_MS = 520000, EXPIRED_MS = NOW_MS - AUTOSCALER_SAMPLE_LIFE_MS };
enum { VALID = AUTOSCALER_SAMPLE_VALID, PENDING = AUTOSCALER_SAMPLE_PENDING };
enum { OVERDUE = AUTOSCALER_SAMPLE_OVERDUE };

#define NUMBER "\x05"
#define TEXT "\xa1x"
#define NIL "\xc0"

TEST(a_sample_counts_only_for_its_metric_target_and_time)
{
    static const uint8_t id[AUTOSCALER_METRIC_ID_SIZE] = {0};
    static const struct {
        int state;
        const char *value;
        uint64_t taken_ms, received_ms;
        int64_t replicas;
        bool is_other_metric, is_other_target, is_new;
    } cases[] = {{VALID, NUMBER, SCALED_MS, NOW_MS, 3}, {PENDING, NUMBER, SCALED_MS - 1, NOW_MS, 3},
        {PENDING, NUMBER, SCALED_MS, NOW_MS, 4}, {PENDING, NIL, SCALED_MS, NOW_MS, 3},
        {PENDING, NUMBER, SCALED_MS, NOW_MS, 3, .is_other_target = true},
        {OVERDUE, NUMBER, SCALED_MS, NOW_MS, 3, .is_other_metric = true},
        {PENDING, NUMBER, SCALED_MS, NOW_MS, 3, .is_other_metric = true, .is_new = true},
        {VALID, TEXT, 1, EXPIRED_MS + 1, 4}, {OVERDUE, TEXT, 1, EXPIRED_MS, 3},
        {PENDING, TEXT, 1, EXPIRED_MS, 3, .is_new = true}};
    struct scale_target target = {.replicas = 3};
    struct view *view;
    struct crew_rig rig;

    crew_rig_init(&rig, NULL, 0);
    view = state_view(rig.state);
    target.object =
        view_get_named(view, "", "namespaces", VIEW_NO_NAMESPACE, bytes_of_string("default"));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(buffer_deinit) struct buffer samples = {.size_max = 4096};
        struct autoscaler_sample_context context = {
            .target = &target, .now_ms = NOW_MS, .scaled_ms = SCALED_MS, .is_new = cases[i].is_new};
        struct autoscaler_sample sample = {.metric = {cases[i].is_other_metric},
            .replicas = cases[i].replicas,
            .taken_ms = cases[i].taken_ms,
            .received_ms = cases[i].received_ms,
            .value = bytes_of_string(cases[i].value)};
        struct pack_writer writer;

        memcpy(sample.target, object_uid(target.object), OBJECT_UID_SIZE);
        sample.target[0] ^= cases[i].is_other_target;
        pack_writer_init(&writer, &samples);
        autoscaler_sample_begin(&writer, 1);
        autoscaler_sample_write(&writer, &sample);
        context.samples = buffer_bytes(&samples);
        assert_int_equal(autoscaler_sample_select(&context, id, &sample), cases[i].state);
    }
    view_release(&view);
    crew_rig_deinit(&rig);
}

TEST(values_of_an_earlier_release_are_neither_used_nor_missed_at_once)
{
    static const uint8_t id[AUTOSCALER_METRIC_ID_SIZE] = {0};
    struct autoscaler_sample_context context = {
        .samples = bytes_of_string("\x82\xa5taken\x01\xa7metrics\x91" NUMBER),
        .now_ms = AUTOSCALER_SAMPLE_LIFE_MS};
    struct autoscaler_sample sample;

    assert_int_equal(autoscaler_sample_select(&context, id, &sample), PENDING);
    context.now_ms++;
    assert_int_equal(autoscaler_sample_select(&context, id, &sample), OVERDUE);
}
