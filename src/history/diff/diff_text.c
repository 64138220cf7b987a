/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats a field-level diff as readable text, and converts it to and from a document.
 */
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/yaml_scalar.h"
#include "history/diff/diff.h"
#include "schema/field/field.h"

/* Bytes displayed of a value, and of the context around a difference. */
enum { VALUE_MAX = 160, CONTEXT_SIZE = 24 };

#define ELLIPSIS "…"

static enum err append(struct buffer *out, const char *text)
{
    return buffer_append(out, text, strlen(text));
}

/* -- Values ------------------------------------------------------------------------------------ */

/* Whether `at` is in the middle of a UTF-8 sequence. */
static bool is_within(struct bytes text, size_t at)
{
    return at > 0 && at < text.size && (text.base[at] & 0xc0) == 0x80;
}

/* Append `text`. A long one is cut to the range from `begin` to `end` plus some context. */
static enum err write_piece(struct bytes text, size_t begin, size_t end, struct buffer *out)
{
    enum err err = ERR_OK;

    if (text.size <= VALUE_MAX) {
        return buffer_append(out, text.base, text.size);
    }
    begin = begin > CONTEXT_SIZE ? begin - CONTEXT_SIZE : 0;
    end = end + CONTEXT_SIZE < text.size ? end + CONTEXT_SIZE : text.size;
    end = end - begin > VALUE_MAX ? begin + VALUE_MAX : end;
    while (is_within(text, begin)) {
        begin--;
    }
    while (is_within(text, end)) {
        end--;
    }
    if (begin > 0) {
        err = append(out, ELLIPSIS);
    }
    if (err != ERR_OK) {
        return err;
    }
    err = buffer_append(out, text.base + begin, end - begin);
    if (err != ERR_OK) {
        return err;
    }
    return end < text.size ? append(out, ELLIPSIS) : ERR_OK;
}

/* Whether `text` can be printed without quotes. */
static bool is_plain(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.base[i] < ' ') {
            return false;
        }
    }
    return yaml_scalar_is_plain_string(text);
}

/* Append the untruncated value on one line. */
static enum err write_whole(
    const struct diff_field *field, const struct doc *value, struct buffer *out)
{
    char size[32];

    if (field->is_hidden) {
        snprintf(size, sizeof size, "%lld byte%s", (long long)value->integer,
            value->integer == 1 ? "" : "s");
        return append(out, size);
    }
    if (value->type == DOC_STRING && is_plain(doc_bytes(value))) {
        return buffer_append(out, value->text, value->count);
    }
    return doc_json_encode(value, DOC_JSON_COMPACT, out);
}

enum err diff_write_value(
    const struct diff_field *field, const struct doc *value, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer whole = {.size_max = DOC_SIZE_MAX};
    enum err err = write_whole(field, value, &whole);

    return err == ERR_OK ? write_piece(buffer_bytes(&whole), 0, VALUE_MAX - 2 * CONTEXT_SIZE, out)
                         : err;
}

/* -- Fields ------------------------------------------------------------------------------------ */

struct style {
    const char *path_end; /* Follows the path. */
    const char *added, *after_added;
    const char *removed; /* If NULL, the removed value is printed instead. */
    const char *between; /* Separates two fields. */
};

static const struct style forms[] = {
    [DIFF_LIST] = {": ", "+ ", "", ": -", "; "},
    [DIFF_VALUES] = {": ", "", "", NULL, "; "},
    [DIFF_SENTENCE] = {" ", "", " added", " removed", ", "},
};

