/* SPDX-License-Identifier: Apache-2.0 */
/* API request metrics for Prometheus: counts each request when it ends, and serves /metrics. */
#include "api/exchange_impl.h"

#include "api/errors/exchange_errors.h"
#include "api/metrics/request_metrics.h"
#include "api/mirror/exchange_mirror.h"
#include "api/registered/exchange_registered.h"
#include "base/env_metrics.h"
#include "base/health_metrics.h"
#include "base/text.h"
#include "state/registry/type_registry.h"

#define PATCH_OF_APPLY "application/apply-patch"

static bool is_slis(const struct exchange *exchange)
{
    return exchange->route.place == ROUTE_FIGURES && exchange->url.segments_count == 2;
}

/* -- Counting ---------------------------------------------------------------------------------- */

/* The `verb` label as kube-apiserver reports it, which differs from the RBAC verb. */
static const char *verb_of(const struct exchange *exchange)
{
    static const char *const verbs[] = {[ROUTE_GET] = "GET",
        [ROUTE_LIST] = "LIST",
        [ROUTE_WATCH] = "WATCH",
        [ROUTE_CREATE] = "POST",
        [ROUTE_UPDATE] = "PUT",
        [ROUTE_PATCH] = "PATCH",
        [ROUTE_DELETE] = "DELETE",
        [ROUTE_DELETE_COLLECTION] = "DELETECOLLECTION",
        [ROUTE_NO_VERB] = "other"};
    static const char *const connections[] = {"attach", "exec", "portforward", "proxy", NULL};
    const struct route *route = &exchange->route;

    if (route->subresource != NULL &&
        schema_list_has(connections, bytes_of_string(route->subresource->name))) {
        return "CONNECT";
    }
    return route->verb == ROUTE_PATCH &&
                   text_begins(http_head_value(exchange->head, "content-type"), PATCH_OF_APPLY)
               ? "APPLY"
               : verbs[route->verb];
}

/* The label for a non-resource request. Paths are mapped to a fixed set to limit cardinality. */
static const char *path_of(const struct exchange *exchange)
{
    static const char *const paths[] = {[ROUTE_PATHS] = "/",
        [ROUTE_VERSION] = "/version",
        [ROUTE_FIGURES] = "/metrics",
        [ROUTE_OBJECT_FIGURES] = "/metrics/state",
        [ROUTE_ISSUER] = "/.well-known/openid-configuration",
        [ROUTE_ISSUER_KEYS] = "/openid/v1/jwks",
        [ROUTE_CORE_VERSIONS] = "/api",
        [ROUTE_GROUPS] = "/apis",
        [ROUTE_GROUP] = "/apis",
        [ROUTE_RESOURCES] = "/apis",
        [ROUTE_OPENAPI_V2] = "/openapi/v2",
        [ROUTE_OPENAPI_V3] = "/openapi/v3",
        [ROUTE_OPENAPI_DOCUMENT] = "/openapi/v3",
        [ROUTE_RECORD] = "/record",
        [ROUTE_REGISTERED] = "/apis",
        [ROUTE_OBJECTS] = NULL};
    enum route_place place = exchange->route.place;

    if (is_slis(exchange)) {
        return "/metrics/slis";
    }
    if (place == ROUTE_HEALTH) {
        if (text_is(exchange->url.segments[0], "livez")) {
            return "/livez";
        }
        return text_is(exchange->url.segments[0], "readyz") ? "/readyz" : "/healthz";
    }
    return paths[place] == NULL ? "" : paths[place];
}

void exchange_count(struct exchange *exchange)
{
    const struct route *route = &exchange->route;
    struct request_metrics_key key = {.group = "",
        .version = "",
        .resource = "",
        .subresource = path_of(exchange),
        .verb = verb_of(exchange),
        .scope = "",
        .is_dry_run = exchange->is_dry_run,
        .code = exchange->reply.code};

    if (exchange->begun_ns == 0 || exchange->reply.code == 0) {
        return;
    }
    if (route->place == ROUTE_OBJECTS) {
        key.group = route->kind->group;
        key.version = route->kind->version;
        key.resource = route->kind->plural;
        key.is_custom = route->kind->custom != NULL;
        key.subresource = route->subresource == NULL ? "" : route->subresource->name;
        if (route->name.size > 0 || route->verb == ROUTE_CREATE) {
            key.scope = "resource";
        } else if (route->namespace.size > 0) {
            key.scope = "namespace";
        } else {
            key.scope = "cluster";
        }
    }
    request_metrics_record(core_request_metrics(exchange->shared->core), &key,
        env_now_ns(exchange->shared->env) - exchange->begun_ns);
}

/* -- Serving /metrics -------------------------------------------------------------------------- */

static bool is_defined(const void *view, const struct request_metrics_key *key)
{
    return registry_definition(view, bytes_of_string(key->group), bytes_of_string(key->resource)) !=
           NULL;
}

static void on_core_metrics(struct core_figures *figures)
{
    struct exchange *exchange = LIST_ITEM(figures, struct exchange, figures);
    struct buffer *body = &exchange->reply.body;
    struct metric_text text;

    if (!exchange_stop_waiting(exchange)) {
        return;
    }
    request_metrics_prune(
        core_request_metrics(exchange->shared->core), is_defined, exchange->shared->window.view);
    metric_text_init(&text, body);
    env_metrics_write(&text, EXCHANGE_VERSION);
    exchange_write_apiservice_metrics(exchange, &text);
    exchange_fairness_write_metrics(exchange, &text);
    exchange_memory_write_metrics(exchange, &text);
    exchange_mirror_write_metrics(exchange, &text);
    webhook_client_metrics_write(core_webhook_metrics(exchange->shared->core), &text);
    if (text.err == ERR_OK) {
        text.err = request_metrics_write(core_request_metrics(exchange->shared->core), body);
    }
    if (text.err == ERR_OK) {
        text.err = figures->result;
    }
    if (text.err != ERR_OK) {
        exchange_fail_err(exchange, text.err);
        return;
    }
    exchange_answer_body(exchange, 200, METRIC_TEXT_TYPE);
}

static void request_core_metrics(struct exchange *exchange)
{
    exchange->figures =
        (struct core_figures){.on_done = on_core_metrics, .out = &exchange->reply.body};
    core_tell_figures(exchange->shared->core, exchange->shared->env, &exchange->figures);
}

void exchange_answer_figures(struct exchange *exchange)
{
    struct request_metrics *metrics = core_request_metrics(exchange->shared->core);

    if (!is_slis(exchange)) {
        exchange_wait(exchange, request_core_metrics);
    } else if (exchange_check(exchange,
                   health_metrics_write(request_metrics_health(metrics), &exchange->reply.body))) {
        exchange_answer_body(exchange, 200, METRIC_TEXT_TYPE);
    }
}
