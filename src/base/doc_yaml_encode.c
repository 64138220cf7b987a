/* SPDX-License-Identifier: Apache-2.0 */
/* Writes documents as YAML. */
#include <yaml.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/doc_walk.h"
#include "base/doc_yaml.h"
#include "base/number.h"
#include "base/try.h"
#include "base/utf8.h"
#include "base/yaml_scalar.h"

struct yaml_writer {
    yaml_emitter_t emitter;
    struct buffer *buffer;
    enum err err; /* The result of the last append. */
};

static int on_written(void *data, unsigned char *base, size_t size)
{
    struct yaml_writer *writer = data;

    writer->err = buffer_append(writer->buffer, base, size);
    return writer->err == ERR_OK;
}

/* Emit `event`. `is_initialized` is the result of its libyaml initializer. */
static enum err emit(struct yaml_writer *writer, int is_initialized, yaml_event_t *event)
{
    if (is_initialized == 0) {
        return ERR_NO_MEMORY;
    }
    if (yaml_emitter_emit(&writer->emitter, event) != 0) {
        return ERR_OK;
    }
    TRY(writer->err);
    return ERR_NO_MEMORY;
}

/* Whether multi-line `text` survives a round trip as a literal block. */
static bool is_good_block(struct bytes text)
{
    if (text.base[0] <= ' ') {
        return false;
    }
    for (size_t at = 0; at < text.size;) {
        size_t size;
        uint32_t code = utf8_decode(bytes_of(text.base + at, text.size - at), &size);
        bool is_before_break = at + size == text.size || text.base[at + size] == '\n';

        if ((code < ' ' && code != '\n') || (code >= 0x7f && code <= 0xa0) || code == 0x2028 ||
            code == 0x2029 || code == 0xfeff || (code == ' ' && is_before_break)) {
            return false;
        }
        at += size;
    }
    return true;
}

static yaml_scalar_style_t style_of(struct bytes text, bool is_key)
{
    if (text.size > 0 && memchr(text.base, '\n', text.size) != NULL) {
        return !is_key && is_good_block(text) ? YAML_LITERAL_SCALAR_STYLE
                                              : YAML_DOUBLE_QUOTED_SCALAR_STYLE;
    }
    return yaml_scalar_is_plain_string(text) ? YAML_PLAIN_SCALAR_STYLE
                                             : YAML_DOUBLE_QUOTED_SCALAR_STYLE;
}

static enum err emit_scalar(
    struct yaml_writer *writer, struct bytes text, yaml_scalar_style_t style)
{
    static const yaml_char_t nothing[1];
    yaml_event_t event;

    /* libyaml takes sizes as int. */
    if (text.size > DOC_SIZE_MAX) {
        return ERR_TOO_BIG;
    }
    return emit(writer,
        yaml_scalar_event_initialize(
            &event, NULL, NULL, text.size == 0 ? nothing : text.base, (int)text.size, 1, 1, style),
        &event);
}

static enum err emit_text(struct yaml_writer *writer, struct bytes text, bool is_key)
{
    if (!utf8_is_valid(text)) {
        return ERR_INVALID;
    }
    return emit_scalar(writer, text, style_of(text, is_key));
}

static enum err emit_binary(struct yaml_writer *writer, struct bytes bytes)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_MAX / 2};

    TRY(base64_encode(bytes, &text));
    return emit_text(writer, buffer_bytes(&text), false);
}

static enum err emit_plain(struct yaml_writer *writer, const char *base, size_t size)
{
    return emit_scalar(writer, bytes_of(base, size), YAML_PLAIN_SCALAR_STYLE);
}

static enum err emit_value(struct yaml_writer *writer, const struct doc *value)
{
    char text[NUMBER_TEXT_MAX];

    switch (value->type) {
    case DOC_NULL:
        return emit_plain(writer, "null", 4);
    case DOC_BOOL:
        return emit_plain(writer, value->boolean ? "true" : "false", value->boolean ? 4 : 5);
    case DOC_INT:
        return emit_plain(writer, text, number_write_int(value->integer, text));
    case DOC_UINT:
        return emit_plain(writer, text, number_write_uint(value->natural, text));
    case DOC_FLOAT:
        return emit_plain(writer, text, number_write_float(value->number, text));
    case DOC_STRING:
        return emit_text(writer, doc_bytes(value), false);
    default:
        CHECK(value->type == DOC_BINARY);
        return emit_binary(writer, doc_bytes(value));
    }
}

static enum err emit_step(struct yaml_writer *writer, const struct doc_step *step)
{
    bool is_object = step->value->type == DOC_OBJECT;
    yaml_event_t event;
    int is_initialized;

    if (step->kind == DOC_STEP_END) {
        is_initialized = is_object ? yaml_mapping_end_event_initialize(&event)
                                   : yaml_sequence_end_event_initialize(&event);
        return emit(writer, is_initialized, &event);
    }
    if (step->member != NULL) {
        TRY(emit_text(writer, doc_key(step->member), true));
    }
    if (step->kind == DOC_STEP_VALUE) {
        return emit_value(writer, step->value);
    }
    is_initialized = is_object ? yaml_mapping_start_event_initialize(
                                     &event, NULL, NULL, 1, YAML_BLOCK_MAPPING_STYLE)
                               : yaml_sequence_start_event_initialize(
                                     &event, NULL, NULL, 1, YAML_BLOCK_SEQUENCE_STYLE);
    return emit(writer, is_initialized, &event);
}

static enum err emit_document(struct yaml_writer *writer, const struct doc *doc)
{
    struct doc_walk walk;

    doc_walk_init(&walk, doc, DOC_WALK_AS_IS);
    for (;;) {
        struct doc_step step = doc_walk_next(&walk);

        if (step.kind == DOC_STEP_DONE) {
            return ERR_OK;
        }
        if (step.kind == DOC_STEP_TOO_DEEP) {
            return ERR_TOO_DEEP;
        }
        TRY(emit_step(writer, &step));
    }
}

static enum err emit_all(struct yaml_writer *writer, const struct doc *doc)
{
    yaml_event_t event;

    TRY(emit(writer, yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING), &event));
    TRY(emit(writer, yaml_document_start_event_initialize(&event, NULL, NULL, NULL, 1), &event));
    TRY(emit_document(writer, doc));
    TRY(emit(writer, yaml_document_end_event_initialize(&event, 1), &event));
    return emit(writer, yaml_stream_end_event_initialize(&event), &event);
}

enum err doc_yaml_encode(const struct doc *doc, struct buffer *buffer)
{
    struct yaml_writer writer = {.buffer = buffer};
    enum err err;

    if (yaml_emitter_initialize(&writer.emitter) == 0) {
        return ERR_NO_MEMORY;
    }
    yaml_emitter_set_output(&writer.emitter, on_written, &writer);
    yaml_emitter_set_unicode(&writer.emitter, 1);
    yaml_emitter_set_width(&writer.emitter, -1);
    err = emit_all(&writer, doc);
    yaml_emitter_delete(&writer.emitter);
    return err;
}