/* Append "before → after". Long values are cut to the part that differs. */
static enum err write_both(const struct diff_field *field, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer before = {.size_max = DOC_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer after = {.size_max = DOC_SIZE_MAX};
    size_t head = 0, tail = 0, shorter;
    enum err err = write_whole(field, field->before, &before);

    err = err == ERR_OK ? write_whole(field, field->after, &after) : err;
    if (err != ERR_OK) {
        return err;
    }
    shorter = before.size < after.size ? before.size : after.size;
    while (head < shorter && before.base[head] == after.base[head]) {
        head++;
    }
    while (tail < shorter - head &&
           before.base[before.size - 1 - tail] == after.base[after.size - 1 - tail]) {
        tail++;
    }
    err = write_piece(buffer_bytes(&before), head, before.size - tail, out);
    if (err != ERR_OK) {
        return err;
    }
    err = append(out, " → ");
    if (err != ERR_OK) {
        return err;
    }
    return write_piece(buffer_bytes(&after), head, after.size - tail, out);
}

static enum err write_field(
    const struct diff_field *field, const struct style *style, struct buffer *out)
{
    enum err err = buffer_append(out, field->path.base, field->path.size);

    if (err != ERR_OK || (field->after == NULL && style->removed != NULL)) {
        return err == ERR_OK ? append(out, style->removed) : err;
    }
    err = append(out, style->path_end);
    if (err != ERR_OK) {
        return err;
    }
    if (field->is_order) {
        err = append(out, "order ");
    }
    if (err != ERR_OK) {
        return err;
    }
    if (field->before != NULL && field->after != NULL) {
        return write_both(field, out);
    }
    err = append(out, style->added);
    if (err != ERR_OK) {
        return err;
    }
    err = diff_write_value(field, field->after != NULL ? field->after : field->before, out);
    if (err != ERR_OK) {
        return err;
    }
    return append(out, style->after_added);
}

enum err diff_write(
    const struct diff *diff, enum diff_form form, uint32_t count_max, struct buffer *out)
{
    const struct style *style = &forms[form];
    char rest[32];
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < diff->count; i++) {
        err = i > 0 ? append(out, style->between) : ERR_OK;
        if (err != ERR_OK) {
            return err;
        }
        if (i == count_max) {
            snprintf(rest, sizeof rest, "%u more", diff->count - i);
            return append(out, rest);
        }
        err = write_field(&diff->fields[i], style, out);
    }
    return err;
}

/* -- Documents --------------------------------------------------------------------------------- */

static struct doc value_doc(
    struct tree *tree, const struct diff_field *field, const struct doc *value)
{
    struct doc hidden = doc_object();

    if (!field->is_hidden) {
        return *value;
    }
    tree_set(tree, &hidden, "bytes", *value);
    return hidden;
}

struct doc diff_doc(struct tree *tree, const struct diff *diff)
{
    struct doc fields = doc_array();

    for (uint32_t i = 0; i < diff->count; i++) {
        const struct diff_field *field = &diff->fields[i];
        struct doc result = doc_object();
        tree_set(tree, &result, "path", doc_string(field->path));
        if (field->before != NULL) {
            tree_set(tree, &result, "before", value_doc(tree, field, field->before));
        }
        if (field->after != NULL) {
            tree_set(tree, &result, "after", value_doc(tree, field, field->after));
        }
        if (field->is_order || field->is_hidden) {
            tree_set(tree, &result, field->is_order ? "order" : "secret", doc_bool(true));
        }
        tree_append(tree, &fields, result);
    }
    return fields;
}

/* Return the member `name` of `field`. For a hidden (secret) value, return its size instead. */
static const struct doc *read_value(
    const struct doc *field, const char *name, const struct diff_field *result)
{
    const struct doc *value = doc_get(field, bytes_of_string(name));
    const struct doc *size = doc_get(value, bytes_of_string("bytes"));

    return !result->is_hidden ? value : size != NULL && size->type == DOC_INT ? size : NULL;
}

void diff_read(struct tree *tree, const struct doc *fields, struct diff *diff)
{
    uint32_t count = tree_count(fields);

    *diff = (struct diff){.capacity = count};
    diff->fields = arena_alloc_array(tree->arena, count, sizeof *diff->fields);
    if (diff->fields == NULL) {
        tree->err = tree->err == ERR_OK ? ERR_NO_MEMORY : tree->err;
        return;
    }
    FOR_EACH (item, fields) {
        struct diff_field field = {.path = tree_text(item, "path"),
            .is_hidden = tree_is_true(item, "secret"),
            .is_order = tree_is_true(item, "order")};
        field.before = read_value(item, "before", &field);
        field.after = read_value(item, "after", &field);
        if (field.path.size > 0 && (field.before != NULL || field.after != NULL)) {
            diff->fields[diff->count++] = field;
        }
    }
}
