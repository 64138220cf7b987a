/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/openapi_v3_proto.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_number.h"
#include "schema/tree.h"

enum { TEXT_MAX = 16 << 20 };

/* -- The messages ------------------------------------------------------------------------------ */

enum form {
    TEXT,
    TRUTH,
    INTEGER,
    NUMBER,
    VALUE, /* Any{yaml=2}. */
    TEXTS,
    VALUES, /* Any{yaml=2} of each element. */
    DEFAULT,
    ONE,
    MANY,
    WITHIN /* In field 1 of a message of its own; a boolean in field 2. */
};

struct message;

struct member {
    const char *key;
    uint8_t number;
    uint8_t form; /* enum form. */
    const struct message *message;
};

/* What stands in `members` has its field; other keys are names, each an element {name=1, value=2}
 * of the field `named`; those that begin with "x-" are extensions. */
struct message {
    const struct member *members; /* By number; ended by a NULL key. May be NULL. */
    const struct message *value;  /* Of what is named. */
    uint8_t named;                /* 0: there are no names. */
    uint8_t extensions;           /* The field for them. */
    bool is_choice;               /* Stands as {itself=1, reference=2{_ref=1}}. */
};

static const struct member link_members[] = {
    {"description", 1, TEXT, NULL},
    {"url", 2, TEXT, NULL},
    {NULL, 0, TEXT, NULL},
};

static const struct message link = {.members = link_members};
static const struct message schema, plain_schema;
static const struct message schemas = {.value = &schema, .named = 1};

static const struct member schema_members[] = {
    {"nullable", 1, TRUTH, NULL},
    {"externalDocs", 6, ONE, &link},
    {"example", 7, VALUE, NULL},
    {"title", 9, TEXT, NULL},
    {"multipleOf", 10, NUMBER, NULL},
    {"maximum", 11, NUMBER, NULL},
    {"exclusiveMaximum", 12, TRUTH, NULL},
    {"minimum", 13, NUMBER, NULL},
    {"exclusiveMinimum", 14, TRUTH, NULL},
    {"maxLength", 15, INTEGER, NULL},
    {"minLength", 16, INTEGER, NULL},
    {"pattern", 17, TEXT, NULL},
    {"maxItems", 18, INTEGER, NULL},
    {"minItems", 19, INTEGER, NULL},
    {"uniqueItems", 20, TRUTH, NULL},
    {"maxProperties", 21, INTEGER, NULL},
    {"minProperties", 22, INTEGER, NULL},
    {"required", 23, TEXTS, NULL},
    {"enum", 24, VALUES, NULL},
    {"type", 25, TEXT, NULL},
    {"allOf", 26, MANY, &schema},
    {"oneOf", 27, MANY, &schema},
    {"anyOf", 28, MANY, &schema},
    {"not", 29, ONE, &plain_schema},
    {"items", 30, WITHIN, &schema},
    {"properties", 31, ONE, &schemas},
    {"additionalProperties", 32, WITHIN, &schema},
    {"default", 33, DEFAULT, NULL},
    {"description", 34, TEXT, NULL},
    {"format", 35, TEXT, NULL},
    {NULL, 0, TEXT, NULL},
};

static const struct message schema = {
    .members = schema_members, .extensions = 36, .is_choice = true};
static const struct message plain_schema = {.members = schema_members, .extensions = 36};

static const struct member media_type_members[] = {
    {"schema", 1, ONE, &schema},
    {NULL, 0, TEXT, NULL},
};

static const struct message media_type = {.members = media_type_members, .extensions = 5};
static const struct message media_types = {.value = &media_type, .named = 1};

static const struct member parameter_members[] = {
    {"name", 1, TEXT, NULL},
    {"in", 2, TEXT, NULL},
    {"description", 3, TEXT, NULL},
    {"required", 4, TRUTH, NULL},
    {"schema", 10, ONE, &schema},
    {NULL, 0, TEXT, NULL},
};

static const struct message parameter = {
    .members = parameter_members, .extensions = 14, .is_choice = true};

static const struct member request_body_members[] = {
    {"description", 1, TEXT, NULL},
    {"content", 2, ONE, &media_types},
    {"required", 3, TRUTH, NULL},
    {NULL, 0, TEXT, NULL},
};

