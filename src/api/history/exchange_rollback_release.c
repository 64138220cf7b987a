/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the `release` of a rollback request into its objects and revisions. */
#include "api/history/exchange_rollback_impl.h"

#include "api/errors/exchange_errors.h"
#include "base/text.h"
#include "state/registry/type_registry.h"

static struct rollback_release *release_of(struct exchange *exchange)
{
    return &exchange->past.back.rollback->scan.history.release;
}

bool exchange_rollback_read_release(struct exchange *exchange, const struct doc *request)
{
    static const char *const others[] = {"to", "until", "session", "onlyGone"};
    struct rollback_release *release = release_of(exchange);

    /* The `next` of a response repeats the revisions. */
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (tree_at(request, others[i]) != NULL &&
            (i > 1 || tree_at(request, "progress") == NULL)) {
            return exchange_bad_request(exchange, "%s: cannot be combined with release", others[i]);
        }
    }
    release->name = tree_text(request, "release");
    release->namespace = tree_text(request, "namespace");
    release->types = view_ref(exchange->shared->window.view);
    return rollback_release_is_valid(release) ||
           exchange_bad_request(
               exchange, "release: expected one such as helm/shop@3 or argocd/shop@COMMIT");
}

/* A release that the user may not read does not exist. */
static bool fail_unknown(struct exchange *exchange)
{
    return exchange_reject(exchange, 404, "NotFound",
        "nothing was changed: the retained history has no release %.*s",
        TEXT_OF(release_of(exchange)->name));
}

bool exchange_rollback_authorize_release(struct exchange *exchange)
{
    const struct rollback_release *release = release_of(exchange);
    const struct schema_kind *kind = NULL;
    struct object_key key;

    if (object_key_decode(release->record, &key) == ERR_OK) {
        kind = registry_kind_of(release->types, &key);
    }
    if (!release->is_found ||
        (release->record.size > 0 &&
            (kind == NULL || !exchange_rollback_may_get(exchange, kind, &key)))) {
        return fail_unknown(exchange);
    }
    for (const struct rollback_scope *scope = exchange->past.back.rollback->scopes;
         scope != NULL && scope->kind != NULL; scope = scope->also) {
        key = rollback_scope_key(scope);
        if (!exchange_rollback_may_get(exchange, scope->kind, &key)) {
            return release->record.size == 0
                       ? fail_unknown(exchange)
                       : exchange_reject(exchange, 403, "Forbidden",
                             "nothing was changed: the release has an object that you may not get");
        }
    }
    return true;
}

static void on_release_read(struct exchange *exchange)
{
    struct exchange_rollback *rollback = exchange->past.back.rollback;
    const struct rollback_release *release = release_of(exchange);
    struct tree tree = {.arena = &exchange->arena};

    if ((tree_at(&rollback->request, "objects") == NULL && release->objects.count > 0 &&
            !exchange_rollback_read_objects(exchange, &release->objects)) ||
        !exchange_rollback_authorize_release(exchange)) {
        return;
    }
    if (release->is_truncated || release->objects.count == 0) {
        (void)exchange_reject(exchange, 409, "Conflict", "nothing was changed: %s",
            release->is_truncated ? "the release began before the retained history"
                                  : "the release changed no object");
        return;
    }
    rollback->to = (struct when){.revision = release->to};
    rollback->until = (struct when){.revision = release->until};
    rollback->has_until = true;
    tree_set(&tree, &rollback->request, "release", doc_string(release->id));
    if (exchange_check(exchange, tree.err)) {
        exchange_rollback_start(exchange);
    }
}

void exchange_rollback_start_release(struct exchange *exchange)
{
    exchange_rollback_find_release(exchange, on_release_read);
}
