/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_builder.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/short_text.h"

enum { CAPACITY_FIRST = 64 };

void doc_builder_init(struct doc_builder *builder, struct arena *arena)
{
    builder->arena = arena;
    builder->items = NULL;
    builder->count = 0;
    builder->capacity = 0;
    builder->duplicate = 0;
    builder->duplicates = NULL;
    builder->replaces_objects = false;
    builder->depth = 0;
    builder->err = ERR_OK;
}

void doc_builder_deinit(struct doc_builder *builder)
{
    free(builder->items);
    builder->items = NULL;
}

static struct doc_builder_frame *top(struct doc_builder *builder)
{
    return builder->depth == 0 ? NULL : &builder->frames[builder->depth - 1];
}

NEVER_INLINE enum err grow(struct doc_builder *builder)
{
    uint32_t capacity = builder->capacity == 0 ? CAPACITY_FIRST : 2 * builder->capacity;
    struct doc_member *items;

    /* A first few are always allowed: the bound is there for the many. */
    if (capacity > CAPACITY_FIRST && capacity > builder->arena->size_max / sizeof *items) {
        return ERR_TOO_BIG;
    }
    if (capacity > 2 * DOC_COUNT_MAX) {
        return ERR_TOO_BIG;
    }
    items = realloc(builder->items, capacity * sizeof *items);
    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    builder->items = items;
    builder->capacity = capacity;
    return ERR_OK;
}

ALWAYS_INLINE enum err push(struct doc_builder *builder, struct doc_member item)
{
    CHECK(builder->err == ERR_OK);
    if (builder->count == builder->capacity) {
        builder->err = grow(builder);
        if (builder->err != ERR_OK) {
            return builder->err;
        }
    }
    builder->items[builder->count++] = item;
    return ERR_OK;
}

enum err doc_builder_value(struct doc_builder *builder, struct doc value)
{
    struct doc_builder_frame *frame = top(builder);

    if (frame == NULL) {
        CHECK(builder->count == 0);
    } else if (frame->type == DOC_OBJECT) {
        CHECK(frame->has_key);
        frame->has_key = false;
        builder->items[builder->count - 1].value = value;
        return ERR_OK;
    }
    return push(builder, (struct doc_member){.value = value});
}

enum err doc_builder_key(struct doc_builder *builder, struct bytes key, uint32_t mark)
{
    struct doc_builder_frame *frame = top(builder);
    enum err err;

    CHECK(key.size <= UINT32_MAX);
    CHECK(doc_builder_wants_key(builder));
    err = push(builder,
        (struct doc_member){.key = key.base, .key_size = (uint32_t)key.size, .mark = mark});
    frame->has_key = err == ERR_OK;
    return err;
}

enum err doc_builder_merge_key(struct doc_builder *builder, uint32_t mark)
{
    struct doc_builder_frame *frame = top(builder);
    enum err err = doc_builder_key(builder, bytes_of_string("<<"), mark);

    if (err != ERR_OK) {
        return err;
    }
    if (frame->merge != 0) {
        builder->duplicate = builder->count - 1;
        builder->err = ERR_DUPLICATE;
        return ERR_DUPLICATE;
    }
    frame->merge = builder->count - 1;
    return ERR_OK;
}

enum err doc_builder_begin(struct doc_builder *builder, enum doc_type type)
{
    enum err err;

    CHECK(type == DOC_ARRAY || type == DOC_OBJECT);
    if (builder->depth == DOC_DEPTH_MAX) {
        builder->err = ERR_TOO_DEEP;
        return ERR_TOO_DEEP;
    }
    err = doc_builder_value(builder, doc_null());
    if (err != ERR_OK) {
        return err;
    }
    builder->frames[builder->depth++] =
        (struct doc_builder_frame){.start = builder->count, .type = (uint8_t)type};
    return ERR_OK;
}

static enum err make_array(
    struct doc_builder *builder, const struct doc_builder_frame *frame, struct doc *out_array)
{
    uint32_t count = builder->count - frame->start;
    struct doc array = {.type = DOC_ARRAY, .count = count};

    if (count > DOC_COUNT_MAX) {
        return ERR_TOO_BIG;
    }
    if (count > 0) {
        array.elements = arena_alloc_array(builder->arena, count, sizeof *array.elements);
        if (array.elements == NULL) {
            return arena_refusal(builder->arena, count * sizeof *array.elements);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        array.elements[i] = builder->items[frame->start + i].value;
    }
    *out_array = array;
    return ERR_OK;
}

/* A mark that no decoder uses: the member loses against another one of its key. */
static const uint32_t mark_lost = UINT32_MAX;

static enum err push_members(struct doc_builder *builder, const struct doc *object)
{
    enum err err = object->type == DOC_OBJECT ? ERR_OK : ERR_INVALID;

