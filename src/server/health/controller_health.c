/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/controller_health.h"

#include <stdio.h>

#include "base/metric_text.h"

static void write_sample(
    struct metric_text *text, const char *name, const char *controller, uint64_t value)
{
    metric_text_begin(text, name, "");
    metric_text_label(text, "controller", bytes_of_string(controller));
    metric_text_uint(text, value);
}

enum err controller_health_write_metrics(const struct crew_retry_report *report, struct buffer *out)
{
    static const char stalled[] = "reckon_controller_stalled_keys";
    static const char conflicts[] = "reckon_controller_conflicts_total";
    struct metric_text text;

    metric_text_init(&text, out);
    metric_text_family(
        &text, stalled, "gauge", "Keys whose reconciles have failed for a minute or longer.");
    for (uint32_t i = 0; i < report->controllers_count; i++) {
        write_sample(&text, stalled, report->controllers[i].name, report->controllers[i].stalled);
    }
    metric_text_family(
        &text, conflicts, "counter", "Reconciles that were repeated after a conflict.");
    for (uint32_t i = 0; i < report->controllers_count; i++) {
        write_sample(
            &text, conflicts, report->controllers[i].name, report->controllers[i].conflicts);
    }
    return text.err;
}

struct status_controllers controller_health_status(const struct crew_retry_report *report)
{
    struct status_controllers status = {.is_known = true, .stalled = report->stalled};

    (void)snprintf(status.example, sizeof status.example, "%s", report->example);
    return status;
}
