/* SPDX-License-Identifier: Apache-2.0 */
#include "server/autoscaler/metric_adapter.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/backend/backend.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

enum {
    MEMORY_MAX = 128 << 20,
    BUNDLE_MAX = 1 << 20,
    HEADERS_MAX = ENV_ADDRESS_MAX + 512,
    RENEW_TLS_MS = 60000, /* Picks up a new client certificate. */
    IDLE_MS = 30000,
    LIFE_MS = 300000, /* New connections use new certificates and new endpoints. */
    RESENDS_MAX = 10,
    HTTP_OK = 200,
    HTTP_UNAUTHORIZED = 401
};

struct adapter_connection {
    struct list link; /* In metric_adapter.idle while no request uses it. */
    struct api_connection *connection;
    char address[ENV_ADDRESS_MAX];
    uint64_t revision; /* Of the APIService when it was opened. */
    uint64_t opened_ms, idle_ms;
    bool is_reused;
};

struct lane {
    struct list waiting, running; /* Of requests, oldest first. */
    unsigned running_count, running_max;
};

struct metric_adapter {
    struct metric_adapter_options options;
    const char *name;
    struct lane quick, slow;
    struct list throttled; /* Requests that wait for the time that the adapter has named. */
    struct list idle;      /* The most recently used connection first. */
    struct view *view;
    /* Where the APIService leads in that view. */
    bool is_resolved;
    struct error error; /* Why it leads nowhere. */
    struct arena arena;
    struct backend_list backends;
    uint32_t next_backend;
    struct tls_context *tls;
    uint64_t revision, renewed_ms; /* Of the APIService and the time from which `tls` was made. */
};

static uint64_t now_of(const struct metric_adapter *adapter)
{
    return env_now_ms(adapter->options.env);
}

/* -- The APIService ---------------------------------------------------------------------------- */

/* The peer is verified as for any request that the API forwards to an extension server. */
static enum err renew_tls(struct metric_adapter *adapter, const struct doc *spec,
    const struct backend_service *service, struct error *error)
{
    AUTO(buffer_deinit) struct buffer bundle = {.size_max = BUNDLE_MAX};
    struct bytes host = text_format(
        &adapter->arena, "%.*s.%.*s.svc", TEXT_OF(service->name), TEXT_OF(service->namespace));
    struct tls_options options = {.shows_as = adapter->options.proxy_tls,
        .accepts = TLS_ACCEPT(PKI_ROLE_ANONYMOUS),
        .trusts_anybody = GET_BOOL(spec, APIServiceSpec.insecureSkipTLSVerify),
        .host = (const char *)host.base,
        .allows_tls12 = true};

    if (host.size == 0) {
        return ERR_NO_MEMORY;
    }
    TRY(base64_decode(GET_TEXT(spec, APIServiceSpec.caBundle), &bundle));
    if (!options.trusts_anybody) {
        options.authority = buffer_bytes(&bundle);
    }
    return adapter->tls == NULL ? tls_context_create(&options, &adapter->tls, error)
                                : tls_context_renew(adapter->tls, &options, error);
}

static enum err read_registration(struct metric_adapter *adapter, struct error *error)
{
    const struct object *object = view_get_named(adapter->view, "apiregistration.k8s.io",
        "apiservices", VIEW_NO_NAMESPACE, bytes_of_string(adapter->name));
    const struct doc *reference;
    struct backend_service service;
    struct doc doc;

