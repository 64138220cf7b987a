/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/proto_decode.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/doc_number.h"
#include "base/protobuf.h"
#include "base/utf8.h"
#include "schema/moment.h"
#include "schema/tree.h"

#define SECONDS_MIN INT64_C(-62167219200) /* 0000-01-01T00:00:00Z */
#define SECONDS_MAX INT64_C(253402300799) /* 9999-12-31T23:59:59Z */

/* Messages in one another. A union is a message, but no level of the document. */
enum { MESSAGES_MAX = 2 * DOC_DEPTH_MAX };

struct decoder {
    struct tree tree;
    unsigned depth; /* Messages around the one that is being read. */
};

/* -- Values ------------------------------------------------------------------------------------ */

static enum err read_text(struct bytes bytes, struct doc *out_value)
{
    *out_value = doc_string(bytes);
    return utf8_is_valid(bytes) ? ERR_OK : ERR_MALFORMED;
}

/* Bytes become base64, as they stand in JSON. */
static enum err read_bytes(struct tree *tree, struct bytes bytes, struct doc *out_value)
{
    AUTO(buffer_deinit) struct buffer text = {0};
    enum err err;

    buffer_init(&text, 2 * bytes.size + 16);
    err = base64_encode(bytes, &text);
    if (err != ERR_OK) {
        return err;
    }
    *out_value = tree_copy_text(tree, buffer_bytes(&text));
    return tree->err;
}

/* Time{seconds=1, nanos=2}; an empty one is null. */
static enum err read_time(
    struct tree *tree, bool is_micro, struct bytes bytes, struct doc *out_value)
{
    char text[MOMENT_TEXT_MAX];
    struct moment moment = {0};
    bool is_null = bytes.size == 0;

    while (bytes.size > 0) {
        struct protobuf_item item;
        enum err err = protobuf_read(&bytes, &item);
        if (err != ERR_OK) {
            return err;
        }
        if (item.number == 1) {
            moment.seconds = (int64_t)item.integer;
        } else if (item.number == 2 && is_micro && item.integer < 1000000000) {
            moment.nanos = (int32_t)item.integer;
        }
    }
    if (moment.seconds < SECONDS_MIN || moment.seconds > SECONDS_MAX) {
        return ERR_MALFORMED;
    }
    *out_value = is_null
                     ? doc_null()
                     : tree_copy_text(tree, bytes_of(text, moment_write(&moment, is_micro, text)));
    return tree->err;
}

/* IntOrString{type=1 (0 is a number), intVal=2, strVal=3}. */
static enum err read_either(struct bytes bytes, struct doc *out_value)
{
    struct doc number = doc_int(0);
    struct doc text = doc_text("");
    bool is_text = false;
    enum err err = ERR_OK;

    while (bytes.size > 0 && err == ERR_OK) {
        struct protobuf_item item;
        err = protobuf_read(&bytes, &item);
        if (err == ERR_OK && item.number == 1) {
            is_text = item.integer == 1;
        } else if (err == ERR_OK && item.number == 2) {
            number = doc_int((int32_t)item.integer);
        } else if (err == ERR_OK && item.number == 3) {
            err = read_text(item.bytes, &text);
        }
    }
    *out_value = is_text ? text : number;
    return err;
}

/* A message whose field 1 is all that matters: Quantity{string}, FieldsV1{Raw}, RawExtension{raw}
 * and ExtraValue{items}, where it is a list. */
static enum err read_wrapped(
    struct tree *tree, enum schema_type type, struct bytes bytes, struct doc *out_value)
{
    struct doc value = type == SCHEMA_QUANTITY  ? doc_text("0")
                       : type == SCHEMA_STRINGS ? doc_array()
                                                : doc_null();
    enum err err = ERR_OK;

    while (bytes.size > 0 && err == ERR_OK) {
        struct protobuf_item item;
        struct doc text;
        err = protobuf_read(&bytes, &item);
        if (err != ERR_OK || item.number != 1) {
            continue;
        }
        if (type == SCHEMA_ANY) {
            err = doc_json_decode(item.bytes, tree->arena, &value, NULL);
            err = err == ERR_NO_MEMORY || err == ERR_TOO_BIG || err == ERR_OK ? err : ERR_MALFORMED;
            continue;
        }
        err = read_text(item.bytes, &text);
        if (type == SCHEMA_STRINGS) {
            tree_append(tree, &value, text);
        } else {
            value = text;
        }
    }
    *out_value = value;
    return err == ERR_OK ? tree->err : err;
}

