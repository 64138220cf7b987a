/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/owned_pods.h"

#include <stdlib.h>

#include "base/text.h"
#include "controllers/cache/key_cache.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/lookup/selected_pods.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/selector_index.h"
#include "state/view_owner.h"

static bool is_adoptable(const void *data, const struct object *pod)
{
    const struct owned_pods_query *query = data;
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    return pod_facts_is_active(&facts) &&
           (query->is_adoptable == NULL || query->is_adoptable(query->owner, facts.name));
}

enum err owned_pods_find(struct owned_pods *out_pods, const struct owned_pods_query *query,
    struct tree *tree, struct reaction *reaction)
{
    struct claims_query claims_query = {.input = query->input,
        .kind = query->kind,
        .object = query->object,
        .owner = query->owner,
        .member_kind = builtin_kind(KIND_POD),
        .selector = query->selector,
        .finalizer = query->finalizer,
        .is_adoptable = is_adoptable,
        .data = query};
    struct claims claims = {0};
    enum err err = query->is_cached ? ERR_OK : claims_find(&claims, &claims_query, tree, reaction);

    *out_pods = (struct owned_pods){0};
    if (err != ERR_OK || claims.count == 0) {
        return err;
    }
    out_pods->items = arena_alloc_array(query->input->arena, claims.count, sizeof *out_pods->items);
    if (out_pods->items == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < claims.count; i++) {
        out_pods->items[i].object = claims.items[i];
        pod_facts_read(claims.items[i], &out_pods->items[i].facts);
    }
    out_pods->count = claims.count;
    return ERR_OK;
}

bool owned_pods_get(const struct view *view, const struct object *owner, struct bytes name,
    struct owned_pod *out_pod)
{
    const struct object_key key = lookup_key_in(KIND_POD, lookup_key(owner).namespace, name);

    out_pod->object = view_get(view, &key);
    if (out_pod->object == NULL || !lookup_is_controlled_by(out_pod->object, owner)) {
        return false;
    }
    pod_facts_read(out_pod->object, &out_pod->facts);
    return true;
}

bool owned_pods_is_large(const struct view *view, const struct object *owner)
{
    struct index_walk walk;

    value_index_walk(&walk, view, VALUE_INDEX_LARGE_OWNERS_BY_UID, lookup_key(owner).namespace,
        lookup_uid(owner));
    /* Of owners that share a UID, only the first gets the marks. */
    return index_walk_next(&walk) == owner;
}

void owned_pods_enqueue_owner(const struct change *change, struct reactor_touch *touch)
{
    if (lookup_is_unchanged(change, "spec", NULL) &&
        lookup_is_unchanged(change, "metadata", "deletionTimestamp") &&
        bytes_are_equal(lookup_uid(change->before), lookup_uid(change->after))) {
        reactor_touch(touch, change_key(change));
    } else {
        key_cache_drop(touch, change_key(change));
    }
}

void owned_pods_mark_name(
    const struct object *owner, const struct object *pod, struct reactor_touch *touch)
{
    key_cache_mark(
        touch, object_key_encoded(owner), (struct key_cache_entry){.group = lookup_key(pod).name});
}

/* A pod belongs to the owner with the UID in its controller reference, whatever else that says. */
static const struct object *find_large_owner(
    const struct view *view, const struct schema_kind *kind, const struct object *pod)
{
    const struct object *found;
    struct object_owner owner;
    struct index_walk walk;

    if (pod == NULL || !object_peek_controller(pod, &owner)) {
        return NULL;
    }
    value_index_walk(&walk, view, VALUE_INDEX_LARGE_OWNERS_BY_UID, lookup_key(pod).namespace,
        bytes_of(owner.uid, OBJECT_UID_SIZE));
    while ((found = index_walk_next(&walk)) != NULL) {
        if (object_is_owner(found, pod, owner.uid) &&
            text_is(lookup_key(found).resource, kind->plural)) {
            return found;
        }
    }
    return NULL;
}

struct orphan {
    const struct object *pod;
    struct reactor_touch *touch;
};

static void drop_adopter(void *data, const struct object *owner)
{
    const struct orphan *orphan = data;
    struct pod_facts facts;

    pod_facts_read(orphan->pod, &facts);
    if (pod_facts_is_active(&facts) && selected_pods_may_have(owner, orphan->pod)) {
        key_cache_drop(orphan->touch, object_key_encoded(owner));
    }
}

void owned_pods_mark(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch, owned_pods_mark_fn mark)
{
    bool has_same_owner = lookup_is_unchanged(change, "metadata", "ownerReferences");
    const struct object *owner = find_large_owner(view, kind, change->before);
    struct object_owner reference;

    if (change->after != NULL && key_cache_is_used(reactor_touch_memory(touch)) &&
        !object_peek_controller(change->after, &reference)) {
        selector_index_find(view, kind, change->after, drop_adopter,
            &(struct orphan){.pod = change->after, .touch = touch});
    }
    if (owner != NULL) {
        mark(owner, change->before, touch);
    }
    owner = has_same_owner ? owner : find_large_owner(view, kind, change->after);
    if (owner == NULL) {
        return;
    }
    if ((has_same_owner && lookup_is_unchanged(change, "metadata", "labels")) ||
        selected_pods_may_have(owner, change->after)) {
        mark(owner, change->after, touch);
    } else {
        key_cache_drop(touch, object_key_encoded(owner));
    }
}

enum err owned_pods_doc(const struct owned_pod *pod, struct arena *arena, struct doc *out_doc)
{
    return object_doc_of(pod->object, builtin_kind(KIND_POD), 0, arena, out_doc);
}

static int compare_pods(const void *a, const void *b, void *now)
{
    return pod_facts_compare(&((const struct owned_pod *)a)->facts,
        &((const struct owned_pod *)b)->facts, *(const int64_t *)now);
}

void owned_pods_sort(struct owned_pod *pods, uint32_t count, int64_t now)
{
    if (count > 1) {
        qsort_r(pods, count, sizeof *pods, compare_pods, &now);
    }
}

struct bytes owned_pods_label(const struct owned_pod *pod, const char *key)
{
    struct bytes value;

    return object_peek_label(pod->object, bytes_of_string(key), &value) ? value : bytes_of(NULL, 0);
}
