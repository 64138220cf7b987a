/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/pack_fast.h"
#include "state/delta.h"
#include "state/level.h"
#include "state/sequence/list_order.h"
#include "state/sequence/sequence_match.h"
#include "state/sequence/text_edit.h"

/* Differences further down are written as whole values: nothing of ours nests so deep that it would
 * matter, and the recursion below is bounded by it. */
enum { LEVELS = 8, FEW = 8 };

_Static_assert(LEVELS < DELTA_DEPTH_MAX, "what is made can be applied");

/* A member of a map or an item of an array, packed. */
struct piece {
    struct bytes key; /* Of a member. */
    struct bytes value;
    bool is_kept; /* `after` has it, too. */
};

struct pieces {
    struct piece *items;
    uint32_t count;
    uint32_t next;         /* Behind the one that was found last: most stand in the same order. */
    struct piece **sorted; /* By key; NULL: nobody needed that yet. */
};

/* One member or item that changes. */
struct edit {
    bool is_member;
    struct bytes key; /* Of a member. */
    uint32_t index;   /* Of an item. */
    enum edit_code code;
    struct bytes
        packed; /* The value that is set; or all of the edit, where it goes further down. */
};

struct edits {
    struct edit *items;
    uint32_t count;
};

/* What follows the edits of an array's items. */
struct additions {
    struct pieces more;
    uint32_t *order; /* Of all resulting items; NULL if it stays. */
    uint32_t order_count;
};

struct making {
    struct bytes unchecked; /* The old version, until it has been searched for redactions. */
    bool sets_strings;
    unsigned level;
    struct arena *arena;
    struct buffer scratch; /* For pack_parts(). */
    enum err err;          /* The first. */
};

static bool make_edit(struct making *making, struct bytes before, struct bytes after,
    unsigned levels, struct edit *out_edit);

static void *take(struct making *making, size_t count, size_t size)
{
    void *taken = arena_alloc_array(making->arena, count, size);

    if (taken == NULL && making->err == ERR_OK) {
        making->err = arena_refusal(making->arena, count * size);
    }
    return taken;
}

static enum pack_type type_of(struct bytes packed)
{
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    return pack_reader_next(&reader);
}

/* -- What a value consists of ------------------------------------------------------------------ */

/* Read the next value. It is not parsed if it has the bytes of `likely`, because no value is a
 * prefix of another. */
static struct bytes read_value(struct pack_reader *reader, const struct piece *likely)
{
    struct bytes next =
        bytes_of(reader->base + reader->at, likely == NULL ? 0 : likely->value.size);

    if (likely == NULL || next.size > reader->size - reader->at ||
        !bytes_are_equal(next, likely->value)) {
        return pack_read_any_depth(reader);
    }
    reader->at += next.size;
    return next;
}

/* The piece of `other` at the same index or, in a small map, with the same key. May be NULL. */
static const struct piece *counterpart(const struct pieces *other, uint32_t index, struct bytes key)
{
    for (uint32_t i = 0; other != NULL && key.size > 0 && other->count <= FEW && i < other->count;
         i++) {
        if (bytes_are_equal(other->items[i].key, key)) {
            return &other->items[i];
        }
    }
    return other != NULL && index < other->count ? &other->items[index] : NULL;
}

/* `other` holds the pieces of the old version, or is NULL. `packed` is known to be one whole value,
 * so its last piece extends to its end. */
static struct pieces split(struct making *making, struct bytes packed, const struct pieces *other)
{
    bool is_map = type_of(packed) == PACK_MAP;
    struct pieces pieces = {0};
    struct pack_reader reader;
    uint32_t count;

