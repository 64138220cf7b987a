/* SPDX-License-Identifier: Apache-2.0 */
/* The compilation of a CEL rule, and the paths of fieldPath and selectableFields. */
#include "crd/crd_schema_impl.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

enum { VARIABLE_OLD_SELF = 1 };

static enum err compile(const struct cel_environment *environment, struct bytes source,
    enum cel_kind result, struct cel_program **out_program, struct error *error)
{
    enum err err = cel_compile(source, environment, out_program, error);

    if (err != ERR_OK) {
        error_prefix(error,
            result == CEL_BOOL ? "compilation failed" : "messageExpression compilation failed");
        return err;
    }
    if (cel_program_type(*out_program)->kind != result) {
        cel_program_destroy(out_program);
        return error_set(error, ERR_INVALID,
            result == CEL_BOOL ? "cel expression must evaluate to a bool"
                               : "messageExpression must evaluate to a string");
    }
    return ERR_OK;
}

enum err crd_schema_compile_rule(const struct crd_node *node, const struct doc *source,
    struct crd_rule *rule, struct meter *meter, struct error *error)
{
    const struct cel_variable variables[] = {{"self", &node->cel},
        {"oldSelf",
            GET_BOOL(source, ValidationRule.optionalOldSelf) ? &rule->optional : &node->cel}};
    const struct cel_environment environment = {.variables = variables, .count = 2, .meter = meter};
    struct bytes message = GET_TEXT(source, ValidationRule.messageExpression);

    *rule = (struct crd_rule){
        .optional = {.kind = CEL_OPTIONAL, .element = &node->cel, .size_max = node->cel.size_max}};
    if (!node->has_cel_type) {
        return error_set(error, ERR_INVALID,
            "compilation failed: rules need a schema with a type, also for its items or values");
    }
    TRY(compile(
        &environment, GET_TEXT(source, ValidationRule.rule), CEL_BOOL, &rule->program, error));
    rule->is_transition = cel_program_uses(rule->program, VARIABLE_OLD_SELF);
    return message.size == 0 ? ERR_OK
                             : compile(&environment, message, CEL_STRING, &rule->message, error);
}

void crd_schema_rule_deinit(struct crd_rule *rule)
{
    cel_program_destroy(&rule->program);
    cel_program_destroy(&rule->message);
}

/* -- Paths ------------------------------------------------------------------------------------- */

/* Consume "['name']" from `path`, and write the unescaped name to `buffer`. */
static bool take_quoted(struct bytes *path, uint8_t *buffer, struct bytes *out_name)
{
    static const char escapes[] = "abfnrtv'\\", characters[] = "\a\b\f\n\r\t\v'\\";
    size_t at = strlen("['"), size = 0;

    if (!text_begins(*path, "['")) {
        return false;
    }
    for (; at < path->size && path->base[at] != '\''; at++) {
        const char *escape = NULL;

        if (path->base[at] == '\\') {
            escape = ++at < path->size ? memchr(escapes, path->base[at], sizeof escapes - 1) : NULL;
            if (escape == NULL) {
                return false;
            }
        }
        buffer[size++] = escape != NULL ? (uint8_t)characters[escape - escapes] : path->base[at];
    }
    if (at + 1 >= path->size || path->base[at + 1] != ']') {
        return false;
    }
    *path = bytes_of(path->base + at + 2, path->size - at - 2);
    *out_name = bytes_of(buffer, size);
    return true;
}

/* Consume ".name" from `path`. */
static bool take_dotted(struct bytes *path, struct bytes *out_name)
{
    size_t end = 1;

    while (end < path->size && memchr(".[]", path->base[end], 3) == NULL) {
        end++;
    }
    if (path->base[0] != '.' || end == 1) {
        return false;
    }
    *out_name = bytes_of(path->base + 1, end - 1);
    *path = bytes_of(path->base + end, path->size - end);
    return true;
}

const struct doc *crd_schema_follow(
    const struct doc *source, struct bytes path, struct arena *arena, struct bytes *out_path)
{
    uint8_t *buffer = arena_alloc_text(arena, path.size);
    struct bytes written = bytes_of_string(""), name;

    while (path.size > 0) {
        const struct doc *properties =
            crd_schema_keyword(source, FIELD(JSONSchemaProps.properties), DOC_OBJECT);

        if (!take_dotted(&path, &name) && (buffer == NULL || !take_quoted(&path, buffer, &name))) {
            *out_path =
                text_format(arena, "expected .name or ['name'] but got: %.*s", TEXT_OF(path));
            return NULL;
        }
        if (tree_count(properties) > 0) {
            source = doc_get(properties, name);
            written = text_format(
                arena, "%.*s%s%.*s", TEXT_OF(written), written.size > 0 ? "." : "", TEXT_OF(name));
        } else {
            source = GET(source, JSONSchemaProps.additionalProperties);
            written = text_format(arena, "%.*s[%.*s]", TEXT_OF(written), TEXT_OF(name));
        }
        if (source == NULL) {
            *out_path = bytes_of_string("does not refer to a valid field");
            return NULL;
        }
    }
    *out_path = written;
    return source;
}
