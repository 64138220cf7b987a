/* SPDX-License-Identifier: Apache-2.0 */
#include "state/delta.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/pack.h"
#include "base/pack_fast.h"
#include "schema/quantity.h"
#include "state/sequence/list_order.h"
#include "state/sequence/text_edit.h"

enum { EDIT_VALUES_MAX = 4, USUAL_EDITS = 16 };

/* One edit of a map's key or an array's item; all point into the delta. */
struct edit {
    struct bytes key; /* Of a map. */
    uint32_t index;   /* Of an array. */
    enum edit_code code;
    bool is_used;          /* The body had its key or item. */
    struct bytes operand;  /* The value that is set, or the edits further down. */
    struct bytes appended; /* Packed array of values that go behind an array; may be empty. */
    struct bytes order;    /* The array's new order; empty if it stays. */
};

/* A map or array of the body that is being copied with edits. */
struct frame {
    bool is_map;
    uint32_t left;      /* Items of the body still to come. */
    uint32_t index;     /* Of the next one. */
    uint32_t count;     /* Items written. */
    size_t edits_first; /* In delta_run.edits, to its end. */
    size_t next;        /* The next edit of an array. */
    size_t header_at;   /* Where the header goes in the output. */
    size_t header_size; /* Bytes kept free for it. */
    struct bytes appended;
    struct bytes order;
};

struct delta_run {
    struct pack_reader body;
    struct pack_writer writer;
    struct buffer edits; /* struct edit, those of the innermost frame last. */
    struct frame frames[DELTA_DEPTH_MAX];
    int depth;
    int deepest;  /* Nesting depth of the deepest value that may be copied to the result. */
    enum err err; /* The first error that neither reader nor writer has. */
};

static struct edit *edit_at(const struct delta_run *run, size_t at)
{
    return (struct edit *)(void *)run->edits.base + at;
}

static size_t edits_count(const struct delta_run *run)
{
    return run->edits.size / sizeof(struct edit);
}

static void fail(struct delta_run *run, enum err err)
{
    if (run->err == ERR_OK) {
        run->err = err;
    }
}

static bool is_failed(const struct delta_run *run)
{
    return run->err != ERR_OK || run->body.err != ERR_OK || run->writer.err != ERR_OK;
}

static struct bytes read_value(struct delta_run *run, struct pack_reader *reader)
{
    size_t start = reader->at;
    int depth = pack_read_depth(reader);

    run->deepest = depth > run->deepest ? depth : run->deepest;
    return reader->err == ERR_OK ? bytes_of(reader->base + start, reader->at - start)
                                 : bytes_of(NULL, 0);
}

/* The operands of the top level contain all others, so only their depth is measured. Further down
 * the edits are known to be one whole value, so the last operand extends to their end. */
static struct bytes read_operand(struct delta_run *run, struct pack_reader *reader, bool is_last)
{
    size_t start = reader->at;

    if (run->depth == 0) {
        return read_value(run, reader);
    }
    if (!is_last || reader->err != ERR_OK) {
        return pack_read_any_depth(reader);
    }
    reader->at = reader->size;
    return bytes_of(reader->base + start, reader->size - start);
}

/* Read the array that an edit is: its code and what the code takes. */
static void read_edit(
    struct delta_run *run, struct pack_reader *reader, bool is_last, struct edit *edit)
{
    uint32_t count = pack_read_array(reader, EDIT_VALUES_MAX);
    enum pack_type wanted;

    edit->code = (enum edit_code)pack_read_uint(reader, EDIT_TEXT);
    if (edit->code == EDIT_REMOVE ? count != 1
                                  : count != 2 && (edit->code != EDIT_ARRAY || count < 3)) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    if (count < 2) {
        return;
    }
    wanted = pack_reader_next(reader);
    if (((edit->code == EDIT_MAP || edit->code == EDIT_ARRAY) && wanted != PACK_MAP) ||
        (edit->code == EDIT_ADD && wanted != PACK_STR) ||
        (edit->code == EDIT_TEXT && wanted != PACK_ARRAY)) {
        pack_reader_fail(reader, ERR_MALFORMED);
    }
    edit->operand = read_operand(run, reader, is_last && count == 2);
    if (count >= 3) {
        if (pack_reader_next(reader) != PACK_ARRAY) {
            pack_reader_fail(reader, ERR_MALFORMED);
        }
        edit->appended = read_operand(run, reader, is_last && count == 3);
    }
    if (count == 4) {
        edit->order = read_operand(run, reader, is_last);
    }
}

