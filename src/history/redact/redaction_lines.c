/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Searches the edit of a string for the single lines of the values. An edit has only the changed
 * lines, so this is the only way to find a part of a value if the edit's result is unknown.
 */
#include "history/redact/redaction_impl.h"

#include "base/text.h"
#include "base/try.h"
#include "state/sequence/text_edit.h"

static enum err add_lines(
    struct value_set *lines, struct bytes value, const struct value_set *except)
{
    while (value.size > 0) {
        const struct bytes line = text_trim(text_edit_take_line(&value));

        if (!text_begins(line, REDACTED_VALUE) &&
            (except == NULL || !value_set_has(except, line))) {
            TRY(value_set_add(lines, line));
        }
    }
    return ERR_OK;
}

enum err redaction_lines_add(
    struct value_set *lines, const struct value_set *values, const struct value_set *except)
{
    uint32_t cursor = 0;
    struct bytes value;
    void *unused;

    while (map_next(&values->values, &cursor, &value, &unused)) {
        if (text_edit_has_lines(value)) {
            TRY(add_lines(lines, value, except));
        }
    }
    return ERR_OK;
}

enum err redaction_lines_find(struct redaction_lines *lines, const struct redaction *redaction,
    struct bytes delta, bool *out_is_found)
{
    const struct value_search search = {
        .values = &lines->set, .mode = VALUE_SET_WORD, .gunzip = redaction->options.gunzip};
    struct string_walk walk;

    if (!lines->is_collected) {
        lines->is_collected = true;
        value_set_init(&lines->set, REDACTION_SIZE_MAX);
        TRY(redaction_lines_add(&lines->set, &redaction->values, &redaction->current_lines));
    }
    *out_is_found = false;
    string_walk_init(&walk, delta);
    while (!*out_is_found && string_walk_next(&walk)) {
        *out_is_found = !walk.is_key && value_search_run(&search, walk.text) == ERR_OK;
    }
    return ERR_OK;
}
