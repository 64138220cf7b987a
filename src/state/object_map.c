/* SPDX-License-Identifier: Apache-2.0 */
#include "state/object_map.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/ref.h"
#include "state/object_map_impl.h"

/*
 * COUNT_MIN   items of every node but the root.
 * MERGE_MAX   two neighbours that hold no more become one, with room left for what comes next.
 * SPLIT_END   items that stay left when a full node grows at its end: keys often come in order.
 */
enum {
    COUNT_MIN = 8,
    MERGE_MAX = 24,
    SPLIT_END = 24,
    SPLIT_MIDDLE = 16,
    HEAD_SIZE = 4,
    CACHE_LINE = 64
};

_Static_assert(FANOUT - SPLIT_END >= COUNT_MIN, "a split leaves enough on both sides");
_Static_assert(MERGE_MAX < FANOUT, "a merged node is not full");
_Static_assert((MERGE_MAX + 1) / 2 > COUNT_MIN, "balanced neighbours are not at the minimum");

/* A lower bound of the keys of a child, cut after the byte that tells it from the child before. */
struct separator {
    struct ref ref;
    uint16_t size;
    uint8_t base[];
};

/* Invariants: separators[i] is not after any key of child i, and for i > 0 after every key of child
 * i - 1; separators[0] only sorts before separators[1], keys before it go to child 0 as well. */
struct branch {
    struct object_map_node node;
    struct separator *separators[FANOUT];
    uint32_t entries[FANOUT]; /* Objects below child i. */
};

/* What a node holds at one place. */
struct slot {
    void *item;
    struct separator *separator; /* NULL in a leaf. */
    uint32_t entries;            /* 1 in a leaf. */
};

static struct branch *branch_of(struct object_map_node *node)
{
    CHECK(node->height > 0);
    return (struct branch *)(void *)node;
}

static const struct branch *branch_of_const(const struct object_map_node *node)
{
    CHECK(node->height > 0);
    return (const struct branch *)(const void *)node;
}

static size_t node_size(unsigned height)
{
    return height == 0 ? sizeof(struct object_map_node) : sizeof(struct branch);
}

static struct object_map_node *node_create(unsigned height)
{
    struct object_map_node *node = malloc(node_size(height));

    CHECK(node != NULL);
    ref_init(&node->ref);
    node->height = (uint8_t)height;
    node->count = 0;
    node->prefix_size = 0;
    return node;
}

static void separator_unref(struct separator *separator)
{
    if (ref_dec(&separator->ref)) {
        free(separator);
    }
}

static void node_unref(struct object_map_node *node)
{
    struct {
        struct object_map_node *node;
        unsigned next;
    } path[OBJECT_MAP_HEIGHT_MAX];
    int depth = 0;

    if (!ref_dec(&node->ref)) {
        return;
    }
    path[depth].node = node;
    path[depth++].next = 0;
    while (depth > 0) {
        struct object_map_node *top = path[depth - 1].node;
        unsigned at = path[depth - 1].next++;

        if (at == top->count) {
            free(top);
            depth--;
        } else if (top->height == 0) {
            object_unref(top->items[at]);
        } else {
            struct object_map_node *child = top->items[at];

            separator_unref(branch_of(top)->separators[at]);
            if (ref_dec(&child->ref)) {
                path[depth].node = child;
                path[depth++].next = 0;
            }
        }
    }
}

/* Make the node at `place` one that only this map holds. The way to it must be so already. */
static struct object_map_node *own(void **place)
{
    struct object_map_node *shared = *place;
    struct object_map_node *node;

    if (ref_is_single(&shared->ref)) {
        return shared;
    }
    node = malloc(node_size(shared->height));
    CHECK(node != NULL);
    memcpy((uint8_t *)node + sizeof node->ref, (uint8_t *)shared + sizeof node->ref,
        node_size(shared->height) - sizeof node->ref);
    ref_init(&node->ref);
    for (unsigned i = 0; i < node->count; i++) {
        if (node->height == 0) {
            object_ref(node->items[i]);
        } else {
            ref_inc(&((struct object_map_node *)node->items[i])->ref);
            ref_inc(&branch_of(node)->separators[i]->ref);
        }
    }
    node_unref(shared);
    *place = node;
    return node;
}

static struct bytes key_at(const struct object_map_node *node, unsigned at)
{
    if (node->height == 0) {
        return object_key_encoded(node->items[at]);
    }
    return bytes_of(
        branch_of_const(node)->separators[at]->base, branch_of_const(node)->separators[at]->size);
}