    pack_reader_init(&reader, packed);
    count = is_map ? pack_read_map(&reader, UINT32_MAX) : pack_read_array(&reader, UINT32_MAX);
    pieces.items = take(making, (size_t)count + 1, sizeof *pieces.items);
    for (uint32_t i = 0; i < count && making->err == ERR_OK; i++) {
        struct piece *piece = &pieces.items[i];

        *piece = (struct piece){0};
        if (is_map) {
            piece->key = pack_read_str(&reader, SIZE_MAX);
        }
        if (i + 1 == count) {
            piece->value = bytes_of(packed.base + reader.at, packed.size - reader.at);
            reader.at = packed.size;
        } else {
            piece->value = read_value(&reader, counterpart(other, i, piece->key));
        }
        making->err = reader.err;
    }
    making->err = making->err != ERR_OK ? making->err : pack_reader_end(&reader);
    pieces.count = making->err == ERR_OK ? count : 0;
    return pieces;
}

static int compare_pieces(const void *a, const void *b)
{
    return bytes_compare((*(struct piece *const *)a)->key, (*(struct piece *const *)b)->key);
}

static int compare_to_piece(const void *key, const void *piece)
{
    return bytes_compare(*(const struct bytes *)key, (*(struct piece *const *)piece)->key);
}

/* Among many. */
static struct piece *search(struct making *making, struct pieces *pieces, struct bytes key)
{
    struct piece **found;

    if (pieces->sorted == NULL) {
        pieces->sorted = take(making, pieces->count, sizeof(struct piece *));
        if (pieces->sorted == NULL) {
            return NULL;
        }
        for (uint32_t i = 0; i < pieces->count; i++) {
            pieces->sorted[i] = &pieces->items[i];
        }
        qsort(pieces->sorted, pieces->count, sizeof(struct piece *), compare_pieces);
    }
    found = bsearch(&key, pieces->sorted, pieces->count, sizeof(struct piece *), compare_to_piece);
    return found == NULL ? NULL : *found;
}

/* The member `key`; NULL where there is none. */
static struct piece *find(struct making *making, struct pieces *pieces, struct bytes key)
{
    struct piece *found = NULL;

    if (pieces->next < pieces->count && bytes_are_equal(pieces->items[pieces->next].key, key)) {
        found = &pieces->items[pieces->next];
    } else if (pieces->count > FEW) {
        found = search(making, pieces, key);
    } else {
        for (uint32_t i = 0; i < pieces->count && found == NULL; i++) {
            found = bytes_are_equal(pieces->items[i].key, key) ? &pieces->items[i] : NULL;
        }
    }
    if (found != NULL) {
        pieces->next = (uint32_t)(found - pieces->items) + 1;
    }
    return found;
}

/* -- Edits ------------------------------------------------------------------------------------- */

static int compare_edits(const void *a, const void *b)
{
    return bytes_compare(((const struct edit *)a)->key, ((const struct edit *)b)->key);
}

/* For a few edits, insertion sort is faster than qsort(). */
static void sort_edits(struct edits *edits)
{
    if (edits->count > FEW) {
        qsort(edits->items, edits->count, sizeof edits->items[0], compare_edits);
        return;
    }
    for (uint32_t i = 1; i < edits->count; i++) {
        struct edit edit = edits->items[i], *at = &edits->items[i];

        for (; at > edits->items && compare_edits(at - 1, &edit) > 0; at--) {
            *at = at[-1];
        }
        *at = edit;
    }
}

/* The edits of two maps, sorted by key. */
static struct edits compare_maps(
    struct making *making, struct pieces from, struct pieces to, unsigned levels)
{
    struct edits edits = {
        .items = take(making, (size_t)from.count + to.count + 1, sizeof(struct edit))};

