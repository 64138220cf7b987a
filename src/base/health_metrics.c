/* SPDX-License-Identifier: Apache-2.0 */
#include "base/health_metrics.h"

#include "base/env_metrics.h"

void health_metrics_record(struct health_metrics *metrics, enum health_endpoint endpoint,
    enum health_check check, bool has_passed)
{
    struct health_results *results = &metrics->results[endpoint * HEALTH_CHECKS + check];

    beacon_show(&results->has_passed, has_passed);
    beacon_add(&results->counts[has_passed], 1);
}

static void begin_sample(struct metric_text *text, const char *name, size_t index)
{
    static const char *const endpoints[HEALTH_ENDPOINTS] = {"healthz", "livez", "readyz"};
    static const char *const checks[HEALTH_CHECKS] = {"ping", "log", "informer-sync", "shutdown"};

    metric_text_begin(text, name, "");
    metric_text_label(text, "name", bytes_of_string(checks[index % HEALTH_CHECKS]));
    metric_text_label(text, "type", bytes_of_string(endpoints[index / HEALTH_CHECKS]));
}

enum err health_metrics_write(const struct health_metrics *metrics, struct buffer *out)
{
    static const char last[] = "kubernetes_healthcheck", total[] = "kubernetes_healthchecks_total";
    const size_t count = sizeof metrics->results / sizeof metrics->results[0];
    struct metric_text text;

    metric_text_init(&text, out);
    metric_text_family(&text, last, "gauge", "1 if the health check passed when it last ran.");
    for (size_t i = 0; i < count; i++) {
        const struct health_results *results = &metrics->results[i];

        if (beacon_see(&results->counts[0]) + beacon_see(&results->counts[1]) > 0) {
            begin_sample(&text, last, i);
            metric_text_uint(&text, beacon_see(&results->has_passed));
        }
    }
    metric_text_family(&text, total, "counter", "Health checks by result.");
    for (size_t i = 0; i < 2 * count; i++) {
        const uint64_t runs = beacon_see(&metrics->results[i / 2].counts[i % 2]);

        if (runs > 0) {
            begin_sample(&text, total, i / 2);
            metric_text_label(&text, "status", bytes_of_string(i % 2 == 0 ? "error" : "success"));
            metric_text_uint(&text, runs);
        }
    }
    env_metrics_write_start(&text);
    return text.err;
}
