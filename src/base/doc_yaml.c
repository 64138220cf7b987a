/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_yaml.h"

#include <stdlib.h>
#include <yaml.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/doc_builder.h"
#include "base/doc_walk.h"
#include "base/number.h"
#include "base/utf8.h"
#include "base/yaml_scalar.h"
#include "base/yaml_source.h"

/* -- Decoding ---------------------------------------------------------------------------------- */

struct anchor {
    struct bytes name;
    struct doc value;
    bool is_whole; /* Its value has ended. */
};

struct doc_yaml {
    yaml_parser_t parser;
    struct yaml_source source;
    uint32_t aliased; /* Values that aliases have brought. */
    enum err err;     /* Of the last call. */
    /* For the present document: */
    struct arena *arena;
    struct error *error;    /* May be NULL. */
    struct doc *duplicates; /* Where not NULL: keys that occur twice are told there. */
    bool replaces_objects;  /* As in struct doc_builder. */
    struct doc_builder builder;
    struct anchor anchors[DOC_YAML_ANCHORS_MAX];
    uint32_t anchors_count;
    uint32_t open_anchors[DOC_DEPTH_MAX]; /* Per open container 1 + its anchor, or 0. */
};

static enum err fail_at(
    const struct doc_yaml *yaml, const yaml_mark_t *mark, enum err err, const char *text)
{
    char path[256];

    if (yaml->error == NULL) {
        return err;
    }
    doc_builder_path(&yaml->builder, path, sizeof path);
    return error_set(yaml->error, err, "line %zu column %zu: %s%s%s", mark->line + 1,
        mark->column + 1, text, path[0] == '\0' ? "" : " at ", path);
}

static enum err fail(
    const struct doc_yaml *yaml, const yaml_event_t *event, enum err err, const char *text)
{
    return fail_at(yaml, &event->start_mark, err, text);
}

/* A place as a number for the builder: line and column, which is cut at COLUMN_MAX. The bound of
 * the text's size keeps the line small enough. */
enum { COLUMN_MAX = 255 };

static uint32_t pack_mark(const yaml_mark_t *mark)
{
    size_t column = mark->column < COLUMN_MAX ? mark->column : COLUMN_MAX;

    return (uint32_t)(mark->line << 8 | column);
}

/* Give an error of the builder or arena its place and text. */
static enum err check_built(const struct doc_yaml *yaml, const yaml_event_t *event, enum err err)
{
    yaml_mark_t mark = event->start_mark;

    switch (err) {
    case ERR_OK:
        return ERR_OK;
    case ERR_DUPLICATE:
        mark.line = doc_yaml_line(doc_builder_duplicate_mark(&yaml->builder)) - 1;
        mark.column = doc_builder_duplicate_mark(&yaml->builder) & COLUMN_MAX;
        return fail_at(yaml, &mark, err, "duplicate key");
    case ERR_TOO_DEEP:
        return fail(yaml, event, err, "nested too deeply (limit: 128 levels)");
    case ERR_TOO_BIG:
        return fail(yaml, event, err, "document too large");
    case ERR_INVALID:
        return fail(yaml, event, ERR_MALFORMED, "a merge key requires mappings");
    default:
        return fail(yaml, event, err, err_text(err));
    }
}

/* Translate what libyaml complains about. */
static enum err fail_parser(const struct doc_yaml *yaml)
{
    const yaml_parser_t *parser = &yaml->parser;
    const char *problem = parser->problem == NULL ? "malformed YAML" : parser->problem;

    if (parser->error == YAML_MEMORY_ERROR) {
        return fail_at(yaml, &parser->mark, ERR_NO_MEMORY, err_text(ERR_NO_MEMORY));
    }
    return fail_at(yaml, parser->error == YAML_READER_ERROR ? &parser->mark : &parser->problem_mark,
        ERR_MALFORMED, problem);
}

static struct bytes text_of(const yaml_char_t *text)
{
    return bytes_of(text, strlen((const char *)text));
}

static struct anchor *find_anchor(struct doc_yaml *yaml, struct bytes name)
{
    for (uint32_t i = yaml->anchors_count; i > 0; i--) {
        if (bytes_are_equal(yaml->anchors[i - 1].name, name)) {
            return &yaml->anchors[i - 1];
        }
    }
    return NULL;
}

/* Take note of the anchor of a value that begins; `out_place` is 1 + its place, 0 for none. */
static enum err add_anchor(
    struct doc_yaml *yaml, const yaml_event_t *event, const yaml_char_t *name, uint32_t *out_place)
{
    struct bytes text;
    const uint8_t *copy;

