/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/print_table.h"

#include "base/doc_number.h"
#include "schema/builtin.h"
#include "schema/cell.h"
#include "schema/columns/json_path.h"
#include "schema/moment.h"
#include "schema/places.h"

typedef struct doc (*cell_fn)(struct tree *tree, const struct doc *object, int64_t now);

static const cell_fn cells[] = {
    [SCHEMA_CELL_NONE] = NULL,
#define CELL(name) [SCHEMA_CELL_##name] = cell_##name,
#include "schema/rule.def"
};

static const struct schema_column usual[] = {
    {.name = "Name",
        .type = "string",
        .format = "name",
        .doc = "The name of the object.",
        .path = "metadata.name"},
    {.name = "Age",
        .type = "string",
        .format = "",
        .doc = "Time since the object was created.",
        .cell = SCHEMA_CELL_age},
};

static const struct schema_column *columns_of(const struct schema_kind *kind, size_t *out_count)
{
    *out_count = kind->column_count > 0 ? kind->column_count : sizeof usual / sizeof usual[0];
    return kind->column_count > 0 ? kind->columns : usual;
}

static enum err finish(const struct tree *tree, struct doc made, struct doc *out_doc)
{
    if (tree->err == ERR_OK) {
        *out_doc = made;
    }
    return tree->err;
}

enum err print_table_columns(
    const struct schema_kind *kind, struct arena *arena, struct doc *out_columns)
{
    struct doc made = doc_array();
    struct tree tree;
    size_t count;
    const struct schema_column *columns = columns_of(kind, &count);

    tree_init(&tree, arena);
    for (size_t i = 0; i < count; i++) {
        struct doc column = doc_object();

        tree_set(&tree, &column, "name", doc_text(columns[i].name));
        tree_set(&tree, &column, "type", doc_text(columns[i].type));
        tree_set(&tree, &column, "format", doc_text(columns[i].format));
        tree_set(&tree, &column, "description", doc_text(columns[i].doc));
        tree_set(&tree, &column, "priority", doc_int(columns[i].priority));
        tree_append(&tree, &made, column);
    }
    return finish(&tree, made, out_columns);
}

bool print_table_is_age(const struct schema_kind *kind, size_t column)
{
    size_t count;
    const struct schema_column *columns = columns_of(kind, &count);

    return column < count && columns[column].path == NULL &&
           columns[column].cell == SCHEMA_CELL_age;
}

enum err print_table_metadata(
    const struct doc *object, struct arena *arena, struct doc *out_metadata)
{
    const struct doc *metadata = tree_at(object, "metadata");
    struct doc made = doc_object();
    struct tree tree;

    tree_init(&tree, arena);
    tree_set(&tree, &made, "kind", doc_text("PartialObjectMetadata"));
    tree_set(&tree, &made, "apiVersion", doc_text("meta.k8s.io/v1"));
    tree_set(&tree, &made, "metadata", metadata == NULL ? doc_object() : *metadata);
    return finish(&tree, made, out_metadata);
}

/* A finished pod says so in its row. */
static void add_conditions(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object, struct doc *row)
{
    const struct doc *phase = tree_at(object, "status.phase");
    bool has_failed = phase != NULL && tree_is_word(doc_bytes(phase), "Failed");
    struct doc condition = doc_object(), list = doc_array();

    if (kind->builtin != KIND_POD || phase == NULL ||
        (!has_failed && !tree_is_word(doc_bytes(phase), "Succeeded"))) {
        return;
    }
    tree_set(tree, &condition, "type", doc_text("Completed"));
    tree_set(tree, &condition, "status", doc_text("True"));
    tree_set(tree, &condition, "reason", doc_text(has_failed ? "Failed" : "Succeeded"));
    tree_set(tree, &condition, "message",
        doc_text(has_failed ? "The pod failed." : "The pod has completed successfully."));
    tree_append(tree, &list, condition);
    tree_set(tree, row, "conditions", list);
}

static struct doc cell(
    struct tree *tree, const struct schema_column *column, const struct doc *object, int64_t now)
{
    const struct doc *value;

    if (column->path == NULL) {
        return cells[column->cell](tree, object, now);
    }
    value = tree_at(object, column->path);
    if (value != NULL) {
        return *value;
    }
    return strcmp(column->type, "boolean") == 0 ? doc_bool(false) : doc_text("");
}

/* The value at the column's JSONPath as the column's type; null if it has another. */
static struct doc custom_cell(
    struct tree *tree, const struct schema_column *column, const struct doc *object, int64_t now)
{
    const struct doc *value = json_path_first(object, bytes_of_string(column->path));
    struct bytes type = bytes_of_string(column->type);
    struct moment moment;

    if (value == NULL || value->type == DOC_NULL) {
        return doc_null();
    }
    if (tree_is_word(type, "string")) {
        return value->type == DOC_STRING ? *value : doc_string(places_key(tree, value));
    }
    if (tree_is_word(type, "date") && value->type == DOC_STRING) {
        return value->count == 0 || moment_parse(doc_bytes(value), &moment) == ERR_OK
                   ? cell_of_time(tree, value, now)
                   : doc_text("<invalid>");
    }
    if (tree_is_word(type, "integer") && doc_number_is(value)) {
        return doc_int(doc_number_truncate(value));
    }
    if (tree_is_word(type, "number") && doc_number_is(value)) {
        return *value;
    }
    return tree_is_word(type, "boolean") && value->type == DOC_BOOL ? *value : doc_null();
}

enum err print_table_row(const struct schema_kind *kind, const struct doc *object,
    enum print_table_object shown, int64_t now, struct arena *arena, struct doc *out_row)
{
    struct doc row = doc_object(), list = doc_array(), metadata = doc_null();
    struct tree tree;
    size_t count;
    const struct schema_column *columns = columns_of(kind, &count);

    tree_init(&tree, arena);
    for (size_t i = 0; i < count; i++) {
        tree_append(&tree, &list,
            kind->custom != NULL ? custom_cell(&tree, &columns[i], object, now)
                                 : cell(&tree, &columns[i], object, now));
    }
    tree_set(&tree, &row, "cells", list);
    add_conditions(&tree, kind, object, &row);
    if (shown == PRINT_TABLE_METADATA && tree.err == ERR_OK) {
        tree.err = print_table_metadata(object, arena, &metadata);
    } else if (shown == PRINT_TABLE_OBJECT) {
        metadata = *object;
    }
    tree_set(&tree, &row, "object", metadata);
    return finish(&tree, row, out_row);
}