    if (object == NULL) {
        return error_set(error, ERR_NOT_FOUND, "it does not exist");
    }
    TRY(object_doc_of(object, builtin_kind(KIND_API_SERVICE), 0, &adapter->arena, &doc));
    reference = GET(&doc, APIService.spec.service);
    if (reference == NULL) {
        return error_set(error, ERR_NOT_FOUND, "it names no Service");
    }
    service = (struct backend_service){
        .namespace = GET_TEXT(reference, ApiregistrationServiceReference.namespace),
        .name = GET_TEXT(reference, ApiregistrationServiceReference.name),
        .port = text_format(&adapter->arena, "%lld",
            (long long)GET_INT(reference, ApiregistrationServiceReference.port))};
    if (adapter->revision != object_revision(object) ||
        now_of(adapter) >= adapter->renewed_ms + RENEW_TLS_MS) {
        if (adapter->options.node_tls != NULL) {
            TRY(renew_tls(adapter, GET(&doc, APIService.spec), &service, error));
        }
        adapter->revision = object_revision(object);
        adapter->renewed_ms = now_of(adapter);
    }
    return backend_find(adapter->view, &service, &adapter->arena, &adapter->backends, error);
}

static enum err resolve(struct metric_adapter *adapter, struct error *error)
{
    if (!adapter->is_resolved) {
        enum err err;

        adapter->is_resolved = true;
        adapter->error = (struct error){0};
        arena_reset(&adapter->arena);
        err = read_registration(adapter, &adapter->error);
        if (err != ERR_OK && adapter->error.code == ERR_OK) {
            (void)!error_set(&adapter->error, err, "%s", err_text(err));
        }
    }
    return adapter->error.code == ERR_OK
               ? ERR_OK
               : error_set(error, adapter->error.code, "the APIService %s is unavailable: %s",
                     adapter->name, adapter->error.text);
}

/* -- Connections ------------------------------------------------------------------------------- */

static void close_connection(struct adapter_connection *connection)
{
    list_remove(&connection->link);
    api_connection_destroy(&connection->connection);
    free(connection);
}

static bool is_reusable(struct metric_adapter *adapter, const struct adapter_connection *connection)
{
    struct arena_mark mark = arena_mark(&adapter->arena);
    bool is_endpoint = false;

    for (uint32_t i = 0; i < adapter->backends.count && !is_endpoint; i++) {
        const struct backend *backend = &adapter->backends.items[i];

        is_endpoint = strcmp(connection->address,
                          backend_address(&adapter->arena, backend->host, backend->port)) == 0;
    }
    arena_release(&adapter->arena, mark);
    return is_endpoint && api_connection_is_idle(connection->connection) &&
           connection->revision == adapter->revision &&
           now_of(adapter) < connection->opened_ms + LIFE_MS;
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body);
static void on_ended(void *data, enum err result, const char *text, bool is_sent);

/* Connect to the next endpoint in round-robin order. */
static enum err open_connection(
    struct metric_adapter *adapter, struct adapter_connection **out_connection, struct error *error)
{
    static const struct api_connection_hooks hooks = {
        .on_progress = on_progress, .on_ended = on_ended};
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    struct tls_context *node_tls = adapter->options.node_tls;
    const struct backend *backend =
        &adapter->backends.items[adapter->next_backend++ % adapter->backends.count];
    const struct api_connection_options options = {.env = adapter->options.env,
        .tls = adapter->tls,
        .address = backend_address(&arena, backend->host, backend->port),
        .hooks = &hooks,
        .tunnel = backend_tunnel(adapter->view, backend, node_tls, &arena)};
    struct adapter_connection *connection = calloc(1, sizeof *connection);
    enum err err;

    CHECK(connection != NULL);
    /* Only tests run without TLS, and all their peers are local. */
    err = backend_connect(&options, node_tls == NULL || adapter->backends.is_external_name,
        &connection->connection, error);
    if (err != ERR_OK) {
        free(connection);
        return err;
    }
    list_init(&connection->link);
    (void)snprintf(connection->address, sizeof connection->address, "%s", options.address);
    connection->revision = adapter->revision;
    connection->opened_ms = now_of(adapter);
    *out_connection = connection;
    return ERR_OK;
}

static enum err take_connection(
    struct metric_adapter *adapter, struct adapter_connection **out_connection, struct error *error)
{
    struct list *link;

