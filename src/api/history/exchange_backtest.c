/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/exchange_backtest.h"

#include "api/audit/exchange_audit.h"
#include "api/errors/exchange_errors.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/registry/type_registry.h"

/* The query shows only writes that the user may read, but a tested policy can also disclose its
 * parameters, Namespaces and permissions. The user must therefore be allowed to list those. Returns
 * false after sending 403. */
static bool may_list(struct exchange *exchange, const char *group, const char *resource)
{
    const struct rbac_action action = {.verb = bytes_of_string("list"),
        .group = bytes_of_string(group),
        .resource = bytes_of_string(resource)};

    return exchange_check_access(exchange, &action);
}

static bool may_read_params(struct exchange *exchange, const struct doc *object)
{
    const struct doc *given = GET(object, ValidatingAdmissionPolicy.spec.paramKind);
    const struct schema_kind *kind;

    if (given == NULL) {
        return true;
    }
    kind = registry_kind_typed(exchange->shared->window.view, GET_TEXT(given, ParamKind.apiVersion),
        GET_TEXT(given, ParamKind.kind));
    if (kind == NULL) {
        return may_list(exchange, "*", "*");
    }
    if (!may_list(exchange, kind->group, kind->plural)) {
        return false;
    }
    if (kind->builtin == KIND_SECRET) {
        exchange_audit_secrets(exchange, bytes_of(NULL, 0), bytes_of(NULL, 0));
    }
    return true;
}

static bool mentions(const struct buffer *json, const char *word)
{
    return memmem(json->base, json->size, word, strlen(word)) != NULL;
}

static bool may_test(struct exchange *exchange, const struct doc *object)
{
    static const char rbac[] = "rbac.authorization.k8s.io";
    AUTO(buffer_deinit) struct buffer json = {.size_max = DOC_SIZE_MAX};
    enum err err = doc_json_encode(object, DOC_JSON_COMPACT, &json);

    if (!exchange_check(exchange, err)) {
        return false;
    }
    if (!text_begins(GET_TEXT(object, ValidatingAdmissionPolicy.apiVersion), ADMISSION_GROUP)) {
        return true;
    }
    if ((mentions(&json, "namespaceObject") ||
            GET_COUNT(object, ValidatingAdmissionPolicy.spec.matchConstraints.namespaceSelector) >
                0 ||
            GET_COUNT(object,
                ValidatingAdmissionPolicyBinding.spec.matchResources.namespaceSelector) > 0) &&
        !may_list(exchange, "", "namespaces")) {
        return false;
    }
    return may_read_params(exchange, object) &&
           (!mentions(&json, "authorizer") || (may_list(exchange, rbac, "clusterrolebindings") &&
                                                  may_list(exchange, rbac, "rolebindings")));
}

void exchange_backtest(struct exchange *exchange)
{
    struct error error = {0};
    const struct doc *items;

    if (doc_json_decode(buffer_bytes(&exchange->body), &exchange->arena, &exchange->doc, &error) !=
        ERR_OK) {
        exchange_bad_request(exchange, "the body is not JSON: %s", error.text);
        return;
    }
    items = GET(&exchange->doc, ObjectList.items);
    if (items == NULL || items->type != DOC_ARRAY) {
        exchange_bad_request(exchange, "the body must be a List with items");
        return;
    }
    for (uint32_t i = 0; i < items->count; i++) {
        if (!may_test(exchange, &items->elements[i])) {
            return;
        }
    }
    exchange_tell(exchange);
}
