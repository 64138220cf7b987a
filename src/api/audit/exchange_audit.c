/* SPDX-License-Identifier: Apache-2.0 */
#include "api/audit/exchange_audit.h"

#include "api/audit/audit.h"
#include "api/errors/exchange_errors.h"
#include "api/watch/exchange_watch_limits.h"
#include "base/auto.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "base/utf8.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"
#include "security/pki_identity.h"
#include "state/level.h"
#include "state/origin.h"
#include "writer/webhook/webhook_record.h"

enum { SALT_SIZE = 16 };

/* The value of a header; empty if it is missing, too long for the log, or not UTF-8. */
static struct bytes loggable_header(const struct exchange *exchange, const char *name)
{
    struct bytes value = http_head_value(&exchange->head, name);

    return value.size <= ORIGIN_TEXT_MAX && utf8_is_valid(value) ? value : bytes_of(NULL, 0);
}

/* Encode the request URI for the log, without its query if it is too long. Empty if it still cannot
 * be stored. */
static struct bytes pack_uri(const struct exchange *exchange, struct buffer *out)
{
    struct bytes uri = exchange->head.target, query = uri;
    struct pack_writer writer;

    if (uri.size > ORIGIN_TEXT_MAX) {
        (void)text_next(&query, '?', &uri);
    }
    if (uri.size == 0 || uri.size > ORIGIN_TEXT_MAX || !utf8_is_valid(uri)) {
        return bytes_of(NULL, 0);
    }
    pack_writer_init(&writer, out);
    pack_write_str(&writer, uri);
    return pack_writer_result(&writer) == ERR_OK ? buffer_bytes(out) : bytes_of(NULL, 0);
}

bool exchange_audit_read_reason(struct exchange *exchange, const struct doc *request)
{
    const struct doc *given = GET(request, WriteOptions.reason);
    const struct bytes reason = GET_TEXT(request, WriteOptions.reason);
    struct http_head *head = &exchange->head;

    if (given != NULL &&
        (given->type != DOC_STRING || reason.size > ORIGIN_TEXT_MAX || !utf8_is_valid(reason))) {
        return exchange_bad_request(
            exchange, "reason: expected a text of at most %d bytes", (int)ORIGIN_TEXT_MAX);
    }
    if (reason.size == 0) {
        return true;
    }
    if (head->headers_count == HTTP_HEADERS_MAX) {
        return exchange_bad_request(exchange, "reason: the request has too many headers");
    }
    /* The first header of a name counts. */
    memmove(head->headers + 1, head->headers, head->headers_count++ * sizeof head->headers[0]);
    head->headers[0] =
        (struct http_header){.name = bytes_of_string("reckon-reason"), .value = reason};
    return true;
}

struct bytes exchange_audit_reason(const struct exchange *exchange)
{
    return loggable_header(exchange, "reckon-reason");
}

