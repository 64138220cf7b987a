/* SPDX-License-Identifier: Apache-2.0 */
#include "api/table/table_row.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/moment.h"
#include "schema/print_table.h"
#include "state/object_doc.h"

enum { TEXT_MAX = 32 << 20 };

/* A row is also rendered this far in the future, to find the cells that depend on the time. */
#define MUCH_LATER_S ((int64_t)10000 * 366 * 86400)

/* The header of a cached row. It is followed by the row's JSON with an empty age cell. */
struct header {
    const struct schema_kind *kind; /* Versions of a kind differ in their columns. */
    int64_t created;                /* In seconds. */
    size_t age_at;                  /* The offset at which to insert the age; 0 if there is none. */
};

static enum err append_cached(
    const struct header *header, struct bytes row, int64_t now, struct buffer *out)
{
    char age[MOMENT_TEXT_MAX];

    TRY(buffer_append(out, row.base, header->age_at));
    if (header->age_at > 0) {
        TRY(buffer_append(out, age, moment_write_age(now - header->created, age)));
    }
    return buffer_append(out, row.base + header->age_at, row.size - header->age_at);
}

/* Compare two renderings of a row at different times. Returns true if only the age differs, and
 * sets its index (the cell count if nothing differs). */
static bool find_age(const struct schema_kind *kind, const struct doc *cells,
    const struct doc *later, uint32_t *out_index)
{
    *out_index = cells->count;
    for (uint32_t i = 0; i < cells->count; i++) {
        if (doc_is_equal(&cells->elements[i], &later->elements[i])) {
            continue;
        }
        if (*out_index < i || !print_table_is_age(kind, i)) {
            return false;
        }
        *out_index = i;
    }
    return true;
}

/* Cache `row` with the object if possible. This clears the age cell in `row`. */
static void cache(struct object *object, const struct schema_kind *kind, const struct doc *doc,
    struct doc *row, int64_t now, struct arena *scratch)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = TEXT_MAX};
    struct doc *cells = tree_member(row, "cells"), later, first = *cells;
    struct header header = {.kind = kind};
    struct moment created;
    uint32_t index;

    if (print_table_row(kind, doc, PRINT_TABLE_NONE, now + MUCH_LATER_S, scratch, &later) !=
            ERR_OK ||
        !find_age(kind, cells, tree_member(&later, "cells"), &index) ||
        moment_parse(GET_TEXT(doc, Object.metadata.creationTimestamp), &created) != ERR_OK) {
        return;
    }
    header.created = created.seconds;
    if (index < cells->count) {
        cells->elements[index] = doc_text("");
        first.count = index + 1;
        if (doc_json_encode(&first, DOC_JSON_COMPACT, &text) != ERR_OK) {
            return;
        }
        header.age_at = strlen("{\"cells\":") + text.size - strlen("\"]");
        buffer_clear(&text);
    }
    if (buffer_append(&text, &header, sizeof header) == ERR_OK &&
        doc_json_encode(row, DOC_JSON_COMPACT, &text) == ERR_OK) {
        object_keep_text(object, OBJECT_ROW, buffer_bytes(&text));
    }
}

/* Returns false unless the object has a cached row for this kind. */
static bool find_cached(const struct object *object, const struct schema_kind *kind,
    struct header *out_header, struct bytes *out_row)
{
    struct bytes text = object_text(object, OBJECT_ROW);

    if (text.size == 0) {
        return false;
    }
    memcpy(out_header, text.base, sizeof *out_header);
    *out_row = bytes_of(text.base + sizeof *out_header, text.size - sizeof *out_header);
    return out_header->kind == kind;
}

enum err table_row_append(struct object *object, const struct schema_kind *kind, int64_t now,
    struct arena *scratch, struct buffer *out)
{
    struct bytes text;
    struct header header;
    struct doc doc, row;

    if (find_cached(object, kind, &header, &text)) {
        return append_cached(&header, text, now, out);
    }
    TRY(object_doc_of(object, kind, 0, scratch, &doc));
    TRY(print_table_row(kind, &doc, PRINT_TABLE_METADATA, now, scratch, &row));
    TRY(doc_json_encode(&row, DOC_JSON_COMPACT, out));
    /* The columns of a custom kind change with its definition. */
    if (kind->custom == NULL && object_text(object, OBJECT_ROW).size == 0) {
        cache(object, kind, &doc, &row, now, scratch);
    }
    return ERR_OK;
}