    for (uint32_t i = 0; i < to.count && making->err == ERR_OK; i++) {
        struct piece *old = find(making, &from, to.items[i].key);
        struct edit edit = {.code = EDIT_SET, .packed = to.items[i].value};

        if (old != NULL) {
            old->is_kept = true;
        }
        if (old == NULL || make_edit(making, old->value, to.items[i].value, levels, &edit)) {
            edit.is_member = true;
            edit.key = to.items[i].key;
            edits.items[edits.count++] = edit;
        }
    }
    for (uint32_t i = 0; i < from.count && making->err == ERR_OK; i++) {
        if (!from.items[i].is_kept) {
            edits.items[edits.count++] =
                (struct edit){.is_member = true, .key = from.items[i].key, .code = EDIT_REMOVE};
        }
    }
    if (making->err == ERR_OK) {
        sort_edits(&edits);
    }
    return edits;
}

/* The edits of two arrays, and the items that `to` has more. */
static struct edits compare_arrays(struct making *making, struct pieces from, struct pieces to,
    unsigned levels, struct pieces *out_more)
{
    struct edits edits = {.items = take(making, (size_t)from.count + 1, sizeof(struct edit))};

    for (uint32_t i = 0; i < from.count && making->err == ERR_OK; i++) {
        struct edit edit = {.code = EDIT_REMOVE};

        if (i >= to.count ||
            make_edit(making, from.items[i].value, to.items[i].value, levels, &edit)) {
            edit.index = i;
            edits.items[edits.count++] = edit;
        }
    }
    if (to.count > from.count) {
        *out_more = (struct pieces){.items = to.items + from.count, .count = to.count - from.count};
    }
    return edits;
}

static struct sequence sequence_of(struct making *making, struct pieces pieces)
{
    struct sequence_item *items = take(making, (size_t)pieces.count + 1, sizeof *items);

    for (uint32_t i = 0; items != NULL && i < pieces.count; i++) {
        items[i].bytes = pieces.items[i].value;
    }
    return (struct sequence){.items = items, .count = pieces.count};
}

/* Move the new items of `to` to its front, and find the order. */
static struct additions collect_additions(
    struct making *making, struct sequence before, struct sequence after, struct pieces to)
{
    struct additions additions = {.more.items = to.items,
        .order = take(making, (size_t)to.count + 1, sizeof *additions.order),
        .order_count = to.count};
    uint32_t kept = 0;

    if (making->err != ERR_OK) {
        return (struct additions){0};
    }
    for (uint32_t i = 0; i < before.count; i++) {
        if (before.items[i].match != SEQUENCE_UNMATCHED) {
            additions.order[before.items[i].match] = kept++;
        }
    }
    for (uint32_t i = 0; i < after.count; i++) {
        if (after.items[i].match == SEQUENCE_UNMATCHED) {
            additions.order[i] = kept + additions.more.count;
            to.items[additions.more.count++] = to.items[i];
        }
    }
    additions.order = list_order_is_unchanged(additions.order, to.count) ? NULL : additions.order;
    return additions;
}

/* The edits of two arrays whose items may have moved. */
static struct edits compare_sequences(struct making *making, struct pieces from, struct pieces to,
    unsigned levels, struct additions *out_additions)
{
    struct edits edits = {.items = take(making, (size_t)from.count + 1, sizeof(struct edit))};
    const struct sequence before = sequence_of(making, from), after = sequence_of(making, to);

    if (making->err == ERR_OK) {
        making->err = sequence_match(before, after, making->arena);
    }
    if (making->err != ERR_OK) {
        return edits;
    }
    sequence_match_replaced(before, after);
    for (uint32_t i = 0; i < from.count; i++) {
        const uint32_t match = before.items[i].match;
        struct edit edit = {.code = EDIT_REMOVE};

        if (match == SEQUENCE_UNMATCHED ||
            make_edit(making, from.items[i].value, to.items[match].value, levels, &edit)) {
            edit.index = i;
            edits.items[edits.count++] = edit;
        }
    }
    *out_additions = collect_additions(making, before, after, to);
    return edits;
}

static void write_edit(struct pack_writer *writer, const struct edit *edit)
{
    if (edit->is_member) {
        pack_write_str(writer, edit->key);
    } else {
        pack_write_uint(writer, edit->index);
    }
    if (edit->code == EDIT_REMOVE || edit->code == EDIT_SET) {
        pack_write_array(writer, edit->code == EDIT_REMOVE ? 1 : 2);
        pack_write_uint(writer, edit->code);
    }
    pack_write_raw(writer, edit->packed);
}