/* Read the edits of one level, which must be in ascending order, to the end of run->edits. */
static void push_edits(struct delta_run *run, bool is_map, struct bytes packed)
{
    size_t first = edits_count(run);
    struct pack_reader reader;
    uint32_t count;

    pack_reader_init(&reader, packed);
    count = pack_read_map(&reader, DELTA_EDITS_MAX);
    for (uint32_t i = 0; i < count && pack_reader_result(&reader) == ERR_OK; i++) {
        struct edit edit = {0};
        const struct edit *before = i > 0 ? edit_at(run, first + i - 1) : NULL;

        if (is_map) {
            edit.key = pack_read_str(&reader, SIZE_MAX);
        } else {
            edit.index = (uint32_t)pack_read_uint(&reader, UINT32_MAX);
        }
        read_edit(run, &reader, i + 1 == count, &edit);
        if (before != NULL &&
            (is_map ? bytes_compare(before->key, edit.key) >= 0 : before->index >= edit.index)) {
            pack_reader_fail(&reader, ERR_MALFORMED);
        }
        if (pack_reader_result(&reader) == ERR_OK) {
            fail(run, buffer_append(&run->edits, &edit, sizeof edit));
        }
        if (run->err != ERR_OK) {
            return;
        }
    }
    fail(run, pack_reader_end(&reader));
}

static size_t header_size_of(uint32_t count)
{
    return count < 16 ? 1 : count <= UINT16_MAX ? 3 : 5;
}

static uint32_t appended_count(struct bytes appended, struct pack_reader *out_reader)
{
    if (appended.size == 0) {
        return 0;
    }
    pack_reader_init(out_reader, appended);
    return pack_read_array(out_reader, UINT32_MAX);
}

/* Go down into the map or array that comes next in the body. */
static void push_frame(struct delta_run *run, const struct edit *edit)
{
    static const uint8_t placeholder[5];
    const bool is_map = edit->code == EDIT_MAP;
    struct frame *frame = &run->frames[run->depth];
    struct pack_reader values;
    uint64_t bound;

    if (run->depth == DELTA_DEPTH_MAX) {
        fail(run, ERR_TOO_DEEP);
        return;
    }
    if (pack_reader_next(&run->body) != (is_map ? PACK_MAP : PACK_ARRAY)) {
        fail(run, pack_reader_next(&run->body) == PACK_NONE ? ERR_MALFORMED : ERR_CONFLICT);
        return;
    }
    *frame = (struct frame){.is_map = is_map, .appended = edit->appended, .order = edit->order};
    frame->left =
        is_map ? pack_read_map(&run->body, UINT32_MAX) : pack_read_array(&run->body, UINT32_MAX);
    frame->edits_first = frame->next = edits_count(run);
    push_edits(run, is_map, edit->operand); /* This may move `edit`. */
    /* How many items there will be is known at the end; what they are at most, now. */
    bound = (uint64_t)frame->left + edits_count(run) - frame->edits_first +
            appended_count(frame->appended, &values);
    frame->header_at = run->writer.buffer->size;
    frame->header_size = header_size_of(bound > UINT32_MAX ? UINT32_MAX : (uint32_t)bound);
    pack_write_raw(&run->writer, bytes_of(placeholder, frame->header_size));
    run->depth++;
}

/* The edit of `key`, or of the next item of an array; NULL where there is none. */
static struct edit *find_edit(struct delta_run *run, struct frame *frame, struct bytes key)
{
    size_t low = frame->edits_first;
    size_t high = edits_count(run);

