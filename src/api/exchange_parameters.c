/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_parameters.h"

#include "base/text.h"
#include "schema/moment.h"

/* As Kubernetes reads them: whatever is given is true but for these two. */
static bool is_true(struct bytes text)
{
    return !text_is(text, "0") && !text_is_alike(text, "false");
}

static bool read_int(struct bytes text, int64_t max, int64_t *out_value)
{
    bool is_negative = text.size > 0 && text.base[0] == '-';
    uint64_t value;

    if (!text_read_uint(bytes_of(text.base + is_negative, text.size - is_negative), &value) ||
        value > (uint64_t)max) {
        return false;
    }
    *out_value = is_negative ? -(int64_t)value : (int64_t)value;
    return true;
}

/* One value of the field's type; false where the text is none. */
static bool read_value(
    struct tree *tree, const struct schema_field *field, struct bytes text, struct doc *out_value)
{
    char moment_text[MOMENT_TEXT_MAX];
    struct moment moment;
    int64_t number;

    switch (field->type) {
    case SCHEMA_BOOL:
        *out_value = doc_bool(is_true(text));
        return true;
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        if (!read_int(text, field->type == SCHEMA_INT32 ? INT32_MAX : INT64_MAX, &number)) {
            return false;
        }
        *out_value = doc_int(number);
        return true;
    case SCHEMA_TIME:
        if (moment_parse(text, &moment) != ERR_OK) {
            return false;
        }
        *out_value =
            tree_copy_text(tree, bytes_of(moment_text, moment_write(&moment, false, moment_text)));
        return true;
    default:
        *out_value = doc_string(text);
        return true;
    }
}

bool exchange_read_parameters(
    struct exchange *exchange, const struct schema_struct *object, struct doc *out_options)
{
    const struct url *url = &exchange->url;
    struct tree tree;

    tree_init(&tree, &exchange->arena);
    *out_options = doc_object();
    for (unsigned i = 0; i < url->parameters_count; i++) {
        const struct schema_field *field = schema_field_find(object, url->parameters[i].name);
        struct bytes text = url->parameters[i].value;
        struct doc value;
        struct doc *list;

        if (field == NULL ||
            (text.size == 0 && field->type != SCHEMA_BOOL && field->shape == SCHEMA_ONE)) {
            continue;
        }
        if (!read_value(&tree, field, text, &value)) {
            exchange_fail(exchange,
                failure_bad(&exchange->arena, "%s: \"%.*s\" is not a %s", field->name,
                    TEXT_OF(text), field->type == SCHEMA_TIME ? "time (RFC 3339)" : "number"));
            return false;
        }
        if (field->shape != SCHEMA_LIST) {
            if (doc_lookup(out_options, field->name) == NULL) { /* The first one counts. */
                tree_set(&tree, out_options, field->name, value);
            }
            continue;
        }
        list = tree_member(out_options, field->name);
        if (list == NULL) {
            tree_set(&tree, out_options, field->name, doc_array());
            list = tree_member(out_options, field->name);
        }
        if (list != NULL) {
            tree_append(&tree, list, value);
        }
    }
    if (tree.err != ERR_OK) {
        exchange_fail_err(exchange, tree.err);
    }
    return tree.err == ERR_OK;
}