static const struct message request_body = {
    .members = request_body_members, .extensions = 4, .is_choice = true};

static const struct member response_members[] = {
    {"description", 1, TEXT, NULL},
    {"content", 3, ONE, &media_types},
    {NULL, 0, TEXT, NULL},
};

static const struct message response = {
    .members = response_members, .extensions = 5, .is_choice = true};
static const struct message responses = {.value = &response, .named = 2, .extensions = 3};

static const struct member operation_members[] = {
    {"tags", 1, TEXTS, NULL},
    {"description", 3, TEXT, NULL},
    {"operationId", 5, TEXT, NULL},
    {"parameters", 6, MANY, &parameter},
    {"requestBody", 7, ONE, &request_body},
    {"responses", 8, ONE, &responses},
    {NULL, 0, TEXT, NULL},
};

static const struct message operation = {.members = operation_members, .extensions = 13};

static const struct member path_item_members[] = {
    {"get", 4, ONE, &operation},
    {"put", 5, ONE, &operation},
    {"post", 6, ONE, &operation},
    {"delete", 7, ONE, &operation},
    {"options", 8, ONE, &operation},
    {"head", 9, ONE, &operation},
    {"patch", 10, ONE, &operation},
    {"parameters", 13, MANY, &parameter},
    {NULL, 0, TEXT, NULL},
};

static const struct message path_item = {.members = path_item_members, .extensions = 14};
static const struct message paths = {.value = &path_item, .named = 1, .extensions = 2};

static const struct member security_scheme_members[] = {
    {"type", 1, TEXT, NULL},
    {"description", 2, TEXT, NULL},
    {"name", 3, TEXT, NULL},
    {"in", 4, TEXT, NULL},
    {NULL, 0, TEXT, NULL},
};

static const struct message security_scheme = {
    .members = security_scheme_members, .extensions = 9, .is_choice = true};
static const struct message security_schemes = {.value = &security_scheme, .named = 1};

static const struct member components_members[] = {
    {"schemas", 1, ONE, &schemas},
    {"securitySchemes", 7, ONE, &security_schemes},
    {NULL, 0, TEXT, NULL},
};

static const struct message components = {.members = components_members, .extensions = 10};

static const struct member info_members[] = {
    {"title", 1, TEXT, NULL},
    {"version", 6, TEXT, NULL},
    {NULL, 0, TEXT, NULL},
};

static const struct message info = {.members = info_members, .extensions = 7};

static const struct member whole_members[] = {
    {"openapi", 1, TEXT, NULL},
    {"info", 2, ONE, &info},
    {"paths", 4, ONE, &paths},
    {"components", 5, ONE, &components},
    {NULL, 0, TEXT, NULL},
};

static const struct message whole = {.members = whole_members, .extensions = 9};

/* -- Writing ----------------------------------------------------------------------------------- */

struct encoder {
    struct protobuf_writer *writer;
    struct buffer scratch;
    enum err err;
};

/* Any{yaml=2}: JSON is YAML. */
static void put_value(struct encoder *encoder, unsigned number, const struct doc *value)
{
    size_t size = encoder->writer->size;
    enum err err;

    buffer_clear(&encoder->scratch);
    err = doc_json_encode(value, DOC_JSON_COMPACT, &encoder->scratch);
    encoder->err = encoder->err == ERR_OK ? err : encoder->err;
    protobuf_put_bytes(encoder->writer, 2, buffer_bytes(&encoder->scratch));
    protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
}

static void put_number(struct encoder *encoder, unsigned number, const struct doc *value)
{
    uint8_t bytes[DOC_NUMBER_IEEE_SIZE];

    doc_number_write_ieee(value, bytes);
    protobuf_put_fixed64(encoder->writer, number, bytes);
}

/* DefaultType{number=1, boolean=2, string=3}, empty for a container: as gnostic reads them. */
static void put_default(struct encoder *encoder, unsigned number, const struct doc *value)
{
    size_t size = encoder->writer->size;

    if (value->type == DOC_BOOL) {
        protobuf_put_integer(encoder->writer, 2, value->boolean);
    } else if (value->type == DOC_STRING) {
        protobuf_put_bytes(encoder->writer, 3, doc_bytes(value));
    } else if (doc_number_is(value)) {
        put_number(encoder, 1, value);
    }
    protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
}

