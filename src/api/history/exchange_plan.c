/* SPDX-License-Identifier: Apache-2.0 */
#include "api/history/exchange_plan.h"

#include "api/exchange_write_impl.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/uuid.h"
#include "history/rollback/doc_path.h"
#include "history/rollback/rollback_merge.h"
#include "schema/builtin.h"
#include "schema/schema_decode.h"
#include "state/object_doc.h"
#include "writer/secret.h"

struct doc exchange_plan_objects(struct tree *tree, const struct doc *plan)
{
    const struct doc *items = tree_at(plan, "items");
    struct doc objects = doc_array();

    if (items == NULL || items->type != DOC_ARRAY) {
        return doc_null();
    }
    for (uint32_t i = 0; i < items->count; i++) {
        const struct doc *object = tree_at(&items->elements[i], "object");
        /* One that is gone says so: what only tells of differences is no plan. */
        if (object == NULL || doc_get(&items->elements[i], bytes_of_string("document")) == NULL) {
            return doc_null();
        }
        tree_append(tree, &objects, *object);
    }
    return objects;
}

static struct object_key key_of(const struct rollback_scope *scope)
{
    return (struct object_key){.group = bytes_of_string(scope->kind->stored_group),
        .resource = bytes_of_string(scope->kind->plural),
        .namespace = scope->namespace,
        .name = scope->name};
}

/* -- The state that it leads to ---------------------------------------------------------------- */

static bool fail_item(
    struct exchange *exchange, const struct rollback_scope *scope, const char *why)
{
    exchange_fail(
        exchange, failure_make(&exchange->arena, 409, "Conflict", "nothing was done: %s/%.*s: %s",
                      scope->kind->singular, TEXT_OF(scope->name), why));
    return false;
}

/* What the other cluster has given to the object, and this one gives by itself. */
static void leave_given(struct tree *tree, const struct rollback_scope *scope, struct doc *document)
{
    static const char *const given[] = {
        "spec clusterIP", "spec clusterIPs", "spec healthCheckNodePort"};
    const struct doc *address = doc_path_get(document, given[0]);

    if (scope->kind->builtin == KIND_SERVICE &&
        (address == NULL || !text_is(doc_bytes(address), "None"))) {
        for (size_t i = 0; i < sizeof given / sizeof given[0]; i++) {
            doc_path_set(tree, document, given[i], NULL);
        }
    }
}

/* Values that the fork never had are those of here. */
static bool fill_secret(struct exchange *exchange, const struct rollback_scope *scope,
    const struct object *base, struct doc *document)
{
    struct doc known = doc_null();
    enum err err = base == NULL ? ERR_OK : exchange_open_secret(exchange, base, &known);

    if (err == ERR_OK) {
        err = secret_fill(document, &known, &exchange->arena, document);
    }
    if (err == ERR_NOT_FOUND) {
        return fail_item(
            exchange, scope, "the fork did not have its values: make it with --with-secrets");
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
    }
    return err == ERR_OK;
}

static bool make_document(struct exchange *exchange, const struct rollback_scope *scope,
    const struct object *base, const struct doc *given, struct doc *out_document)
{
    struct error error = {0};
    struct tree tree;
    enum err err =
        schema_decode(scope->kind->object, given, &exchange->arena, out_document, NULL, &error);

    if (err == ERR_MALFORMED) {
        exchange_fail(exchange, failure_bad(&exchange->arena, "%s/%.*s: %s", scope->kind->singular,
                                    TEXT_OF(scope->name), error.text));
        return false;
    }
    tree_init(&tree, &exchange->arena);
    tree.err = err;
    if (err == ERR_OK) {
        doc_path_set(&tree, out_document, "status", NULL);
    }
    if (err == ERR_OK && base == NULL) {
        leave_given(&tree, scope, out_document);
    }
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
        return false;
    }
    return scope->kind->builtin != KIND_SECRET || fill_secret(exchange, scope, base, out_document);
}

/* Put the object into the map, `place` tells it from all others. */
static bool put(struct exchange *exchange, const struct rollback_scope *scope, uint32_t place,
    const struct doc *document, struct object_map *map)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    const struct object_key key = key_of(scope);
    struct object_key_bytes encoded;
    uint8_t uid[UUID_SIZE];
    enum err err = object_key_encode(&key, &encoded);

    if (!uuid_read(tree_text(tree_at(document, "metadata"), "uid"), uid)) {
        exchange_fail(exchange, failure_bad(&exchange->arena, "%s/%.*s has no uid",
                                    scope->kind->singular, TEXT_OF(scope->name)));
        return false;
    }
    if (err == ERR_OK) {
        err = object_doc_pack(document, &exchange->arena, &body);
    }
    if (err != ERR_OK) {
        exchange_fail_err(exchange, err);
        return false;
    }
    object_unref(object_map_put(
        map, object_create(&(struct object_parts){.key = object_key_bytes_of(&encoded),
                 .uid = uid,
                 .created_revision = UINT64_MAX - place, /* None that was ever taken. */
                 .revision = UINT64_MAX - place,
                 .body = buffer_bytes(&body)})));
    return true;
}

static void take_out(const struct rollback_scope *scope, struct object_map *map)
{
    const struct object_key key = key_of(scope);
    struct object_key_bytes encoded;

    if (object_key_encode(&key, &encoded) == ERR_OK) {
        object_unref(object_map_delete(map, object_key_bytes_of(&encoded)));
    }
}

