/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_impl.h"

#include "api/metrics/request_metrics.h"
#include "base/health_metrics.h"
#include "base/text.h"

/* Liveness checks nothing else. Readiness needs a leader that answers and a server that has applied
 * every acknowledged write, both of which one read shows, and a log that has disk space. */
static const struct check {
    const char *name;
    bool is_read;    /* Needs the read. */
    bool needs_disk; /* Fails on a full disk. */
} checks[] = {[HEALTH_PING] = {"ping", false, false},
    [HEALTH_LOG] = {"log", true, true},
    [HEALTH_INFORMER_SYNC] = {"informer-sync", true, false},
    [HEALTH_SHUTDOWN] = {"shutdown", false, false}};

enum { CHECKS_COUNT = sizeof checks / sizeof checks[0] };

/* Whether the endpoint that was asked makes the check. */
static bool is_made(const struct exchange *exchange, const struct check *check)
{
    return check == &checks[HEALTH_PING] || text_is(exchange->url.segments[0], "readyz");
}

static bool is_excluded(const struct exchange *exchange, const struct check *check)
{
    for (unsigned i = 0; i < exchange->url.parameters_count; i++) {
        const struct url_parameter *parameter = &exchange->url.parameters[i];
        if (text_is(parameter->name, "exclude") && text_is(parameter->value, check->name)) {
            return true;
        }
    }
    return false;
}

static bool is_requested(const struct exchange *exchange, const struct check *check)
{
    const struct url *url = &exchange->url;

    return is_made(exchange, check) &&
           (url->segments_count == 1
                   ? !is_excluded(exchange, check)
                   : url->segments_count == 2 && text_is(url->segments[1], check->name));
}

/* `"a","b"`: what was to be left out, but is no check. */
static struct bytes unmatched(struct exchange *exchange)
{
    struct bytes text = bytes_of_string("");

    for (unsigned i = 0; i < exchange->url.parameters_count; i++) {
        const struct url_parameter *parameter = &exchange->url.parameters[i];
        bool is_known = false;
        for (unsigned j = 0; j < CHECKS_COUNT; j++) {
            is_known = is_known ||
                       (is_made(exchange, &checks[j]) && text_is(parameter->value, checks[j].name));
        }
        if (text_is(parameter->name, "exclude") && !is_known) {
            text = text_format(&exchange->arena, "%.*s%s\"%.*s\"", TEXT_OF(text),
                text.size > 0 ? "," : "", TEXT_OF(parameter->value));
        }
    }
    return text;
}

/* Whether check `i` is among those that make the server unready. */
static bool fails(const struct exchange *exchange, unsigned i, bool is_disk_alone)
{
    if (exchange->shared->is_draining && is_requested(exchange, &checks[HEALTH_SHUTDOWN])) {
        return i == HEALTH_SHUTDOWN;
    }
    return is_disk_alone ? checks[i].needs_disk : checks[i].is_read;
}

/* One line per check. `is_disk_alone`: the only failure is a full disk. */
static void answer_verbose(struct exchange *exchange, bool is_healthy, bool is_disk_alone)
{
    struct bytes text = bytes_of_string("");
    struct bytes strange = unmatched(exchange);

    for (unsigned i = 0; i < CHECKS_COUNT; i++) {
        bool is_left_out = is_excluded(exchange, &checks[i]);
        bool has_failed = !is_healthy && !is_left_out && fails(exchange, i, is_disk_alone);
        if (is_made(exchange, &checks[i])) {
            text = text_format(&exchange->arena, "%.*s%s%s%s\n", TEXT_OF(text),
                has_failed ? "[-]" : "[+]", checks[i].name,
                has_failed    ? " failed: reason withheld"
                : is_left_out ? " excluded: ok"
                              : " ok");
        }
    }
    if (strange.size > 0) {
        text = text_format(&exchange->arena,
            "%.*swarn: some health checks cannot be excluded: no matches for %.*s\n", TEXT_OF(text),
            TEXT_OF(strange));
    }
    text = text_format(&exchange->arena, "%.*s%.*s check %s\n", TEXT_OF(text),
        TEXT_OF(exchange->url.segments[0]), is_healthy ? "passed" : "failed");
    exchange_answer_text(exchange, is_healthy ? 200 : 500,
        text.size > 0 ? (const char *)text.base
        : is_healthy  ? "ok"
                      : "failed\n");
}

static void record_results(struct exchange *exchange, bool is_healthy, bool is_disk_alone)
{
    struct health_metrics *metrics =
        request_metrics_health(core_request_metrics(exchange->shared->core));
    struct bytes path = exchange->url.segments[0];
    enum health_endpoint endpoint = text_is(path, "livez")    ? HEALTH_LIVEZ
                                    : text_is(path, "readyz") ? HEALTH_READYZ
                                                              : HEALTH_HEALTHZ;

    for (unsigned i = 0; i < CHECKS_COUNT; i++) {
        if (is_requested(exchange, &checks[i])) {
            health_metrics_record(
                metrics, endpoint, i, is_healthy || !fails(exchange, i, is_disk_alone));
        }
    }
}

static void on_healthy(struct exchange *exchange)
{
    record_results(exchange, true, false);
    if (url_has_parameter(&exchange->url, "verbose") && exchange->url.segments_count == 1) {
        answer_verbose(exchange, true, false);
    } else {
        exchange_answer_text(exchange, 200, "ok");
    }
}

static void answer_unhealthy(struct exchange *exchange, enum err err, bool is_disk_alone)
{
    record_results(exchange, false, is_disk_alone);
    if (exchange->url.segments_count == 1) {
        answer_verbose(exchange, false, is_disk_alone);
        return;
    }
    exchange_answer_text(exchange, 500,
        (const char *)text_format(&exchange->arena, "internal server error: %s\n", err_text(err))
            .base);
}

static void on_unhealthy(struct exchange *exchange)
{
    answer_unhealthy(exchange, exchange->read.result, false);
}

static void on_read_check_disk(struct exchange *exchange)
{
    if (core_is_disk_full(exchange->shared->core)) {
        answer_unhealthy(exchange, ERR_NO_SPACE, true);
    } else {
        on_healthy(exchange);
    }
}

void exchange_answer_health(struct exchange *exchange)
{
    const struct url *url = &exchange->url;
    bool is_known = url->segments_count == 1;
    bool is_read = false;
    bool needs_disk = false;

    for (unsigned i = 0; i < CHECKS_COUNT; i++) {
        bool is_asked = is_requested(exchange, &checks[i]);
        is_known = is_known || is_asked;
        is_read = is_read || (is_asked && checks[i].is_read);
        needs_disk = needs_disk || (is_asked && checks[i].needs_disk);
    }
    if (!is_known) {
        exchange_answer_nowhere(exchange);
        return;
    }
    if (exchange->shared->is_draining && is_requested(exchange, &checks[HEALTH_SHUTDOWN])) {
        answer_unhealthy(exchange, ERR_SHUTDOWN, false);
        return;
    }
    if (is_read && core_is_unhealthy(exchange->shared->core)) {
        answer_unhealthy(exchange, ERR_UNAVAILABLE, false);
        return;
    }
    exchange->on_unread = on_unhealthy;
    exchange_read(exchange, !is_read, needs_disk ? on_read_check_disk : on_healthy);
}
