/* SPDX-License-Identifier: Apache-2.0 */
/* Kubernetes' libraries for admission: the authorizer, and jsonpatch.escapeKey(). */
#include "cel/cel_function.h"

#include "base/text.h"
#include "schema/syntax.h"

/* The cost of an authorization check. As in Kubernetes, the limit allows two per expression. */
#define CHECK_COST 350000

enum step { PATH, GROUP, ACCOUNT, RESOURCE, SUBRESOURCE, NAMESPACE, NAME, SELECTOR };

/* Returns the builder with one more attribute set. RBAC ignores selectors, so they change
 * nothing. */
static struct cel_value refine(const struct cel_call *call)
{
    struct cel_access access = *(const struct cel_access *)call->arguments[0].opaque;
    struct bytes text = cel_bytes(call->arguments[1]);
    struct bytes *const fields[SELECTOR] = {&access.path, &access.group, &access.account_namespace,
        &access.resource, &access.subresource, &access.namespace, &access.name};
    static const enum cel_kind kinds[RESOURCE] = {CEL_PATH_CHECK, CEL_GROUP_CHECK, CEL_AUTHORIZER};

    if ((call->variant == PATH || call->variant == RESOURCE) && text_trim(text).size == 0) {
        return cel_error(
            call->variant == PATH ? "path must not be empty" : "resource must not be empty");
    }
    if (call->variant == ACCOUNT) {
        access.account = cel_bytes(call->arguments[2]);
        if (!syntax_is_right(SCHEMA_FORMAT_dns_subdomain, access.account)) {
            return cel_error("Invalid service account name");
        }
        if (!syntax_is_right(SCHEMA_FORMAT_dns_label, text)) {
            return cel_error("Invalid service account namespace");
        }
    }
    if (call->variant != SELECTOR) {
        *fields[call->variant] = text;
    }
    return cel_opaque(call->context,
        call->variant < RESOURCE ? kinds[call->variant] : CEL_RESOURCE_CHECK, &access,
        sizeof access);
}

static struct cel_value check(const struct cel_call *call)
{
    const struct cel_host *host = call->context->host;
    struct cel_access access = *(const struct cel_access *)call->arguments[0].opaque;

    access.verb = cel_bytes(call->arguments[1]);
    if (!cel_charge(call->context, CHECK_COST - 1)) {
        return cel_aborted();
    }
    return (struct cel_value){
        .kind = CEL_DECISION, .boolean = host->is_allowed(host->data, &access)};
}

/* RBAC always decides, so a decision has no error. */
static struct cel_value is_allowed(const struct cel_call *call)
{
    return cel_bool(call->variant == 0 && call->arguments[0].boolean);
}

static struct cel_value explain(const struct cel_call *call)
{
    bool has_reason = call->variant == 0 && call->arguments[0].boolean;

    return cel_text(CEL_STRING, bytes_of_string(has_reason ? "RBAC: allowed" : ""));
}

/* RFC 6901, section 3. */
static struct cel_value escape_key(const struct cel_call *call)
{
    struct bytes key = cel_bytes(call->arguments[0]);
    uint8_t *text = cel_alloc(call->context, key.size, 2);
    size_t size = 0;

    if (text == NULL) {
        return cel_aborted();
    }
    for (size_t i = 0; i < key.size; i++) {
        if (key.base[i] == '~' || key.base[i] == '/') {
            text[size++] = '~';
            text[size++] = key.base[i] == '~' ? '0' : '1';
        } else {
            text[size++] = key.base[i];
        }
    }
    return cel_text(CEL_STRING, bytes_of(text, size));
}

const struct cel_overload cel_admission_overloads[] = {
    {".path", "As:P", refine, CEL_COST_UNIT, PATH},
    {".group", "As:G", refine, CEL_COST_UNIT, GROUP},
    {".serviceAccount", "Ass:A", refine, CEL_COST_UNIT, ACCOUNT},
    {".resource", "Gs:R", refine, CEL_COST_UNIT, RESOURCE},
    {".subresource", "Rs:R", refine, CEL_COST_UNIT, SUBRESOURCE},
    {".namespace", "Rs:R", refine, CEL_COST_UNIT, NAMESPACE},
    {".name", "Rs:R", refine, CEL_COST_UNIT, NAME},
    {".fieldSelector", "Rs:R", refine, CEL_COST_UNIT, SELECTOR},
    {".labelSelector", "Rs:R", refine, CEL_COST_UNIT, SELECTOR},
    {".check", "Ps:E", check, CEL_COST_UNIT, 0},
    {".check", "Rs:E", check, CEL_COST_UNIT, 0},
    {".allowed", "E:b", is_allowed, CEL_COST_UNIT, 0},
    {".errored", "E:b", is_allowed, CEL_COST_UNIT, 1},
    {".reason", "E:s", explain, CEL_COST_UNIT, 0},
    {".error", "E:s", explain, CEL_COST_UNIT, 1},
    {"jsonpatch.escapeKey", "s:s", escape_key, CEL_COST_SCAN, 0},
    {0},
};