static bool is_varint(enum schema_type type)
{
    return type == SCHEMA_BOOL || type == SCHEMA_INT32 || type == SCHEMA_INT64;
}

static struct doc integer_value(enum schema_type type, uint64_t integer)
{
    return type == SCHEMA_BOOL    ? doc_bool(integer != 0)
           : type == SCHEMA_INT32 ? doc_int((int32_t)integer)
                                  : doc_int((int64_t)integer);
}

/* Recurses along the messages: MESSAGES_MAX. */
static enum err read_message(struct decoder *decoder, const struct schema_struct *object,
    unsigned outer, struct bytes bytes, struct doc *doc);

/* The value of a union is that of the field that is set; a boolean counts only if it is alone. */
static struct doc union_value(const struct doc *message)
{
    struct doc value = doc_null();

    for (uint32_t i = 0; i < message->count; i++) {
        if (value.type == DOC_NULL || message->members[i].value.type != DOC_BOOL) {
            value = message->members[i].value;
        }
    }
    return value;
}

static enum err read_object(struct decoder *decoder, const struct schema_struct *object,
    struct bytes bytes, const struct doc *there, struct doc *out_value)
{
    enum err err;

    if (decoder->depth == MESSAGES_MAX) {
        return ERR_MALFORMED;
    }
    *out_value = there != NULL && !object->is_union ? *there : doc_object();
    decoder->depth++;
    err = read_message(decoder, object, 0, bytes, out_value);
    decoder->depth--;
    if (object->is_union) {
        *out_value = union_value(out_value);
    }
    return err;
}

static enum protobuf_wire wire_of(enum schema_type type)
{
    if (type == SCHEMA_NUMBER) {
        return PROTOBUF_FIXED64;
    }
    return is_varint(type) ? PROTOBUF_VARINT : PROTOBUF_BYTES;
}

/* `there` is what an earlier item of the same field said, or NULL: messages are merged. */
static enum err read_value(struct decoder *decoder, const struct schema_field *field,
    const struct protobuf_item *item, const struct doc *there, struct doc *out_value)
{
    if (item->wire != wire_of(field->type)) {
        return ERR_MALFORMED;
    }
    switch ((enum schema_type)field->type) {
    case SCHEMA_STRING:
        return read_text(item->bytes, out_value);
    case SCHEMA_BYTES:
        return read_bytes(&decoder->tree, item->bytes, out_value);
    case SCHEMA_BOOL:
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        *out_value = integer_value(field->type, item->integer);
        return ERR_OK;
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        return read_time(&decoder->tree, field->type == SCHEMA_MICRO_TIME, item->bytes, out_value);
    case SCHEMA_INT_OR_STRING:
        return read_either(item->bytes, out_value);
    case SCHEMA_QUANTITY:
    case SCHEMA_ANY:
    case SCHEMA_STRINGS:
        return read_wrapped(&decoder->tree, field->type, item->bytes, out_value);
    case SCHEMA_NUMBER:
        return doc_number_read_ieee(item->bytes.base, out_value) ? ERR_OK : ERR_MALFORMED;
    case SCHEMA_OBJECT:
        return read_object(decoder, field->object, item->bytes, there, out_value);
    }
    UNREACHABLE();
}

/* -- Fields ------------------------------------------------------------------------------------ */

/* One entry of a map is a message {key=1, value=2}. */
static enum err add_entry(
    struct decoder *decoder, const struct schema_field *field, struct bytes bytes, struct doc *map)
{
    const struct protobuf_item nothing = {
        .wire = is_varint(field->type) ? PROTOBUF_VARINT : PROTOBUF_BYTES};
    struct doc key = doc_text("");
    struct doc value;
    enum err err = read_value(decoder, field, &nothing, NULL, &value);

    while (bytes.size > 0 && err == ERR_OK) {
        struct protobuf_item item;
        err = protobuf_read(&bytes, &item);
        if (err == ERR_OK && item.number == 1) {
            err = item.wire == PROTOBUF_BYTES ? read_text(item.bytes, &key) : ERR_MALFORMED;
        } else if (err == ERR_OK && item.number == 2) {
            err = read_value(decoder, field, &item, NULL, &value);
        }
    }
    if (err == ERR_OK) {
        tree_set_bytes(&decoder->tree, map, doc_bytes(&key), value);
    }
    return err == ERR_OK ? decoder->tree.err : err;
}

