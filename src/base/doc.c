/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc.h"

#include <math.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_builder.h"
#include "base/doc_impl.h"
#include "base/doc_walk.h"
#include "base/short_text.h"
#include "base/uninitialized.h"

/* The first capacity of a container that grows. */
enum { CAPACITY_LOG2_FIRST = 2 };

struct doc doc_uint(uint64_t value)
{
    if (value <= INT64_MAX) {
        return doc_int((int64_t)value);
    }
    return (struct doc){.type = DOC_UINT, .natural = value};
}

struct doc doc_float(double value)
{
    CHECK(isfinite(value));
    return (struct doc){.type = DOC_FLOAT, .number = value};
}

struct doc doc_binary(struct bytes bytes)
{
    CHECK(bytes.size <= UINT32_MAX);
    return (struct doc){.type = DOC_BINARY, .count = (uint32_t)bytes.size, .text = bytes.base};
}

/* How many elements or members there is room for. */
static uint32_t capacity_of(const struct doc *doc)
{
    return doc->capacity_log2 == 0 ? doc->count : (uint32_t)1 << doc->capacity_log2;
}

/* The canonical order stands behind the members. */
static uint32_t *order_of(const struct doc *doc)
{
    uint32_t capacity = capacity_of(doc);

    return capacity > DOC_SMALL_MAX ? (uint32_t *)(void *)(doc->members + capacity) : NULL;
}

const uint32_t *doc_object_order(const struct doc *doc)
{
    CHECK(doc->type == DOC_OBJECT);
    return order_of(doc);
}

