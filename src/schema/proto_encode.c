/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/proto_encode.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/buffer.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/doc_number.h"
#include "schema/moment.h"

enum { SCRATCH_MAX = 32 << 20 };

struct encoder {
    struct protobuf_writer *writer;
    struct buffer scratch; /* A value in another form than the document's. */
    enum err err;          /* The first failure but for the writer's. */
};

static void note(struct encoder *encoder, enum err err)
{
    if (encoder->err == ERR_OK) {
        encoder->err = err;
    }
}

/* -- Values ------------------------------------------------------------------------------------ */

static void put_text(struct encoder *encoder, unsigned number, const struct doc *value)
{
    if (value != NULL && value->type != DOC_STRING) {
        note(encoder, ERR_INVALID);
        return;
    }
    protobuf_put_bytes(
        encoder->writer, number, value == NULL ? bytes_of(NULL, 0) : doc_bytes(value));
}

static void put_integer(
    struct encoder *encoder, unsigned number, enum doc_type type, const struct doc *value)
{
    uint64_t integer = 0;

    if (value != NULL && value->type != type) {
        note(encoder, ERR_INVALID);
        return;
    }
    if (value != NULL) {
        integer = type == DOC_BOOL ? value->boolean : (uint64_t)value->integer;
    }
    protobuf_put_integer(encoder->writer, number, integer);
}

/* The document has them as base64. */
static void put_binary(struct encoder *encoder, unsigned number, const struct doc *value)
{
    enum err err = ERR_INVALID;

    buffer_clear(&encoder->scratch);
    if (value->type == DOC_STRING) {
        err = base64_decode(doc_bytes(value), &encoder->scratch);
    }
    if (err != ERR_OK) {
        note(encoder, err);
        return;
    }
    protobuf_put_bytes(encoder->writer, number, buffer_bytes(&encoder->scratch));
}

static void put_time(
    struct encoder *encoder, unsigned number, bool is_micro, const struct doc *value)
{
    size_t size = encoder->writer->size;
    struct moment moment;

    if (value != NULL) {
        if (value->type != DOC_STRING || moment_parse(doc_bytes(value), &moment) != ERR_OK) {
            note(encoder, ERR_INVALID);
            return;
        }
        protobuf_put_integer(
            encoder->writer, 2, is_micro ? (uint64_t)(moment.nanos / 1000 * 1000) : 0);
        protobuf_put_integer(encoder->writer, 1, (uint64_t)moment.seconds);
    }
    protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
}

/* IntOrString{type=1 (0 is a number), intVal=2, strVal=3}. */
static void put_either(struct encoder *encoder, unsigned number, const struct doc *value)
{
    size_t size = encoder->writer->size;
    bool is_text = value != NULL && value->type == DOC_STRING;

    put_text(encoder, 3, is_text ? value : NULL);
    put_integer(encoder, 2, DOC_INT, is_text ? NULL : value);
    protobuf_put_integer(encoder->writer, 1, is_text);
    protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
}

/* Messages whose only field is 1: Quantity, ExtraValue, FieldsV1 and RawExtension with JSON. */
static void put_wrapped(struct encoder *encoder, unsigned number, const struct schema_field *field,
    const struct doc *value)
{
    enum schema_type type = field->type;
    const struct doc zero = doc_text("0");
    size_t size = encoder->writer->size;

    if (type == SCHEMA_QUANTITY) {
        put_text(encoder, 1, value == NULL ? &zero : value);
    } else if (type == SCHEMA_STRINGS) {
        for (uint32_t i = value == NULL || value->type != DOC_ARRAY ? 0 : value->count; i-- > 0;) {
            put_text(encoder, 1, &value->elements[i]);
        }
    } else if (value != NULL) {
        /* Clients compare field sets as bytes, also with those that they read as JSON. */
        enum doc_json_form form =
            strcmp(field->name, "fieldsV1") == 0 ? DOC_JSON_CANONICAL : DOC_JSON_COMPACT;

        buffer_clear(&encoder->scratch);
        note(encoder, doc_json_encode(value, form, &encoder->scratch));
        protobuf_put_bytes(encoder->writer, 1, buffer_bytes(&encoder->scratch));
    }
    protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
}

static void put_number(struct encoder *encoder, unsigned number, const struct doc *value)
{
    uint8_t bytes[DOC_NUMBER_IEEE_SIZE] = {0};

    if (doc_number_is(value)) {
        doc_number_write_ieee(value, bytes);
    } else if (value != NULL) {
        note(encoder, ERR_INVALID);
    }
    protobuf_put_fixed64(encoder->writer, number, bytes);
}

/* These recurse along the document: DOC_DEPTH_MAX. */
static void put_message(
    struct encoder *encoder, const struct schema_struct *object, const struct doc *doc);
static void put_field(
    struct encoder *encoder, const struct schema_field *field, const struct doc *value);

/* A boolean field of a union is true whenever another field is set. */
static void put_union(
    struct encoder *encoder, const struct schema_struct *object, const struct doc *value)
{
    const struct schema_field *chosen = value == NULL ? NULL : schema_union_field(object, value);
    const struct doc is_set = doc_bool(chosen != NULL);

    for (uint16_t i = object->numbered_count; i-- > 0;) {
        const struct schema_field *field = &object->fields[object->numbered[i]];

        if (field == chosen || field->type == SCHEMA_BOOL) {
            put_field(encoder, field, field == chosen ? value : &is_set);
        }
    }
}

