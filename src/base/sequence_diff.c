/* SPDX-License-Identifier: Apache-2.0 */
#include "base/sequence_diff.h"

#include "base/auto.h"
#include "base/check.h"
#include "base/siphash.h"

enum {
    PROBES_MAX = 64, /* After so many hash collisions, an item counts as unique. */
    /* The number of differences that one search spans: with steps left, and without. */
    DISTANCE_MAX = 3000,
    DISTANCE_MIN = 8,
    STEPS_PER_ITEM = 1024,
    STEPS_MAX = 6 << 20,
    UNREACHED = -1
};

/* The items of one sequence that also occur in the other. */
struct side {
    uint32_t *numbers; /* Equal for equal items. */
    uint32_t *indexes; /* In the sequence. */
    int32_t count;
    int32_t done; /* The items before this one are aligned. */
};

struct search {
    struct arena scratch;
    struct side old, new;
    int32_t *matches; /* For each item of `old`, its position in `new`, or UNREACHED. */
    /* rows[d][i]: how far into `old` a path with d differences gets, of which i are removals. */
    int32_t **rows;
    int32_t rows_count;
    int64_t steps_left;
};

static void search_deinit(struct search *search)
{
    arena_deinit(&search->scratch);
}

/* -- Numbering the items ----------------------------------------------------------------------- */

struct table {
    const struct bytes **slots;
    uint8_t *tags;  /* For each slot, further bits of the hash, which save most comparisons. */
    uint8_t *sides; /* For each slot, a bit for each side that has the item. One more stays 0. */
    uint32_t size;  /* A power of two. */
};

static uint32_t number_of(struct table *table, const struct bytes *item, uint8_t side)
{
    static const uint8_t key[SIPHASH_KEY_SIZE];
    const uint64_t hash = siphash(key, *item);
    const uint8_t tag = (uint8_t)(hash >> 32);
    uint32_t slot = (uint32_t)hash;

    for (uint32_t probe = 0; probe < PROBES_MAX; probe++) {
        slot = (slot + probe) & (table->size - 1);
        if (table->sides[slot] == 0 ||
            (table->tags[slot] == tag && bytes_are_equal(*table->slots[slot], *item))) {
            table->tags[slot] = tag;
            table->slots[slot] = item;
            table->sides[slot] |= side;
            return slot;
        }
    }
    return table->size;
}

static bool number_items(
    struct search *search, struct sequence from, struct sequence to, struct sequence_edit range)
{
    struct side *sides[] = {&search->old, &search->new};
    const struct bytes *items[] = {from.items, to.items};
    const uint32_t starts[] = {range.from, range.to}, counts[] = {range.removed, range.added};
    struct table table = {.size = 4};

    while (table.size / 4 * 3 < range.removed + range.added) {
        table.size *= 2;
    }
    table.slots = arena_alloc_array(&search->scratch, table.size, sizeof(struct bytes *));
    table.sides = arena_alloc(&search->scratch, (size_t)table.size + 1);
    table.tags = arena_alloc(&search->scratch, table.size);
    if (table.slots == NULL || table.tags == NULL || table.sides == NULL) {
        return false;
    }
    memset(table.sides, 0, (size_t)table.size + 1);
    for (unsigned s = 0; s < 2; s++) {
        sides[s]->numbers = arena_alloc_array(&search->scratch, counts[s], sizeof(uint32_t));
        sides[s]->indexes = arena_alloc_array(&search->scratch, counts[s], sizeof(uint32_t));
        if (sides[s]->numbers == NULL || sides[s]->indexes == NULL) {
            return false;
        }
        for (uint32_t i = 0; i < counts[s]; i++) {
            sides[s]->numbers[i] = number_of(&table, &items[s][starts[s] + i], (uint8_t)(1 << s));
        }
    }
    for (unsigned s = 0; s < 2; s++) {
        struct side *side = sides[s];

        for (uint32_t i = 0; i < counts[s]; i++) {
            if (table.sides[side->numbers[i]] == (1 | 2)) {
                side->numbers[side->count] = side->numbers[i];
                side->indexes[side->count++] = starts[s] + i;
            }
        }
    }
    return true;
}

/* -- The search -------------------------------------------------------------------------------- */

/* The position in `new` of the path rows[d][i], when it is at `x` in `old`. */
static int32_t new_position(const struct search *search, int32_t d, int32_t i, int32_t x)
{
    return search->new.done + (x - search->old.done) + d - 2 * i;
}

/* Where the path rows[d][i] is after its last difference, and whether that is a removal. */
static int32_t last_difference(const struct search *search, int32_t d, int32_t i, bool *out_removes)
{
    int32_t removal = i > 0 ? search->rows[d - 1][i - 1] : UNREACHED;
    int32_t addition = i < d ? search->rows[d - 1][i] : UNREACHED;

    removal = removal == UNREACHED || removal == search->old.count ? UNREACHED : removal + 1;
    addition = new_position(search, d, i, addition) > search->new.count ? UNREACHED : addition;
    *out_removes = removal > addition;
    if (d == 0) {
        return search->old.done;
    }
    return *out_removes ? removal : addition;
}