    for (uint32_t i = 0; err == ERR_OK && i < object->count; i++) {
        err = push(builder, object->members[i]);
    }
    return err;
}

/* Mark the merged members, which begin at `merged`, whose keys stand further in front as well. */
static enum err mark_lost_members(struct doc_builder *builder, uint32_t start, uint32_t merged)
{
    struct doc_member *members = builder->items + start;
    uint32_t count = builder->count - start;
    uint32_t *order = arena_alloc_array(builder->arena, count, sizeof *order);
    uint32_t winner;

    if (order == NULL) {
        return arena_refusal(builder->arena, count * sizeof *order);
    }
    doc_members_sort(members, count, order);
    winner = count > 0 ? order[0] : 0;
    for (uint32_t i = 1; i < count; i++) {
        if (!bytes_are_equal(doc_key(&members[winner]), doc_key(&members[order[i]]))) {
            winner = order[i];
        } else if (order[i] >= merged - start) {
            members[order[i]].mark = mark_lost;
        }
    }
    return ERR_OK;
}

/* Put what the merge key of the open object brings in its place. */
static enum err merge(struct doc_builder *builder, const struct doc_builder_frame *frame)
{
    struct doc_member *item = &builder->items[frame->merge];
    struct doc value = item->value;
    uint32_t merged;
    uint32_t kept;
    enum err err = ERR_OK;

    memmove(item, item + 1, (builder->count - frame->merge - 1) * sizeof *item);
    merged = --builder->count;
    if (value.type == DOC_ARRAY) {
        for (uint32_t i = 0; err == ERR_OK && i < value.count; i++) {
            err = push_members(builder, &value.elements[i]);
        }
    } else {
        err = push_members(builder, &value);
    }
    if (err == ERR_OK) {
        err = mark_lost_members(builder, frame->start, merged);
    }
    if (err != ERR_OK) {
        return err;
    }
    kept = merged;
    for (uint32_t i = merged; i < builder->count; i++) {
        if (builder->items[i].mark != mark_lost) {
            builder->items[kept++] = builder->items[i];
        }
    }
    builder->count = kept;
    return ERR_OK;
}

void doc_builder_allow_duplicates(struct doc_builder *builder, struct doc *duplicates)
{
    builder->duplicates = duplicates;
}

/* Keep what is known of the second key, which builder->duplicate names. */
static enum err note_duplicate(struct doc_builder *builder)
{
    const struct doc_member *item = &builder->items[builder->duplicate];
    struct arena *arena = builder->arena;
    struct doc note = doc_object();
    char path[1024];
    uint8_t *copy;
    enum err err;

    doc_builder_path(builder, path, sizeof path);
    copy = arena_copy(arena, bytes_of_string(path));
    if (copy == NULL) {
        return arena_refusal(arena, strlen(path));
    }
    err = doc_object_set(
        &note, arena, bytes_of_string("path"), doc_string(bytes_of(copy, strlen(path))));
    if (err == ERR_OK) {
        err = doc_object_set(&note, arena, bytes_of_string("key"), doc_string(doc_key(item)));
    }
    if (err == ERR_OK) {
        err = doc_object_set(&note, arena, bytes_of_string("mark"), doc_int(item->mark));
    }
    return err == ERR_OK ? doc_array_append(builder->duplicates, arena, note) : err;
}

/* Join the second value of a key with the first; the item of the second goes. */
static enum err join_duplicate(struct doc_builder *builder, const struct doc_builder_frame *frame)
{
    struct doc_member *second = &builder->items[builder->duplicate];
    struct doc_member *first = &builder->items[frame->start];
    enum err err = builder->duplicates->count < DOC_BUILDER_DUPLICATES_MAX ? note_duplicate(builder)
                                                                           : ERR_DUPLICATE;