/* Recurses along the document. */
static void put_message(
    struct encoder *encoder, const struct message *message, unsigned number, const struct doc *doc);

static void put_member(
    struct encoder *encoder, const struct member *member, const struct doc *value)
{
    size_t size = encoder->writer->size;

    switch ((enum form)member->form) {
    case TEXT:
        protobuf_put_bytes(encoder->writer, member->number, doc_bytes(value));
        return;
    case TRUTH:
        protobuf_put_integer(encoder->writer, member->number, value->boolean);
        return;
    case INTEGER:
        protobuf_put_integer(encoder->writer, member->number, (uint64_t)value->integer);
        return;
    case NUMBER:
        put_number(encoder, member->number, value);
        return;
    case VALUE:
        put_value(encoder, member->number, value);
        return;
    case DEFAULT:
        put_default(encoder, member->number, value);
        return;
    case ONE:
        put_message(encoder, member->message, member->number, value);
        return;
    case WITHIN:
        if (value->type == DOC_BOOL) {
            protobuf_put_integer(encoder->writer, 2, value->boolean);
        } else {
            put_message(encoder, member->message, 1, value);
        }
        protobuf_put_head(encoder->writer, member->number, encoder->writer->size - size);
        return;
    case TEXTS:
    case VALUES:
    case MANY:
        break;
    }
    for (uint32_t i = value->count; i-- > 0;) {
        const struct doc *element = &value->elements[i];
        if (member->form == TEXTS) {
            protobuf_put_bytes(encoder->writer, member->number, doc_bytes(element));
        } else if (member->form == VALUES) {
            put_value(encoder, member->number, element);
        } else {
            put_message(encoder, member->message, member->number, element);
        }
    }
}

static const struct member *find_member(const struct message *message, struct bytes key)
{
    const struct member *member = message->members;

    while (member != NULL && member->key != NULL && !tree_is_word(key, member->key)) {
        member++;
    }
    return member == NULL || member->key == NULL ? NULL : member;
}

/* A key that has no field of its own: an extension, or a name. */
static void put_named(
    struct encoder *encoder, const struct message *message, const struct doc_member *one)
{
    struct bytes key = doc_key(one);
    bool is_extension = message->extensions != 0 && key.size > 2 && memcmp(key.base, "x-", 2) == 0;
    unsigned number = is_extension ? message->extensions : message->named;
    size_t size = encoder->writer->size;

    if (number == 0) {
        encoder->err = ERR_INVALID;
        return;
    }
    if (is_extension) {
        put_value(encoder, 2, &one->value);
    } else {
        put_message(encoder, message->value, 2, &one->value);
    }
    protobuf_put_bytes(encoder->writer, 1, key);
    protobuf_put_head(encoder->writer, number, encoder->writer->size - size);
}

static void put_members(
    struct encoder *encoder, const struct message *message, const struct doc *doc)
{
    for (uint32_t i = doc->count; i-- > 0;) {
        const struct member *member = find_member(message, doc_key(&doc->members[i]));
        if (member != NULL) {
            put_member(encoder, member, &doc->members[i].value);
        } else {
            put_named(encoder, message, &doc->members[i]);
        }
    }
}

static void put_message(
    struct encoder *encoder, const struct message *message, unsigned number, const struct doc *doc)
{
    struct protobuf_writer *writer = encoder->writer;
    size_t size = writer->size;
    struct bytes reference = message->is_choice ? tree_text(doc, "$ref") : bytes_of(NULL, 0);

    if (reference.size > 0) {
        protobuf_put_bytes(writer, 1, reference);
        protobuf_put_head(writer, 2, writer->size - size);
    } else {
        put_members(encoder, message, doc);
        if (message->is_choice) {
            protobuf_put_head(writer, 1, writer->size - size);
        }
    }
    protobuf_put_head(writer, number, writer->size - size);
}

enum err openapi_v3_proto_encode(const struct doc *document, struct protobuf_writer *writer)
{
    struct encoder encoder = {.writer = writer, .err = ERR_OK};

    buffer_init(&encoder.scratch, TEXT_MAX);
    put_members(&encoder, &whole, document);
    buffer_deinit(&encoder.scratch);
    return encoder.err != ERR_OK ? encoder.err : writer->err;
}