    TRY(resolve(adapter, error));
    while ((link = list_pop_front(&adapter->idle)) != NULL) {
        struct adapter_connection *connection = LIST_ITEM(link, struct adapter_connection, link);

        if (is_reusable(adapter, connection)) {
            connection->is_reused = true;
            *out_connection = connection;
            return ERR_OK;
        }
        close_connection(connection);
    }
    return open_connection(adapter, out_connection, error);
}

/* Close the connections that became idle at or before `until_ms`. */
static void close_idle(struct metric_adapter *adapter, uint64_t until_ms)
{
    struct list *link = adapter->idle.next;

    while (link != &adapter->idle) {
        struct adapter_connection *connection = LIST_ITEM(link, struct adapter_connection, link);

        link = link->next;
        if (connection->idle_ms <= until_ms) {
            close_connection(connection);
        }
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

static struct lane *lane_of(const struct metric_request *request)
{
    return request->is_slow ? &request->adapter->slow : &request->adapter->quick;
}

/* Take the request out of its lane, and keep or close its connection. */
static void detach(struct metric_request *request, bool keeps_connection)
{
    struct adapter_connection *connection = request->connection;

    list_remove(&request->link);
    if (connection == NULL) {
        return;
    }
    request->connection = NULL;
    lane_of(request)->running_count--;
    if (keeps_connection) {
        connection->idle_ms = now_of(request->adapter);
        list_push_front(&request->adapter->idle, &connection->link);
    } else {
        close_connection(connection);
    }
}

/* The request must be detached. The error may be the adapter's own text, of any size. */
static void finish(struct metric_request *request, const struct doc *response, struct bytes error)
{
    request->is_slow = now_of(request->adapter) >= request->started_ms + METRIC_ADAPTER_SLOW_MS;
    request->adapter = NULL;
    error.size = utf8_valid_size(bytes_of(
        error.base, error.size < METRIC_ADAPTER_ERROR_MAX ? error.size : METRIC_ADAPTER_ERROR_MAX));
    request->on_done(request, response, error);
}

static void fail(struct metric_request *request, const char *text)
{
    detach(request, false);
    finish(request, NULL, bytes_of_string(text));
}

/* The headers give the identity that the API would forward for this server's certificate. */
static enum err write_request(struct metric_request *request)
{
    char headers[HEADERS_MAX];
    struct bytes parts[] = {bytes_of_string("GET "), request->path, bytes_of(NULL, 0)};

    (void)snprintf(headers, sizeof headers,
        " HTTP/1.1\r\nHost: %s\r\nUser-Agent: reckon-autoscaler/" RECKON_VERSION "\r\n"
        "Accept: application/json\r\nX-Remote-User: server:%" PRIu64 "\r\n"
        "X-Remote-Group: " PKI_ORGANIZATION_SERVERS "\r\n"
        "X-Remote-Group: " PKI_ORGANIZATION_MASTERS "\r\n"
        "X-Remote-Group: system:authenticated\r\n\r\n",
        request->connection->address, request->adapter->options.server_id);
    parts[2] = bytes_of_string(headers);
    return api_connection_ask(request->connection->connection, parts, 3, false, request);
}

static void start(struct metric_request *request)
{
    struct metric_adapter *adapter = request->adapter;
    struct lane *lane = lane_of(request);
    struct error error = {0};
    enum err err = take_connection(adapter, &request->connection, &error);

    request->started_ms = now_of(adapter);
    request->sent_ms = env_wall_ms(adapter->options.env);
    if (err == ERR_OK) {
        list_push_back(&lane->running, &request->link);
        lane->running_count++;
        err = write_request(request);
    }
    if (err != ERR_OK) {
        fail(request, error.code != ERR_OK ? error.text : err_text(err));
    }
}

static void dispatch(struct metric_adapter *adapter)
{
    struct lane *lanes[] = {&adapter->quick, &adapter->slow};

    for (size_t i = 0; adapter->view != NULL && i < sizeof lanes / sizeof lanes[0]; i++) {
        struct lane *lane = lanes[i];

        while (lane->running_count < lane->running_max && !list_is_empty(&lane->waiting)) {
            start(LIST_ITEM(list_pop_front(&lane->waiting), struct metric_request, link));
        }
    }
}

static void on_progress(void *data, struct http_reply *reply, struct buffer *body)
{
    (void)reply;
    if (body->size > METRIC_ADAPTER_RESPONSE_MAX) {
        fail(data, "the response exceeds 8 MiB");
    }
}

/* Returns false if the request has had enough attempts. It must be detached. */
static bool resend_later(struct metric_request *request, uint64_t pause_ms)
{
    if (request->resends == RESENDS_MAX ||
        request->paused_ms + pause_ms > METRIC_ADAPTER_TIMEOUT_MS) {
        return false;
    }
    request->resends++;
    request->paused_ms += pause_ms;
    request->resend_ms = now_of(request->adapter) + pause_ms;
    request->sent_ms = 0;
    list_push_back(&request->adapter->throttled, &request->link);
    return true;
}

static void resume_throttled(struct metric_adapter *adapter, uint64_t now_ms)
{
    struct list *link = adapter->throttled.next;

    while (link != &adapter->throttled) {
        struct metric_request *request = LIST_ITEM(link, struct metric_request, link);

        link = link->next;
        if (request->resend_ms <= now_ms) {
            list_remove(&request->link);
            list_push_back(&lane_of(request)->waiting, &request->link);
        }
    }
}

static void read_response(struct metric_request *request)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    AUTO(buffer_deinit) struct buffer body = {0};
    struct api_connection *connection = request->connection->connection;
    const struct http_reply reply = *api_connection_reply(connection);
    unsigned code = reply.code;
    struct doc doc = doc_null();
    struct bytes message;
    bool is_json;

    body = *api_connection_body(connection);
    buffer_init(api_connection_body(connection), body.size_max);
    is_json = doc_json_decode(buffer_bytes(&body), &arena, &doc, NULL) == ERR_OK;
    /* After a 401, a new connection may have a certificate that the adapter accepts. */
    detach(request, code != HTTP_UNAUTHORIZED && api_connection_is_idle(connection));
    if (http_reply_is_throttled(&reply) && resend_later(request, reply.retry_after_s * 1000)) {
        return;
    }
    if (code == HTTP_OK && is_json) {
        finish(request, &doc, bytes_of_string(""));
        return;
    }
    message = is_json ? GET_TEXT(&doc, Status.message) : bytes_of(NULL, 0);
    if (code == HTTP_OK) {
        message = bytes_of_string("the response is not JSON");
    } else if (message.size == 0) {
        message = text_format(&arena, "the adapter responded with status %u", code);
    }
    finish(request, NULL, message);
}

static void on_ended(void *data, enum err result, const char *text, bool is_sent)
{
    struct metric_request *request = data;
    struct metric_adapter *adapter = request->adapter;

    (void)is_sent;
    if (result == ERR_OK) {
        read_response(request);
    } else if (request->connection->is_reused) {
        /* The adapter may have closed it while it was idle, and the others with it. */
        detach(request, false);
        close_idle(adapter, UINT64_MAX);
        request->sent_ms = 0;
        list_push_front(&lane_of(request)->waiting, &request->link);
    } else {
        fail(request, text);
    }
    dispatch(adapter);
}

/* Make room for waiting requests in the quick lane. */
static void demote(struct metric_request *request)
{
    struct metric_adapter *adapter = request->adapter;

    if (adapter->slow.running_count < adapter->slow.running_max) {
        list_remove(&request->link);
        adapter->quick.running_count--;
        list_push_back(&adapter->slow.running, &request->link);
        adapter->slow.running_count++;
        request->is_slow = true;
    } else if (!list_is_empty(&adapter->quick.waiting)) {
        detach(request, false);
        list_push_back(&adapter->slow.waiting, &request->link);
        request->sent_ms = 0;
        request->is_slow = true;
    }
}

static void check_running(struct lane *lane, uint64_t now_ms)
{
    struct list *link = lane->running.next;

    while (link != &lane->running) {
        struct metric_request *request = LIST_ITEM(link, struct metric_request, link);
        uint64_t age_ms = now_ms - request->started_ms;

        link = link->next;
        if (age_ms >= METRIC_ADAPTER_TIMEOUT_MS) {
            fail(request, "the adapter did not respond within 60 s");
        } else if (age_ms >= METRIC_ADAPTER_CONNECT_MS &&
                   !api_connection_is_ready(request->connection->connection)) {
            fail(request, "no connection to the adapter was established within 10 s");
        } else if (age_ms >= METRIC_ADAPTER_SLOW_MS && !request->is_slow) {
            demote(request);
        }
    }
}

/* -- Interface --------------------------------------------------------------------------------- */

static void init_lane(struct lane *lane, unsigned running_max)
{
    list_init(&lane->waiting);
    list_init(&lane->running);
    lane->running_max = running_max;
}

enum err metric_adapter_create(const struct metric_adapter_options *options, const char *name,
    struct metric_adapter **out_adapter)
{
    struct metric_adapter *adapter = calloc(1, sizeof *adapter);

    if (adapter == NULL) {
        return ERR_NO_MEMORY;
    }
    adapter->options = *options;
    adapter->name = name;
    init_lane(&adapter->quick, METRIC_ADAPTER_QUICK_MAX);
    init_lane(&adapter->slow, METRIC_ADAPTER_SLOW_MAX);
    list_init(&adapter->throttled);
    list_init(&adapter->idle);
    arena_init(&adapter->arena, MEMORY_MAX);
    *out_adapter = adapter;
    return ERR_OK;
}

static bool has_waiting(const struct metric_adapter *adapter)
{
    return !list_is_empty(&adapter->quick.waiting) || !list_is_empty(&adapter->slow.waiting) ||
           !list_is_empty(&adapter->throttled);
}

void metric_adapter_destroy(struct metric_adapter **pointer)
{
    struct metric_adapter *adapter = *pointer;

    *pointer = NULL;
    if (adapter == NULL) {
        return;
    }
    CHECK(!has_waiting(adapter));
    CHECK(adapter->quick.running_count + adapter->slow.running_count == 0);
    close_idle(adapter, UINT64_MAX);
    view_release(&adapter->view);
    tls_context_destroy(&adapter->tls);
    arena_deinit(&adapter->arena);
    free(adapter);
}

void metric_adapter_send(struct metric_adapter *adapter, struct metric_request *request)
{
    CHECK(request->adapter == NULL);
    request->adapter = adapter;
    request->sent_ms = request->paused_ms = 0;
    request->resends = 0;
    list_push_back(&lane_of(request)->waiting, &request->link);
}

bool metric_adapter_is_pending(const struct metric_request *request)
{
    return request->adapter != NULL;
}

void metric_adapter_cancel(struct metric_request *request)
{
    if (request->adapter != NULL) {
        detach(request, false);
        request->adapter = NULL;
    }
}

bool metric_adapter_tick(struct metric_adapter *adapter, struct view *view)
{
    uint64_t now_ms = now_of(adapter);

    adapter->is_resolved = false;
    view_release(&adapter->view);
    resume_throttled(adapter, now_ms);
    check_running(&adapter->slow, now_ms);
    check_running(&adapter->quick, now_ms);
    if (view == NULL) {
        close_idle(adapter, UINT64_MAX);
    } else if (now_ms >= IDLE_MS) {
        close_idle(adapter, now_ms - IDLE_MS);
    }
    if (view != NULL && has_waiting(adapter)) {
        adapter->view = view_ref(view);
        dispatch(adapter);
    }
    return has_waiting(adapter);
}
