/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/field_hunks.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "schema/history/history_field.h"

enum { JSON_MAX = 74 /* Bytes of a list or object that fit on one indented line. */ };

static bool is_long(const struct doc *value)
{
    AUTO(buffer_deinit)
    struct buffer json = {.size_max = tree_count(value) > 0 ? JSON_MAX : DIFF_VALUE_MAX};

    if (value != NULL && value->type == DOC_STRING) {
        return value->count > DIFF_VALUE_MAX || value_lines_has_parts(value);
    }
    return value != NULL && doc_json_encode(value, DOC_JSON_COMPACT, &json) != ERR_OK;
}

bool field_hunks_are_needed(const struct diff_field *field)
{
    bool has_both = field->before != NULL && field->after != NULL;

    /* Values of different types could have the same lines. */
    if (field->is_hidden || (has_both && field->before->type != field->after->type)) {
        return false;
    }
    return (has_both && field->after->type == DOC_ARRAY && !field->is_order) ||
           is_long(field->before) || is_long(field->after);
}

struct field_hunks field_hunks_split(struct tree *tree, const struct diff_field *field)
{
    struct field_hunks hunks = {.before = value_lines_of(tree, field->before)};

    hunks.after = value_lines_of(tree, field->after);
    hunks.diff = (struct line_diff){
        .from = hunks.before.lines, .to = hunks.after.lines, .marks_missing_newline = true};
    return hunks;
}

struct field_hunks field_hunks_find(struct tree *tree, const struct diff_field *field)
{
    struct field_hunks hunks = field_hunks_split(tree, field);

    if (tree->err == ERR_OK) {
        tree->err =
            sequence_diff_find(hunks.diff.from, hunks.diff.to, tree->arena, &hunks.diff.changes);
    }
    return hunks;
}

const char *field_hunks_unit(const struct field_hunks *hunks)
{
    return hunks->before.are_items && hunks->after.are_items ? "item" : "line";
}

static const char *summary_verb(bool is_in_place, bool has_additions)
{
    if (is_in_place) {
        return "changed";
    }
    return has_additions ? "added" : "removed";
}

struct doc field_hunks_summary(struct tree *tree, const struct field_hunks *hunks)
{
    const struct sequence_diff *changes = &hunks->diff.changes;
    const uint32_t count = changes->added > 0 ? changes->added : changes->removed;
    const char *unit = field_hunks_unit(hunks), *plural = count == 1 ? "" : "s";
    bool is_in_place = true;

    for (uint32_t i = 0; i < changes->count; i++) {
        is_in_place &= changes->edits[i].added == changes->edits[i].removed;
    }
    if (!is_in_place && changes->added > 0 && changes->removed > 0) {
        return tree_format(
            tree, "%u %s%s added, %u removed", count, unit, plural, changes->removed);
    }
    return tree_format(
        tree, "%u %s%s %s", count, unit, plural, summary_verb(is_in_place, changes->added > 0));
}

static struct doc describe_hunk(
    struct tree *tree, const struct field_hunks *hunks, const struct line_hunk *hunk)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DOC_SIZE_MAX};
    const struct sequence_edit *edit = &hunks->diff.changes.edits[hunk->first];
    struct doc result = doc_object();

    tree->err = line_diff_write_hunk(&hunks->diff, hunk, &text);
    SET_FIELD(tree, &result, Hunk.beforeLine, doc_int(hunk->from_line));
    SET_FIELD(tree, &result, Hunk.beforeCount, doc_int(hunk->from_count));
    SET_FIELD(tree, &result, Hunk.afterLine, doc_int(hunk->to_line));
    SET_FIELD(tree, &result, Hunk.afterCount, doc_int(hunk->to_count));
    SET_TEXT(tree, &result, Hunk.section,
        edit->added > 0 ? value_lines_section(tree->arena, &hunks->after, edit->to)
                        : value_lines_section(tree->arena, &hunks->before, edit->from));
    SET_FIELD(tree, &result, Hunk.text, tree_copy_text(tree, buffer_bytes(&text)));
    return result;
}

void field_hunks_describe(struct tree *tree, const struct field_hunks *hunks, struct doc *field)
{
    struct doc list = doc_array();
    struct line_hunk hunk = {0};

    while (tree->err == ERR_OK && line_diff_next_hunk(&hunks->diff, &hunk)) {
        tree_append(tree, &list, describe_hunk(tree, hunks, &hunk));
    }
    SET_FIELD(tree, field, FieldChange.summary, field_hunks_summary(tree, hunks));
    SET_FIELD(tree, field, FieldChange.unit, doc_text(field_hunks_unit(hunks)));
    SET_FIELD(tree, field, FieldChange.added, doc_int(hunks->diff.changes.added));
    SET_FIELD(tree, field, FieldChange.removed, doc_int(hunks->diff.changes.removed));
    SET_FIELD(tree, field, FieldChange.hunks, list);
}

void field_hunks_add(struct tree *tree, struct doc *fields)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = FIELD_HUNKS_ARENA_MAX};

    for (uint32_t i = 0; tree->err == ERR_OK && i < fields->count; i++) {
        struct doc *item = &fields->elements[i];
        struct tree work = {.arena = &scratch};
        struct diff_field field;

        if (diff_read_field(item, &field) && !HAS(item, FieldChange.hunks) &&
            field_hunks_are_needed(&field)) {
            const struct field_hunks hunks = field_hunks_find(&work, &field);

            tree->err = work.err;
            field_hunks_describe(tree, &hunks, item);
            arena_reset(&scratch);
        }
    }
}
