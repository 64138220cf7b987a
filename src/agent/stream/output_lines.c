/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/output_lines.h"

#include "base/text.h"

/* One line on disk. */
struct record {
    struct bytes time;
    bool is_stderr;
    bool is_final; /* The text ends with it. */
    struct bytes text;
};

void output_lines_init(struct output_lines *lines, const struct output_filter *filter)
{
    *lines = (struct output_lines){.filter = *filter};
}

void output_lines_limit(struct output_lines *lines, uint64_t count)
{
    lines->left = count;
    lines->is_done = count == 0;
}

/* False for what is in no such form. `line` is without its end. */
static bool read_record(struct bytes line, struct record *out_record)
{
    struct bytes stream;
    struct bytes tag;

    if (!text_next(&line, ' ', &out_record->time) || !text_next(&line, ' ', &stream) ||
        !text_next(&line, ' ', &tag)) {
        return false;
    }
    out_record->is_stderr = text_is(stream, "stderr");
    out_record->is_final = tag.size > 0 && tag.base[0] == 'F';
    out_record->text = line;
    return (out_record->is_stderr || text_is(stream, "stdout")) &&
           (out_record->is_final || (tag.size > 0 && tag.base[0] == 'P'));
}

/* Lines come in the order of time: none is looked at twice for that. */
static bool is_too_old(struct output_lines *lines, const struct record *record)
{
    const struct moment *since = &lines->filter.since;
    struct moment at;

    if (!lines->filter.has_since) {
        return false;
    }
    if (moment_parse(record->time, &at) != ERR_OK || at.seconds < since->seconds ||
        (at.seconds == since->seconds && at.nanos < since->nanos)) {
        return true;
    }
    lines->filter.has_since = false;
    return false;
}

/* Append what the limit allows. */
static enum err add(struct output_lines *lines, struct buffer *text, struct bytes part)
{
    if (lines->filter.has_limit && part.size >= lines->filter.limit - lines->shown) {
        part.size = (size_t)(lines->filter.limit - lines->shown);
        lines->is_done = true;
    }
    lines->shown += part.size;
    return part.size == 0 ? ERR_OK : buffer_append(text, part.base, part.size);
}

/* The time as Kubernetes shows it: UTC is "Z". */
static enum err add_time(struct output_lines *lines, struct buffer *text, struct bytes at)
{
    static const char utc[] = "+00:00";
    size_t size = sizeof utc - 1;
    bool is_utc = at.size > size && memcmp(at.base + at.size - size, utc, size) == 0;
    enum err err = add(lines, text, bytes_of(at.base, is_utc ? at.size - size : at.size));

    return err == ERR_OK && !lines->is_done ? add(lines, text, bytes_of_string(is_utc ? "Z " : " "))
                                            : err;
}

static enum err show(struct output_lines *lines, const struct record *record, struct buffer *text)
{
    bool *is_within = &lines->is_within[record->is_stderr];
    bool is_hidden = record->is_stderr ? lines->filter.hides_stderr : lines->filter.hides_stdout;
    enum err err = ERR_OK;

    if (is_hidden || is_too_old(lines, record)) {
        return ERR_OK;
    }
    if (lines->filter.has_timestamps && !*is_within) {
        err = add_time(lines, text, record->time);
    }
    if (err == ERR_OK && !lines->is_done) {
        err = add(lines, text, record->text);
    }
    if (err == ERR_OK && !lines->is_done && record->is_final) {
        err = add(lines, text, bytes_of("\n", 1));
    }
    if (record->is_final && lines->left > 0) {
        lines->left--;
        lines->is_done = lines->is_done || lines->left == 0;
    }
    *is_within = !record->is_final;
    return err;
}

enum err output_lines_decode(
    struct output_lines *lines, struct bytes input, struct buffer *text, size_t *out_used)
{
    struct bytes rest = input;
    enum err err = ERR_OK;

    while (err == ERR_OK && !lines->is_done && rest.size > 0) {
        const uint8_t *end = memchr(rest.base, '\n', rest.size);
        size_t size = end == NULL ? rest.size : (size_t)(end - rest.base);
        struct record record;

        if (end == NULL && size <= OUTPUT_LINE_MAX && !lines->is_skipping) {
            break;
        }
        if (end != NULL && !lines->is_skipping && size <= OUTPUT_LINE_MAX &&
            read_record(bytes_of(rest.base, size), &record)) {
            err = show(lines, &record, text);
        }
        lines->is_skipping = end == NULL;
        size += end != NULL;
        rest = bytes_of(rest.base + size, rest.size - size);
    }
    *out_used = lines->is_done ? input.size : input.size - rest.size;
    return err;
}

/* -- The last lines ---------------------------------------------------------------------------- */

/* Where the line that ends before `end` begins; `out_is_cut`: outside of the piece. */
static size_t begin_of(struct bytes piece, size_t end, bool is_first, bool *out_is_cut)
{
    const uint8_t *before = end < 2 ? NULL : memrchr(piece.base, '\n', end - 1);

    *out_is_cut = before == NULL && !is_first;
    return before == NULL ? 0 : (size_t)(before - piece.base) + 1;
}

bool output_tail_find(struct output_tail *tail, struct bytes piece, bool is_first, size_t *out_at)
{
    size_t end = piece.size;

    while (end > 0) {
        struct record record;
        bool is_cut;
        size_t begin = begin_of(piece, end, is_first, &is_cut);
        size_t size = end - begin - (piece.base[end - 1] == '\n');

        if (is_cut && end == piece.size) {
            break; /* Longer than the piece: no line of ours. */
        }
        if (is_cut) {
            *out_at = end;
            return false;
        }
        if (read_record(bytes_of(piece.base + begin, size), &record) &&
            !(record.is_stderr ? tail->hides_stderr : tail->hides_stdout)) {
            /* A final one ends the line before those that were counted. */
            bool is_new = record.is_final || !tail->has_begun;
            if (is_new && tail->left == 0) {
                *out_at = end;
                return true;
            }
            tail->left -= is_new;
            tail->has_begun = true;
        }
        end = begin;
    }
    *out_at = 0;
    return false;
}