/* A value as the field `number`; NULL is the zero value. */
static void put_value(struct encoder *encoder, const struct schema_field *field, unsigned number,
    const struct doc *value)
{
    size_t size = encoder->writer->size;

    value = value != NULL && value->type == DOC_NULL ? NULL : value;
    switch ((enum schema_type)field->type) {
    case SCHEMA_STRING:
        put_text(encoder, number, value);
        return;
    case SCHEMA_BOOL:
        put_integer(encoder, number, DOC_BOOL, value);
        return;
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        put_integer(encoder, number, DOC_INT, value);
        return;
    case SCHEMA_BYTES:
        if (value != NULL) {
            put_binary(encoder, number, value);
        }
        return;
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        put_time(encoder, number, field->type == SCHEMA_MICRO_TIME, value);
        return;
    case SCHEMA_INT_OR_STRING:
        put_either(encoder, number, value);
        return;
    case SCHEMA_QUANTITY:
    case SCHEMA_ANY:
    case SCHEMA_STRINGS:
        put_wrapped(encoder, number, field, value);
        return;
    case SCHEMA_NUMBER:
        put_number(encoder, number, value);
        return;
    case SCHEMA_OBJECT:
        if (field->object->is_union) {
            put_union(encoder, field->object, value);
        } else {
            put_message(encoder, field->object, value);
        }
        protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
        return;
    }
    UNREACHABLE();
}

/* -- Fields ------------------------------------------------------------------------------------ */

/* Each entry is a message {key=1, value=2}, sorted by key. */
static void put_map(
    struct encoder *encoder, const struct schema_field *field, const struct doc *map)
{
    uint32_t few[DOC_SMALL_MAX];
    const uint32_t *order = doc_object_order(map);

    if (order == NULL) {
        CHECK(map->count <= DOC_SMALL_MAX);
        doc_members_sort(map->members, map->count, few);
        order = few;
    }
    for (uint32_t i = map->count; i-- > 0;) {
        const struct doc_member *member = &map->members[order[i]];
        size_t size = encoder->writer->size;

        put_value(encoder, field, 2, &member->value);
        protobuf_put_bytes(encoder->writer, 1, doc_key(member));
        protobuf_put_head(encoder->writer, field->number, encoder->writer->size - size);
    }
}

static void put_field(
    struct encoder *encoder, const struct schema_field *field, const struct doc *value)
{
    bool is_unset = value == NULL || value->type == DOC_NULL;

    if (is_unset && (field->shape != SCHEMA_ONE || (field->flags & SCHEMA_POINTER) != 0)) {
        return;
    }
    switch ((enum schema_shape)field->shape) {
    case SCHEMA_ONE:
        put_value(encoder, field, field->number, value);
        return;
    case SCHEMA_LIST:
        if (value->type != DOC_ARRAY) {
            note(encoder, ERR_INVALID);
            return;
        }
        for (uint32_t i = value->count; i-- > 0;) {
            put_value(encoder, field, field->number, &value->elements[i]);
        }
        return;
    case SCHEMA_MAP:
        if (value->type != DOC_OBJECT) {
            note(encoder, ERR_INVALID);
            return;
        }
        put_map(encoder, field, value);
        return;
    }
    UNREACHABLE();
}

/* Go from the embedded message `outer` to `next` (schema_field.outer). `sizes` are those that the
 * writer had when each of the two levels began. */
static void change_outer(
    struct protobuf_writer *writer, unsigned outer, unsigned next, size_t sizes[2])
{
    if (outer > 16) {
        protobuf_put_head(writer, outer / 16, writer->size - sizes[1]);
    }
    if (outer % 16 != next % 16) {
        if (outer != 0) {
            protobuf_put_head(writer, outer % 16, writer->size - sizes[0]);
        }
        sizes[0] = writer->size;
    }
    sizes[1] = writer->size;
}

static void put_message(
    struct encoder *encoder, const struct schema_struct *object, const struct doc *doc)
{
    const struct doc *values[SCHEMA_FIELDS_MAX];
    size_t sizes[2] = {0};
    unsigned outer = 0;

    if (doc != NULL && doc->type != DOC_OBJECT) {
        note(encoder, ERR_INVALID);
        return;
    }
    CHECK(object->field_count <= SCHEMA_FIELDS_MAX);
    memset(values, 0, object->field_count * sizeof(const struct doc *));
    for (uint32_t i = 0; doc != NULL && i < doc->count; i++) {
        const struct schema_field *field = schema_field_find(object, doc_key(&doc->members[i]));
        if (field != NULL) {
            values[field - object->fields] = &doc->members[i].value;
        }
    }
    for (uint16_t i = object->numbered_count; i-- > 0;) {
        const struct schema_field *field = &object->fields[object->numbered[i]];
        if (field->outer != outer) {
            change_outer(encoder->writer, outer, field->outer, sizes);
            outer = field->outer;
        }
        put_field(encoder, field, values[object->numbered[i]]);
    }
    if (outer != 0) {
        change_outer(encoder->writer, outer, 0, sizes);
    }
}

enum err proto_encode(
    const struct schema_struct *object, const struct doc *doc, struct protobuf_writer *writer)
{
    struct encoder encoder = {.writer = writer, .err = ERR_OK};

    buffer_init(&encoder.scratch, SCRATCH_MAX);
    put_message(&encoder, object, doc);
    buffer_deinit(&encoder.scratch);
    return encoder.err != ERR_OK ? encoder.err : writer->err;
}
