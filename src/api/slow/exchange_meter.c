/* SPDX-License-Identifier: Apache-2.0 */
#include "api/slow/exchange_meter.h"

#include "api/apply/exchange_stage.h"
#include "api/exchange_impl.h"
#include "base/text.h"

enum { HTTP_GATEWAY_TIMEOUT = 504 };

bool exchange_meter_check_timeout(struct exchange *exchange)
{
    static const char *const streams[] = {"attach", "exec", "log", "portforward", "proxy", NULL};
    const struct route *route = &exchange->route;
    struct bytes timeout = url_parameter(&exchange->url, "timeout");
    size_t sign = text_begins(timeout, "-") || text_begins(timeout, "+");
    uint64_t ms;

    /* As in Kubernetes, long-running requests ignore the parameter. */
    if (timeout.size == 0 || route->verb == ROUTE_WATCH ||
        (route->subresource != NULL &&
            schema_list_has(streams, bytes_of_string(route->subresource->name))) ||
        text_read_duration(bytes_of(timeout.base + sign, timeout.size - sign), &ms)) {
        return true;
    }
    exchange_refuse(exchange, 400, "BadRequest",
        "invalid timeout specified in the request URL: expected a duration such as 30s");
    return false;
}

static uint64_t timeout_ms(const struct exchange *exchange)
{
    uint64_t limit =
        exchange->route.place == ROUTE_RECORD ? EXCHANGE_METER_RECORD_MS : EXCHANGE_METER_OBJECT_MS;
    uint64_t requested = 0;

    return text_read_duration(url_parameter(&exchange->url, "timeout"), &requested) &&
                   requested > 0 && requested < limit
               ? requested
               : limit;
}

static bool is_overdue(const struct exchange *exchange)
{
    return env_now_ms(exchange->shared->env) >= exchange->errand.meter.deadline_ms;
}

static bool should_stop(struct meter *meter)
{
    const struct exchange *exchange = LIST_ITEM(meter, struct exchange, errand.meter.meter);
    const struct exchange_meter *state = &exchange->errand.meter;

    return (state->move != NULL && meter->steps > state->steps_max) || is_overdue(exchange) ||
           exchange_is_canceled(exchange);
}

static void fail_late(struct exchange *exchange)
{
    const struct exchange_meter *state = &exchange->errand.meter;
    bool has_rule = state->meter.rule.code != ERR_OK;
    char limit[TEXT_DURATION_SIZE];

    text_write_duration(state->deadline_ms - state->begun_ms, limit);
    exchange_fail(exchange,
        failure_make(&exchange->arena, HTTP_GATEWAY_TIMEOUT, "Timeout",
            "Timeout: request did not complete within requested timeout - the limit is %s%s%s",
            limit, has_rule ? "; stopped in " : "", has_rule ? state->meter.rule.text : ""));
}

static void on_interrupted(struct exchange *exchange)
{
    struct exchange_meter *state = &exchange->errand.meter;

    state->on_interrupted = NULL;
    exchange->admission = (struct admission_report){0};
    exchange->reply.headers.size = exchange->attempt.headers_size;
    if (is_overdue(exchange)) {
        fail_late(exchange);
    } else if (state->move != NULL && state->meter.steps > state->steps_max) {
        state->move(exchange);
    } else {
        exchange_fail_err(exchange, ERR_CANCELED);
    }
}

void exchange_meter_begin(
    struct exchange *exchange, uint64_t steps_max, void (*move)(struct exchange *exchange))
{
    struct exchange_meter *state = &exchange->errand.meter;

    state->meter.should_stop = should_stop;
    state->deadline_ms = state->begun_ms + timeout_ms(exchange);
    state->steps_max = steps_max;
    state->move = move;
    state->on_interrupted = on_interrupted;
}

struct meter *exchange_meter_renew(struct exchange *exchange)
{
    struct exchange *own = exchange->stage != NULL ? exchange->stage->parent : exchange;
    struct meter *meter = &own->errand.meter.meter;

    if (!meter->is_stopped) {
        meter->steps = meter->checked_steps = 0;
    }
    return meter->should_stop != NULL ? meter : NULL;
}

bool exchange_meter_check(struct exchange *exchange)
{
    if (is_overdue(exchange)) {
        fail_late(exchange);
        return false;
    }
    if (exchange_is_canceled(exchange)) {
        exchange_fail_err(exchange, ERR_CANCELED);
        return false;
    }
    return true;
}