/* Where in the canonical order `key` stands or would stand. */
static uint32_t find_rank(const struct doc *doc, const uint32_t *order, struct bytes key)
{
    uint32_t low = 0;
    uint32_t high = doc->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (bytes_compare(doc_key(&doc->members[order[middle]]), key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

NEVER_INLINE struct doc_member *find_in_large(const struct doc *doc, struct bytes key)
{
    const uint32_t *order = order_of(doc);
    uint32_t rank = find_rank(doc, order, key);

    if (rank == doc->count || !bytes_are_equal(doc_key(&doc->members[order[rank]]), key)) {
        return NULL;
    }
    return &doc->members[order[rank]];
}

ALWAYS_INLINE struct doc_member *find_member(const struct doc *doc, struct bytes key)
{
    struct doc_member *member = doc->members;

    if (doc->count > DOC_SMALL_MAX) {
        return find_in_large(doc, key);
    }
    for (uint32_t left = doc->count; left > 0; left--, member++) {
        if (short_text_is_equal(key, doc_key(member))) {
            return member;
        }
    }
    return NULL;
}

const struct doc *doc_get(const struct doc *doc, struct bytes key)
{
    struct doc_member *member;

    if (doc == NULL || doc->type != DOC_OBJECT) {
        return NULL;
    }
    member = find_member(doc, key);
    return member == NULL ? NULL : &member->value;
}

/* The element of the array at the place that `text` names in decimal. */
static const struct doc *get_element(const struct doc *doc, struct bytes text)
{
    uint64_t place = 0;

    if (text.size == 0 || text.size > 10) {
        return NULL;
    }
    for (size_t i = 0; i < text.size; i++) {
        if (text.base[i] < '0' || text.base[i] > '9') {
            return NULL;
        }
        place = place * 10 + (uint64_t)(text.base[i] - '0');
    }
    return place < doc->count ? &doc->elements[place] : NULL;
}

const struct doc *doc_lookup(const struct doc *doc, const char *path)
{
    for (;;) {
        size_t size = (size_t)(strchrnul(path, '.') - path);

        if (doc != NULL && doc->type == DOC_ARRAY) {
            doc = get_element(doc, bytes_of(path, size));
        } else {
            doc = doc_get(doc, bytes_of(path, size));
        }
        if (doc == NULL || path[size] == '\0') {
            return doc;
        }
        path += size + 1;
    }
}

ALWAYS_INLINE bool are_scalars_equal(const struct doc *a, const struct doc *b)
{
    switch (a->type) {
    case DOC_NULL:
        return true;
    case DOC_BOOL:
        return a->boolean == b->boolean;
    case DOC_INT:
        return a->integer == b->integer;
    case DOC_UINT:
        return a->natural == b->natural;
    case DOC_FLOAT:
        /* As bits, so that equal documents have equal bytes: 0.0 is not -0.0. */
        return memcmp(&a->number, &b->number, sizeof a->number) == 0;
    case DOC_STRING:
    case DOC_BINARY:
        return a->count == b->count &&
               (a->text == b->text || a->count == 0 || memcmp(a->text, b->text, a->count) == 0);
    default:
        return a->count == b->count;
    }
}

/* Two containers of which the first `next` elements or members were found equal. */
struct pair {
    const struct doc *a, *b;
    uint32_t next;
};

/* Go on to the next element or member of both; false where `b` has none of that name. Mostly it
 * stands in the same place. */
static bool step_pair(struct pair *pair, const struct doc **out_a, const struct doc **out_b)
{
    uint32_t next = pair->next++;
    const struct doc_member *member;

    if (pair->a->type == DOC_ARRAY) {
        *out_a = &pair->a->elements[next];
        *out_b = &pair->b->elements[next];
        return true;
    }
    member = &pair->a->members[next];
    *out_a = &member->value;
    *out_b = short_text_is_equal(doc_key(member), doc_key(&pair->b->members[next]))
                 ? &pair->b->members[next].value
                 : doc_get(pair->b, doc_key(member));
    return *out_b != NULL;
}

bool doc_is_equal(const struct doc *a, const struct doc *b)
{
    UNINITIALIZED struct pair open[DOC_DEPTH_MAX];
    int depth = 0;

    if (a == NULL || b == NULL) {
        return a == b;
    }
    for (;;) {
        bool is_container = a->type == DOC_ARRAY || a->type == DOC_OBJECT;

        if (a->type != b->type || !are_scalars_equal(a, b)) {
            return false;
        }
        /* Copies that are not deep have the same members in the same memory. */
        if (is_container && a->count > 0 && a->members != b->members) {
            CHECK(depth < DOC_DEPTH_MAX);
            open[depth++] = (struct pair){.a = a, .b = b};
        }
        while (depth > 0 && open[depth - 1].next == open[depth - 1].a->count) {
            depth--;
        }
        if (depth == 0) {
            return true;
        }
        if (!step_pair(&open[depth - 1], &a, &b)) {
            return false;
        }
    }
}

/* The next capacity for one more than `count`. */
static uint8_t next_capacity_log2(uint32_t count)
{
    uint8_t log2 = CAPACITY_LOG2_FIRST;

    while ((uint32_t)1 << log2 <= count) {
        log2++;
    }
    return log2;
}

/* Make room for one member more. */
static enum err grow_object(struct doc *doc, struct arena *arena)
{
    uint32_t capacity = capacity_of(doc);
    const uint32_t *order = order_of(doc);
    struct doc next = *doc;
    size_t size;

    if (doc->count < capacity) {
        return ERR_OK;
    }
    next.capacity_log2 = next_capacity_log2(doc->count);
    capacity = capacity_of(&next);
    size = capacity * (sizeof *doc->members + (capacity > DOC_SMALL_MAX ? sizeof *order : 0));
    next.members = arena_alloc(arena, size);
    if (next.members == NULL) {
        return arena_refusal(arena, size);
    }
    if (doc->count > 0) {
        memcpy(next.members, doc->members, doc->count * sizeof *doc->members);
    }
    if (order != NULL) {
        memcpy(order_of(&next), order, doc->count * sizeof *order);
    } else if (capacity > DOC_SMALL_MAX) {
        /* The object outgrows the small ones: bring in its members one by one. */
        uint32_t *next_order = order_of(&next);

        for (next.count = 0; next.count < doc->count; next.count++) {
            uint32_t rank = find_rank(&next, next_order, doc_key(&doc->members[next.count]));

            memmove(next_order + rank + 1, next_order + rank, (next.count - rank) * sizeof *order);
            next_order[rank] = next.count;
        }
    }
    *doc = next;
    return ERR_OK;
}

NEVER_INLINE enum err set_in_full_or_large(
    struct doc *doc, struct arena *arena, struct bytes key, struct doc value)
{
    struct doc_member *member = find_member(doc, key);
    uint32_t *order;
    enum err err;

    if (member != NULL) {
        member->value = value;
        return ERR_OK;
    }
    if (doc->count >= DOC_MEMBERS_MAX) {
        return ERR_TOO_BIG;
    }
    err = grow_object(doc, arena);
    if (err != ERR_OK) {
        return err;
    }
    order = order_of(doc);
    if (order != NULL) {
        uint32_t rank = find_rank(doc, order, key);

        memmove(order + rank + 1, order + rank, (doc->count - rank) * sizeof *order);
        order[rank] = doc->count;
    }
    doc->members[doc->count++] =
        (struct doc_member){.key = key.base, .key_size = (uint32_t)key.size, .value = value};
    return ERR_OK;
}

NEVER_INLINE enum err set_first(
    struct doc *doc, struct arena *arena, struct bytes key, struct doc value)
{
    struct doc_member *members = arena_alloc(arena, sizeof *members << CAPACITY_LOG2_FIRST);

    if (members == NULL) {
        return arena_refusal(arena, sizeof *members << CAPACITY_LOG2_FIRST);
    }
    members[0] =
        (struct doc_member){.key = key.base, .key_size = (uint32_t)key.size, .value = value};
    doc->members = members;
    doc->capacity_log2 = CAPACITY_LOG2_FIRST;
    doc->count = 1;
    return ERR_OK;
}

enum err doc_object_set(struct doc *doc, struct arena *arena, struct bytes key, struct doc value)
{
    struct doc_member *member;

    CHECK(doc->type == DOC_OBJECT);
    CHECK(key.size <= UINT32_MAX);
    if (doc->count >= capacity_of(doc) || capacity_of(doc) > DOC_SMALL_MAX) {
        return capacity_of(doc) == 0 ? set_first(doc, arena, key, value)
                                     : set_in_full_or_large(doc, arena, key, value);
    }
    member = find_member(doc, key);
    if (member == NULL) {
        member = &doc->members[doc->count++];
        member->key = key.base;
        member->key_size = (uint32_t)key.size;
        member->mark = 0;
    }
    member->value = value;
    return ERR_OK;
}

bool doc_object_remove(struct doc *doc, struct bytes key)
{
    struct doc_member *member;
    uint32_t *order;
    uint32_t place;

    CHECK(doc->type == DOC_OBJECT);
    member = find_member(doc, key);
    if (member == NULL) {
        return false;
    }
    place = (uint32_t)(member - doc->members);
    order = order_of(doc);
    if (order != NULL) {
        uint32_t kept = 0;

        for (uint32_t i = 0; i < doc->count; i++) {
            if (order[i] != place) {
                order[kept++] = order[i] - (order[i] > place);
            }
        }
    }
    memmove(member, member + 1, (doc->count - place - 1) * sizeof *member);
    doc->count--;
    /* A capacity that was exact no longer says where the order stands: begin anew. */
    if (doc->capacity_log2 == 0 && order != NULL) {
        uint32_t *moved = (uint32_t *)(void *)(doc->members + doc->count);

        if (doc->count > DOC_SMALL_MAX) {
            memmove(moved, order, doc->count * sizeof *order);
        }
    }
    return true;
}

enum err doc_array_append(struct doc *doc, struct arena *arena, struct doc value)
{
    CHECK(doc->type == DOC_ARRAY);
    if (doc->count == DOC_COUNT_MAX) {
        return ERR_TOO_BIG;
    }
    if (doc->count == capacity_of(doc)) {
        uint8_t log2 = next_capacity_log2(doc->count);
        size_t size = ((size_t)1 << log2) * sizeof *doc->elements;
        struct doc *elements = arena_alloc(arena, size);

        if (elements == NULL) {
            return arena_refusal(arena, size);
        }
        if (doc->count > 0) {
            memcpy(elements, doc->elements, doc->count * sizeof *elements);
        }
        doc->elements = elements;
        doc->capacity_log2 = log2;
    }
    doc->elements[doc->count++] = value;
    return ERR_OK;
}

static enum err copy_text(struct arena *arena, struct bytes text, const uint8_t **out_copy)
{
    const uint8_t *copy = arena_copy(arena, text);

    if (copy == NULL) {
        return arena_refusal(arena, text.size);
    }
    *out_copy = copy;
    return ERR_OK;
}

/* Hand one step of a walk to the builder. */
static enum err copy_step(
    struct doc_builder *builder, struct arena *arena, const struct doc_step *step)
{
    enum err err = ERR_OK;
    struct doc value;

    if (step->kind == DOC_STEP_END) {
        return doc_builder_end(builder);
    }
    if (step->member != NULL) {
        const uint8_t *key = NULL;

        err = copy_text(arena, doc_key(step->member), &key);
        if (err == ERR_OK) {
            err = doc_builder_key(builder, bytes_of(key, step->member->key_size), 0);
        }
    }
    if (err != ERR_OK) {
        return err;
    }
    if (step->kind == DOC_STEP_BEGIN) {
        return doc_builder_begin(builder, step->value->type);
    }
    value = *step->value;
    if (value.type == DOC_STRING || value.type == DOC_BINARY) {
        err = copy_text(arena, doc_bytes(step->value), &value.text);
    }
    return err != ERR_OK ? err : doc_builder_value(builder, value);
}

enum err doc_copy(const struct doc *doc, struct arena *arena, struct doc *out_copy)
{
    AUTO(doc_builder_deinit) struct doc_builder builder;
    struct doc_walk walk;

    doc_builder_init(&builder, arena);
    doc_walk_init(&walk, doc, DOC_WALK_AS_IS);
    for (;;) {
        struct doc_step step = doc_walk_next(&walk);
        enum err err;

        if (step.kind == DOC_STEP_DONE) {
            *out_copy = doc_builder_result(&builder);
            return ERR_OK;
        }
        if (step.kind == DOC_STEP_TOO_DEEP) {
            return ERR_TOO_DEEP;
        }
        err = copy_step(&builder, arena, &step);
        if (err != ERR_OK) {
            return err;
        }
    }
}

/* Of two places the one whose key comes first; of equal keys the earlier place. */
static bool is_before(const struct doc_member *members, uint32_t a, uint32_t b)
{
    int order = bytes_compare(doc_key(&members[a]), doc_key(&members[b]));

    return order != 0 ? order < 0 : a < b;
}

/* Let the place at `root` sink to where it belongs in a heap with the last key on top. */
static void sink(const struct doc_member *members, uint32_t *order, uint32_t root, uint32_t count)
{
    for (;;) {
        uint32_t child = 2 * root + 1;
        uint32_t place = order[root];

        if (child >= count) {
            return;
        }
        if (child + 1 < count && is_before(members, order[child], order[child + 1])) {
            child++;
        }
        if (!is_before(members, place, order[child])) {
            return;
        }
        order[root] = order[child];
        order[child] = place;
        root = child;
    }
}

/* Heapsort: no memory, and no input that makes it slow. */
void doc_members_sort(const struct doc_member *members, uint32_t count, uint32_t *out_order)
{
    bool is_sorted = true;

    for (uint32_t i = 0; i < count; i++) {
        out_order[i] = i;
        is_sorted = is_sorted && (i == 0 || is_before(members, i - 1, i));
    }
    if (is_sorted) {
        return;
    }
    for (uint32_t i = count / 2; i > 0; i--) {
        sink(members, out_order, i - 1, count);
    }
    for (uint32_t i = count - 1; i > 0; i--) {
        uint32_t last = out_order[0];

        out_order[0] = out_order[i];
        out_order[i] = last;
        sink(members, out_order, 0, i);
    }
}

/* The first four bytes as a number that sorts like the key. */
static uint32_t prefix_of(struct bytes key)
{
    uint32_t prefix = 0;

    if (key.size >= 4) {
        return __builtin_bswap32(bytes_get_u32(key.base));
    }
    for (size_t i = 0; i < key.size; i++) {
        prefix |= (uint32_t)key.base[i] << (24 - 8 * i);
    }
    return prefix;
}

const uint32_t *doc_canonical_order(const struct doc *object, uint32_t scratch[DOC_SMALL_MAX])
{
    uint32_t prefixes[DOC_SMALL_MAX], count = object->count;

    if (count > DOC_SMALL_MAX) {
        return order_of(object);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t prefix = prefixes[i] = prefix_of(doc_key(&object->members[i]));
        uint32_t *at = scratch + i;

        for (; at > scratch && prefixes[at[-1]] >= prefix; at--) {
            if (prefixes[at[-1]] == prefix && is_before(object->members, at[-1], i)) {
                break;
            }
            *at = at[-1];
        }
        *at = i;
    }
    return scratch;
}

/* The place of a key that occurred before; `count` where all differ. */
static uint32_t find_duplicate(
    const struct doc_member *members, const uint32_t *order, uint32_t count)
{
    uint64_t seen = 0; /* A bit for each hash of the keys so far. */

    if (order != NULL) {
        for (uint32_t i = 1; i < count; i++) {
            if (bytes_are_equal(doc_key(&members[order[i - 1]]), doc_key(&members[order[i]]))) {
                return order[i];
            }
        }
        return count;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct bytes key = doc_key(&members[i]);
        uint64_t bit = (uint64_t)1
                       << (key.size == 0 ? 0 : (key.size * 7 + key.base[key.size - 1]) % 64);

        for (uint32_t n = 0; (seen & bit) != 0 && n < i; n++) {
            if (short_text_is_equal(doc_key(&members[n]), key)) {
                return i;
            }
        }
        seen |= bit;
    }
    return count;
}

enum err doc_object_reserve(struct arena *arena, uint32_t count, struct doc *out_object)
{
    uint8_t log2 = next_capacity_log2(count > 0 ? count - 1 : 0);
    enum err err = doc_object_alloc(arena, count > 0 ? (uint32_t)1 << log2 : 0, out_object);

    if (err == ERR_OK && count > 0) {
        out_object->capacity_log2 = log2;
        out_object->count = 0;
    }
    return err;
}

enum err doc_object_alloc(struct arena *arena, uint32_t count, struct doc *out_object)
{
    struct doc object = {.type = DOC_OBJECT, .count = count};
    size_t size = count * (sizeof *object.members + (count > DOC_SMALL_MAX ? sizeof(uint32_t) : 0));

    if (count > DOC_MEMBERS_MAX) {
        return ERR_TOO_BIG;
    }
    if (count > 0) {
        object.members = arena_alloc(arena, size);
        if (object.members == NULL) {
            return arena_refusal(arena, size);
        }
    }
    *out_object = object;
    return ERR_OK;
}

enum err doc_object_finish(struct doc *object, uint32_t *out_duplicate)
{
    uint32_t *order = order_of(object);
    uint32_t duplicate;

    if (order != NULL) {
        doc_members_sort(object->members, object->count, order);
    }
    duplicate = find_duplicate(object->members, order, object->count);
    if (duplicate != object->count) {
        *out_duplicate = duplicate;
        return ERR_DUPLICATE;
    }
    return ERR_OK;
}

enum err doc_object_make(struct arena *arena, const struct doc_member *members, uint32_t count,
    struct doc *out_object, uint32_t *out_duplicate)
{
    struct doc object;
    enum err err = doc_object_alloc(arena, count, &object);

    if (err == ERR_OK && count > 0) {
        memcpy(object.members, members, count * sizeof *members);
        err = doc_object_finish(&object, out_duplicate);
    }
    if (err == ERR_OK) {
        *out_object = object;
    }
    return err;
}