/* Integers may come many in one item. */
static enum err add_packed(
    struct tree *tree, const struct schema_field *field, struct bytes bytes, struct doc *list)
{
    uint64_t integer;

    while (bytes.size > 0 && tree->err == ERR_OK) {
        if (!protobuf_read_varint(&bytes, &integer)) {
            return ERR_MALFORMED;
        }
        tree_append(tree, list, integer_value(field->type, integer));
    }
    return tree->err;
}

static enum err add_element(struct decoder *decoder, const struct schema_field *field,
    const struct protobuf_item *item, struct doc *list)
{
    struct doc element;
    enum err err;

    if (is_varint(field->type) && item->wire == PROTOBUF_BYTES) {
        return add_packed(&decoder->tree, field, item->bytes, list);
    }
    err = read_value(decoder, field, item, NULL, &element);
    if (err == ERR_OK) {
        tree_append(&decoder->tree, list, element);
    }
    return err == ERR_OK ? decoder->tree.err : err;
}

static enum err add_field(struct decoder *decoder, const struct schema_field *field,
    const struct protobuf_item *item, struct doc *doc)
{
    struct doc *there = tree_member(doc, field->name);
    struct doc value;
    enum err err;

    if (field->shape == SCHEMA_ONE) {
        err = read_value(decoder, field, item, there, &value);
        if (err == ERR_OK) {
            tree_set(&decoder->tree, doc, field->name, value);
        }
        return err == ERR_OK ? decoder->tree.err : err;
    }
    if (there == NULL) {
        tree_set(&decoder->tree, doc, field->name,
            field->shape == SCHEMA_LIST ? doc_array() : doc_object());
        there = tree_member(doc, field->name);
    }
    if (there == NULL) {
        return decoder->tree.err;
    }
    if (field->shape == SCHEMA_LIST) {
        return add_element(decoder, field, item, there);
    }
    return item->wire == PROTOBUF_BYTES ? add_entry(decoder, field, item->bytes, there)
                                        : ERR_MALFORMED;
}

/* The next embedded message on the way from the message `outer` to `field`; 0 if there is none. Two
 * levels are the low and the high half of schema_field.outer. */
static unsigned next_outer(const struct schema_field *field, unsigned outer)
{
    if (outer == 0) {
        return field->outer % 16;
    }
    return field->outer > 16 && field->outer % 16 == outer ? field->outer : 0;
}

/* The field with that number in the message itself (outer 0) or in the one that is its field
 * `outer`; the first field of an inner message where the number is that one's. Fields come in the
 * order of their numbers: the search goes on behind `*place`, where the last one was found. */
static const struct schema_field *find_field(
    const struct schema_struct *object, unsigned outer, unsigned number, uint16_t *place)
{
    for (uint16_t i = 0; i < object->numbered_count; i++) {
        uint16_t at = (uint16_t)(*place + i);
        const struct schema_field *field;
        unsigned next;

        at = at < object->numbered_count ? at : (uint16_t)(at - object->numbered_count);
        field = &object->fields[object->numbered[at]];
        next = next_outer(field, outer);
        if (next != 0 ? (next > 16 ? next / 16 : next) == number
                      : field->outer == outer && field->number == number) {
            *place = at;
            return field;
        }
    }
    return NULL;
}

static enum err read_message(struct decoder *decoder, const struct schema_struct *object,
    unsigned outer, struct bytes bytes, struct doc *doc)
{
    uint16_t place = 0;
    enum err err = ERR_OK;

    while (bytes.size > 0 && err == ERR_OK) {
        const struct schema_field *field;
        struct protobuf_item item;

        err = protobuf_read(&bytes, &item);
        field = err == ERR_OK ? find_field(object, outer, item.number, &place) : NULL;
        if (field == NULL) {
            continue;
        }
        if (field->outer == outer) {
            err = add_field(decoder, field, &item, doc);
        } else {
            err = item.wire == PROTOBUF_BYTES
                      ? read_message(decoder, object, next_outer(field, outer), item.bytes, doc)
                      : ERR_MALFORMED;
        }
    }
    return err;
}

enum err proto_decode(const struct schema_struct *object, struct bytes bytes, struct arena *arena,
    struct doc *out_doc)
{
    struct doc doc = doc_object();
    struct decoder decoder = {0};
    enum err err;

    tree_init(&decoder.tree, arena);
    err = read_message(&decoder, object, 0, bytes, &doc);
    if (err == ERR_OK) {
        *out_doc = doc;
    }
    return err;
}
