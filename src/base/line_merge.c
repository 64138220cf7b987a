/* SPDX-License-Identifier: Apache-2.0 */
#include "base/line_merge.h"

#include "base/auto.h"
#include "base/try.h"

enum { SCRATCH_MAX = 1 << 30, SLIDES_PER_LINE = 8 };

#define UNMATCHED UINT32_MAX

/* One side of a diff. gaps[k] counts the changed lines directly before common line k. */
struct side {
    struct sequence lines;
    uint32_t *gaps;
    uint32_t common; /* The number of common lines, and the index of the last gap. */
};

/* A run of changed lines. */
struct run {
    uint32_t gap, start;
};

/* Move the run by one line if that gives the same text. It absorbs any run that it then touches. */
static bool slide(struct side *side, struct run *run, bool is_up)
{
    const uint32_t size = side->gaps[run->gap], first = run->start - is_up;

    if (run->gap == (is_up ? 0 : side->common) ||
        !bytes_are_equal(side->lines.items[first], side->lines.items[first + size])) {
        return false;
    }
    side->gaps[run->gap] = 0;
    run->gap = is_up ? run->gap - 1 : run->gap + 1;
    run->start = is_up ? first - side->gaps[run->gap] : first + 1;
    side->gaps[run->gap] += size;
    return true;
}

/* Move the run to the last place where it faces a run of `other`, or else as far down as possible.
 * Returns the number of moves. */
static int64_t settle(struct side *side, const struct side *other, struct run *run)
{
    uint32_t size, facing = UNMATCHED;
    int64_t moves = 0;

    while (slide(side, run, true)) {
        moves++;
    }
    size = side->gaps[run->gap];
    do {
        if (other->gaps[run->gap] > 0) {
            facing = run->gap;
        } else if (side->gaps[run->gap] != size) {
            facing = UNMATCHED;
        }
        size = side->gaps[run->gap];
        moves++;
    } while (slide(side, run, false));
    while (run->gap > facing && slide(side, run, true)) {
    }
    return moves;
}

/* Among repeated lines an edit has several possible places. Both diffs must choose the same one,
 * or an edit that both versions have would be applied twice. */
static void normalize(struct side *side, const struct side *other)
{
    int64_t moves_left = (int64_t)side->lines.count * SLIDES_PER_LINE;

    for (struct run run = {0}; run.gap <= side->common; run.gap++) {
        for (uint32_t size = 0; size != side->gaps[run.gap] && moves_left > 0;) {
            size = side->gaps[run.gap];
            moves_left -= settle(side, other, &run);
        }
        run.start += side->gaps[run.gap] + 1;
    }
}

/* For each line of `base` and for its end, the index in `version` or UNMATCHED. NULL: no memory. */
static const uint32_t *match(struct sequence base, struct sequence version, struct arena *arena)
{
    const size_t size = ((size_t)base.count + 1) * sizeof(uint32_t);
    struct side old = {.lines = base, .gaps = arena_alloc(arena, size)};
    struct side new = {.lines = version, .gaps = arena_alloc(arena, size)};
    uint32_t *matches = arena_alloc(arena, size);
    struct sequence_diff diff;

    if (old.gaps == NULL || new.gaps == NULL || matches == NULL ||
        sequence_diff_find(base, version, arena, &diff) != ERR_OK) {
        return NULL;
    }
    for (uint32_t i = 0; i <= base.count; i++) {
        old.gaps[i] = new.gaps[i] = 0;
        matches[i] = UNMATCHED;
    }
    for (uint32_t i = 0, removed = 0; i < diff.count; removed += diff.edits[i++].removed) {
        old.gaps[diff.edits[i].from - removed] = diff.edits[i].removed;
        new.gaps[diff.edits[i].from - removed] = diff.edits[i].added;
    }
    old.common = new.common = base.count - diff.removed;
    normalize(&old, &new);
    normalize(&new, &old);
    for (uint32_t gap = 0, from = 0, to = 0; gap <= old.common; gap++) {
        from += old.gaps[gap];
        to += new.gaps[gap];
        matches[from++] = to++;
    }
    return matches;
}

/* The lines of one version between two lines that all versions have. */
struct chunk {
    struct sequence lines;
    uint32_t begin, end;
};

static bool are_equal(const struct chunk *a, const struct chunk *b)
{
    bool is_equal = a->end - a->begin == b->end - b->begin;

    for (uint32_t i = 0; is_equal && i < a->end - a->begin; i++) {
        is_equal = bytes_are_equal(a->lines.items[a->begin + i], b->lines.items[b->begin + i]);
    }
    return is_equal;
}

/* Append the chunk and the common line after it. */
static enum err append(const struct chunk *chunk, struct buffer *out)
{
    for (uint32_t i = chunk->begin; i <= chunk->end && i < chunk->lines.count; i++) {
        TRY(buffer_append(out, chunk->lines.items[i].base, chunk->lines.items[i].size));
    }
    return ERR_OK;
}

enum err line_merge(
    struct sequence base, struct sequence ours, struct sequence theirs, struct buffer *out)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
    const uint32_t *in_ours = match(base, ours, &scratch);
    const uint32_t *in_theirs = match(base, theirs, &scratch);
    struct chunk old = {.lines = base}, our = {.lines = ours}, their = {.lines = theirs};

    if (in_ours == NULL || in_theirs == NULL) {
        return ERR_NO_MEMORY;
    }
    for (; old.end <= base.count; old.end++) {
        our.end = in_ours[old.end];
        their.end = in_theirs[old.end];
        if (our.end == UNMATCHED || their.end == UNMATCHED) {
            continue;
        }
        if (are_equal(&old, &their) || are_equal(&our, &their)) {
            TRY(append(&our, out));
        } else {
            if (!are_equal(&old, &our)) {
                return ERR_CONFLICT;
            }
            TRY(append(&their, out));
        }
        old.begin = old.end + 1;
        our.begin = our.end + 1;
        their.begin = their.end + 1;
    }
    return ERR_OK;
}