/* What is in a namespace that is new comes with it. Returns the first of the others. */
static struct rollback_scope *leave_followers(
    const struct view *base, struct rollback_scope *scopes, uint32_t count)
{
    struct rollback_scope *first = NULL;

    for (uint32_t i = count; i-- > 0;) {
        struct object_key key = {
            .resource = bytes_of_string("namespaces"), .name = scopes[i].namespace};
        if (scopes[i].namespace.size == 0 || view_get(base, &key) != NULL) {
            scopes[i].also = first;
            first = &scopes[i];
        }
    }
    return first != NULL ? first : scopes;
}

bool exchange_plan_view(struct exchange *exchange, const struct doc *plan,
    struct rollback_scope **scopes, struct view **out_view)
{
    const struct doc *items = tree_at(plan, "items");
    struct view_stat stat = *view_stat(exchange->view);
    struct object_map map;
    bool is_good = true;

    object_map_ref(view_map(exchange->view), &map);
    for (uint32_t i = 0; is_good && i < tree_count(items); i++) {
        const struct doc *given = tree_at(&items->elements[i], "document");
        const struct object_key key = key_of(&(*scopes)[i]);
        const struct object *base = view_get(exchange->view, &key);
        struct doc document;

        if (given == NULL) {
            take_out(&(*scopes)[i], &map);
            continue;
        }
        is_good = make_document(exchange, &(*scopes)[i], base, given, &document) &&
                  put(exchange, &(*scopes)[i], i, &document, &map);
    }
    if (is_good) {
        stat.count = map.count;
        *out_view = view_create(&map, NULL, NULL, &stat);
        *scopes = leave_followers(exchange->view, *scopes, tree_count(items));
    }
    object_map_deinit(&map);
    return is_good;
}

/* -- What is in its way ------------------------------------------------------------------------ */

/* What the object says in a state; null where it is not there. */
static enum err read_essence(struct exchange *exchange, struct tree *tree, const struct view *view,
    const struct schema_kind *kind, const struct object_key *key, struct doc *out_essence)
{
    const struct object *object = view_get(view, key);
    struct doc document;
    enum err err;

    *out_essence = doc_null();
    if (object == NULL) {
        return ERR_OK;
    }
    err = kind->builtin == KIND_SECRET
              ? exchange_open_secret(exchange, object, &document)
              : object_doc_of(object, kind, 0, &exchange->arena, &document);
    if (err == ERR_OK) {
        *out_essence = rollback_restorable_fields(tree, kind, &document);
    }
    return err;
}

static bool has_step(const struct rollback *rollback, const struct object_key *key)
{
    for (uint32_t i = 0; i < rollback->count; i++) {
        const struct object_key *there = &rollback->steps[i].key;
        if (bytes_are_equal(there->name, key->name) &&
            bytes_are_equal(there->namespace, key->namespace) &&
            bytes_are_equal(there->resource, key->resource) &&
            bytes_are_equal(there->group, key->group)) {
            return true;
        }
    }
    return false;
}

/* Whether others have changed here what the plan changes, or it does not do what it says. */
static enum err is_in_conflict(struct exchange *exchange, const struct rollback *rollback,
    const struct schema_kind *kind, const struct object_key *key, bool *out_is)
{
    const struct exchange_back *back = &exchange->past.back;
    struct doc wanted, base, now;
    struct tree tree;
    bool is_partial = false;
    enum err err;

    tree_init(&tree, &exchange->arena);
    err = read_essence(exchange, &tree, back->then, kind, key, &wanted);
    if (err == ERR_OK) {
        err = read_essence(exchange, &tree, back->after, kind, key, &base);
    }
    if (err == ERR_OK) {
        err = read_essence(exchange, &tree, exchange->view, kind, key, &now);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (wanted.type != DOC_NULL && now.type != DOC_NULL) {
        wanted = rollback_merge(&tree, &wanted, &base, &now, &is_partial);
    }
    *out_is = is_partial || (!has_step(rollback, key) && !doc_is_equal(&wanted, &now));
    return tree.err;
}

static bool is_other_cluster(const struct exchange *exchange, const struct doc *plan)
{
    const struct object_key key = object_key_of("", "namespaces", "", "kube-system");
    const struct object *there = view_get(exchange->view, &key);
    struct bytes cluster = tree_text(plan, "cluster");
    uint8_t uid[UUID_SIZE];

    return cluster.size > 0 && (there == NULL || !uuid_read(cluster, uid) ||
                                   memcmp(uid, object_uid(there), sizeof uid) != 0);
}

bool exchange_plan_check(
    struct exchange *exchange, const struct doc *plan, const struct rollback *rollback)
{
    const struct doc *items = tree_at(plan, "items");

    if (is_other_cluster(exchange, plan)) {
        exchange_fail(exchange, failure_make(&exchange->arena, 409, "Conflict",
                                    "nothing was done: the plan is for another cluster"));
        return false;
    }
    for (uint32_t i = 0; i < tree_count(items); i++) {
        const struct doc *object = tree_at(&items->elements[i], "object");
        const struct object_key key = {.group = tree_text(object, "group"),
            .resource = tree_text(object, "resource"),
            .namespace = tree_text(object, "namespace"),
            .name = tree_text(object, "name")};
        struct rollback_scope scope = {.kind = object_doc_kind(&key), .name = key.name};
        bool is_conflict;
        enum err err = is_in_conflict(exchange, rollback, scope.kind, &key, &is_conflict);

        if (err != ERR_OK) {
            exchange_fail_err(exchange, err);
            return false;
        }
        if (is_conflict) {
            return fail_item(exchange, &scope,
                "others have changed it here since the plan began, or only the server does");
        }
    }
    return true;
}