    while (!bytes_are_equal(doc_key(first), doc_key(second))) {
        first++;
    }
    CHECK(first < second);
    if (err == ERR_OK && !builder->replaces_objects && first->value.type == DOC_OBJECT &&
        second->value.type == DOC_OBJECT) {
        struct doc joined = doc_object();
        for (uint32_t i = 0; err == ERR_OK && i < first->value.count; i++) {
            err = doc_object_set(&joined, builder->arena, doc_key(&first->value.members[i]),
                first->value.members[i].value);
        }
        for (uint32_t i = 0; err == ERR_OK && i < second->value.count; i++) {
            err = doc_object_set(&joined, builder->arena, doc_key(&second->value.members[i]),
                second->value.members[i].value);
        }
        first->value = joined;
    } else {
        first->value = second->value;
    }
    memmove(second, second + 1, (builder->count - builder->duplicate - 1) * sizeof *second);
    builder->count--;
    return err;
}

/* Make the object of the open frame. */
static enum err make_object(
    struct doc_builder *builder, const struct doc_builder_frame *frame, struct doc *out_object)
{
    uint32_t duplicate = 0;
    enum err err = doc_object_make(builder->arena, builder->items + frame->start,
        builder->count - frame->start, out_object, &duplicate);

    while (err == ERR_DUPLICATE) {
        builder->err = err;
        builder->duplicate = frame->start + duplicate;
        if (builder->duplicates == NULL) {
            return err;
        }
        err = join_duplicate(builder, frame);
        if (err != ERR_OK) {
            return err;
        }
        err = doc_object_make(builder->arena, builder->items + frame->start,
            builder->count - frame->start, out_object, &duplicate);
    }
    return err;
}

enum err doc_builder_end(struct doc_builder *builder)
{
    struct doc_builder_frame *frame = top(builder);
    struct doc container;

    CHECK(frame != NULL);
    CHECK(!frame->has_key);
    if (frame->merge != 0) {
        builder->err = merge(builder, frame);
        if (builder->err != ERR_OK) {
            return builder->err;
        }
    }
    if (frame->type == DOC_ARRAY) {
        builder->err = make_array(builder, frame, &container);
    } else {
        builder->err = make_object(builder, frame, &container);
    }
    if (builder->err != ERR_OK) {
        return builder->err;
    }
    builder->count = frame->start;
    builder->items[builder->count - 1].value = container;
    builder->depth--;
    return ERR_OK;
}

bool doc_builder_wants_key(const struct doc_builder *builder)
{
    return doc_builder_is_in_object(builder) && !builder->frames[builder->depth - 1].has_key;
}

bool doc_builder_is_in_object(const struct doc_builder *builder)
{
    return builder->depth > 0 && builder->frames[builder->depth - 1].type == DOC_OBJECT;
}

bool doc_builder_is_done(const struct doc_builder *builder)
{
    return builder->err == ERR_OK && builder->depth == 0 && builder->count == 1;
}

struct doc doc_builder_last(const struct doc_builder *builder)
{
    CHECK(builder->count > 0);
    return builder->items[builder->count - 1].value;
}

struct doc doc_builder_result(const struct doc_builder *builder)
{
    CHECK(doc_builder_is_done(builder));
    return builder->items[0].value;
}

uint32_t doc_builder_duplicate_mark(const struct doc_builder *builder)
{
    CHECK(builder->err == ERR_DUPLICATE);
    return builder->items[builder->duplicate].mark;
}

/* Append the step that leads to item `place` in `frame`; returns the new end. */
static size_t append_step(const struct doc_builder *builder, const struct doc_builder_frame *frame,
    uint32_t place, char *out_path, size_t at, size_t size)
{
    const struct doc_member *item = &builder->items[place];
    int written;

    if (frame->type == DOC_ARRAY) {
        written = snprintf(out_path + at, size - at, "[%u]", place - frame->start);
        at += (size_t)written;
        return at < size ? at : size - 1;
    }
    if (at > 0 && at + 1 < size) {
        out_path[at++] = '.';
    }
    for (uint32_t i = 0; i < item->key_size && at + 1 < size; i++) {
        uint8_t byte = item->key[i];

        out_path[at++] = byte < 0x20 || byte >= 0x7f ? '?' : (char)byte;
    }
    out_path[at] = '\0';
    return at;
}

void doc_builder_path(const struct doc_builder *builder, char *out_path, size_t size)
{
    size_t at = 0;

    CHECK(size > 0);
    out_path[0] = '\0';
    for (int i = 0; i < builder->depth; i++) {
        const struct doc_builder_frame *frame = &builder->frames[i];

        if (i + 1 < builder->depth) {
            at = append_step(builder, frame, frame[1].start - 1, out_path, at, size);
        } else if (builder->err == ERR_DUPLICATE) {
            at = append_step(builder, frame, builder->duplicate, out_path, at, size);
        } else if (frame->has_key) {
            at = append_step(builder, frame, builder->count - 1, out_path, at, size);
        } else if (frame->type == DOC_ARRAY) {
            at = append_step(builder, frame, builder->count, out_path, at, size);
        }
    }
}
