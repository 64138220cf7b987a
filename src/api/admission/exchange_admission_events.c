/* SPDX-License-Identifier: Apache-2.0 */
/* The admission plugin EventRateLimit. */
#include "api/exchange_write_impl.h"

#include "api/admission/event_limiter.h"
#include "api/errors/exchange_errors.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/view_config.h"

static struct bytes source_and_object(struct arena *arena, const struct doc *event)
{
    static const field_id fields[] = {FIELD(Event.source.component), FIELD(Event.source.host),
        FIELD(Event.involvedObject.kind), FIELD(Event.involvedObject.namespace),
        FIELD(Event.involvedObject.name), FIELD(Event.involvedObject.uid),
        FIELD(Event.involvedObject.apiVersion)};
    struct bytes key = bytes_of_string("");

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const struct doc *part = field_get(event, fields[i]);

        if (part != NULL) {
            key = text_format(arena, "%.*s%.*s", TEXT_OF(key), TEXT_OF(doc_bytes(part)));
        }
    }
    return key;
}

bool exchange_check_event_rate(struct exchange *exchange)
{
    struct event_limiter *limiter = exchange->shared->access.event_limiter;
    struct bytes keys[EVENT_LIMIT_TYPES] = {[EVENT_LIMIT_SERVER] = bytes_of_string(""),
        [EVENT_LIMIT_NAMESPACE] = exchange->route.namespace,
        [EVENT_LIMIT_USER] = exchange->actor.user};
    struct error error;
    enum err err;

    /* A repeated attempt has taken its token already. */
    if (exchange->route.kind != builtin_kind(KIND_EVENT) || limiter == NULL ||
        exchange->is_dry_run || exchange->has_event_token ||
        !view_has_plugin(exchange->view, "EventRateLimit")) {
        return true;
    }
    exchange->has_event_token = true;
    keys[EVENT_LIMIT_SOURCE_AND_OBJECT] = source_and_object(&exchange->arena, &exchange->doc);
    err = event_limiter_take(limiter, view_setting(exchange->view, SETTING_EVENT_RATE_LIMITS), keys,
        env_now_ms(exchange->shared->env), &error);
    if (err == ERR_TOO_MANY) {
        exchange_fail(exchange, failure_make(&exchange->arena, 429, "TooManyRequests",
                                    "Too many requests: %s", error.text));
        return false;
    }
    return exchange_check(exchange, err);
}
