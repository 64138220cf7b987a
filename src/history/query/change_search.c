/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/change_search.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/history/history_field.h"

struct search {
    struct tree *tree;
    struct bytes wanted; /* In lower case. */
};

static struct bytes to_lower(struct tree *tree, struct bytes text)
{
    uint8_t *copy = arena_copy(tree->arena, text);

    if (copy == NULL) {
        tree->err = ERR_NO_MEMORY;
        return bytes_of_string("");
    }
    for (size_t i = 0; i < text.size; i++) {
        copy[i] = copy[i] >= 'A' && copy[i] <= 'Z' ? (uint8_t)(copy[i] - 'A' + 'a') : copy[i];
    }
    return bytes_of(copy, text.size);
}

static bool is_in_text(const struct search *search, struct bytes text)
{
    if (text.size == 0 || text.size < search->wanted.size) {
        return false;
    }
    text = to_lower(search->tree, text);
    return memmem(text.base, text.size, search->wanted.base, search->wanted.size) != NULL;
}

static bool is_in_value(const struct search *search, const struct doc *value)
{
    AUTO(buffer_deinit) struct buffer json = {.size_max = DOC_SIZE_MAX};

    if (value == NULL || search->tree->err != ERR_OK) {
        return false;
    }
    if (value->type == DOC_STRING) {
        return is_in_text(search, doc_bytes(value));
    }
    search->tree->err = doc_json_encode(value, DOC_JSON_COMPACT, &json);
    return is_in_text(search, buffer_bytes(&json));
}

static bool is_in_field(const struct search *search, const struct doc *field)
{
    const struct doc *hunks = GET(field, FieldChange.hunks);
    struct bytes line;

    FOR_EACH (hunk, hunks) {
        for (struct bytes rest = GET_TEXT(hunk, Hunk.text); text_next(&rest, '\n', &line);) {
            if ((text_begins(line, "+") || text_begins(line, "-")) &&
                is_in_text(search, bytes_of(line.base + 1, line.size - 1))) {
                return true;
            }
        }
    }
    return is_in_text(search, GET_TEXT(field, FieldChange.path)) ||
           (hunks == NULL && !GET_BOOL(field, FieldChange.secret) &&
               (is_in_value(search, GET(field, FieldChange.before)) ||
                   is_in_value(search, GET(field, FieldChange.after))));
}

bool change_search_matches(struct tree *tree, const struct doc *item, struct bytes text)
{
    const struct search search = {.tree = tree, .wanted = to_lower(tree, text)};
    const struct doc *object = GET(item, Change.object);
    const struct doc name =
        tree_format(tree, "%.*s/%.*s", TEXT_OF(GET_TEXT(object, HistoryObject.type)),
            TEXT_OF(GET_TEXT(object, HistoryObject.name)));

    FOR_EACH (field, GET_LIST(item, Change.fields)) {
        if (is_in_field(&search, field)) {
            return true;
        }
    }
    return is_in_value(&search, &name) || is_in_value(&search, GET(item, Change.who.reason));
}
