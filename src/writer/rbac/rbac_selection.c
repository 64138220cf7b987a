/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/rbac/rbac_selection.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "state/view_resource.h"

_Static_assert(RBAC_SELECTION_BUDGET / RBAC_USAGE_OBJECT_COST <= RBAC_ITEMS_MAX,
    "the selected objects can be compiled, however small they are");
_Static_assert(RBAC_USAGE_CLUSTER_MAX <= RBAC_SELECTION_BUDGET / 4,
    "cluster-scoped objects within their limit are always used");
_Static_assert(RBAC_USAGE_CLUSTER_MAX + RBAC_USAGE_NAMESPACES_MAX < RBAC_SELECTION_BUDGET,
    "concurrent writes have room beyond the limits");

static struct object_key key_of(const struct object *object)
{
    struct object_key key;
    enum err err = object_key_decode(object_key_encoded(object), &key);

    CHECK(err == ERR_OK);
    return key;
}

static void ignore(struct rbac_selection *selection, struct rbac_selection_item *item,
    enum rbac_selection_state state)
{
    item->state = state;
    selection->ignored_count++;
}

/* -- Selecting --------------------------------------------------------------------------------- */

static int compare_by_scope_and_age(const void *left, const void *right)
{
    const struct rbac_selection_item *a = left, *b = right;
    uint64_t of_a = object_created_revision(a->object), of_b = object_created_revision(b->object);
    int order = bytes_compare(a->namespace, b->namespace);

    order = order != 0 ? order : (of_a > of_b) - (of_a < of_b);
    return order != 0 ? order
                      : bytes_compare(object_key_encoded(a->object), object_key_encoded(b->object));
}

