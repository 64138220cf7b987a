/* SPDX-License-Identifier: Apache-2.0 */
/* Adds to the response of a dry run what its new objects contain, and which of them are renames. */
#include "api/apply/exchange_batch_impl.h"

#include "api/encryption/exchange_secret.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "history/diff/renames.h"
#include "history/rollback/rollback.h"
#include "schema/history/history_field.h"

/* Bytes of JSON, so that the additions cannot make a response too large. */
enum { OBJECT_MAX = 3 << 20, TOTAL_MAX = 8 << 20 };

static bool fits(const struct doc *value, size_t *room)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = OBJECT_MAX};

    if (doc_json_encode(value, DOC_JSON_COMPACT, &text) != ERR_OK) {
        return false;
    }
    *room -= text.size;
    return true;
}

/* The real values are encrypted with SOPS, so they cannot be compared. */
static bool has_placeholder(const struct doc *object)
{
    const struct doc *data = GET(object, Secret.data), placeholder = doc_text(BATCH_PLACEHOLDER);

    for (uint32_t i = 0; i < tree_count(data); i++) {
        if (doc_is_equal(&data->members[i].value, &placeholder)) {
            return true;
        }
    }
    return false;
}

/* The fields of the new object; null if they do not fit. */
static struct doc read_new(
    struct exchange *exchange, struct tree *tree, const struct rollback_step *step, size_t *room)
{
    const struct route route = exchange->route;
    struct doc wanted;
    enum err err;

    if (step->verb != ROLLBACK_UNDELETE || step->then == NULL || *room < OBJECT_MAX) {
        return doc_null();
    }
    exchange->route.kind = step->kind;
    err = exchange_doc_of(exchange, step->then, 0, tree->arena, &wanted);
    exchange->route = route;
    if (err != ERR_OK) {
        return doc_null();
    }
    wanted = rollback_restorable_fields(tree, step->kind, &wanted);
    return fits(&wanted, room) ? wanted : doc_null();
}

/* The old object is read from the cluster, because the apply need not prune it. */
static void show_rename(struct exchange *exchange, struct tree *tree,
    const struct rollback_step *step, const struct doc *wanted, struct rename *rename,
    struct doc *change)
{
    struct object_key key = step->key;
    const struct object *object;
    struct doc old;
    struct diff diff = {0};

    key.name = rename->from;
    object = view_get(exchange->past.back.rollback->now, &key);
    if (object == NULL || (rename->is_secret && has_placeholder(wanted)) ||
        !exchange_rollback_may_get(exchange, step->kind, &key) ||
        exchange_open_object(exchange, step->kind, object, &old) != ERR_OK) {
        return;
    }
    old = rollback_restorable_fields(tree, step->kind, &old);
    diff_find(tree, step->kind, &old, wanted, 0, &diff);
    renames_describe(tree, rename, &diff, change);
}

static void show_contents(struct tree *tree, const struct rollback_step *step,
    const struct doc *wanted, struct doc *change)
{
    struct diff diff = {0};

    diff_find(tree, step->kind, NULL, wanted, 0, &diff);
    diff_put_metadata_last(tree, &diff);
    SET_FIELD(tree, change, PlanChange.contents, diff_doc(tree, &diff));
}

void exchange_batch_show_contents(struct exchange *exchange, struct tree *tree, struct doc *changes)
{
    const struct rollback *plan = &exchange->past.back.rollback->plan;
    struct renames renames = {0};
    size_t room = TOTAL_MAX;

    FOR_EACH (change, changes) {
        renames_add(
            &renames, tree, GET_TEXT(change, PlanChange.namespace), GET(change, PlanChange.fields));
    }
    for (uint32_t i = 0; i < changes->count && i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        struct doc *change = &changes->elements[i];
        const struct doc wanted = read_new(exchange, tree, step, &room);
        struct rename *rename;

        if (wanted.type == DOC_NULL) {
            continue;
        }
        rename = renames_find(&renames, step->key.namespace, change);
        if (rename != NULL) {
            show_rename(exchange, tree, step, &wanted, rename, change);
        }
        if (rename == NULL || !rename->is_shown) {
            show_contents(tree, step, &wanted, change);
        }
    }
    for (uint32_t i = 0; i < changes->count && i < plan->count; i++) {
        if (plan->steps[i].verb == ROLLBACK_DELETE) {
            renames_mark_deletion(&renames, tree, plan->steps[i].key.namespace,
                &changes->elements[i], &changes->elements[i]);
        }
    }
}
