/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/exchange_admission.h"

#include "api/answer.h"
#include "api/audit/exchange_audit.h"
#include "api/exchange_access.h"
#include "api/exchange_write_impl.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/builtin.h"
#include "writer/admission/dynamic/admission_chain.h"

enum { WARNING_MAX = 1 << 10, WARNINGS_MAX = EXCHANGE_HEADERS_MAX / 2 };

static bool is_allowed(
    void *exchange, const struct rbac_user *user, const struct rbac_action *action)
{
    return exchange_may_another(exchange, user, action);
}

/* A request that writes many objects gets each warning once. */
static void on_warning(void *data, struct bytes text)
{
    struct exchange *exchange = data;
    struct buffer *headers = &exchange->reply.headers;
    size_t size = headers->size;

    if (size >= WARNINGS_MAX) {
        return;
    }
    text.size =
        utf8_valid_size(bytes_of(text.base, text.size < WARNING_MAX ? text.size : WARNING_MAX));
    exchange_warn(exchange, text);
    if (size > 0 &&
        memmem(headers->base, size, headers->base + size, headers->size - size) != NULL) {
        headers->size = size;
    }
}

struct admission_caller exchange_admission_caller(struct exchange *exchange)
{
    enum route_verb verb = exchange->route.verb;
    bool is_deletion = verb == ROUTE_DELETE || verb == ROUTE_DELETE_COLLECTION;

    return (struct admission_caller){.user = exchange->actor.user,
        .uid = exchange->user_uid,
        .groups = exchange->actor.groups,
        .groups_count = exchange->actor.groups_count,
        .extra = exchange->user_extra,
        .field_manager = url_parameter(&exchange->url, "fieldManager"),
        .field_validation = url_parameter(&exchange->url, "fieldValidation"),
        .delete_options = is_deletion ? &exchange->options : NULL,
        .is_dry_run = exchange->is_dry_run,
        .is_admitted = exchange->is_admitted,
        .is_allowed = is_allowed,
        .on_warning = on_warning};
}

bool exchange_admit(struct exchange *exchange, enum admission_operation operation,
    struct doc *object, const struct doc *old)
{
    const struct route *route = &exchange->route;
    struct admission_request request = {.operation = operation,
        .resource = route->kind,
        .subresource = route->subresource,
        .namespace = route->namespace,
        .name = route->name,
        .object = object,
        .old = old};
    struct writing writing;
    enum err err;

    if (route->subresource != NULL) {
        request.kind = schema_subresource_kind(route->kind, route->subresource);
    } else {
        request.resource = request.kind = builtin_kind(KIND_BINDING); /* POST bindings. */
    }
    if (admission_chain_has_rules(exchange->view)) {
        if (!exchange_begin_writing(exchange, &writing)) {
            return false;
        }
        if (operation == ADMISSION_CREATE && route->namespace.size > 0) {
            answer_set_deep(
                &writing.tree, object, "metadata", "namespace", doc_string(route->namespace));
        }
        err = writing_admit(&writing, &request);
        if (err != ERR_OK) {
            exchange_fail_writing(exchange, &writing, err, route->name);
            return false;
        }
    }
    if (operation == ADMISSION_CONNECT) {
        exchange_audit_answer(exchange, 0); /* A stream has no response that would record them. */
        exchange->admission.annotations = doc_null();
    }
    exchange->is_admitted = true;
    return true;
}

bool exchange_admit_proxy(struct exchange *exchange)
{
    struct bytes rest = exchange->proxied, path = {0};
    struct doc options = doc_object();
    struct tree tree;

    tree_init(&tree, &exchange->arena);
    (void)text_next(&rest, '?', &path);
    tree_set_some(&tree, &options, "path", path);
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return false;
    }
    return exchange_admit(exchange, ADMISSION_CONNECT, &options, NULL);
}