static void write_edits(struct pack_writer *writer, const struct edits *edits)
{
    pack_write_map(writer, edits->count);
    for (uint32_t i = 0; i < edits->count; i++) {
        write_edit(writer, &edits->items[i]);
    }
}

/* Copy what `writer` has written to the arena. */
static struct bytes keep_scratch(struct making *making, const struct pack_writer *writer)
{
    const size_t size = making->scratch.size;
    const uint8_t *copy = NULL;

    making->err = pack_writer_result(writer);
    if (making->err == ERR_OK) {
        copy = arena_copy(making->arena, buffer_bytes(&making->scratch));
        making->err = copy == NULL ? arena_refusal(making->arena, size) : ERR_OK;
    }
    return bytes_of(copy, copy == NULL ? 0 : size);
}

/* The edit that goes further down, packed, in the arena. */
static struct bytes pack_parts(struct making *making, enum edit_code code,
    const struct edits *edits, const struct additions *additions)
{
    const struct pieces *more = &additions->more;
    const uint32_t count = additions->order != NULL ? 4 : more->count > 0 ? 3 : 2;
    struct pack_writer writer;

    buffer_clear(&making->scratch);
    pack_writer_init(&writer, &making->scratch);
    pack_write_array(&writer, count);
    pack_write_uint(&writer, code);
    write_edits(&writer, edits);
    if (count > 2) {
        pack_write_array(&writer, more->count);
    }
    for (uint32_t i = 0; i < more->count; i++) {
        pack_write_raw(&writer, more->items[i].value);
    }
    if (additions->order != NULL) {
        list_order_write(additions->order, additions->order_count, &writer);
    }
    return keep_scratch(making, &writer);
}

static struct bytes text_of(struct bytes packed)
{
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    return pack_read_str(&reader, packed.size);
}

/* Replace `edit`, which sets a string, by one that edits it, if that saves at least half. */
static void try_text_edit(struct making *making, struct bytes before, struct edit *edit)
{
    const struct bytes from = text_of(before), to = text_of(edit->packed);
    struct pack_writer writer;

    making->sets_strings |= text_edit_is_redacted(making->unchecked);
    making->unchecked.size = 0;
    if (from.size == 0 || to.size == 0 || making->sets_strings) {
        return;
    }
    buffer_clear(&making->scratch);
    pack_writer_init(&writer, &making->scratch);
    pack_write_array(&writer, 2);
    pack_write_uint(&writer, EDIT_TEXT);
    making->err = text_edit_make(from, to, making->arena, &writer);
    if (making->err == ERR_OK && making->scratch.size < to.size / 2) {
        *edit = (struct edit){.code = EDIT_TEXT, .packed = keep_scratch(making, &writer)};
    }
}

/* Whether they say the same, further down than edits go. */
static bool is_alike(struct making *making, struct bytes before, struct bytes after)
{
    struct doc one, other;

    making->err = doc_msgpack_decode(before, making->arena, &one, NULL);
    if (making->err == ERR_OK) {
        making->err = doc_msgpack_decode(after, making->arena, &other, NULL);
    }
    return making->err == ERR_OK && doc_is_equal(&one, &other);
}

