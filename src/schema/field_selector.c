/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/field_selector.h"

#include "base/number.h"
#include "schema/tree.h"

struct parser {
    struct bytes text; /* In the arena. */
    const struct schema_kind *kind;
    struct arena *arena;
    struct error *error;
};

static int shown(struct bytes text)
{
    return text.size < 200 ? (int)text.size : 200;
}

/* The end of the term that begins at `at`: a comma without a backslash before it. */
static size_t term_end(struct bytes text, size_t at)
{
    for (; at < text.size && text.base[at] != ','; at++) {
        if (text.base[at] == '\\') {
            at++;
        }
    }
    return at < text.size ? at : text.size;
}

/* "\\", "\," and "\=" stand for what is behind the backslash. */
static enum err unescape(struct parser *parser, struct bytes value, struct bytes *out_value)
{
    uint8_t *copy = arena_alloc_text(parser->arena, value.size);
    size_t size = 0;

    if (copy == NULL) {
        return arena_refusal(parser->arena, value.size);
    }
    for (size_t i = 0; i < value.size; i++) {
        uint8_t c = value.base[i];

        if (c == '\\') {
            i++;
            if (i == value.size || memchr("\\,=", value.base[i], 3) == NULL) {
                return error_set(parser->error, ERR_MALFORMED,
                    "invalid field selector: invalid escape sequence in value: %.*s", shown(value),
                    value.base);
            }
            c = value.base[i];
        } else if (c == '=') {
            return error_set(parser->error, ERR_MALFORMED,
                "invalid field selector: unescaped '=' in value: %.*s", shown(value), value.base);
        }
        copy[size++] = c;
    }
    *out_value = bytes_of(copy, size);
    return ERR_OK;
}

/* The label of the term, its operator and the raw value; false where there is no operator. */
static bool split(
    struct bytes term, struct bytes *out_label, struct bytes *out_value, bool *out_is_negated)
{
    for (size_t i = 0; i < term.size; i++) {
        bool is_negated = term.base[i] == '!' && i + 1 < term.size && term.base[i + 1] == '=';
        size_t size = 1;

        if (term.base[i] != '=' && !is_negated) {
            continue;
        }
        size += is_negated || (i + 1 < term.size && term.base[i + 1] == '=') ? 1 : 0;
        *out_label = bytes_of(term.base, i);
        *out_value = bytes_of(term.base + i + size, term.size - i - size);
        *out_is_negated = is_negated;
        return true;
    }
    return false;
}

static enum err resolve(struct parser *parser, struct bytes label, struct field_term *term)
{
    static const char *const always[] = {"metadata.name", "metadata.namespace", NULL};
    const struct schema_kind *kind = parser->kind;

    term->path = term->otherwise = NULL;
    if (kind == NULL) {
        return ERR_OK; /* The caller only checks the syntax. */
    }
    for (size_t i = 0; always[i] != NULL; i++) {
        /* Cluster-wide kinds have no namespace, yet may be asked for it. */
        if (tree_is_word(label, always[i])) {
            term->path = always[i];
        }
    }
    for (size_t i = 0; i < kind->selectable_count; i++) {
        if (tree_is_word(label, kind->selectables[i].label)) {
            *(term->path == NULL ? &term->path : &term->otherwise) = kind->selectables[i].path;
        }
    }
    if (term->path != NULL) {
        term->field = kind->custom != NULL ? NULL : schema_field_at(kind->object, term->path);
        return ERR_OK;
    }
    if (kind->selectable_count > 0 || kind->custom != NULL) {
        return error_set(parser->error, ERR_MALFORMED, "field label not supported: %.*s",
            shown(label), label.base);
    }
    return error_set(parser->error, ERR_MALFORMED,
        "\"%.*s\" is not a known field selector: only \"metadata.name\", \"metadata.namespace\"",
        shown(label), label.base);
}

static enum err parse_term(struct parser *parser, struct bytes text, struct field_term *term)
{
    struct bytes label, value;
    enum err err;

    if (!split(text, &label, &value, &term->is_negated)) {
        return error_set(parser->error, ERR_MALFORMED,
            "invalid selector: '%.*s'; can't understand '%.*s'", shown(parser->text),
            parser->text.base, shown(text), text.base);
    }
    err = unescape(parser, value, &term->value);
    return err == ERR_OK ? resolve(parser, label, term) : err;
}

enum err field_selector_parse(struct bytes text, const struct schema_kind *kind,
    struct arena *arena, struct field_selector *out_selector, struct error *error)
{
    struct parser parser = {.text = text, .kind = kind, .arena = arena, .error = error};
    struct field_selector selector = {0};
    size_t terms_max = 1;

    if (text.size > FIELD_SELECTOR_SIZE_MAX) {
        return error_set(error, ERR_TOO_BIG, "the field selector is too long");
    }
    for (size_t i = 0; i < text.size; i++) {
        terms_max += text.base[i] == ',' ? 1 : 0;
    }
    selector.items = arena_alloc_array(arena, terms_max, sizeof *selector.items);
    if (selector.items == NULL) {
        return arena_refusal(arena, terms_max * sizeof *selector.items);
    }
    for (size_t at = 0; at <= text.size;) {
        size_t end = term_end(text, at);

        if (end > at) {
            enum err err = parse_term(
                &parser, bytes_of(text.base + at, end - at), &selector.items[selector.count++]);

            if (err != ERR_OK) {
                return err;
            }
        }
        at = end + 1;
    }
    *out_selector = selector;
    return ERR_OK;
}

/* The value of a field as selectors compare it; a missing one is the zero value of its type,
 * and empty in a custom resource. */
static struct bytes value_text(
    const struct field_term *term, const struct doc *value, char number[NUMBER_TEXT_MAX])
{
    bool is_number = term->field != NULL && term->field->shape == SCHEMA_ONE &&
                     (term->field->type == SCHEMA_INT32 || term->field->type == SCHEMA_INT64);
    bool is_bool = term->field != NULL && term->field->type == SCHEMA_BOOL;

    if (value != NULL && value->type == DOC_STRING) {
        return doc_bytes(value);
    }
    if (is_number || (value != NULL && value->type == DOC_INT)) {
        return bytes_of(number,
            number_write_int(value != NULL && value->type == DOC_INT ? value->integer : 0, number));
    }
    if (is_bool || (value != NULL && value->type == DOC_BOOL)) {
        return bytes_of_string(
            value != NULL && value->type == DOC_BOOL && value->boolean ? "true" : "false");
    }
    return bytes_of_string("");
}

bool field_selector_matches(const struct field_selector *selector, const struct doc *object)
{
    char number[NUMBER_TEXT_MAX];

    for (uint32_t i = 0; i < selector->count; i++) {
        const struct field_term *term = &selector->items[i];
        struct bytes text = value_text(term, tree_at(object, term->path), number);

        if (text.size == 0 && term->otherwise != NULL) {
            text = value_text(term, tree_at(object, term->otherwise), number);
        }
        if (bytes_are_equal(text, term->value) == term->is_negated) {
            return false;
        }
    }
    return true;
}

struct bytes field_selector_name(const struct field_selector *selector)
{
    for (uint32_t i = 0; i < selector->count; i++) {
        if (!selector->items[i].is_negated &&
            strcmp(selector->items[i].path, "metadata.name") == 0) {
            return selector->items[i].value;
        }
    }
    return bytes_of(NULL, 0);
}
