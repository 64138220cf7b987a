/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/schema_decode_scalar.h"

#include <stdio.h>

#include "base/check.h"
#include "base/doc_number.h"
#include "base/number.h"
#include "schema/moment.h"
#include "schema/quantity.h"

/* What an error shows of a text at most. */
enum { SHOWN_MAX = 100 };

static int shown_size(struct bytes text)
{
    return text.size < SHOWN_MAX ? (int)text.size : SHOWN_MAX;
}

static bool is_base64(uint8_t c)
{
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '+' ||
           c == '/';
}

/* The place of the first wrong byte; the size where all are right. Line ends do not count. */
static size_t check_base64(struct bytes text, size_t *out_line_ends)
{
    size_t letters = 0, padding = 0;

    *out_line_ends = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.base[i];

        if (c == '\r' || c == '\n') {
            (*out_line_ends)++;
        } else if (c == '=' && letters % 4 >= 2 && letters % 4 + padding < 4) {
            padding++;
        } else if (is_base64(c) && padding == 0) {
            letters++;
        } else {
            return i;
        }
    }
    if ((letters + padding) % 4 != 0) {
        return text.size == 0 ? 0 : text.size - 1;
    }
    return text.size;
}

static enum err decode_bytes(
    struct tree *tree, const struct doc *doc, struct doc *out_value, struct error *error)
{
    struct bytes text = doc_bytes(doc);
    size_t line_ends, place = check_base64(text, &line_ends), size = 0;
    uint8_t *copy;

    if (place != text.size) {
        return error_set(error, ERR_MALFORMED, "illegal base64 data at input byte %zu", place);
    }
    if (line_ends == 0) {
        *out_value = *doc;
        return ERR_OK;
    }
    copy = arena_alloc_text(tree->arena, text.size);
    if (copy == NULL) {
        tree->err = arena_refusal(tree->arena, text.size);
        return tree->err;
    }
    for (size_t i = 0; i < text.size; i++) {
        if (text.base[i] != '\r' && text.base[i] != '\n') {
            copy[size++] = text.base[i];
        }
    }
    *out_value = doc_string(bytes_of(copy, size));
    return ERR_OK;
}

static bool has_microseconds(struct bytes text)
{
    size_t start = strlen("2006-01-02T15:04:05."), end = start;

    while (end < text.size && text.base[end] >= '0' && text.base[end] <= '9') {
        end++;
    }
    return end == start + strlen("000000") && text.base[start - 1] == '.';
}

static enum err decode_time(struct tree *tree, bool is_micro, const struct doc *doc,
    struct doc *out_value, struct error *error)
{
    struct bytes text = doc_bytes(doc);
    char canonical[MOMENT_TEXT_MAX];
    struct moment moment;
    size_t size;

    if (moment_parse(text, &moment) != ERR_OK || (is_micro && !has_microseconds(text))) {
        return error_set(error, ERR_MALFORMED,
            "parsing time \"%.*s\" as \"%s\": cannot parse \"%.*s\" as \"2006\"", shown_size(text),
            text.base, is_micro ? "2006-01-02T15:04:05.000000Z07:00" : "2006-01-02T15:04:05Z07:00",
            shown_size(text), text.base);
    }
    size = moment_write(&moment, is_micro, canonical);
    *out_value = bytes_are_equal(text, bytes_of(canonical, size))
                     ? *doc
                     : tree_copy_text(tree, bytes_of(canonical, size));
    return tree->err;
}

/* A number counts as its text. */
static struct bytes quantity_text(const struct doc *doc, char buffer[NUMBER_TEXT_MAX])
{
    switch (doc->type) {
    case DOC_INT:
        return bytes_of(buffer, number_write_int(doc->integer, buffer));
    case DOC_UINT:
        return bytes_of(buffer, number_write_uint(doc->natural, buffer));
    case DOC_FLOAT:
        return bytes_of(buffer, number_write_float(doc->number, buffer));
    default:
        return doc_bytes(doc);
    }
}

static enum err decode_quantity(
    struct tree *tree, const struct doc *doc, struct doc *out_value, struct error *error)
{
    char number[NUMBER_TEXT_MAX], canonical[QUANTITY_TEXT_MAX];
    struct bytes text = quantity_text(doc, number);
    struct quantity quantity;
    enum err err = quantity_parse(text, &quantity);
    size_t size;

    if (err != ERR_OK) {
        return error_set(error, ERR_MALFORMED, "%s",
            err == ERR_MALFORMED ? QUANTITY_FORM_ERROR : QUANTITY_SUFFIX_ERROR);
    }
    size = quantity_write(&quantity, canonical);
    *out_value = doc->type == DOC_STRING && bytes_are_equal(text, bytes_of(canonical, size))
                     ? *doc
                     : tree_copy_text(tree, bytes_of(canonical, size));
    return tree->err;
}

static enum err decode_strings(const struct doc *doc, struct doc *out_value, struct error *error)
{
    for (uint32_t i = 0; i < doc->count; i++) {
        if (doc->elements[i].type != DOC_STRING) {
            char word[SCHEMA_WORD_MAX];
            schema_scalar_word(SCHEMA_STRING, &doc->elements[i], word);
            return error_set(error, ERR_MALFORMED,
                "json: cannot unmarshal %s into Go value of type string", word);
        }
    }
    *out_value = *doc;
    return ERR_OK;
}

