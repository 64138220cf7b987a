/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes metrics in the Prometheus text format 0.0.4. After the first failure, further calls are
 * ignored.
 *
 * Example:
 *     metric_text_family(&text, "pods", "gauge", "Number of pods");
 *     metric_text_begin(&text, "pods", "");
 *     metric_text_label(&text, "node", name);
 *     metric_text_uint(&text, 3);
 *
 * Owner    the caller's storage, and the buffer that is written to.
 * Thread   any: pure functions.
 */
#ifndef BASE_METRIC_TEXT_H
#define BASE_METRIC_TEXT_H

#include "base/buffer.h"

#define METRIC_TEXT_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct metric_text {
    struct buffer *out;
    enum err err;    /* The first failure: ERR_TOO_BIG, ERR_NO_MEMORY. */
    bool has_labels; /* The current sample has a label. */
};

void metric_text_init(struct metric_text *text, struct buffer *out);

/* Start a metric family. `type` is "gauge", "counter" or "histogram". */
void metric_text_family(
    struct metric_text *text, const char *name, const char *type, const char *help);

/* Start a sample. `suffix` is "", or a histogram suffix such as "_bucket". */
void metric_text_begin(struct metric_text *text, const char *name, const char *suffix);

void metric_text_label(struct metric_text *text, const char *name, struct bytes value);

/* End the sample with its value. */
void metric_text_uint(struct metric_text *text, uint64_t value);
void metric_text_int(struct metric_text *text, int64_t value);
void metric_text_seconds(struct metric_text *text, uint64_t nanos);

/* End the sample with an already formatted value. */
void metric_text_number(struct metric_text *text, struct bytes number);

/* Write a family that has one sample and no labels. */
void metric_text_single(
    struct metric_text *text, const char *name, const char *type, const char *help, uint64_t value);

#endif
