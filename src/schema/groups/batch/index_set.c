/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/groups/batch/index_set.h"

#include <stdio.h>

#include "base/text.h"
#include "base/try.h"

enum { CAPACITY_MIN = 8, SPAN_TEXT_MAX = 32 };

static enum err reserve(struct index_set *set, struct arena *arena)
{
    uint32_t capacity = set->capacity == 0 ? CAPACITY_MIN : 2 * set->capacity;
    struct index_span *spans;

    if (set->count < set->capacity) {
        return ERR_OK;
    }
    spans = arena_alloc_array(arena, capacity, sizeof *spans);
    if (spans == NULL) {
        return arena_refusal(arena, capacity * sizeof *spans);
    }
    if (set->count > 0) {
        memcpy(spans, set->spans, set->count * sizeof *spans);
    }
    set->spans = spans;
    set->capacity = capacity;
    return ERR_OK;
}

static enum err read_number(
    struct bytes text, uint32_t end, uint32_t *out_number, struct error *error)
{
    uint64_t number;

    if (!text_read_uint(text, &number)) {
        return error_set(error, ERR_MALFORMED,
            "cannot convert string to integer for index: \"%.*s\"", TEXT_OF(text));
    }
    if (number >= end) {
        return error_set(error, ERR_MALFORMED, "too large index: \"%.*s\"", TEXT_OF(text));
    }
    *out_number = (uint32_t)number;
    return ERR_OK;
}

static enum err check_order(uint32_t before, uint32_t number, struct error *error)
{
    return before < number ? ERR_OK
                           : error_set(error, ERR_MALFORMED,
                                 "non-increasing order, previous: %u, current: %u", before, number);
}

static enum err read_span(
    struct bytes text, uint32_t end, struct index_span *out_span, struct error *error)
{
    struct bytes first = bytes_of(NULL, 0), last = text;
    enum err err;

    (void)text_next(&last, '-', &first);
    if (last.size > 0 && memchr(last.base, '-', last.size) != NULL) {
        return error_set(error, ERR_MALFORMED,
            "the fragment \"%.*s\" violates the requirement that an index interval can have at "
            "most two parts separated by '-'",
            TEXT_OF(text));
    }
    err = read_number(first, end, &out_span->first, error);
    out_span->last = out_span->first;
    if (err != ERR_OK || first.size == text.size) {
        return err;
    }
    TRY(read_number(last, end, &out_span->last, error));
    return check_order(out_span->first, out_span->last, error);
}

enum err index_set_read(struct bytes text, uint32_t end, struct arena *arena,
    struct index_set *out_set, struct error *error)
{
    struct bytes part;

    *out_set = (struct index_set){0};
    while (text_next(&text, ',', &part)) {
        struct index_span *before =
            out_set->count == 0 ? NULL : &out_set->spans[out_set->count - 1];
        struct index_span span = {0};

        TRY(read_span(part, end, &span, error));
        if (before != NULL) {
            TRY(check_order(before->last, span.first, error));
        }
        out_set->total += (uint64_t)span.last - span.first + 1;
        if (before != NULL && before->last + 1 == span.first) {
            before->last = span.last;
            continue;
        }
        TRY(reserve(out_set, arena));
        out_set->spans[out_set->count++] = span;
    }
    return ERR_OK;
}

/* Return the position of the first span that ends at or after `number`. */
static uint32_t lower_bound(const struct index_set *set, uint32_t number)
{
    uint32_t low = 0, high = set->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (set->spans[middle].last < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool index_set_has(const struct index_set *set, uint32_t number)
{
    uint32_t position = lower_bound(set, number);

    return position < set->count && set->spans[position].first <= number;
}

uint32_t index_set_next_free(const struct index_set *set, uint32_t number)
{
    uint32_t position = lower_bound(set, number);

    return position < set->count && set->spans[position].first <= number
               ? set->spans[position].last + 1
               : number;
}

enum err index_set_add(struct index_set *set, uint32_t number, struct arena *arena)
{
    uint32_t position = lower_bound(set, number);
    struct index_span *spans;
    bool joins_before, joins_after;

    TRY(reserve(set, arena));
    if (index_set_has(set, number)) {
        return ERR_OK;
    }
    spans = set->spans;
    joins_before = position > 0 && spans[position - 1].last + 1 == number;
    joins_after = position < set->count && number + 1 == spans[position].first;
    set->total++;
    if (joins_before && joins_after) {
        spans[position - 1].last = spans[position].last;
        memmove(
            &spans[position], &spans[position + 1], (set->count - position - 1) * sizeof *spans);
        set->count--;
    } else if (joins_before) {
        spans[position - 1].last = number;
    } else if (joins_after) {
        spans[position].first = number;
    } else {
        memmove(&spans[position + 1], &spans[position], (set->count - position) * sizeof *spans);
        spans[position] = (struct index_span){number, number};
        set->count++;
    }
    return ERR_OK;
}

void index_set_truncate(struct index_set *set, uint32_t end)
{
    while (set->count > 0 && set->spans[set->count - 1].last >= end) {
        struct index_span *span = &set->spans[set->count - 1];

        if (span->first < end) {
            set->total -= (uint64_t)span->last - end + 1;
            span->last = end - 1;
            return;
        }
        set->total -= (uint64_t)span->last - span->first + 1;
        set->count--;
    }
}

uint64_t index_set_common(const struct index_set *a, const struct index_set *b)
{
    uint64_t total = 0;

    for (uint32_t i = 0, j = 0; i < a->count && j < b->count;) {
        const struct index_span *left = &a->spans[i], *right = &b->spans[j];
        uint32_t first = left->first > right->first ? left->first : right->first;
        uint32_t last = left->last < right->last ? left->last : right->last;

        total += first <= last ? (uint64_t)last - first + 1 : 0;
        if (left->last < right->last) {
            i++;
        } else {
            j++;
        }
    }
    return total;
}

enum err index_set_write(const struct index_set *set, struct buffer *buffer)
{
    for (uint32_t i = 0; i < set->count; i++) {
        const struct index_span *span = &set->spans[i];
        char text[SPAN_TEXT_MAX];
        int size = snprintf(text, sizeof text, "%s%u", i == 0 ? "" : ",", span->first);

        if (span->last > span->first) {
            size += snprintf(text + size, sizeof text - (size_t)size, "%c%u",
                span->last == span->first + 1 ? ',' : '-', span->last);
        }
        TRY(buffer_append(buffer, text, (size_t)size));
    }
    return ERR_OK;
}