    if (!frame->is_map) {
        return frame->next < high && edit_at(run, frame->next)->index == frame->index
                   ? edit_at(run, frame->next++)
                   : NULL;
    }
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = bytes_compare(edit_at(run, middle)->key, key);

        if (order == 0) {
            return edit_at(run, middle);
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

static bool parse_quantity(struct bytes packed, struct quantity *out_quantity)
{
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    return quantity_parse(pack_read_str(&reader, packed.size), out_quantity) == ERR_OK;
}

/* The value stays if it or the amount is no quantity. A redaction can replace either, and must not
 * change the outcome of an entry. */
static void add_quantity(struct delta_run *run, struct bytes packed_amount)
{
    struct bytes value = read_value(run, &run->body);
    char text[QUANTITY_TEXT_MAX];
    struct quantity sum, amount;

    if (!parse_quantity(value, &sum) || !parse_quantity(packed_amount, &amount)) {
        pack_write_raw(&run->writer, value);
        return;
    }
    sum = quantity_add(&sum, &amount);
    pack_write_str(&run->writer, bytes_of(text, quantity_write(&sum, text)));
}

static void edit_text(struct delta_run *run, struct bytes parts)
{
    if (pack_reader_next(&run->body) != PACK_STR) {
        fail(run, pack_reader_next(&run->body) == PACK_NONE ? ERR_MALFORMED : ERR_CONFLICT);
        return;
    }
    fail(run, text_edit_apply(pack_read_str(&run->body, SIZE_MAX), parts, &run->writer));
}

/* Copy or edit the next item of the innermost frame. */
static void step_item(struct delta_run *run, struct frame *frame)
{
    size_t start = run->body.at;
    struct bytes key = {0};
    struct edit *edit = NULL;

    if (frame->is_map) {
        key = pack_read_str(&run->body, SIZE_MAX);
    }
    if (is_failed(run)) {
        return;
    }
    edit = find_edit(run, frame, key);
    frame->left--;
    frame->index++;
    if (edit != NULL && edit->is_used) {
        fail(run, ERR_MALFORMED); /* The body has the key twice. */
        return;
    }
    if (edit != NULL && edit->code == EDIT_REMOVE) {
        edit->is_used = true;
        pack_read_skip(&run->body);
        return;
    }
    frame->count++;
    if (edit == NULL) {
        (void)read_value(run, &run->body);
    }
    pack_write_raw(&run->writer, bytes_of(run->body.base + start, run->body.at - start));
    if (edit == NULL) {
        return;
    }
    edit->is_used = true;
    if (edit->code == EDIT_SET) {
        pack_read_skip(&run->body);
        pack_write_raw(&run->writer, edit->operand);
        return;
    }
    if (edit->code == EDIT_ADD) {
        add_quantity(run, edit->operand);
        return;
    }
    if (edit->code == EDIT_TEXT) {
        edit_text(run, edit->operand);
        return;
    }
    push_frame(run, edit);
}

/* Write what is new behind the items that were there. */
static void add_new(struct delta_run *run, struct frame *frame)
{
    struct pack_reader values;
    uint32_t count = appended_count(frame->appended, &values);

    for (size_t i = frame->edits_first; i < edits_count(run); i++) {
        const struct edit *edit = edit_at(run, i);

        if (edit->is_used) {
            continue;
        }
        if (!frame->is_map || edit->code != EDIT_SET) {
            fail(run, ERR_CONFLICT);
            return;
        }
        pack_write_str(&run->writer, edit->key);
        pack_write_raw(&run->writer, edit->operand);
        frame->count++;
    }
    if (count > 0) {
        pack_write_raw(&run->writer, bytes_of(values.base + values.at, values.size - values.at));
        frame->count += count;
    }
}

/* Put the header where room was kept, which may have been too much by some bytes. */
static void write_header(struct delta_run *run, const struct frame *frame)
{
    struct buffer *out = run->writer.buffer;
    size_t size = header_size_of(frame->count);
    size_t excess = frame->header_size - size;
    size_t content_at = frame->header_at + frame->header_size;
    uint8_t *header = out->base + frame->header_at;

    if (excess > 0) {
        memmove(header + size, out->base + content_at, out->size - content_at);
        out->size -= excess;
    }
    if (size == 1) {
        header[0] = (uint8_t)((frame->is_map ? 0x80 : 0x90) | frame->count);
        return;
    }
    header[0] = (uint8_t)((frame->is_map ? 0xde : 0xdc) + (size == 5));
    for (size_t i = 1; i < size; i++) {
        header[i] = (uint8_t)(frame->count >> 8 * (size - 1 - i));
    }
}

static void pop_frame(struct delta_run *run)
{
    struct frame *frame = &run->frames[run->depth - 1];

    add_new(run, frame);
    if (!is_failed(run) && frame->order.size > 0) {
        const struct buffer *out = run->writer.buffer;
        const size_t content_at = frame->header_at + frame->header_size;

        fail(run, list_order_apply(
                      frame->order, out->base + content_at, out->size - content_at, frame->count));
    }
    if (is_failed(run)) {
        return;
    }
    write_header(run, frame);
    run->edits.size = frame->edits_first * sizeof(struct edit);
    run->depth--;
}

/* A result could have become deeper than what anybody reads. */
static enum err check_result(const struct buffer *out)
{
    struct pack_reader reader;

    pack_reader_init(&reader, buffer_bytes(out));
    pack_read_skip(&reader);
    return pack_reader_end(&reader);
}

enum err delta_apply(struct bytes body, struct bytes delta, struct buffer *out)
{
    struct delta_run run = {0};
    size_t expected = body.size + delta.size;
    enum err err;

    CHECK(out->size == 0);
    if (expected <= out->size_max && buffer_reserve(out, expected) == NULL) {
        return ERR_NO_MEMORY;
    }
    pack_reader_init(&run.body, body);
    pack_writer_init(&run.writer, out);
    buffer_init(&run.edits, DELTA_EDITS_MAX * sizeof(struct edit));
    if (buffer_reserve(&run.edits, USUAL_EDITS * sizeof(struct edit)) == NULL) {
        return ERR_NO_MEMORY;
    }
    push_frame(&run, &(struct edit){.code = EDIT_MAP, .operand = delta});
    while (!is_failed(&run) && run.depth > 0) {
        struct frame *frame = &run.frames[run.depth - 1];

        if (frame->left > 0) {
            step_item(&run, frame);
        } else {
            pop_frame(&run);
        }
    }
    buffer_deinit(&run.edits);
    /* The writer's error comes first: want of memory must not look like a fault of the delta, which
     * it may have caused in the same step, or of the body, which was then not read to its end. */
    err = pack_writer_result(&run.writer);
    err = err != ERR_OK ? err : run.err;
    err = err != ERR_OK ? err : pack_reader_end(&run.body);
    return err != ERR_OK || run.deepest + DELTA_DEPTH_MAX <= PACK_DEPTH_MAX ? err
                                                                            : check_result(out);
}

/* Read one level of edits. The recursion ends at DELTA_DEPTH_MAX. */
static bool find_text_edit(struct pack_reader *reader, int depth)
{
    for (uint32_t left = pack_read_map(reader, DELTA_EDITS_MAX); left > 0; left--) {
        uint32_t count, read = 1;
        uint64_t code;

        pack_read_skip(reader);
        count = pack_read_array(reader, EDIT_VALUES_MAX);
        code = pack_read_uint(reader, EDIT_TEXT);
        if (code == EDIT_TEXT) {
            return true;
        }
        if ((code == EDIT_MAP || code == EDIT_ARRAY) && depth < DELTA_DEPTH_MAX) {
            if (find_text_edit(reader, depth + 1)) {
                return true;
            }
            read++;
        }
        for (; read < count; read++) {
            pack_read_skip(reader);
        }
    }
    return false;
}

bool delta_edits_text(struct bytes delta)
{
    struct pack_reader reader;

    pack_reader_init(&reader, delta);
    return find_text_edit(&reader, 0);
}