static bool begins_scope(const struct rbac_selection *selection, size_t i)
{
    return i == 0 ||
           !bytes_are_equal(selection->items[i].namespace, selection->items[i - 1].namespace);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The cost of all namespaces if each counts with at most `cap`. The items are sorted by scope. */
static uint64_t sum_namespaces(const struct rbac_selection *selection, uint64_t cap)
{
    uint64_t sum = 0, left = 0;

    for (size_t i = 0; i < selection->count; i++) {
        const struct rbac_selection_item *item = &selection->items[i];

        if (begins_scope(selection, i)) {
            left = item->namespace.size > 0 ? cap : 0;
        }
        sum += least(item->cost, left);
        left -= least(item->cost, left);
    }
    return sum;
}

/* The highest cap for a namespace with which all of them fit into `room`. */
static uint64_t find_cap(const struct rbac_selection *selection, uint64_t room)
{
    uint64_t low = 0, high = room;

    while (low < high) {
        uint64_t middle = high - (high - low) / 2;

        if (sum_namespaces(selection, middle) <= room) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    return low;
}

static void ignore_excess(struct rbac_selection *selection, uint64_t total, uint64_t budget)
{
    uint64_t namespaces, cluster_cap, namespace_cap, left = 0;

    qsort(selection->items, selection->count, sizeof *selection->items, compare_by_scope_and_age);
    namespaces = sum_namespaces(selection, UINT64_MAX);
    cluster_cap = least(total - namespaces, budget - least(namespaces, budget / 4 * 3));
    namespace_cap = find_cap(selection, budget - cluster_cap);
    for (size_t i = 0; i < selection->count; i++) {
        struct rbac_selection_item *item = &selection->items[i];

        if (begins_scope(selection, i)) {
            left = item->namespace.size > 0 ? namespace_cap : cluster_cap;
        }
        if (item->cost <= left) {
            left -= item->cost;
        } else {
            ignore(selection, item, RBAC_SELECTION_EXCESS);
        }
    }
}

/* Append an item for `object`, and return its cost. */
static uint64_t add_item(struct rbac_selection *selection, const struct object *object)
{
    struct rbac_selection_item *item = &selection->items[selection->count++];
    const struct object_key key = key_of(object);
    struct rbac_usage usage;

    *item = (struct rbac_selection_item){.object = object, .namespace = key.namespace};
    if (rbac_usage_read(key.resource, object_body(object), &usage)) {
        item->cost = usage.cost;
    } else {
        ignore(selection, item, RBAC_SELECTION_MALFORMED);
    }
    return item->cost;
}

enum err rbac_selection_init(
    struct rbac_selection *selection, const struct view *view, uint64_t budget)
{
    static const char *const resources[] = {
        "clusterroles", "roles", "clusterrolebindings", "rolebindings"};
    struct view_list lists[sizeof resources / sizeof resources[0]];
    uint64_t total = 0;
    size_t count = 0;

    CHECK(budget <= RBAC_SELECTION_BUDGET);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        enum err err = view_list_resource(&lists[i], view, bytes_of_string(RBAC_USAGE_GROUP),
            bytes_of_string(resources[i]), VIEW_ALL_NAMESPACES);

        CHECK(err == ERR_OK);
        count += lists[i].left;
    }
    *selection = (struct rbac_selection){.items = calloc(count + 1, sizeof *selection->items)};
    if (selection->items == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const struct object *object;

        while ((object = view_list_next(&lists[i])) != NULL) {
            total += add_item(selection, object);
        }
    }
    if (total > budget) {
        ignore_excess(selection, total, budget);
    }
    return ERR_OK;
}

void rbac_selection_deinit(struct rbac_selection *selection)
{
    free(selection->items);
    *selection = (struct rbac_selection){0};
}

/* -- Compiling --------------------------------------------------------------------------------- */

enum err rbac_selection_document(
    struct bytes name, const struct rbac_usage *usage, struct arena *arena, struct doc *out_doc)
{
    const char *const keys[RBAC_USAGE_FIELDS] = {[RBAC_USAGE_RULES] = "rules",
        [RBAC_USAGE_AGGREGATION_RULE] = "aggregationRule",
        [RBAC_USAGE_LABELS] = "labels",
        [RBAC_USAGE_ROLE_REF] = "roleRef",
        [RBAC_USAGE_SUBJECTS] = "subjects"};
    struct doc doc = doc_object(), metadata = doc_object();
    struct tree tree = {.arena = arena};

    for (size_t i = 0; i < RBAC_USAGE_FIELDS; i++) {
        struct doc value;

        if (usage->fields[i].size == 0) {
            continue;
        }
        TRY(doc_msgpack_decode(usage->fields[i], arena, &value, NULL));
        tree_set(&tree, i == RBAC_USAGE_LABELS ? &metadata : &doc, keys[i], value);
    }
    SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_string(name));
    SET_FIELD(&tree, &doc, Object.metadata, metadata);
    *out_doc = doc;
    return tree.err;
}

static enum err compile_object(const struct object *object, struct arena *arena, struct rbac *rbac)
{
    const struct object_key key = key_of(object);
    const struct arena_mark mark = arena_mark(arena);
    struct doc *doc = arena_alloc(arena, sizeof *doc);
    struct rbac_usage usage;
    bool is_read = rbac_usage_read(key.resource, object_body(object), &usage);
    enum err err;

    CHECK(is_read);
    if (doc == NULL) {
        return arena_refusal(arena, sizeof *doc);
    }
    TRY(rbac_selection_document(key.name, &usage, arena, doc));
    if (usage.is_role) {
        return rbac_add_role(rbac, key.namespace, doc);
    }
    err = rbac_add_binding(rbac, key.namespace, doc);
    arena_release(arena, mark);
    return err;
}

enum err rbac_selection_compile(
    struct rbac_selection *selection, struct arena *arena, struct rbac *rbac)
{
    for (size_t i = 0; i < selection->count; i++) {
        struct rbac_selection_item *item = &selection->items[i];
        enum err err =
            item->state == RBAC_SELECTION_USED ? compile_object(item->object, arena, rbac) : ERR_OK;

        if (err == ERR_NO_MEMORY || err == ERR_TOO_BIG) {
            return err;
        }
        if (err != ERR_OK) { /* For example, a map has a key twice. */
            ignore(selection, item, RBAC_SELECTION_MALFORMED);
        }
    }
    return rbac_seal(rbac);
}