    *out_place = 0;
    if (name == NULL) {
        return ERR_OK;
    }
    if (yaml->anchors_count == DOC_YAML_ANCHORS_MAX) {
        return fail(yaml, event, ERR_TOO_BIG, "too many anchors");
    }
    text = text_of(name);
    copy = arena_copy(yaml->arena, text);
    if (copy == NULL) {
        return check_built(yaml, event, arena_refusal(yaml->arena, text.size));
    }
    yaml->anchors[yaml->anchors_count++] = (struct anchor){.name = bytes_of(copy, text.size)};
    *out_place = yaml->anchors_count;
    return ERR_OK;
}

/* The value of the anchor at 1 + `place` has ended. */
static void end_anchor(struct doc_yaml *yaml, uint32_t place)
{
    if (place > 0) {
        yaml->anchors[place - 1].value = doc_builder_last(&yaml->builder);
        yaml->anchors[place - 1].is_whole = true;
    }
}

/* Check that what an alias brings stays within the bounds of depth and number. */
static enum err check_aliased(struct doc_yaml *yaml, const struct doc *value)
{
    struct doc_walk walk;

    doc_walk_init(&walk, value, DOC_WALK_AS_IS);
    for (;;) {
        struct doc_step step = doc_walk_next(&walk);

        if (step.kind == DOC_STEP_DONE) {
            return ERR_OK;
        }
        if (walk.depth + yaml->builder.depth > DOC_DEPTH_MAX) {
            return ERR_TOO_DEEP;
        }
        if (step.kind != DOC_STEP_END && ++yaml->aliased > DOC_YAML_ALIASED_MAX) {
            return ERR_TOO_BIG;
        }
    }
}

static enum err read_alias(struct doc_yaml *yaml, const yaml_event_t *event)
{
    struct anchor *anchor = find_anchor(yaml, text_of(event->data.alias.anchor));
    struct doc copy;
    enum err err;

    if (anchor == NULL) {
        return fail(yaml, event, ERR_MALFORMED, "unknown anchor");
    }
    if (!anchor->is_whole) {
        return fail(yaml, event, ERR_MALFORMED, "an alias inside its own anchor");
    }
    err = check_aliased(yaml, &anchor->value);
    if (err == ERR_TOO_BIG) {
        return fail(yaml, event, err, "aliases expand to too many values (limit: 100000)");
    }
    if (err == ERR_OK) {
        err = doc_copy(&anchor->value, yaml->arena, &copy);
    }
    if (err != ERR_OK) {
        return check_built(yaml, event, err);
    }
    if (!doc_builder_wants_key(&yaml->builder)) {
        return check_built(yaml, event, doc_builder_value(&yaml->builder, copy));
    }
    if (copy.type != DOC_STRING) {
        return fail(yaml, event, ERR_UNSUPPORTED, "a key must be a string");
    }
    err = doc_builder_key(&yaml->builder, doc_bytes(&copy), pack_mark(&event->start_mark));
    return check_built(yaml, event, err);
}

/* The type that a tag asks for; -1 where it asks for none that we know. */
static int type_of_tag(const char *tag)
{
    static const struct {
        const char *tag;
        enum doc_type type;
    } tags[] = {{"!", DOC_STRING}, {YAML_STR_TAG, DOC_STRING}, {YAML_INT_TAG, DOC_INT},
        {YAML_FLOAT_TAG, DOC_FLOAT}, {YAML_BOOL_TAG, DOC_BOOL}, {YAML_NULL_TAG, DOC_NULL}};

    for (size_t i = 0; i < sizeof tags / sizeof tags[0]; i++) {
        if (strcmp(tag, tags[i].tag) == 0) {
            return (int)tags[i].type;
        }
    }
    return -1;
}

/* The text that base64 stands for, whose lines may be broken anywhere. */
static enum err resolve_binary(const struct doc_yaml *yaml, const yaml_event_t *event,
    struct bytes text, struct doc *out_value)
{
    AUTO(buffer_deinit) struct buffer digits = {.size_max = DOC_YAML_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer bytes = {.size_max = DOC_YAML_SIZE_MAX};
    enum err err = ERR_OK;

    for (size_t i = 0; err == ERR_OK && i < text.size; i++) {
        if (text.base[i] != '\n' && text.base[i] != ' ') {
            err = buffer_append(&digits, &text.base[i], 1);
        }
    }
    if (err == ERR_OK) {
        err = base64_decode(buffer_bytes(&digits), &bytes);
    }
    if (err == ERR_MALFORMED || !utf8_is_valid(buffer_bytes(&bytes))) {
        return fail(yaml, event, ERR_MALFORMED, "!!binary is not base64-encoded text");
    }
    *out_value = doc_string(bytes_of(arena_copy(yaml->arena, buffer_bytes(&bytes)), bytes.size));
    return err != ERR_OK || out_value->text != NULL
               ? check_built(yaml, event, err)
               : check_built(yaml, event, arena_refusal(yaml->arena, bytes.size));
}

/* A whole number is one in every form: 3.0 and 1e3, too. */
static struct doc simplify(struct doc value)
{
    bool is_whole = value.type == DOC_FLOAT && value.number >= -0x1p63 && value.number < 0x1p63 &&
                    (double)(int64_t)value.number == value.number;