static bool is_int32(const struct doc *doc)
{
    return doc->type == DOC_INT && doc->integer >= INT32_MIN && doc->integer <= INT32_MAX;
}

/* Whether the document's type is one that this type is written in. */
static bool fits(enum schema_type type, const struct doc *doc)
{
    switch (type) {
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        return doc->type == DOC_STRING;
    case SCHEMA_BOOL:
        return doc->type == DOC_BOOL;
    case SCHEMA_INT32:
        return is_int32(doc);
    case SCHEMA_INT64:
        return doc->type == DOC_INT;
    case SCHEMA_QUANTITY:
        return doc->type == DOC_STRING || doc_number_is(doc);
    case SCHEMA_NUMBER:
        return doc_number_is(doc);
    case SCHEMA_INT_OR_STRING:
        return doc->type == DOC_STRING || is_int32(doc);
    case SCHEMA_ANY:
        return true;
    case SCHEMA_STRINGS:
        return doc->type == DOC_ARRAY;
    case SCHEMA_OBJECT:
        break;
    }
    UNREACHABLE();
}

enum err schema_scalar(struct tree *tree, enum schema_type type, const struct doc *doc,
    struct doc *out_value, struct error *error)
{
    if (!fits(type, doc)) {
        return ERR_INVALID;
    }
    switch (type) {
    case SCHEMA_BYTES:
        return decode_bytes(tree, doc, out_value, error);
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        return decode_time(tree, type == SCHEMA_MICRO_TIME, doc, out_value, error);
    case SCHEMA_QUANTITY:
        return decode_quantity(tree, doc, out_value, error);
    case SCHEMA_STRINGS:
        return decode_strings(doc, out_value, error);
    case SCHEMA_NUMBER:
        *out_value = doc_number_rounded(doc);
        return ERR_OK;
    default:
        *out_value = *doc;
        return ERR_OK;
    }
}

struct doc schema_scalar_zero(enum schema_type type)
{
    switch (type) {
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
        return doc_text("");
    case SCHEMA_BOOL:
        return doc_bool(false);
    case SCHEMA_INT32:
    case SCHEMA_INT64:
    case SCHEMA_INT_OR_STRING:
    case SCHEMA_NUMBER:
        return doc_int(0);
    case SCHEMA_QUANTITY:
        return doc_text("0");
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
    case SCHEMA_ANY:
    case SCHEMA_STRINGS:
    case SCHEMA_OBJECT:
        return doc_null();
    }
    UNREACHABLE();
}

bool schema_scalar_is_zero(const struct doc *value)
{
    switch (value->type) {
    case DOC_NULL:
        return true;
    case DOC_BOOL:
        return !value->boolean;
    case DOC_INT:
        return value->integer == 0;
    case DOC_STRING:
    case DOC_ARRAY:
    case DOC_OBJECT:
        return value->count == 0;
    default:
        return false;
    }
}

const char *schema_scalar_go_name(enum schema_type type, const struct schema_struct *object)
{
    switch (type) {
    case SCHEMA_STRING:
    case SCHEMA_INT_OR_STRING:
        return "string";
    case SCHEMA_BOOL:
        return "bool";
    case SCHEMA_INT32:
        return "int32";
    case SCHEMA_INT64:
        return "int64";
    case SCHEMA_NUMBER:
        return "float64";
    case SCHEMA_BYTES:
        return "[]uint8";
    case SCHEMA_TIME:
        return "v1.Time";
    case SCHEMA_MICRO_TIME:
        return "v1.MicroTime";
    case SCHEMA_QUANTITY:
        return "resource.Quantity";
    case SCHEMA_ANY:
        return "runtime.RawExtension";
    case SCHEMA_STRINGS:
        return "v1.ExtraValue";
    case SCHEMA_OBJECT:
        return object->go_name;
    }
    UNREACHABLE();
}

void schema_scalar_word(
    enum schema_type type, const struct doc *doc, char out_word[SCHEMA_WORD_MAX])
{
    char number[NUMBER_TEXT_MAX];
    struct bytes text;

    switch (doc->type) {
    case DOC_BOOL:
        (void)snprintf(out_word, SCHEMA_WORD_MAX, "bool");
        return;
    case DOC_STRING:
    case DOC_BINARY:
        (void)snprintf(out_word, SCHEMA_WORD_MAX, "string");
        return;
    case DOC_ARRAY:
        (void)snprintf(out_word, SCHEMA_WORD_MAX, "array");
        return;
    case DOC_OBJECT:
        (void)snprintf(out_word, SCHEMA_WORD_MAX, "object");
        return;
    default:
        break;
    }
    /* Only where a number is wanted its value matters. */
    if (type != SCHEMA_INT32 && type != SCHEMA_INT64) {
        (void)snprintf(out_word, SCHEMA_WORD_MAX, "number");
        return;
    }
    text = quantity_text(doc, number);
    (void)snprintf(out_word, SCHEMA_WORD_MAX, "number %.*s", (int)text.size, text.base);
}
