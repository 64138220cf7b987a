/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies the edit of a string to a stub, which has only the lines that were written since a purge.
 * Each unknown stretch is a line that has its size, so the ranges of later edits still fit.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "history/replay/entries/redacted.h"

#define GAP_START REDACTED_VALUE " ("
#define GAP_END " bytes)\n"

enum { GAP_DIGITS_MAX = 10 };

/* A stretch of the real string. */
struct segment {
    uint64_t start, size;
    const uint8_t *text; /* NULL: it is unknown. */
};

struct output {
    struct buffer *text;
    uint64_t gap; /* Unknown bytes that have yet to be written. */
};

/* If `rest` begins with the line of an unknown stretch, remove that line. */
static bool take_gap(struct bytes *rest, uint64_t *out_size)
{
    size_t at = strlen(GAP_START);
    const size_t end = at + GAP_DIGITS_MAX;

    if (!text_begins(*rest, GAP_START)) {
        return false;
    }
    for (*out_size = 0;
         at < end && at < rest->size && rest->base[at] >= '0' && rest->base[at] <= '9'; at++) {
        *out_size = 10 * *out_size + (uint64_t)(rest->base[at] - '0');
    }
    if (!text_begins(bytes_of(rest->base + at, rest->size - at), GAP_END)) {
        return false;
    }
    at += strlen(GAP_END);
    *rest = bytes_of(rest->base + at, rest->size - at);
    return true;
}

/* The last segment is unknown and has no end. It is the only one if a redaction has moved the
 * lines of `rest`. */
static enum err split(struct bytes rest, struct buffer *out)
{
    struct segment segment = {0};

    for (; rest.size > 0; segment.start += segment.size) {
        const uint8_t *gap = memmem(rest.base, rest.size, REDACTED_VALUE, strlen(REDACTED_VALUE));

        segment.text = gap == rest.base ? NULL : rest.base;
        if (segment.text != NULL) {
            segment.size = gap != NULL ? (size_t)(gap - rest.base) : rest.size;
            rest = bytes_of(rest.base + segment.size, rest.size - segment.size);
        } else if (!take_gap(&rest, &segment.size)) {
            buffer_clear(out);
            segment.start = 0;
            break;
        }
        TRY(buffer_append(out, &segment, sizeof segment));
    }
    segment = (struct segment){.start = segment.start, .size = UINT64_MAX - segment.start};
    return buffer_append(out, &segment, sizeof segment);
}

static enum err write_known(struct output *output, struct bytes text)
{
    char line[sizeof GAP_START + 20 + sizeof GAP_END];

    if (output->gap > 0) {
        const int size = snprintf(line, sizeof line, GAP_START "%" PRIu64 GAP_END, output->gap);

        output->gap = 0;
        TRY(buffer_append(output->text, line, (size_t)size));
    }
    return buffer_append(output->text, text.base, text.size);
}

static enum err write_range(
    struct output *output, const struct buffer *all, uint64_t start, uint64_t end)
{
    const struct segment *segments = (const void *)all->base;
    size_t low = 0, high = all->size / sizeof *segments;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;

        *(segments[middle].start <= start ? &low : &high) = middle;
    }
    for (const struct segment *segment = &segments[low]; start < end; segment++) {
        const uint64_t skipped = start - segment->start, left = segment->size - skipped;
        const uint64_t size = end - start < left ? end - start : left;

        if (segment->text != NULL) {
            TRY(write_known(output, bytes_of(segment->text + skipped, size)));
        } else {
            output->gap += size;
        }
        start += size;
    }
    return ERR_OK;
}

enum err redacted_text_edit(struct bytes before, struct bytes edit, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer segments = {.size_max = COMMAND_WHOLE_MAX};
    struct output output = {.text = out};
    struct pack_reader reader;
    uint64_t total = 0;

    TRY(split(before, &segments));
    pack_reader_init(&reader, edit);
    for (uint32_t left = pack_read_array(&reader, UINT32_MAX); left > 0; left--) {
        uint64_t start, size;

        if (pack_reader_next(&reader) == PACK_STR) {
            TRY(write_known(&output, pack_read_str(&reader, edit.size)));
            continue;
        }
        pack_read_array_of(&reader, 2);
        start = pack_read_uint(&reader, OBJECT_BODY_MAX);
        size = pack_read_uint(&reader, OBJECT_BODY_MAX - total);
        total += size;
        TRY(write_range(&output, &segments, start, start + size));
    }
    TRY(pack_reader_end(&reader));
    TRY(write_known(&output, bytes_of(NULL, 0)));
    return utf8_is_valid(buffer_bytes(out)) ? ERR_OK : ERR_MALFORMED;
}