    return is_whole ? doc_int((int64_t)value.number) : value;
}

/* The value of a scalar that has a tag. */
static enum err resolve_tagged(const struct doc_yaml *yaml, const yaml_event_t *event,
    struct bytes text, struct doc *out_value)
{
    const char *tag = (const char *)event->data.scalar.tag;
    int type = type_of_tag(tag);
    struct doc value;

    if (strcmp(tag, "tag:yaml.org,2002:binary") == 0) {
        return resolve_binary(yaml, event, text, out_value);
    }
    if (type < 0 || type == DOC_STRING) {
        *out_value = doc_string(text);
        return ERR_OK;
    }
    if (yaml_scalar_resolve(text, &value) != ERR_OK) {
        return fail(yaml, event, ERR_UNSUPPORTED, "infinity and NaN are not supported");
    }
    if (type == DOC_INT && value.type == DOC_UINT) {
        type = DOC_UINT;
    }
    if (value.type != type &&
        (type != DOC_FLOAT || (value.type != DOC_INT && value.type != DOC_UINT))) {
        return fail(yaml, event, ERR_MALFORMED, "the value does not match its tag");
    }
    *out_value = simplify(value);
    return ERR_OK;
}

static enum err resolve(const struct doc_yaml *yaml, const yaml_event_t *event, struct bytes text,
    struct doc *out_value)
{
    if (event->data.scalar.tag != NULL) {
        return resolve_tagged(yaml, event, text, out_value);
    }
    if (event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE) {
        *out_value = doc_string(text);
        return ERR_OK;
    }
    if (yaml_scalar_resolve(text, out_value) != ERR_OK) {
        return fail(yaml, event, ERR_UNSUPPORTED, "infinity and NaN are not supported");
    }
    *out_value = simplify(*out_value);
    return ERR_OK;
}

/* The text that a key becomes, in the arena. */
static enum err key_text(struct doc_yaml *yaml, const yaml_event_t *event, const struct doc *value,
    struct bytes source, struct bytes *out_text)
{
    char number[NUMBER_TEXT_MAX];
    const uint8_t *copy;
    struct bytes text = source;

    if (value->type == DOC_NULL) {
        return fail(yaml, event, ERR_UNSUPPORTED, "null cannot be a key");
    }
    if (value->type == DOC_BOOL) {
        text = bytes_of_string(value->boolean ? "true" : "false");
    } else if (value->type == DOC_INT) {
        text = bytes_of(number, number_write_int(value->integer, number));
    } else if (value->type == DOC_UINT) {
        text = bytes_of(number, number_write_uint(value->natural, number));
    }
    copy = arena_copy(yaml->arena, text);
    if (copy == NULL) {
        return check_built(yaml, event, arena_refusal(yaml->arena, text.size));
    }
    *out_text = bytes_of(copy, text.size);
    return ERR_OK;
}

static bool is_merge_key(const yaml_event_t *event, struct bytes text)
{
    return event->data.scalar.tag == NULL && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           bytes_are_equal(text, bytes_of_string("<<"));
}

static enum err read_key(struct doc_yaml *yaml, const yaml_event_t *event, struct bytes text)
{
    uint32_t mark = pack_mark(&event->start_mark);
    struct bytes key;
    struct doc value;
    uint32_t place;
    enum err err;

    if (is_merge_key(event, text)) {
        return check_built(yaml, event, doc_builder_merge_key(&yaml->builder, mark));
    }
    err = resolve(yaml, event, text, &value);
    if (err == ERR_OK) {
        err = key_text(yaml, event, &value, text, &key);
    }
    if (err == ERR_OK) {
        err = add_anchor(yaml, event, event->data.scalar.anchor, &place);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (place > 0) {
        yaml->anchors[place - 1].value = doc_string(key);
        yaml->anchors[place - 1].is_whole = true;
    }
    return check_built(yaml, event, doc_builder_key(&yaml->builder, key, mark));
}

static enum err read_scalar(struct doc_yaml *yaml, const yaml_event_t *event)
{
    struct bytes text = bytes_of(event->data.scalar.value, event->data.scalar.length);
    struct doc value;
    uint32_t place;
    enum err err;

