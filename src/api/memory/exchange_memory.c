/* SPDX-License-Identifier: Apache-2.0 */
#include "api/memory/exchange_memory.h"

#include "api/exchange_access.h"
#include "api/history/past_access.h"
#include "api/identity/exchange_identity.h"
#include "base/text.h"

#define LARGEST "reckon_memory_largest_user_bytes"

static struct bytes find_name(struct exchange *exchange)
{
    const struct bytes token = exchange_bearer_token(exchange), none = {0};
    struct exchange_user user = {0};

    if (token.size > 0) {
        return exchange_read_token(exchange, token, none, &user) == ERR_OK ? user.name : none;
    }
    return exchange_has_proxy_user(exchange) ? exchange_proxy_user_name(exchange)
                                             : exchange->actor.user;
}

/* Kubernetes' group of the service accounts of a namespace; empty for any other user. */
static struct bytes find_group(struct exchange *exchange, struct bytes name)
{
    const struct bytes queue = past_access_queue_of(name);
    const size_t prefix = strlen("system:serviceaccount:");

    return queue.size < name.size ? text_format(&exchange->arena, "system:serviceaccounts:%.*s",
                                        TEXT_OF(bytes_of(queue.base + prefix, queue.size - prefix)))
                                  : bytes_of(NULL, 0);
}

struct memory_user *exchange_memory_find_user(struct exchange *exchange)
{
    const struct bytes name = find_name(exchange);

    return name.size > 0 ? memory_user_find(name, find_group(exchange, name)) : NULL;
}

static void on_token_verified(struct exchange *exchange)
{
    exchange->memory.on_verified(exchange->memory.data, exchange);
}

void exchange_memory_verify(struct exchange *exchange, exchange_memory_fn on_verified, void *data)
{
    exchange->memory.on_verified = on_verified;
    exchange->memory.data = data;
    /* Only the state tells the cluster's own tokens from others. */
    if (view_stat(exchange->shared->window.view)->revision == 0) {
        on_token_verified(exchange);
    } else {
        exchange_verify_token(exchange, exchange_bearer_token(exchange), NULL, on_token_verified);
    }
}

void exchange_memory_write_metrics(const struct exchange *exchange, struct metric_text *text)
{
    struct memory_report report;

    memory_user_report(&report);
    metric_text_single(text, "reckon_memory_budget_bytes", "gauge",
        "Memory for connections, requests, history and the watch cache", report.budget);
    metric_text_single(text, "reckon_memory_used_bytes", "gauge",
        "Memory of the budget that is in use, without the watch cache", report.used);
    metric_text_single(text, "reckon_memory_watch_cache_bytes", "gauge",
        "Memory of the budget that the watch cache has", exchange->shared->window.size);
    metric_text_single(text, "reckon_memory_largest_user_limited", "gauge",
        "1 while the user who holds most is refused new watches", report.is_limited);
    metric_text_family(text, LARGEST, "gauge", "Memory of the user who holds most");
    for (unsigned use = 0; use < MEMORY_USES && report.user[0] != '\0'; use++) {
        metric_text_begin(text, LARGEST, "");
        metric_text_label(text, "user", bytes_of_string(report.user));
        metric_text_label(text, "use", bytes_of_string(memory_user_use_name(use)));
        metric_text_uint(text, report.held[use]);
    }
}
