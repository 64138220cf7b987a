/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/exchange_admission.h"

#include "api/exchange_access.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/issues.h"
#include "state/origin.h"

enum { PRUNED_MAX = 1 << 10, WARNING_MAX = 1 << 10, WARNINGS_MAX = EXCHANGE_HEADERS_MAX / 2 };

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

/* Whether an admission denial of this actor's request will be stored in an Event. That is the case
 * for automatic rollbacks and for writes from a server's manifests directory. */
static bool is_recorded(const struct core_actor *actor)
{
    return text_is(actor->method, "deadline") || text_begins(actor->user, "server:");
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
        .is_recorded = is_recorded(&exchange->actor),
        .is_admitted = exchange->is_admitted,
        .is_allowed = is_allowed,
        .on_warning = on_warning};
}

void exchange_admission_note_pruned(struct exchange *exchange, const struct issues *unknown)
{
    struct doc *annotations = &exchange->admission.annotations;
    struct bytes text = bytes_of_string("");
    uint32_t named = 0;
    struct tree tree = {.arena = &exchange->arena};

    while (named < unknown->count && text.size + unknown->items[named].field.size < PRUNED_MAX) {
        text = text_format(&exchange->arena, "%.*s%s%.*s", TEXT_OF(text), named > 0 ? ", " : "",
            TEXT_OF(unknown->items[named].field));
        named++;
    }
    *annotations = annotations->type == DOC_OBJECT ? *annotations : doc_object();
    tree_set(&tree, annotations, ORIGIN_PRUNED,
        named == unknown->count ? doc_string(text)
                                : tree_format(&tree, "%.*s%s%u more", TEXT_OF(text),
                                      named > 0 ? " and " : "", unknown->count - named));
}