    if (doc_builder_wants_key(&yaml->builder)) {
        return read_key(yaml, event, text);
    }
    err = resolve(yaml, event, text, &value);
    if (err == ERR_OK) {
        err = add_anchor(yaml, event, event->data.scalar.anchor, &place);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (value.type == DOC_STRING) {
        value.text = arena_copy(yaml->arena, doc_bytes(&value));
        if (value.text == NULL) {
            return check_built(yaml, event, arena_refusal(yaml->arena, doc_bytes(&value).size));
        }
    }
    err = doc_builder_value(&yaml->builder, value);
    if (err == ERR_OK) {
        end_anchor(yaml, place);
    }
    return check_built(yaml, event, err);
}

static enum err read_begin(struct doc_yaml *yaml, const yaml_event_t *event)
{
    bool is_object = event->type == YAML_MAPPING_START_EVENT;
    const yaml_char_t *anchor =
        is_object ? event->data.mapping_start.anchor : event->data.sequence_start.anchor;
    uint32_t place;
    enum err err;

    if (doc_builder_wants_key(&yaml->builder)) {
        return fail(yaml, event, ERR_UNSUPPORTED, "a key must be a string");
    }
    err = add_anchor(yaml, event, anchor, &place);
    if (err != ERR_OK) {
        return err;
    }
    err = doc_builder_begin(&yaml->builder, is_object ? DOC_OBJECT : DOC_ARRAY);
    if (err == ERR_OK) {
        yaml->open_anchors[yaml->builder.depth - 1] = place;
    }
    return check_built(yaml, event, err);
}

static enum err read_end(struct doc_yaml *yaml, const yaml_event_t *event)
{
    enum err err = doc_builder_end(&yaml->builder);

    if (err == ERR_OK) {
        end_anchor(yaml, yaml->open_anchors[yaml->builder.depth]);
    }
    return check_built(yaml, event, err);
}

/* Read one event of a document; `out_is_end` becomes true behind its last or that of the text. */
static enum err read_event(struct doc_yaml *yaml, bool *out_is_end)
{
    AUTO(yaml_event_delete) yaml_event_t event = {0};

    if (yaml_parser_parse(&yaml->parser, &event) == 0) {
        return fail_parser(yaml);
    }
    switch (event.type) {
    case YAML_DOCUMENT_END_EVENT:
    case YAML_STREAM_END_EVENT:
    case YAML_NO_EVENT:
        *out_is_end = true;
        return ERR_OK;
    case YAML_ALIAS_EVENT:
        return read_alias(yaml, &event);
    case YAML_SCALAR_EVENT:
        return read_scalar(yaml, &event);
    case YAML_SEQUENCE_START_EVENT:
    case YAML_MAPPING_START_EVENT:
        return read_begin(yaml, &event);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        return read_end(yaml, &event);
    default:
        return ERR_OK;
    }
}

/* Begin to read from the start. */
static enum err rewind_parser(struct doc_yaml *yaml)
{
    struct bytes text = yaml->source.text;

    yaml_parser_delete(&yaml->parser);
    yaml->aliased = 0;
    yaml->err = ERR_OK;
    if (yaml_parser_initialize(&yaml->parser) == 0) {
        return ERR_NO_MEMORY;
    }
    /* libyaml ends the process where there is no pointer. */
    yaml_parser_set_input_string(
        &yaml->parser, text.base == NULL ? (const uint8_t *)"" : text.base, text.size);
    yaml_parser_set_encoding(&yaml->parser, YAML_UTF8_ENCODING);
    return ERR_OK;
}

enum err doc_yaml_create(struct bytes text, struct doc_yaml **out_yaml, struct error *error)
{
    AUTO(doc_yaml_destroy) struct doc_yaml *yaml = calloc(1, sizeof *yaml);
    enum err err;