bool exchange_audit_origin(struct exchange *exchange)
{
    AUTO(buffer_deinit) struct buffer admitted = {.size_max = COMMAND_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer annotations = {.size_max = ADMISSION_ANNOTATIONS_MAX};
    AUTO(buffer_deinit) struct buffer uri = {.size_max = 2 * ORIGIN_TEXT_MAX};
    const struct route *route = &exchange->route;
    struct buffer *command = &exchange->command;
    struct bytes operations = bytes_of(command->base + SALT_SIZE, command->size - SALT_SIZE);
    struct origin origin = {.has_request = true,
        .request = {.verb = bytes_of_string(route_verb_name(route->verb)),
            .session = loggable_header(exchange, "kubectl-session"),
            .reason = exchange_audit_reason(exchange)},
        .user = exchange->actor.details,
        .back = exchange->past.back.revision};

    if (admission_report_pack(&exchange->admission, &annotations) == ERR_OK) {
        origin.annotations = buffer_bytes(&annotations);
    }
    /* Nodes' writes are frequent and uniform, so their origin is not worth storing. */
    if ((text_begins(exchange->actor.user, "system:node:") && annotations.size == 0) ||
        view_level(exchange->shared->window.view) < LEVEL_ORIGINS) {
        return false;
    }
    if (route->subresource != NULL) {
        origin.request.subresource = bytes_of_string(route->subresource->name);
    }
    if (webhook_record_encode(&exchange->admission, NULL, &admitted) == ERR_OK) {
        origin.admitted = buffer_bytes(&admitted);
    }
    origin.audit = pack_uri(exchange, &uri);
    return origin_encode(&origin, operations, command) == ERR_OK;
}

/* -- Requests that write nothing --------------------------------------------------------------- */

static bool is_in_group(const struct core_actor *actor, const char *group)
{
    for (unsigned i = 0; i < actor->groups_count; i++) {
        if (text_is(actor->groups[i], group)) {
            return true;
        }
    }
    return false;
}

bool exchange_audit_is_exempt(const struct core_actor *actor)
{
    return ((text_begins(actor->user, "system:node:") && is_in_group(actor, "system:nodes")) ||
               (text_begins(actor->user, "server:") &&
                   is_in_group(actor, PKI_ORGANIZATION_SERVERS))) &&
           !text_is(actor->method, "impersonation");
}

/* Whether the response reveals an object although the request left no log entry: a read, a dry run
 * or a no-op write. */
static bool shows_unwritten(const struct exchange *exchange)
{
    const struct core_write *write = &exchange->write;
    enum route_verb verb = exchange->route.verb;

    if (write->is_committed && write->result == ERR_OK) {
        return false;
    }
    return verb != ROUTE_LIST && (verb != ROUTE_DELETE || exchange->success_code != 0);
}

static bool is_about_secrets(const struct route *route)
{
    return route->place == ROUTE_OBJECTS && route->kind != NULL &&
           route->kind->builtin == KIND_SECRET;
}

/* Whether the response reveals a Secret. `code` is 0 for lists and watches, which are audited when
 * they start streaming. */
static bool is_read_of_secret(const struct exchange *exchange, unsigned code)
{
    return is_about_secrets(&exchange->route) &&
           (code == 0 || (code == 200 && shows_unwritten(exchange)));
}

/* Requests without credentials are not audited, only counted in the metrics. */
static bool is_known(const struct core_actor *actor)
{
    return actor->credential.size > 0 || !text_is(actor->user, "system:anonymous");
}

bool exchange_audit_has_room(const struct exchange *exchange)
{
    const struct audit *audit = exchange->shared->audit;

    return (exchange->route.place != ROUTE_RECORD && !is_about_secrets(&exchange->route)) ||
           (audit != NULL && !audit_is_full(audit)) || exchange_audit_is_exempt(&exchange->actor);
}

static void set_actor(const struct exchange *exchange, struct audit_observation *event)
{
    event->actor = &exchange->actor;
    if (text_is(exchange->actor.method, "impersonation")) {
        event->credential = exchange->credential;
    }
}

static void record(struct exchange *exchange, struct audit_observation *event)
{
    set_actor(exchange, event);
    if (exchange->shared->audit != NULL) {
        audit_record(exchange->shared->audit, event);
    }
}

void exchange_audit_secrets(struct exchange *exchange, struct bytes namespace, struct bytes name)
{
    struct audit_observation event = {.reads_secrets = true,
        .verb = bytes_of_string(name.size > 0 ? "get" : "list"),
        .subresource = exchange->route.document,
        .resource = bytes_of_string("secrets"),
        .namespace = namespace,
        .name = name};

    record(exchange, &event);
}

void exchange_audit_open(
    struct exchange *exchange, const struct schema_kind *kind, const struct object *object)
{
    struct exchange_secret_reads *reads = &exchange->secret_reads;
    const struct bytes encoded = object_key_encoded(object);
    struct object_key key, first;

    /* Lists and watches were recorded when they started. */
    if (kind->builtin != KIND_SECRET || exchange->route.verb == ROUTE_LIST ||
        exchange->route.verb == ROUTE_WATCH || exchange_audit_is_exempt(&exchange->actor) ||
        object_key_decode(encoded, &key) != ERR_OK) {
        return;
    }
    if (reads->first.size > 0 && object_key_decode(buffer_bytes(&reads->first), &first) == ERR_OK) {
        reads->has_other_namespaces |= !bytes_are_equal(first.namespace, key.namespace);
        reads->has_other_names |= !bytes_are_equal(first.name, key.name);
        return;
    }
    buffer_init(&reads->first, sizeof(struct object_key_bytes));
    if (buffer_append(&reads->first, encoded.base, encoded.size) != ERR_OK) {
        exchange_audit_secrets(exchange, key.namespace, key.name);
    }
}

static void record_opened(struct exchange *exchange)
{
    const struct exchange_secret_reads *reads = &exchange->secret_reads;
    const struct bytes all = {0};
    struct object_key key;

    if (reads->first.size > 0 && object_key_decode(buffer_bytes(&reads->first), &key) == ERR_OK) {
        exchange_audit_secrets(exchange, reads->has_other_namespaces ? all : key.namespace,
            reads->has_other_namespaces || reads->has_other_names ? all : key.name);
    }
}

void exchange_audit_answer(struct exchange *exchange, unsigned code)
{
    AUTO(buffer_deinit) struct buffer annotations = {.size_max = ADMISSION_ANNOTATIONS_MAX};
    const struct route *route = &exchange->route;
    bool is_written = exchange->write.is_committed && exchange->write.result == ERR_OK;
    bool is_refused =
        (code == 401 || code == 403 || exchange->admission.is_denied) && is_known(&exchange->actor);
    struct audit_observation event = {
        .reads_secrets = !is_refused && is_read_of_secret(exchange, code),
        .refused = is_refused ? code : 0,
        .code = is_refused || code == 200 ? 0 : code,
        .is_unauthorized = exchange->is_unauthorized,
        .verb = bytes_of_string(route_verb_name(route->verb))};

    /* The response to a deletecollection also has the objects that were already terminating. */
    if ((!is_written || route->verb == ROUTE_DELETE_COLLECTION) &&
        !is_read_of_secret(exchange, code)) {
        record_opened(exchange);
    }
    /* Pruned fields matter only if something was written, and the write's own entry lists them. */
    if (exchange->admission.annotations.type == DOC_OBJECT) {
        (void)doc_object_remove(&exchange->admission.annotations, bytes_of_string(ORIGIN_PRUNED));
    }
    if (!is_written && admission_report_pack(&exchange->admission, &annotations) == ERR_OK) {
        event.annotations = buffer_bytes(&annotations);
    }
    if (!is_refused && event.annotations.size == 0 &&
        (!event.reads_secrets || exchange_audit_is_exempt(&exchange->actor))) {
        return;
    }
    if (event.reads_secrets && route->verb == ROUTE_WATCH) {
        event.timeout_s = exchange_watch_seconds_max(exchange);
    }
    if (route->place == ROUTE_OBJECTS && route->kind != NULL) {
        event.group = bytes_of_string(route->kind->group);
        event.resource = bytes_of_string(route->kind->plural);
        event.namespace = route->namespace;
        event.name = route->name;
        if (route->subresource != NULL) {
            event.subresource = bytes_of_string(route->subresource->name);
        }
    } else {
        event.path = exchange->url.path;
    }
    record(exchange, &event);
}

void exchange_audit_fork(struct exchange *exchange)
{
    struct audit_observation event = {
        .reads_secrets = true, .verb = bytes_of_string("get"), .path = exchange->head.target};

    record(exchange, &event);
}

/* -- Issued tokens ----------------------------------------------------------------------------- */

/* The token's annotations come first, so that those of admission cannot displace them. */
static enum err annotate_token(
    struct exchange *exchange, const struct account_token *token, struct buffer *out)
{
    const struct doc *admitted = &exchange->admission.annotations;
    struct admission_report report = {.annotations = doc_object()};
    struct tree tree = {.arena = &exchange->arena};
    char expires[TIMESTAMP_SIZE + 1];

    timestamp_write(1000 * (uint64_t)token->expires, expires);
    /* As in kubernetes, pkg/registry/core/serviceaccount/storage/token.go. */
    tree_set(&tree, &report.annotations, "authentication.kubernetes.io/issued-credential-id",
        tree_format(&tree, "JTI=%.*s", TEXT_OF(token->id)));
    tree_set(&tree, &report.annotations, "reckon.dev/issued-credential-expires", doc_text(expires));
    for (uint32_t i = 0; i < tree_count(admitted); i++) {
        tree_set_bytes(
            &tree, &report.annotations, doc_key(&admitted->members[i]), admitted->members[i].value);
    }
    TRY(tree.err);
    return admission_report_pack(&report, out);
}

enum err exchange_audit_token(struct exchange *exchange, const struct account_token *token)
{
    AUTO(buffer_deinit) struct buffer annotations = {.size_max = ADMISSION_ANNOTATIONS_MAX};
    struct audit_observation event = {.code = 201,
        .verb = bytes_of_string("create"),
        .resource = bytes_of_string("serviceaccounts"),
        .subresource = bytes_of_string("token"),
        .namespace = token->namespace,
        .name = token->name};

    TRY(annotate_token(exchange, token, &annotations));
    event.annotations = buffer_bytes(&annotations);
    set_actor(exchange, &event);
    return audit_observation_encode(&event, 1, &exchange->command);
}