/* Fill rows[d], and return the index of the path that gets furthest. */
static int32_t extend_paths(struct search *search, int32_t d)
{
    const struct side *old = &search->old, *new = &search->new;
    int32_t best = 0, furthest = UNREACHED;

    for (int32_t i = 0; i <= d; i++) {
        bool removes;
        int32_t start = last_difference(search, d, i, &removes);
        int32_t x = start, y = new_position(search, d, i, x);

        while (x != UNREACHED && x < old->count && y < new->count &&
               old->numbers[x] == new->numbers[y]) {
            x++;
            y++;
        }
        search->rows[d][i] = x;
        search->steps_left -= 1 + x - start;
        if (x != UNREACHED && x + y > furthest) {
            furthest = x + y;
            best = i;
        }
    }
    CHECK(furthest != UNREACHED);
    return best;
}

static void record_matches(struct search *search, int32_t d, int32_t i)
{
    for (; d >= 0; d--) {
        bool removes;

        for (int32_t x = last_difference(search, d, i, &removes); x < search->rows[d][i]; x++) {
            search->matches[x] = new_position(search, d, i, x);
        }
        i -= removes;
    }
}

/* Align the rest of both sides, or as much as the limits of one search allow. */
static bool align_next(struct search *search)
{
    for (int32_t d = 0;; d++) {
        int32_t best, x, y;

        if (d == search->rows_count) {
            search->rows[search->rows_count++] =
                arena_alloc_array(&search->scratch, (size_t)d + 1, sizeof(int32_t));
        }
        if (search->rows[d] == NULL) {
            return false;
        }
        best = extend_paths(search, d);
        x = search->rows[d][best];
        y = new_position(search, d, best, x);
        if ((x == search->old.count && y == search->new.count) ||
            d >= (search->steps_left > 0 ? DISTANCE_MAX : DISTANCE_MIN)) {
            record_matches(search, d, best);
            search->old.done = x;
            search->new.done = y;
            return true;
        }
    }
}

static bool align(struct search *search)
{
    int64_t count = (int64_t)search->old.count + search->new.count;

    search->steps_left = count * STEPS_PER_ITEM < STEPS_MAX ? count * STEPS_PER_ITEM : STEPS_MAX;
    search->rows = arena_alloc_array(&search->scratch,
        (size_t)(count < DISTANCE_MAX ? count : DISTANCE_MAX) + 1, sizeof(int32_t *));
    search->matches =
        arena_alloc_array(&search->scratch, (size_t)search->old.count, sizeof(int32_t));
    if (search->rows == NULL || search->matches == NULL) {
        return false;
    }
    for (int32_t x = 0; x < search->old.count; x++) {
        search->matches[x] = UNREACHED;
    }
    while (search->old.done < search->old.count && search->new.done < search->new.count) {
        if (!align_next(search)) {
            return false;
        }
    }
    return true;
}

/* -- Edits ------------------------------------------------------------------------------------- */

static bool add_edit(struct sequence_diff *diff, struct arena *arena, struct sequence_edit edit)
{
    if (edit.removed == 0 && edit.added == 0) {
        return true;
    }
    if (diff->count == diff->capacity) {
        uint32_t capacity = 2 * diff->capacity + 4;
        struct sequence_edit *edits = arena_alloc_array(arena, capacity, sizeof *edits);

        if (edits == NULL) {
            return false;
        }
        if (diff->count > 0) {
            memcpy(edits, diff->edits, diff->count * sizeof *edits);
        }
        diff->edits = edits;
        diff->capacity = capacity;
    }
    diff->edits[diff->count++] = edit;
    diff->removed += edit.removed;
    diff->added += edit.added;
    return true;
}

/* Drop `removed` old and `added` new items from the start of `range`. */
static void advance(struct sequence_edit *range, uint32_t removed, uint32_t added)
{
    range->from += removed;
    range->removed -= removed;
    range->to += added;
    range->added -= added;
}

static void trim_common_ends(struct sequence from, struct sequence to, struct sequence_edit *range)
{
    while (range->removed > 0 && range->added > 0 &&
           bytes_are_equal(from.items[range->from], to.items[range->to])) {
        advance(range, 1, 1);
    }
    while (range->removed > 0 && range->added > 0 &&
           bytes_are_equal(from.items[range->from + range->removed - 1],
               to.items[range->to + range->added - 1])) {
        range->removed--;
        range->added--;
    }
}

enum err sequence_diff_find(
    struct sequence from, struct sequence to, struct arena *arena, struct sequence_diff *out_diff)
{
    *out_diff = (struct sequence_diff){0};
    return sequence_diff_add(from, to,
        (struct sequence_edit){.removed = from.count, .added = to.count}, arena, out_diff);
}

enum err sequence_diff_add(struct sequence from, struct sequence to, struct sequence_edit range,
    struct arena *arena, struct sequence_diff *diff)
{
    AUTO(search_deinit) struct search search = {.scratch.size_max = 1 << 30};

    CHECK(range.from + range.removed <= from.count);
    CHECK(range.to + range.added <= to.count);
    trim_common_ends(from, to, &range);
    if (range.removed > 0 && range.added > 0 &&
        !(number_items(&search, from, to, range) && align(&search))) {
        return ERR_NO_MEMORY;
    }
    for (int32_t x = 0; x < search.old.count; x++) {
        struct sequence_edit edit = range;

        if (search.matches[x] == UNREACHED) {
            continue;
        }
        edit.removed = search.old.indexes[x] - range.from;
        edit.added = search.new.indexes[search.matches[x]] - range.to;
        if (!add_edit(diff, arena, edit)) {
            return ERR_NO_MEMORY;
        }
        advance(&range, edit.removed + 1, edit.added + 1);
    }
    return add_edit(diff, arena, range) ? ERR_OK : ERR_NO_MEMORY;
}
