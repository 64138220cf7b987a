/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/autoscaler/autoscaler_sample.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/sha256.h"
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/autoscaler/autoscaler_metric.h"
#include "schema/field/field.h"
#include "state/object_peek.h"

enum { FIELDS = 6, IDENTITY_MAX = 16 << 20 };

enum err autoscaler_sample_identify(
    const struct doc *metric, uint8_t out_id[AUTOSCALER_METRIC_ID_SIZE])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = IDENTITY_MAX};
    const struct doc *source = autoscaler_metric_source(metric);
    const struct doc *parts[] = {GET(metric, MetricSpec.type),
        GET(source, ObjectMetricSource.metric), GET(source, ObjectMetricSource.describedObject)};
    uint8_t hash[SHA256_SIZE];

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i] != NULL) {
            TRY(doc_json_encode(parts[i], DOC_JSON_COMPACT, &text));
        }
    }
    sha256_of(buffer_bytes(&text), hash);
    memcpy(out_id, hash, AUTOSCALER_METRIC_ID_SIZE);
    return ERR_OK;
}

void autoscaler_sample_begin(struct pack_writer *writer, uint32_t count)
{
    pack_write_map(writer, 1);
    pack_write_str(writer, bytes_of_string("samples"));
    pack_write_array(writer, count);
}

void autoscaler_sample_write(struct pack_writer *writer, const struct autoscaler_sample *sample)
{
    pack_write_array(writer, FIELDS);
    pack_write_bin(writer, bytes_of(sample->metric, sizeof sample->metric));
    pack_write_bin(writer, bytes_of(sample->target, sizeof sample->target));
    pack_write_int(writer, sample->replicas);
    pack_write_uint(writer, sample->taken_ms);
    pack_write_uint(writer, sample->received_ms);
    pack_write_raw(writer, sample->value);
}

bool autoscaler_sample_find(struct bytes samples, const uint8_t id[AUTOSCALER_METRIC_ID_SIZE],
    struct autoscaler_sample *out_sample)
{
    struct pack_reader reader;
    uint32_t count;

    pack_reader_init(&reader, samples);
    count = pack_enter(&reader, "samples") ? pack_read_array(&reader, AUTOSCALER_METRICS_MAX) : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct autoscaler_sample sample = {0};

        pack_read_array_of(&reader, FIELDS);
        pack_read_bin_into(&reader, sample.metric, sizeof sample.metric);
        pack_read_bin_into(&reader, sample.target, sizeof sample.target);
        sample.replicas = pack_read_int(&reader);
        sample.taken_ms = pack_read_uint(&reader, INT64_MAX);
        sample.received_ms = pack_read_uint(&reader, INT64_MAX);
        sample.value = pack_read_value(&reader);
        if (pack_reader_result(&reader) == ERR_OK &&
            memcmp(sample.metric, id, sizeof sample.metric) == 0) {
            *out_sample = sample;
            return true;
        }
    }
    return false;
}

enum err autoscaler_sample_append(
    const struct view *view, struct bytes key, struct buffer *out_measured)
{
    AUTO(buffer_deinit) struct buffer figures = {.size_max = AUTOSCALER_SAMPLE_SIZE_MAX};
    char name[sizeof AUTOSCALER_SAMPLE_PREFIX + UUID_TEXT_SIZE] = AUTOSCALER_SAMPLE_PREFIX;
    struct object_key place;
    const struct object *object =
        object_key_decode(key, &place) == ERR_OK ? view_get(view, &place) : NULL;
    const struct object *measurement;

    if (object == NULL) {
        return ERR_OK;
    }
    uuid_write(object_uid(object), name + strlen(AUTOSCALER_SAMPLE_PREFIX));
    place = object_key_of("reckon.dev", "measurements", "", name);
    measurement = view_get(view, &place);
    if (measurement == NULL ||
        base64_decode(object_peek_text(measurement, "status", "figures"), &figures) != ERR_OK) {
        return ERR_OK;
    }
    return buffer_append(out_measured, figures.base, figures.size);
}

struct bytes autoscaler_sample_map(struct bytes measured)
{
    struct pack_reader reader;

    pack_reader_init(&reader, measured);
    while (pack_reader_next(&reader) == PACK_ARRAY) {
        pack_read_skip(&reader);
    }
    return pack_reader_next(&reader) == PACK_MAP ? pack_read_value(&reader) : bytes_of(NULL, 0);
}

/* Whether a leader of an earlier release was polling until recently. */
static bool has_recent_old_format(const struct autoscaler_sample_context *context)
{
    struct pack_reader reader;

    pack_reader_init(&reader, context->samples);
    return pack_enter(&reader, "taken") &&
           pack_read_uint(&reader, INT64_MAX) + AUTOSCALER_SAMPLE_LIFE_MS > context->now_ms;
}

enum autoscaler_sample_state autoscaler_sample_select(
    const struct autoscaler_sample_context *context, const uint8_t id[AUTOSCALER_METRIC_ID_SIZE],
    struct autoscaler_sample *out_sample)
{
    const struct scale_target *target = context->target;
    struct pack_reader value;

    if (!autoscaler_sample_find(context->samples, id, out_sample) ||
        out_sample->received_ms + AUTOSCALER_SAMPLE_LIFE_MS <= context->now_ms) {
        return context->is_new || has_recent_old_format(context) ? AUTOSCALER_SAMPLE_PENDING
                                                                 : AUTOSCALER_SAMPLE_OVERDUE;
    }
    pack_reader_init(&value, out_sample->value);
    if (pack_reader_next(&value) == PACK_NIL ||
        memcmp(out_sample->target, object_uid(target->object), OBJECT_UID_SIZE) != 0) {
        return AUTOSCALER_SAMPLE_PENDING;
    }
    if (pack_reader_next(&value) == PACK_STR) {
        return AUTOSCALER_SAMPLE_VALID; /* An error does not depend on the number of replicas. */
    }
    return out_sample->replicas == target->replicas && out_sample->taken_ms >= context->scaled_ms
               ? AUTOSCALER_SAMPLE_VALID
               : AUTOSCALER_SAMPLE_PENDING;
}