/* What makes `after` of `before`, whichever way is shorter; false where they are the same. */
static bool make_edit(struct making *making, struct bytes before, struct bytes after,
    unsigned levels, struct edit *out_edit)
{
    const bool is_sequence =
        making->level >= LEVEL_SEQUENCES && before.size >= DELTA_SEQUENCE_SIZE_MIN;
    enum pack_type type;
    struct pieces from, to;
    struct additions additions = {0};
    struct edits edits;
    struct bytes parts;

    if (making->err != ERR_OK || bytes_are_equal(before, after)) {
        return false;
    }
    *out_edit = (struct edit){.code = EDIT_SET, .packed = after};
    type = type_of(after);
    if (is_sequence && type == PACK_STR) {
        try_text_edit(making, before, out_edit);
    }
    if (type_of(before) != type || (type != PACK_MAP && type != PACK_ARRAY)) {
        return true;
    }
    if (levels == 0) {
        return !is_alike(making, before, after);
    }
    from = split(making, before, NULL);
    to = split(making, after, &from);
    edits = type == PACK_MAP ? compare_maps(making, from, to, levels - 1)
            : is_sequence    ? compare_sequences(making, from, to, levels - 1, &additions)
                             : compare_arrays(making, from, to, levels - 1, &additions.more);
    if (making->err != ERR_OK ||
        (edits.count == 0 && additions.more.count == 0 && additions.order == NULL)) {
        return false;
    }
    parts = pack_parts(making, type == PACK_MAP ? EDIT_MAP : EDIT_ARRAY, &edits, &additions);
    if (parts.size < 2 + after.size) { /* What stands before a value that is set. */
        out_edit->code = type == PACK_MAP ? EDIT_MAP : EDIT_ARRAY;
        out_edit->packed = parts;
    }
    return true;
}

/* Append the delta, and return the members of `after`. */
static struct pieces make(
    struct making *making, struct bytes before, struct bytes after, struct buffer *out_delta)
{
    struct pack_writer writer;
    struct pieces from, to;
    struct edits edits;

    if (type_of(before) != PACK_MAP || type_of(after) != PACK_MAP) {
        making->err = ERR_MALFORMED;
        return (struct pieces){0};
    }
    from = split(making, before, NULL);
    to = split(making, after, &from);
    edits = compare_maps(making, from, to, LEVELS);
    if (making->err == ERR_OK) {
        pack_writer_init(&writer, out_delta);
        write_edits(&writer, &edits);
        making->err = pack_writer_result(&writer);
    }
    return to;
}

static enum err check_body(struct bytes body)
{
    struct pack_reader reader;

    pack_reader_init(&reader, body);
    pack_read_skip(&reader);
    return pack_reader_end(&reader);
}

enum err delta_make(struct bytes before, struct bytes after, unsigned level, struct arena *arena,
    struct buffer *out_delta)
{
    struct making making = {
        .unchecked = before, .level = level, .arena = arena, .scratch.size_max = DOC_SIZE_MAX};

    making.err = check_body(before);
    making.err = making.err != ERR_OK ? making.err : check_body(after);
    if (making.err == ERR_OK) {
        (void)make(&making, before, after, out_delta);
    }
    buffer_deinit(&making.scratch);
    return making.err;
}

enum err delta_make_checked(struct bytes before, struct bytes after, struct delta_format format,
    struct arena *arena, struct buffer *out_delta, bool *out_is_usable)
{
    AUTO(buffer_deinit) struct buffer applied = {.size_max = out_delta->size_max};
    struct making making = {.unchecked = before,
        .sets_strings = !format.edits_text,
        .level = format.level,
        .arena = arena,
        .scratch.size_max = DOC_SIZE_MAX};
    struct pieces wanted = make(&making, before, after, out_delta);
    enum err err = making.err;

    *out_is_usable = err == ERR_OK && out_delta->size < after.size / 2 &&
                     delta_apply(before, buffer_bytes(out_delta), &applied) == ERR_OK;
    if (*out_is_usable && !bytes_are_equal(buffer_bytes(&applied), after)) {
        /* If only the order of members differs, nothing is left to edit. */
        struct edits left =
            compare_maps(&making, split(&making, buffer_bytes(&applied), &wanted), wanted, LEVELS);

        *out_is_usable = making.err == ERR_OK && left.count == 0;
    }
    buffer_deinit(&making.scratch);
    return err;
}
