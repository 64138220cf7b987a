/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The samples of a HorizontalPodAutoscaler's (HPA) custom and external metrics, and the rule by
 * which a sample counts (docs/internals/decisions/0096-metrics-of-others.md).
 *
 * The server's metric_reader.h publishes the samples of an HPA in one Measurement, as a MessagePack
 * map. Its member "samples" is an array, with an array of the fields below for each sample.
 * Releases up to 0.9.0 wrote the members "taken" and "metrics" instead. Neither release uses the
 * other's values.
 *
 * Owner    a sample points into the bytes from which it was read.
 * Thread   any: pure functions.
 * Limit    the first AUTOSCALER_METRICS_MAX metrics of an HPA have samples.
 */
#ifndef CONTROLLERS_AUTOSCALER_AUTOSCALER_SAMPLE_H
#define CONTROLLERS_AUTOSCALER_AUTOSCALER_SAMPLE_H

#include "base/pack.h"
#include "controllers/autoscaler/autoscaler_reference.h"

#define AUTOSCALER_METRICS_MAX 64
#define AUTOSCALER_METRIC_ID_SIZE 16
/* The Measurement is named by this prefix and the HPA's UID. */
#define AUTOSCALER_SAMPLE_PREFIX "autoscaler-"
#define AUTOSCALER_SAMPLE_VALUES_MAX (256u << 10) /* Bytes of all values of an HPA. */
#define AUTOSCALER_SAMPLE_SIZE_MAX (AUTOSCALER_SAMPLE_VALUES_MAX + (32u << 10))
/* A sample expires this long after it arrived: longer than a request's timeout plus the polling
 * interval. */
#define AUTOSCALER_SAMPLE_LIFE_MS 90000

struct autoscaler_sample {
    uint8_t metric[AUTOSCALER_METRIC_ID_SIZE]; /* From autoscaler_sample_identify(). */
    uint8_t target[OBJECT_UID_SIZE];           /* Zeros if the target did not exist. */
    int64_t replicas;                          /* Of the target, before the request was sent. */
    uint64_t taken_ms;                         /* When the value was measured, on the wall clock. */
    uint64_t received_ms;
    /* In MessagePack: a number in thousandths, a map of such numbers by pod name, a string with an
     * error, or nil if the adapter was not asked because the HPA was inactive. */
    struct bytes value;
};

/* Hash what a MetricSpec of a custom or external metric measures: its type, name, selector and
 * described object, but not its target value. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err autoscaler_sample_identify(
    const struct doc *metric, uint8_t out_id[AUTOSCALER_METRIC_ID_SIZE]);

/* Start the map. Exactly `count` calls of autoscaler_sample_write() must follow. */
void autoscaler_sample_begin(struct pack_writer *writer, uint32_t count);
void autoscaler_sample_write(struct pack_writer *writer, const struct autoscaler_sample *sample);

/* Find the sample of the metric `id` in the map. Returns false if it is missing or malformed. */
bool autoscaler_sample_find(struct bytes samples, const uint8_t id[AUTOSCALER_METRIC_ID_SIZE],
    struct autoscaler_sample *out_sample);

/* Append the published map of the HPA with this encoded key, if there is one. ERR_TOO_BIG,
 * ERR_NO_MEMORY. */
MUST_USE enum err autoscaler_sample_append(
    const struct view *view, struct bytes key, struct buffer *out_measured);

/* The map, which follows the pods' measurements in `measured`; empty if there is none. */
struct bytes autoscaler_sample_map(struct bytes measured);

/* What a sample is compared with. */
struct autoscaler_sample_context {
    struct bytes samples; /* The map. */
    const struct scale_target *target;
    uint64_t now_ms;
    uint64_t scaled_ms; /* When the HPA last scaled; 0: never. */
    bool is_new;        /* The spec is so new that its first samples may still be on their way. */
};

enum autoscaler_sample_state {
    AUTOSCALER_SAMPLE_VALID,   /* Its value or error counts. */
    AUTOSCALER_SAMPLE_PENDING, /* None counts now, but one is expected. */
    AUTOSCALER_SAMPLE_OVERDUE  /* None has arrived for AUTOSCALER_SAMPLE_LIFE_MS. */
};

/* Select the sample of the metric `id`. `out_sample` is meaningful only if it is valid. */
enum autoscaler_sample_state autoscaler_sample_select(
    const struct autoscaler_sample_context *context, const uint8_t id[AUTOSCALER_METRIC_ID_SIZE],
    struct autoscaler_sample *out_sample);

#endif
