/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_diff.h"

#include "base/auto.h"
#include "state/object_map.h"
#include "state/object_peek.h"

enum { SCRATCH_MAX = 256 << 20 };

/* An object that differs, while it is asked who made it so. */
struct item {
    struct bytes key;
    struct diff diff;
    struct doc *who; /* For each field; null while nobody is known. */
    uint32_t open;
};

struct differing {
    const struct history_query *history_query;
    const struct query_diff *diff;
    struct tree *tree;
    struct arena scratch;
    struct object_map seen; /* A version of each object that changed. */
    struct object_map then, now;
    struct object_map asked; /* Those that somebody has asked to change. */
    struct item *items;      /* In the order of their keys. */
    uint32_t count, open;
};

/* -- Both moments ------------------------------------------------------------------------------ */

static void put(struct object_map *map, struct object *object)
{
    object_unref(object_map_put(map, object_ref(object)));
}

static enum err collect(void *data, const struct past_change *change)
{
    struct differing *differing = data;

    if (!query_is_shown(differing->history_query, change)) {
        return ERR_OK;
    }
    if (object_map_get(&differing->seen, change->key) == NULL) {
        put(&differing->seen, change->before == NULL ? change->after : change->before);
        if (change->before != NULL) {
            put(&differing->then, change->before);
        }
    }
    if (past_who_asks(change->header)) {
        put(&differing->asked, change->before == NULL ? change->after : change->before);
    }
    if (change->after != NULL) {
        put(&differing->now, change->after);
    } else {
        object_unref(object_map_delete(&differing->now, change->key));
    }
    return ERR_OK;
}

/* Whether a reactor looks after it: it follows from what is shown. */
static bool is_owned(const struct object *object)
{
    struct object_owner owner;

    return object != NULL && object_peek_controller(object, &owner);
}

/* The server writes a Service's IPAddress in the entry of the user who creates the Service. */
static bool is_allocated(const struct object *object)
{
    struct bytes manager;

    return object_peek_label(
        object, bytes_of_string("ipaddress.kubernetes.io/managed-by"), &manager);
}

static enum err compare(struct differing *differing, struct bytes key)
{
    struct item *item = &differing->items[differing->count];
    const struct object *then = object_map_get(&differing->then, key);
    const struct object *now = object_map_get(&differing->now, key);
    bool is_all = differing->history_query->flags & QUERY_ALL;
    struct tree *tree = differing->tree;
    enum err err;

    if ((then == NULL && now == NULL) || (!is_all && (is_owned(then) || is_owned(now))) ||
        (differing->diff->is_plan && (object_map_get(&differing->asked, key) == NULL ||
                                         is_allocated(now != NULL ? now : then)))) {
        return ERR_OK;
    }
    *item = (struct item){.key = key};
    err = query_compare(
        differing->history_query, tree, then, now, is_all ? DIFF_STATUS : 0, &item->diff);
    if (err != ERR_OK || (item->diff.count == 0 && then != NULL && now != NULL &&
                             memcmp(object_uid(then), object_uid(now), OBJECT_UID_SIZE) == 0)) {
        return err;
    }
    item->who = arena_alloc_array(tree->arena, (size_t)item->diff.count + 1, sizeof *item->who);
    if (item->who == NULL) {
        return ERR_NO_MEMORY;
    }
    /* Of an object that came or went the last place has who did it. */
    item->open = then != NULL && now != NULL ? item->diff.count : 1;
    for (uint32_t i = 0; i <= item->diff.count; i++) {
        item->who[i] = doc_null();
    }
    differing->open += item->open;
    differing->count++;
    return tree->err;
}

static enum err compare_all(struct differing *differing)
{
    struct object_map_cursor cursor;
    const struct object *object;
    enum err err = ERR_OK;

    differing->items = arena_alloc_array(
        differing->tree->arena, differing->seen.count + 1, sizeof *differing->items);
    if (differing->items == NULL) {
        return ERR_TOO_BIG;
    }
    object_map_seek(&cursor, &differing->seen, bytes_of(NULL, 0));
    while (err == ERR_OK && (object = object_map_next(&cursor)) != NULL) {
        err = compare(differing, object_key_encoded(object));
    }
    return err;
}

/* -- Who --------------------------------------------------------------------------------------- */