static size_t common_size(struct bytes a, struct bytes b, size_t size_max)
{
    size_t size = 0;

    while (size < size_max && size < a.size && size < b.size && a.base[size] == b.base[size]) {
        size++;
    }
    return size;
}

static uint32_t head_of(struct bytes key, size_t prefix_size)
{
    uint32_t head = 0;

    if (prefix_size + HEAD_SIZE <= key.size) {
        return __builtin_bswap32(bytes_get_u32(key.base + prefix_size));
    }
    for (size_t i = prefix_size; i < prefix_size + HEAD_SIZE; i++) {
        head = head << 8 | (i < key.size ? key.base[i] : 0);
    }
    return head;
}

/* Compute prefix and heads anew. */
static void node_rehead(struct object_map_node *node)
{
    if (node->count == 0) {
        return;
    }
    node->prefix_size =
        (uint16_t)common_size(key_at(node, 0), key_at(node, node->count - 1u), UINT16_MAX);
    for (unsigned i = 0; i < node->count; i++) {
        node->heads[i] = head_of(key_at(node, i), node->prefix_size);
    }
}

/* The first item whose key is not before `key`; `out_is_equal` says whether it is `key`. */
static unsigned position_of(
    const struct object_map_node *node, struct bytes key, bool *out_is_equal)
{
    size_t prefix_size = node->prefix_size;
    unsigned low = 0;
    unsigned high = node->count;
    uint32_t head;

    *out_is_equal = false;
    if (prefix_size > 0) {
        struct bytes prefix = bytes_of(key_at(node, 0).base, prefix_size);
        size_t shorter = key.size < prefix_size ? key.size : prefix_size;
        int order = bytes_compare(bytes_of(key.base, shorter), prefix);

        if (order != 0) {
            return order < 0 ? 0 : node->count;
        }
    }
    head = head_of(key, prefix_size);
    while (low < high) {
        unsigned middle = (low + high) / 2;
        bool is_before = node->heads[middle] < head;

        if (node->heads[middle] == head) {
            int order = bytes_compare(key_at(node, middle), key);

            if (order == 0) {
                *out_is_equal = true;
                return middle;
            }
            is_before = order < 0;
        }
        if (is_before) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The child of a branch in which `key` belongs. */
static unsigned child_of(const struct object_map_node *node, struct bytes key)
{
    bool is_equal;
    unsigned at = position_of(node, key, &is_equal);

    return at == 0 || is_equal ? at : at - 1;
}

static struct slot slot_get(const struct object_map_node *node, unsigned at)
{
    struct slot slot = {.item = node->items[at], .entries = 1};

    if (node->height > 0) {
        slot.separator = branch_of_const(node)->separators[at];
        slot.entries = branch_of_const(node)->entries[at];
    }
    return slot;
}

static void slot_set(struct object_map_node *node, unsigned at, struct slot slot)
{
    node->items[at] = slot.item;
    if (node->height > 0) {
        branch_of(node)->separators[at] = slot.separator;
        branch_of(node)->entries[at] = slot.entries;
    }
}

/* Move the items from `from` on to `to`. */
static void node_shift(struct object_map_node *node, unsigned from, unsigned to)
{
    size_t moved = node->count - from;

    memmove(node->heads + to, node->heads + from, moved * sizeof *node->heads);
    memmove(node->items + to, node->items + from, moved * sizeof *node->items);
    if (node->height > 0) {
        struct branch *branch = branch_of(node);

        memmove(
            branch->separators + to, branch->separators + from, moved * sizeof *branch->separators);
        memmove(branch->entries + to, branch->entries + from, moved * sizeof *branch->entries);
    }
    node->count = (uint8_t)(node->count + to - from);
}

static void node_insert(struct object_map_node *node, unsigned at, struct slot slot)
{
    struct bytes key;

    CHECK(node->count < FANOUT);
    node_shift(node, at, at + 1);
    slot_set(node, at, slot);
    key = key_at(node, at);
    /* Between two keys the prefix holds; at an end it may have become shorter. */
    if (node->count == 1 ||
        common_size(key, key_at(node, at == 0 ? 1 : 0), node->prefix_size) < node->prefix_size) {
        node_rehead(node);
    } else {
        node->heads[at] = head_of(key, node->prefix_size);
    }
}

/* Objects in and below a node. */
static uint32_t node_entries(const struct object_map_node *node)
{
    uint32_t entries = 0;

    for (unsigned i = 0; i < node->count; i++) {
        entries += slot_get(node, i).entries;
    }
    return entries;
}

static struct separator *separator_create(struct bytes key)
{
    struct separator *separator = malloc(sizeof *separator + key.size);

    CHECK(separator != NULL);
    ref_init(&separator->ref);
    separator->size = (uint16_t)key.size;
    memcpy(separator->base, key.base, key.size);
    return separator;
}

/* A new reference to a bound between two neighbours; `left` is NULL where there is none. */
static struct separator *separator_between(
    const struct object_map_node *left, const struct object_map_node *right)
{
    struct bytes after;
    size_t size;

    if (right->height > 0) {
        struct separator *separator = branch_of_const(right)->separators[0];

        ref_inc(&separator->ref);
        return separator;
    }
    after = key_at(right, 0);
    size = left == NULL ? after.size
                        : common_size(key_at(left, left->count - 1u), after, UINT16_MAX) + 1;
    CHECK(size <= after.size);
    return separator_create(bytes_of(after.base, size));
}

/* Lower separators[0] again: keys before it may have become the bound of a new second child. */
static void refresh_lowest(struct object_map_node *parent)
{
    struct separator **lowest = &branch_of(parent)->separators[0];

    separator_unref(*lowest);
    *lowest = separator_between(NULL, parent->items[0]);
    node_rehead(parent);
}

/* Split the full child `at` of `parent`; both are owned and `parent` has room. */
static void split_child(struct object_map_node *parent, unsigned at, bool is_at_end)
{
    struct object_map_node *left = parent->items[at];
    struct object_map_node *right = node_create(left->height);
    unsigned kept = is_at_end ? SPLIT_END : SPLIT_MIDDLE;

    CHECK(left->count == FANOUT);
    for (unsigned i = kept; i < FANOUT; i++) {
        slot_set(right, i - kept, slot_get(left, i));
    }
    right->count = (uint8_t)(FANOUT - kept);
    left->count = (uint8_t)kept;
    node_rehead(left);
    node_rehead(right);
    branch_of(parent)->entries[at] = node_entries(left);
    if (at == 0) {
        refresh_lowest(parent);
    }
    node_insert(parent, at + 1,
        (struct slot){
            .item = right,
            .separator = separator_between(left, right),
            .entries = node_entries(right),
        });
}

/* Put a branch over the full root, with the root split below it. */
static void grow(struct object_map *map, bool is_at_end)
{
    struct object_map_node *root = node_create(map->root->height + 1u);

    CHECK(root->height < OBJECT_MAP_HEIGHT_MAX);
    node_insert(
        root, 0, (struct slot){.item = map->root, .separator = separator_between(NULL, map->root)});
    map->root = root;
    split_child(root, 0, is_at_end);
}

static bool is_behind_all(const struct object_map_node *node, struct bytes key)
{
    return bytes_compare(key_at(node, node->count - 1u), key) < 0;
}

static uint64_t size_of(const struct object *object)
{
    return object_key_encoded(object).size + object_body(object).size;
}

struct object *object_map_put(struct object_map *map, struct object *object)
{
    struct bytes key = object_key_encoded(object);
    uint32_t *counters[OBJECT_MAP_HEIGHT_MAX];
    int depth = 0;
    void *place = map->root == NULL ? node_create(0) : map->root;
    struct object_map_node *node = own(&place);
    bool is_equal;
    unsigned at;

    map->root = node;
    if (node->count == FANOUT) {
        grow(map, is_behind_all(node, key));
        node = map->root;
    }
    while (node->height > 0) {
        struct object_map_node *child;

        at = child_of(node, key);
        child = own(&node->items[at]);
        if (child->count == FANOUT) {
            split_child(node, at, is_behind_all(child, key));
            at = child_of(node, key);
            child = node->items[at];
        }
        counters[depth++] = &branch_of(node)->entries[at];
        node = child;
    }
    at = position_of(node, key, &is_equal);
    map->size += size_of(object);
    if (is_equal) {
        struct object *old = node->items[at];

        map->size -= size_of(old);
        node->items[at] = object;
        return old;
    }
    CHECK(map->count < OBJECT_MAP_COUNT_MAX);
    node_insert(node, at, (struct slot){.item = object});
    map->count++;
    while (depth > 0) {
        ++*counters[--depth];
    }
    return NULL;
}

/* Share out what child `at` of `parent` and a neighbour hold, or make them one: child `at` is at
 * its minimum and about to lose an item. */
static void refill_child(struct object_map_node *parent, unsigned at)
{
    struct slot slots[2 * FANOUT];
    unsigned left_at = at > 0 ? at - 1 : 0;
    struct object_map_node *left = own(&parent->items[left_at]);
    struct object_map_node *right = own(&parent->items[left_at + 1]);
    struct separator *between = branch_of(parent)->separators[left_at + 1];
    unsigned count = left->count + right->count;
    unsigned kept = count <= MERGE_MAX ? count : count / 2;

    CHECK(left->count < count);
    for (unsigned i = 0; i < count; i++) {
        slots[i] = i < left->count ? slot_get(left, i) : slot_get(right, i - left->count);
    }
    if (right->height > 0) {
        /* What stands first in `right` may have fallen behind; the parent's is exact. */
        separator_unref(slots[left->count].separator);
        slots[left->count].separator = between;
    } else {
        separator_unref(between);
    }
    for (unsigned i = 0; i < count; i++) {
        slot_set(i < kept ? left : right, i < kept ? i : i - kept, slots[i]);
    }
    left->count = (uint8_t)kept;
    right->count = (uint8_t)(count - kept);
    node_rehead(left);
    node_rehead(right);
    branch_of(parent)->entries[left_at] = node_entries(left);
    node_shift(parent, left_at + 2, left_at + 1);
    if (left_at == 0) {
        refresh_lowest(parent);
    }
    if (right->count == 0) {
        free(right);
        return;
    }
    node_insert(parent, left_at + 1,
        (struct slot){
            .item = right,
            .separator = separator_between(left, right),
            .entries = node_entries(right),
        });
}

/* Drop branches with a single child, and an empty leaf, from the top. */
static void shrink(struct object_map *map)
{
    struct object_map_node *root = map->root;

    if (root->height > 0 && root->count == 1) {
        map->root = root->items[0];
        separator_unref(branch_of(root)->separators[0]);
        free(root);
    } else if (root->count == 0) {
        map->root = NULL;
        free(root);
    }
}

struct object *object_map_delete(struct object_map *map, struct bytes key)
{
    struct object_map_node *node;
    struct object *object;
    void *place = map->root;
    bool is_equal;
    unsigned at;

    if (object_map_get(map, key) == NULL) {
        return NULL;
    }
    node = own(&place);
    map->root = node;
    while (node->height > 0) {
        struct object_map_node *child;

        at = child_of(node, key);
        child = own(&node->items[at]);
        if (child->count <= COUNT_MIN) {
            refill_child(node, at);
            at = child_of(node, key);
            child = node->items[at];
        }
        branch_of(node)->entries[at]--;
        node = child;
    }
    at = position_of(node, key, &is_equal);
    CHECK(is_equal);
    object = node->items[at];
    node_shift(node, at + 1, at);
    map->count--;
    map->size -= size_of(object);
    shrink(map);
    return object;
}

void object_map_deinit(struct object_map *map)
{
    if (map->root != NULL) {
        node_unref(map->root);
    }
    *map = (struct object_map){0};
}

void object_map_ref(const struct object_map *map, struct object_map *out_copy)
{
    if (map->root != NULL) {
        ref_inc(&map->root->ref);
    }
    *out_copy = *map;
}

struct object *object_map_get(const struct object_map *map, struct bytes key)
{
    const struct object_map_node *node = map->root;
    bool is_equal;
    unsigned at;

    if (node == NULL) {
        return NULL;
    }
    while (node->height > 0) {
        node = node->items[child_of(node, key)];
    }
    at = position_of(node, key, &is_equal);
    return is_equal ? node->items[at] : NULL;
}

uint64_t object_map_rank(const struct object_map *map, struct bytes key)
{
    const struct object_map_node *node = map->root;
    uint64_t rank = 0;
    bool is_equal;

    if (node == NULL) {
        return 0;
    }
    while (node->height > 0) {
        unsigned at = child_of(node, key);

        for (unsigned i = 0; i < at; i++) {
            rank += branch_of_const(node)->entries[i];
        }
        node = node->items[at];
    }
    return rank + position_of(node, key, &is_equal);
}

/* Leave nodes that are used up, then go down to the next leaf. */
static void cursor_settle(struct object_map_cursor *cursor)
{
    while (cursor->depth > 0 &&
           cursor->path[cursor->depth - 1].at == cursor->path[cursor->depth - 1].node->count) {
        cursor->depth--;
        if (cursor->depth > 0) {
            cursor->path[cursor->depth - 1].at++;
        }
    }
    while (cursor->depth > 0 && cursor->path[cursor->depth - 1].node->height > 0) {
        const struct object_map_node *node = cursor->path[cursor->depth - 1].node;

        cursor->path[cursor->depth].node = node->items[cursor->path[cursor->depth - 1].at];
        cursor->path[cursor->depth++].at = 0;
    }
}

void object_map_seek(
    struct object_map_cursor *cursor, const struct object_map *map, struct bytes key)
{
    const struct object_map_node *node = map->root;
    bool is_equal;

    cursor->depth = 0;
    while (node != NULL) {
        unsigned at = node->height > 0 ? child_of(node, key) : position_of(node, key, &is_equal);

        cursor->path[cursor->depth].node = node;
        cursor->path[cursor->depth++].at = at;
        node = node->height > 0 ? node->items[at] : NULL;
    }
    cursor_settle(cursor);
}

struct object *object_map_next(struct object_map_cursor *cursor)
{
    struct object *object;

    if (cursor->depth == 0) {
        return NULL;
    }
    object = cursor->path[cursor->depth - 1].node->items[cursor->path[cursor->depth - 1].at++];
    cursor_settle(cursor);
    return object;
}

/* The leaf behind the cursor's; NULL where it has another parent. */
static const struct object_map_node *next_leaf(const struct object_map_cursor *cursor)
{
    const struct object_map_node *parent;
    unsigned at;

    if (cursor->depth < 2) {
        return NULL;
    }
    parent = cursor->path[cursor->depth - 2].node;
    at = cursor->path[cursor->depth - 2].at + 1;
    return at < parent->count ? parent->items[at] : NULL;
}

struct object *object_map_ahead(const struct object_map_cursor *cursor, unsigned distance)
{
    const struct object_map_node *leaf;
    unsigned at;

    if (cursor->depth == 0) {
        return NULL;
    }
    leaf = cursor->path[cursor->depth - 1].node;
    at = cursor->path[cursor->depth - 1].at + distance;
    if (at >= leaf->count) {
        at -= leaf->count;
        leaf = next_leaf(cursor);
    }
    return leaf != NULL && at < leaf->count ? leaf->items[at] : NULL;
}

void object_map_expect(const struct object_map_cursor *cursor)
{
    const char *leaf;

    if (cursor->depth == 0 || cursor->path[cursor->depth - 1].at != 0) {
        return;
    }
    leaf = (const char *)next_leaf(cursor);
    for (size_t at = 0; leaf != NULL && at < sizeof(struct object_map_node); at += CACHE_LINE) {
        __builtin_prefetch(leaf + at);
    }
}

/* Check one node against the bounds that its parent gives; `end` is empty where there is none. */
static void node_verify(
    const struct object_map_node *node, bool is_root, struct bytes begin, struct bytes end)
{
    CHECK(is_root || node->count >= COUNT_MIN);
    CHECK(node->count >= (is_root && node->height > 0 ? 2 : 1));
    CHECK(node->count <= FANOUT);
    for (unsigned i = 0; i < node->count; i++) {
        struct bytes key = key_at(node, i);

        CHECK(i == 0 || bytes_compare(key_at(node, i - 1), key) < 0);
        CHECK(common_size(key, key_at(node, 0), node->prefix_size) == node->prefix_size);
        CHECK(node->heads[i] == head_of(key, node->prefix_size));
        CHECK((node->height > 0 && i == 0) || bytes_compare(key, begin) >= 0);
        CHECK(end.size == 0 || bytes_compare(key, end) < 0);
        if (node->height > 0) {
            const struct object_map_node *child = node->items[i];

            CHECK(child->height + 1u == node->height);
            CHECK(node_entries(child) == branch_of_const(node)->entries[i]);
        }
    }
}

void object_map_verify(const struct object_map *map)
{
    struct {
        const struct object_map_node *node;
        struct bytes begin;
        struct bytes end;
        unsigned next;
    } path[OBJECT_MAP_HEIGHT_MAX];
    int depth = 0;

    CHECK((map->root == NULL) == (map->count == 0));
    if (map->root == NULL) {
        return;
    }
    CHECK(node_entries(map->root) == map->count);
    path[depth++].node = map->root;
    path[0].begin = path[0].end = (struct bytes){0};
    path[0].next = 0;
    node_verify(map->root, true, path[0].begin, path[0].end);
    while (depth > 0) {
        const struct object_map_node *node = path[depth - 1].node;
        unsigned at = path[depth - 1].next++;

        if (node->height == 0 || at == node->count) {
            depth--;
            continue;
        }
        path[depth].node = node->items[at];
        path[depth].begin = at == 0 ? path[depth - 1].begin : key_at(node, at);
        path[depth].end = at + 1u == node->count ? path[depth - 1].end : key_at(node, at + 1);
        path[depth].next = 0;
        node_verify(path[depth].node, false, path[depth].begin, path[depth].end);
        depth++;
    }
}