    if (yaml == NULL) {
        return error_set(error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    }
    if (text.size > DOC_YAML_SIZE_MAX) {
        return error_set(error, ERR_TOO_BIG, "%zu bytes of YAML are more than the %u allowed",
            text.size, DOC_YAML_SIZE_MAX);
    }
    err = yaml_source_init(&yaml->source, text, 2 * DOC_YAML_SIZE_MAX, error);
    if (err != ERR_OK) {
        return err;
    }
    if (rewind_parser(yaml) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
    }
    *out_yaml = yaml;
    yaml = NULL;
    return ERR_OK;
}

void doc_yaml_destroy(struct doc_yaml **yaml)
{
    if (*yaml == NULL) {
        return;
    }
    yaml_parser_delete(&(*yaml)->parser);
    yaml_source_deinit(&(*yaml)->source);
    free(*yaml);
    *yaml = NULL;
}

void doc_yaml_allow_duplicates(struct doc_yaml *yaml, struct doc *duplicates)
{
    yaml->duplicates = duplicates;
}

uint32_t doc_yaml_line(uint32_t mark)
{
    return (mark >> 8) + 1;
}

enum err doc_yaml_next(
    struct doc_yaml *yaml, struct arena *arena, struct doc *out_doc, struct error *error)
{
    bool is_end = false;
    enum err err = yaml->err;

    if (err != ERR_OK) {
        return err == ERR_NOT_FOUND ? err : error_set(error, err, "%s", err_text(err));
    }
    yaml->arena = arena;
    yaml->error = error;
    yaml->anchors_count = 0;
    doc_builder_init(&yaml->builder, arena);
    doc_builder_allow_duplicates(&yaml->builder, yaml->duplicates);
    yaml->builder.replaces_objects = yaml->replaces_objects;
    while (err == ERR_OK && !is_end) {
        err = read_event(yaml, &is_end);
    }
    if (err == ERR_OK && !doc_builder_is_done(&yaml->builder)) {
        err = ERR_NOT_FOUND;
    }
    if (err == ERR_OK) {
        *out_doc = doc_builder_result(&yaml->builder);
    }
    doc_builder_deinit(&yaml->builder);
    yaml->err = err;
    return err;
}

enum err doc_yaml_decode(
    struct bytes text, struct arena *arena, struct doc *out_doc, struct error *error)
{
    return doc_yaml_decode_loose(text, arena, out_doc, NULL, error);
}

/* Read the only document; what follows may be empty, as behind a last "---". */
static enum err read_only(
    struct doc_yaml *yaml, struct arena *arena, struct doc *out_doc, struct error *error)
{
    enum err err = doc_yaml_next(yaml, arena, out_doc, error);

    while (err == ERR_OK) {
        struct doc second;
        err = doc_yaml_next(yaml, arena, &second, error);
        if (err == ERR_OK && second.type != DOC_NULL) {
            return error_set(error, ERR_MALFORMED, "more than one YAML document");
        }
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err read_stream(
    struct doc_yaml *yaml, struct arena *arena, struct doc *out_docs, struct error *error)
{
    struct doc doc = doc_null();
    enum err err;

    *out_docs = doc_array();
    yaml->replaces_objects = true;
    while ((err = doc_yaml_next(yaml, arena, &doc, error)) == ERR_OK) {
        err = doc_array_append(out_docs, arena, doc);
        if (err != ERR_OK) {
            return error_set(error, err, "%s", err_text(err));
        }
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err decode_text(struct bytes text, bool is_stream, struct arena *arena,
    struct doc *out_doc, struct doc *duplicates, struct error *error)
{
    AUTO(doc_yaml_destroy) struct doc_yaml *yaml = NULL;
    enum err err = doc_yaml_create(text, &yaml, error);
    struct doc doc = doc_null();

    if (err != ERR_OK) {
        return err;
    }
    doc_yaml_allow_duplicates(yaml, duplicates);
    err = (is_stream ? read_stream : read_only)(yaml, arena, &doc, error);
    while (err == ERR_MALFORMED && yaml->parser.error == YAML_SCANNER_ERROR &&
           yaml_source_mend(&yaml->source, yaml->parser.problem_mark.index)) {
        if (duplicates != NULL) {
            *duplicates = doc_array();
        }
        if (error != NULL) {
            *error = (struct error){0}; /* It describes what was just repaired. */
        }
        if (rewind_parser(yaml) != ERR_OK) {
            return error_set(error, ERR_NO_MEMORY, "%s", err_text(ERR_NO_MEMORY));
        }
        err = (is_stream ? read_stream : read_only)(yaml, arena, &doc, error);
    }
    if (err == ERR_OK) {
        *out_doc = doc;
    }
    return err;
}

enum err doc_yaml_decode_loose(struct bytes text, struct arena *arena, struct doc *out_doc,
    struct doc *duplicates, struct error *error)
{
    return decode_text(text, false, arena, out_doc, duplicates, error);
}

enum err doc_yaml_read_all(struct bytes text, struct arena *arena, struct doc *out_docs,
    struct doc *duplicates, struct error *error)
{
    return decode_text(text, true, arena, out_docs, duplicates, error);
}