static struct item *find_item(struct differing *differing, struct bytes key)
{
    uint32_t low = 0, high = differing->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (bytes_compare(differing->items[middle].key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < differing->count && bytes_are_equal(differing->items[low].key, key)
               ? &differing->items[low]
               : NULL;
}

/* Whether one of the fields is the other or a part of it. */
static bool is_related(struct bytes a, struct bytes b)
{
    struct bytes shorter = a.size < b.size ? a : b;
    struct bytes longer = a.size < b.size ? b : a;

    return memcmp(shorter.base, longer.base, shorter.size) == 0 &&
           (shorter.size == longer.size || longer.base[shorter.size] == '.' ||
               longer.base[shorter.size] == '[');
}

static void take(
    struct differing *differing, struct item *item, uint32_t at, const struct past_change *change)
{
    if (item->who[at].type == DOC_NULL) {
        item->who[at] = query_who(differing->history_query, differing->tree, change);
        item->open--;
        differing->open--;
    }
}

/* Of the fields that are open, this version has set those that it changed. */
static enum err attribute(void *data, const struct past_change *change)
{
    struct differing *differing = data;
    struct item *item = find_item(differing, change->key);
    struct diff diff;
    struct tree scratch;
    enum err err;

    if (item == NULL || item->open == 0 || !query_is_shown(differing->history_query, change)) {
        return ERR_OK;
    }
    if (object_map_get(&differing->then, item->key) == NULL ||
        object_map_get(&differing->now, item->key) == NULL) {
        if (change->before == NULL || change->after == NULL) {
            take(differing, item, item->diff.count, change);
        }
        return differing->open == 0 ? ERR_CANCELED : differing->tree->err;
    }
    arena_reset(&differing->scratch);
    tree_init(&scratch, &differing->scratch);
    err = query_compare(
        differing->history_query, &scratch, change->before, change->after, DIFF_STATUS, &diff);
    for (uint32_t i = 0; err == ERR_OK && i < item->diff.count; i++) {
        for (uint32_t k = 0; k < diff.count; k++) {
            if (is_related(item->diff.fields[i].path, diff.fields[k].path)) {
                take(differing, item, i, change);
            }
        }
    }
    if (err != ERR_OK || scratch.err != ERR_OK) {
        return err != ERR_OK ? err : scratch.err;
    }
    return differing->open == 0 ? ERR_CANCELED : differing->tree->err;
}

/* -- The answer -------------------------------------------------------------------------------- */

static enum err add_patch(struct differing *differing, const struct object *then,
    const struct object *now, struct doc *shown)
{
    struct doc patch;
    enum err err = query_patch(differing->history_query, differing->tree, then, now, &patch);

    if (err == ERR_OK) {
        tree_set(differing->tree, shown, "patch", patch);
    }
    return err;
}

/* What the object has become, but for what others make of it. */
static enum err add_document(
    struct differing *differing, const struct object *now, struct doc *shown)
{
    struct doc document = doc_null();
    enum err err = ERR_OK;

    if (now != NULL) {
        err = query_document(differing->history_query, differing->tree, now, &document);
    }
    if (err == ERR_OK && now != NULL) {
        (void)doc_object_remove(&document, bytes_of_string("status"));
    }
    tree_set(differing->tree, shown, "document", document);
    return err;
}

static enum err show(struct differing *differing, const struct item *item, struct doc *items)
{
    const struct object *then = object_map_get(&differing->then, item->key);
    const struct object *now = object_map_get(&differing->now, item->key);
    bool is_there = then != NULL && now != NULL;
    bool is_same = is_there && memcmp(object_uid(then), object_uid(now), OBJECT_UID_SIZE) == 0;
    struct tree *tree = differing->tree;
    struct doc shown = doc_object();
    struct doc fields = diff_doc(tree, &item->diff);
    enum err err = ERR_OK;

    for (uint32_t i = 0; is_there && i < fields.count; i++) {
        if (item->who[i].type != DOC_NULL) {
            tree_set(tree, &fields.elements[i], "who", item->who[i]);
        }
    }
    tree_set(tree, &shown, "object", query_object(differing->history_query, tree, item->key));
    tree_set(tree, &shown, "change",
        doc_text(then == NULL  ? "created"
                 : now == NULL ? "deleted"
                 : is_same     ? "changed"
                               : "replaced"));
    tree_set(tree, &shown, "fields", fields);
    if (item->who[item->diff.count].type != DOC_NULL) {
        tree_set(tree, &shown, "who", item->who[item->diff.count]);
    }
    if (differing->diff->has_patch && is_there) {
        err = add_patch(differing, then, now, &shown);
    } else if (differing->diff->is_plan) {
        err = add_document(differing, now, &shown);
    }
    tree_append(tree, items, shown);
    return err != ERR_OK ? err : tree->err;
}

/* Only the versions of the objects that differ are looked at. */
static enum err attribute_all(struct differing *differing, struct past_walk walk)
{
    struct bytes *keys = arena_alloc_array(differing->tree->arena, differing->count, sizeof *keys);
    enum err err;

    if (keys == NULL) {
        return ERR_TOO_BIG;
    }
    for (uint32_t i = 0; i < differing->count; i++) {
        keys[i] = differing->items[i].key;
    }
    walk.scope.keys = keys;
    walk.scope.keys_count = differing->count;
    walk.is_newest_first = true;
    walk.on_change = attribute;
    err = past_changes(differing->history_query->log, &walk);
    return err == ERR_CANCELED && differing->open == 0 ? ERR_OK : err;
}

static enum err make(struct differing *differing, struct doc *out_answer)
{
    struct past_walk walk = {.scope = differing->diff->scope,
        .after = differing->diff->after,
        .to = differing->diff->to,
        .on_change = collect,
        .data = differing};
    struct doc items = doc_array(), answer = doc_object();
    enum err err;

    walk.scope.leaves_noise = !(differing->history_query->flags & QUERY_ALL);
    err = past_changes(differing->history_query->log, &walk);
    err = err == ERR_OK ? compare_all(differing) : err;
    if (err == ERR_OK && differing->open > 0) {
        err = attribute_all(differing, walk);
    }
    for (uint32_t i = 0; err == ERR_OK && i < differing->count; i++) {
        err = show(differing, &differing->items[i], &items);
    }
    if (differing->diff->is_plan) {
        tree_set(differing->tree, &answer, "from", doc_uint(differing->diff->after));
    }
    tree_set(differing->tree, &answer, "items", items);
    *out_answer = answer;
    return err != ERR_OK ? err : differing->tree->err;
}

enum err query_diff_make(const struct history_query *history_query, const struct query_diff *diff,
    struct arena *arena, struct doc *out_answer)
{
    struct tree tree;
    struct differing differing = {.history_query = history_query, .diff = diff, .tree = &tree};
    enum err err;

    tree_init(&tree, arena);
    arena_init(&differing.scratch, SCRATCH_MAX);
    err = make(&differing, out_answer);
    object_map_deinit(&differing.seen);
    object_map_deinit(&differing.then);
    object_map_deinit(&differing.now);
    object_map_deinit(&differing.asked);
    arena_deinit(&differing.scratch);
    return err;
}
