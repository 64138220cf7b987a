/* SPDX-License-Identifier: Apache-2.0 */
/* Notices when a mirror is behind its source although no request has failed. */
#include "server/mirror/mirror_host_impl.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "schema/history/history_field.h"

enum {
    SILENCE_MS = 10000, /* A source that has sent nothing for this long is probed. */
    PROBE_MS = 5000,
    CLOCK_CHECKS = 30, /* Checks, a second apart, between two readings of the source's clock. */
    PUBLISH_MS = 60000 /* Each change of the status is a log entry. */
};

void mirror_host_open_gap(
    struct mirror_host *host, uint64_t from_ms, struct bytes resource, const char *reason)
{
    if (!mirror_status_has_gap(&host->status)) {
        trace(TRACE_WARNING, "mirror", "out of sync: %.*s%s%s", TEXT_OF(resource),
            resource.size > 0 ? ": " : "", reason);
    }
    host->generation++;
    env_timer_stop(host->settle_timer);
    mirror_status_open_gap(&host->status, from_ms - MIRROR_HOST_MARGIN_MS, resource, reason);
    mirror_host_wake(host);
}

static void measure_skew(struct mirror_host *host, uint64_t date_ms)
{
    char message[128] = "";
    int64_t seconds;

    mirror_skew_measure(&host->skew, host->probed_ms, env_wall_ms(host->options.env), date_ms);
    seconds = mirror_skew_seconds(&host->skew);
    if (seconds != 0) {
        (void)snprintf(message, sizeof message,
            "the source's clock is at least %" PRId64 " s %s the mirror's: synchronize them",
            seconds > 0 ? seconds : -seconds, seconds > 0 ? "ahead of" : "behind");
    }
    mirror_host_report(host, &(struct mirror_subject){.resource = bytes_of_string("clock")},
        bytes_of_string(message));
}

static void on_probed(void *data, const struct api_outcome *outcome)
{
    struct mirror_host *host = data;
    const bool was_silent = host->is_silent;

    host->probe = NULL;
    if (outcome->code == 0 && !host->is_suspect) {
        return;
    }
    host->is_silent = outcome->code == 0;
    if (host->is_silent) {
        mirror_host_open_gap(host, host->heard_ms, bytes_of(NULL, 0), outcome->text);
        return;
    }
    host->heard_ms = env_wall_ms(host->options.env);
    measure_skew(host, outcome->date_ms);
    if (was_silent) {
        mirror_host_settle(host);
    }
}

/* Watches cannot tell a quiet source from one that is cut off. The response also shows the source's
 * clock. */
static void probe(struct mirror_host *host, uint64_t now_ms)
{
    const struct api_ask ask = {.method = "GET",
        .target = "/version",
        .timeout_ms = PROBE_MS,
        .on_answered = on_probed,
        .data = host};
    const bool is_due =
        !mirror_status_has_gap(&host->status) && host->heard_ms + SILENCE_MS < now_ms;

    host->clock_wait -= host->clock_wait > 0;
    if (host->probe != NULL || (!is_due && !host->is_silent && host->clock_wait > 0)) {
        return;
    }
    host->is_suspect = is_due || host->is_silent;
    host->probed_ms = now_ms;
    host->clock_wait = CLOCK_CHECKS;
    if (api_client_ask(host->options.settings->client, &ask, &host->probe) != ERR_OK) {
        host->probe = NULL; /* The next check tries again. */
    }
}

void mirror_host_check_lag(void *data)
{
    struct mirror_host *host = data;
    const uint64_t now_ms = env_wall_ms(host->options.env);
    const uint64_t current_ms = mirror_host_check_resources(host);
    char text[TIMESTAMP_MS_SIZE + 1];

    probe(host, now_ms);
    if (current_ms != 0 && !mirror_status_has_gap(&host->status) &&
        now_ms - host->published_ms >= PUBLISH_MS) {
        /* Changes from before that time may still be in the queue. */
        const uint64_t recorded_ms = now_ms - host->delay_ms - MIRROR_TIMING_LATE_MS;

        timestamp_write_ms(current_ms < recorded_ms ? current_ms : recorded_ms, text);
        mirror_status_set(&host->status, KEY_OF(MirrorStatus.currentUntil), doc_text(text));
        host->published_ms = now_ms;
        mirror_host_wake(host);
    }
}
