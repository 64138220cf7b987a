/* SPDX-License-Identifier: Apache-2.0 */
#include "state/sequence/text_edit.h"

#include "base/auto.h"
#include "base/text_match.h"
#include "base/try.h"
#include "base/utf8.h"
#include "state/sequence/sequence_match.h"

enum { RANGE_SIZE_MIN = 16 }; /* A shorter range takes as many bytes as its text. */

/* A stretch of the new string. */
struct part {
    struct bytes text;
    const uint8_t *source; /* Where the old string has the same text, or NULL. */
};

struct parts {
    struct part *items;
    uint32_t count;
};

/* Whether a line begins at the offset `at`, which is not 0. */
static bool begins_line(struct bytes text, size_t at)
{
    const uint8_t last = text.base[at - 1], previous = at > 1 ? text.base[at - 2] : 0;

    return last == '\n' || (last == 'n' && previous == '\\') || (last == ',' && previous == '}');
}

/* Count the lines, and store them if `out_lines` is not NULL. */
static size_t split(struct bytes text, struct sequence_item *out_lines)
{
    size_t count = 0;

    for (size_t start = 0, at = 1; at <= text.size; at++) {
        if (at < text.size && !begins_line(text, at)) {
            continue;
        }
        if (out_lines != NULL) {
            out_lines[count].bytes = bytes_of(text.base + start, at - start);
        }
        count++;
        start = at;
    }
    return count;
}

bool text_edit_has_lines(struct bytes text)
{
    return split(text, NULL) > 1;
}

struct bytes text_edit_take_line(struct bytes *text)
{
    struct bytes line = bytes_of(text->base, 1);

    while (line.size < text->size && !begins_line(*text, line.size)) {
        line.size++;
    }
    *text = bytes_of(text->base + line.size, text->size - line.size);
    if (begins_line(line, line.size)) {
        line.size -= line.base[line.size - 1] == '\n' ? 1 : 2;
    }
    return line;
}

bool text_edit_is_redacted(struct bytes bytes)
{
    return text_contains(bytes, REDACTED_VALUE);
}

/* The size of the whole lines with which both strings begin. */
static size_t common_head(struct bytes before, struct bytes after)
{
    size_t size = 0;

    while (size < before.size && size < after.size && before.base[size] == after.base[size]) {
        size++;
    }
    while (size > 0 && !begins_line(after, size)) {
        size--;
    }
    return size;
}

/* The size of the whole lines with which both strings end, after their first `head` bytes. */
static size_t common_tail(struct bytes before, struct bytes after, size_t head)
{
    size_t size = 0;

    while (head + size < before.size && head + size < after.size &&
           before.base[before.size - 1 - size] == after.base[after.size - 1 - size]) {
        size++;
    }
    while (size > 0 && !((size == after.size || begins_line(after, after.size - size)) &&
                           (size == before.size || begins_line(before, before.size - size)))) {
        size--;
    }
    return size;
}

static enum err read_lines(struct bytes text, struct arena *arena, struct sequence *out_lines)
{
    const size_t count = split(text, NULL);
    struct sequence_item *items =
        arena_alloc_array(arena, count > TEXT_EDIT_LINES_MAX ? 1 : count + 1, sizeof *items);

    if (items == NULL) {
        return arena_refusal(arena, (count + 1) * sizeof *items);
    }
    items[0].bytes = text;
    *out_lines = (struct sequence){
        .items = items, .count = count > TEXT_EDIT_LINES_MAX ? 1 : (uint32_t)split(text, items)};
    return ERR_OK;
}

/* Append `part`, or extend the last one if it continues there. */
static void add_part(struct parts *parts, struct part part)
{
    struct part *last = parts->count > 0 ? &parts->items[parts->count - 1] : NULL;

    if (last != NULL &&
        part.source == (last->source != NULL ? last->source + last->text.size : NULL)) {
        last->text.size += part.text.size;
    } else if (part.text.size > 0) {
        parts->items[parts->count++] = part;
    }
}

static void merge_short_ranges(struct parts *parts)
{
    const uint32_t count = parts->count;

    parts->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct part part = parts->items[i];

        part.source = part.text.size < RANGE_SIZE_MIN ? NULL : part.source;
        add_part(parts, part);
    }
}

static void write_parts(const struct parts *parts, struct bytes before, struct pack_writer *writer)
{
    pack_write_array(writer, parts->count);
    for (uint32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];

        if (part->source == NULL) {
            pack_write_str(writer, part->text);
            continue;
        }
        pack_write_array(writer, 2);
        pack_write_uint(writer, (uint64_t)(part->source - before.base));
        pack_write_uint(writer, part->text.size);
    }
}

enum err text_edit_make(
    struct bytes before, struct bytes after, struct arena *arena, struct pack_writer *writer)
{
    const size_t head = common_head(before, after), tail = common_tail(before, after, head);
    struct sequence from = {0}, to = {0};
    struct parts parts = {0};

    TRY(read_lines(bytes_of(before.base + head, before.size - head - tail), arena, &from));
    TRY(read_lines(bytes_of(after.base + head, after.size - head - tail), arena, &to));
    TRY(sequence_match(from, to, arena));
    parts.items = arena_alloc_array(arena, (size_t)to.count + 2, sizeof *parts.items);
    if (parts.items == NULL) {
        return arena_refusal(arena, ((size_t)to.count + 2) * sizeof *parts.items);
    }
    add_part(&parts, (struct part){bytes_of(after.base, head), before.base});
    for (uint32_t i = 0; i < to.count; i++) {
        const uint32_t match = to.items[i].match;

        add_part(&parts, (struct part){to.items[i].bytes,
                             match == SEQUENCE_UNMATCHED ? NULL : from.items[match].bytes.base});
    }
    add_part(&parts, (struct part){bytes_of(after.base + after.size - tail, tail),
                         before.base + before.size - tail});
    merge_short_ranges(&parts);
    write_parts(&parts, before, writer);
    return pack_writer_result(writer);
}

static struct bytes read_part(struct pack_reader *edit, struct bytes before)
{
    uint64_t offset, size;

    if (pack_reader_next(edit) == PACK_STR) {
        return pack_read_str(edit, edit->size);
    }
    pack_read_array_of(edit, 2);
    offset = pack_read_uint(edit, UINT32_MAX);
    size = pack_read_uint(edit, UINT32_MAX);
    if (offset + size > before.size) {
        pack_reader_fail(edit, ERR_CONFLICT);
        return bytes_of(NULL, 0);
    }
    return bytes_of(size > 0 ? before.base + offset : NULL, size);
}

enum err text_edit_apply(struct bytes before, struct bytes edit, struct pack_writer *writer)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = writer->buffer->size_max};
    struct pack_reader reader;

    if (text_edit_is_redacted(before)) {
        pack_write_str(writer, bytes_of_string(REDACTED_VALUE));
        return pack_writer_result(writer);
    }
    pack_reader_init(&reader, edit);
    for (uint32_t left = pack_read_array(&reader, UINT32_MAX); left > 0; left--) {
        const struct bytes part = read_part(&reader, before);

        TRY(buffer_append(&text, part.base, part.size));
    }
    TRY(pack_reader_end(&reader));
    if (!utf8_is_valid(buffer_bytes(&text))) {
        return ERR_CONFLICT;
    }
    pack_write_str(writer, buffer_bytes(&text));
    return pack_writer_result(writer);
}
