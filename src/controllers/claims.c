/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/claims.h"

#include <stdlib.h>

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/common/object_edit.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/selector_index.h"
#include "state/view_owner.h"

/* -- Change handlers --------------------------------------------------------------------------- */

/* Whether the apiVersion ("apps/v1", "v1") belongs to `group`. */
static bool is_of_group(struct bytes version, const char *group)
{
    size_t size = strlen(group);

    return size == 0 ? memchr(version.base, '/', version.size) == NULL
                     : version.size > size && version.base[size] == '/' &&
                           memcmp(version.base, group, size) == 0;
}

static void enqueue_owner(const struct object *object, const struct object_owner *owner,
    const struct schema_kind *kind, struct reactor_touch *touch)
{
    if (text_is(owner->kind, kind->kind) && is_of_group(owner->version, kind->group)) {
        struct object_key key = lookup_key(object);

        key.group = bytes_of_string(kind->group);
        key.resource = bytes_of_string(kind->plural);
        key.name = owner->name;
        lookup_touch(touch, &key);
    }
}

void claims_touch_owner(
    const struct object *object, const struct schema_kind *kind, struct reactor_touch *touch)
{
    struct object_owner owner;

    if (object_peek_controller(object, &owner)) {
        enqueue_owner(object, &owner, kind, touch);
    }
}

static void enqueue_adopter(void *touch, const struct object *owner)
{
    reactor_touch(touch, object_key_encoded(owner));
}

void claims_touch(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_owner before, after;
    bool had_owner = change->before != NULL && object_peek_controller(change->before, &before);
    bool has_owner;

    if (had_owner) {
        enqueue_owner(change->before, &before, kind, touch);
    }
    if (had_owner && lookup_is_unchanged(change, "metadata", "ownerReferences")) {
        return;
    }
    has_owner = change->after != NULL && object_peek_controller(change->after, &after);
    if (has_owner && (!had_owner || memcmp(before.uid, after.uid, OBJECT_UID_SIZE) != 0)) {
        enqueue_owner(change->after, &after, kind, touch);
    }
    if (change->after != NULL && !has_owner &&
        (had_owner || !lookup_is_unchanged(change, "metadata", "labels"))) {
        selector_index_find(view, kind, change->after, enqueue_adopter, touch);
    }
}

/* -- Adoption and release ---------------------------------------------------------------------- */

struct search {
    const struct claims_query *query;
    struct tree *tree;
    struct reaction *reaction;
};

/* Adopt or release `member`. Beyond CLAIMS_CHANGED_MAX, it is left for the next reconcile. */
static enum err change_owner(struct search *search, const struct object *member, bool is_adopted)
{
    const struct claims_query *query = search->query;
    struct doc doc;

    if (search->reaction->decisions_count >= CLAIMS_CHANGED_MAX) {
        return ERR_OK;
    }
    TRY(object_doc_of(member, query->member_kind, 0, query->input->arena, &doc));
    if (is_adopted) {
        ownership_add_controller(search->tree, &doc, query->kind, query->owner);
        if (query->finalizer != NULL) {
            object_edit_add_finalizer(search->tree, &doc, query->finalizer);
        }
    } else {
        ownership_remove(search->tree, &doc, GET_TEXT(query->owner, Object.metadata.uid));
    }
    TRY(search->tree->err);
    return reaction_decide(search->reaction, DECISION_UPDATE, query->member_kind, doc);
}

static enum err add(const struct search *search, struct claims *claims, const struct object *member)
{
    const struct object **items = arena_array_reserve(search->query->input->arena, claims->items,
        claims->count, &claims->capacity, sizeof(const struct object *));

    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    claims->items = items;
    claims->items[claims->count++] = member;
    return ERR_OK;
}

static bool is_selected(const struct search *search, const struct object *member)
{
    return label_selector_matches_packed(
        search->query->selector, object_peek_value(member, "metadata", "labels"));
}

static bool is_of_kind(const struct object *object, const struct schema_kind *kind)
{
    struct object_key key = lookup_key(object);

    return text_is(key.resource, kind->plural) && text_is(key.group, kind->group);
}

static enum err add_adoptable(
    const struct search *search, struct index_walk *walk, struct claims *orphans)
{
    const struct claims_query *query = search->query;
    struct bytes namespace = lookup_key(query->object).namespace;
    const struct object *object;
    struct object_owner owner;

    while ((object = index_walk_next(walk)) != NULL) {
        if (is_selected(search, object) && !object_peek_controller(object, &owner) &&
            is_of_kind(object, query->member_kind) &&
            bytes_are_equal(lookup_key(object).namespace, namespace) &&
            !object_peek_has(object, "metadata", "deletionTimestamp") &&
            (query->is_adoptable == NULL || query->is_adoptable(query->data, object))) {
            TRY(add(search, orphans, object));
        }
    }
    return ERR_OK;
}

/* Search the orphans of the namespace, or the objects with the selector's rarest label. */
static enum err find_orphans(const struct search *search, struct claims *orphans)
{
    const struct claims_query *query = search->query;
    const struct view *view = query->input->view;
    struct bytes namespace = lookup_key(query->object).namespace;
    struct index_walk walk;
    bool is_by_label = false;

    selector_index_walk_orphans(&walk, view, query->member_kind, namespace);
    for (uint32_t i = 0; i < query->selector->count; i++) {
        const struct label_requirement *label = &query->selector->items[i];

        if (label->op == LABEL_IN && label->value_count == 1) {
            is_by_label |= selector_index_narrow(
                &walk, view, query->member_kind, namespace, label->key, label->values[0]);
        }
    }
    TRY(add_adoptable(search, &walk, orphans));
    if (!is_by_label) {
        return ERR_OK;
    }
    selector_index_walk_unindexed(&walk, view, query->member_kind, namespace);
    return add_adoptable(search, &walk, orphans);
}

static int compare_ages(const void *a, const void *b)
{
    uint64_t left = object_created_revision(*(const struct object *const *)a);
    uint64_t right = object_created_revision(*(const struct object *const *)b);

    return (left > right) - (left < right);
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(object_key_encoded(*(const struct object *const *)a),
        object_key_encoded(*(const struct object *const *)b));
}

/* The order is part of the recorded decision, so it must not depend on the index that was used. */
static enum err adopt_all(struct search *search)
{
    struct claims orphans = {0};
    enum err err = find_orphans(search, &orphans);

    if (orphans.count > 1) {
        qsort(orphans.items, orphans.count, sizeof(const struct object *),
            search->query->member_kind->builtin == KIND_POD ? compare_ages : compare_keys);
    }
    TRY(err);
    for (uint32_t i = 0; i < orphans.count; i++) {
        TRY(change_owner(search, orphans.items[i], true));
    }
    return ERR_OK;
}

enum err claims_find(struct claims *out_claims, const struct claims_query *query, struct tree *tree,
    struct reaction *reaction)
{
    struct search search = {.query = query, .tree = tree, .reaction = reaction};
    bool is_ending = HAS(query->owner, Object.metadata.deletionTimestamp);
    struct index_walk walk;
    const struct object *object;

    *out_claims = (struct claims){0};
    view_find_dependents(&walk, query->input->view, query->object);
    while ((object = index_walk_next(&walk)) != NULL) {
        if (!is_of_kind(object, query->member_kind) ||
            !lookup_is_controlled_by(object, query->object)) {
            continue;
        }
        if (is_selected(&search, object)) {
            TRY(add(&search, out_claims, object));
        } else if (!is_ending) {
            TRY(change_owner(&search, object, false));
        }
    }
    return is_ending ? ERR_OK : adopt_all(&search);
}
