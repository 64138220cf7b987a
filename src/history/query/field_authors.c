/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/field_authors.h"

#include "history/diff/line_authors.h"
#include "schema/history/history_field.h"
#include "schema/places.h"

struct field_author {
    const struct doc *who; /* Who changed the field last; NULL until that is found. */
    uint32_t changes;      /* The number that were followed. */
    bool is_found;
    bool has_lines; /* Several revisions changed it, and `lines` follows them. */
    struct line_authors lines;
};

/* One change. What is expensive is computed on first use. */
struct step {
    const struct history_query *query;
    const struct past_change *change;
    struct tree *tree, scratch;
    struct diff changed;
    struct places changed_paths, parent_paths;
    struct diff earlier; /* Every value of the version before the change. */
    struct places earlier_paths;
    struct doc *who;
};

void field_authors_deinit(struct field_authors *authors)
{
    for (uint32_t i = 0; authors->fields != NULL && i < authors->diff->count; i++) {
        line_authors_deinit(&authors->fields[i].lines);
    }
}

/* Cut the last part off `path`. False if nothing is left. */
static bool to_parent(struct bytes *path)
{
    bool is_bracket = path->base[path->size - 1] == ']';

    do {
        path->size--;
    } while (path->size > 0 && path->base[path->size] != '[' &&
             (is_bracket || path->base[path->size] != '.'));
    return path->size > 0;
}

/* Compare two versions, and index the result by path. */
static struct places compare(struct step *step, const struct object *before,
    const struct object *after, unsigned flags, struct diff *out_diff)
{
    enum err err = query_compare(step->query, &step->scratch, before, after,
        flags | (step->query->flags & QUERY_ALL ? DIFF_STATUS : 0), out_diff);
    struct places paths = places_make(&step->scratch, out_diff->count);

    if (err != ERR_OK) {
        step->scratch.err = err;
    }
    for (uint32_t i = 0; step->scratch.err == ERR_OK && i < out_diff->count; i++) {
        places_add(&paths, out_diff->fields[i].path, i);
    }
    return paths;
}

static void index_parents(struct step *step)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < step->changed.count; i++) {
        for (struct bytes path = step->changed.fields[i].path; to_parent(&path);) {
            count++;
        }
    }
    step->parent_paths = places_make(&step->scratch, count);
    for (uint32_t i = 0; step->scratch.err == ERR_OK && i < step->changed.count; i++) {
        for (struct bytes path = step->changed.fields[i].path; to_parent(&path);) {
            places_add(&step->parent_paths, path, i);
        }
    }
}

/* The field that the change has at `path`, or NULL. */
static const struct diff_field *changed_at(struct step *step, struct bytes path)
{
    uint32_t at = places_first(&step->changed_paths, path);

    return at == PLACES_NONE ? NULL : &step->changed.fields[at];
}

/* Whether the change wrote the field, a part of it, or a value that contains it. The order of a
 * list and the contents of its items are independent. */
static bool is_touched(struct step *step, const struct diff_field *field)
{
    if (changed_at(step, field->path) != NULL) {
        return true;
    }
    for (struct bytes path = field->path; to_parent(&path);) {
        const struct diff_field *parent = changed_at(step, path);

        if (parent != NULL && !parent->is_order) {
            return true;
        }
    }
    return !field->is_order && places_first(&step->parent_paths, field->path) != PLACES_NONE;
}

static const struct doc *value_before(struct step *step, struct bytes path)
{
    const struct diff_field *changed = changed_at(step, path);
    uint32_t at;

    if (changed != NULL && !changed->is_order && changed->before != NULL) {
        return changed->before;
    }
    if (step->change->before == NULL) {
        return NULL;
    }
    if (step->earlier.count == 0) {
        step->earlier_paths =
            compare(step, NULL, step->change->before, DIFF_LEAVES | DIFF_PARENTS, &step->earlier);
    }
    at = places_first(&step->earlier_paths, path);
    return at == PLACES_NONE ? NULL : step->earlier.fields[at].after;
}

static const struct doc *author_of(struct step *step)
{
    if (step->who == NULL) {
        step->who = arena_alloc(step->tree->arena, sizeof *step->who);
        if (step->who == NULL) {
            step->tree->err = ERR_TOO_BIG;
            return NULL;
        }
        *step->who = query_author(step->query, step->tree, step->change);
    }
    return step->who;
}

static void attribute(
    struct step *step, const struct diff_field *field, struct field_author *author)
{
    const struct doc *who = author_of(step), *before;

    author->who = author->who == NULL || field->is_order ? who : author->who;
    if (field->is_order || ++author->changes > FIELD_AUTHORS_CHANGES_MAX ||
        !(value_lines_has_parts(field->before) || value_lines_has_parts(field->after))) {
        author->is_found = true;
        return;
    }
    before = value_before(step, field->path);
    author->is_found = before == NULL || field->before == NULL
                           ? before == field->before
                           : doc_is_equal(before, field->before);
    if (!author->is_found && !author->has_lines) {
        author->has_lines = true;
        line_authors_init(&author->lines, step->tree, field->after);
    }
    if (author->has_lines && step->tree->err == ERR_OK) {
        step->tree->err = line_authors_add_change(&author->lines, before, who);
    }
}

void field_authors_add_change(struct field_authors *authors, const struct history_query *query,
    struct tree *tree, struct arena *scratch, const struct past_change *change)
{
    struct step step = {.query = query, .change = change, .tree = tree, .scratch.arena = scratch};
    const uint32_t count = authors->diff->count;

    if (authors->found == count) {
        return;
    }
    if (authors->fields == NULL) {
        authors->fields = arena_alloc_array(tree->arena, count, sizeof *authors->fields);
        if (authors->fields == NULL) {
            tree->err = ERR_TOO_BIG;
            return;
        }
        memset(authors->fields, 0, count * sizeof *authors->fields);
    }
    arena_reset(scratch);
    step.changed_paths = compare(&step, change->before, change->after, 0, &step.changed);
    index_parents(&step);
    for (uint32_t i = 0; step.scratch.err == ERR_OK && step.changed.count > 0 && i < count; i++) {
        const struct diff_field *field = &authors->diff->fields[i];
        struct field_author *author = &authors->fields[i];

        if (!author->is_found && is_touched(&step, field)) {
            attribute(&step, field, author);
            authors->found += author->is_found;
        } else if (field->is_order && author->who == NULL &&
                   places_first(&step.parent_paths, field->path) != PLACES_NONE) {
            /* If no change reordered the list, an item was removed and added elsewhere. */
            author->who = author_of(&step);
        }
    }
    if (tree->err == ERR_OK) {
        tree->err = step.scratch.err;
    }
}

void field_authors_add_creation(
    struct field_authors *authors, struct tree *tree, const struct doc *who)
{
    for (uint32_t i = 0; authors->fields != NULL && i < authors->diff->count; i++) {
        struct field_author *author = &authors->fields[i];

        if (author->has_lines && !author->is_found && tree->err == ERR_OK) {
            tree->err = line_authors_add_change(&author->lines, NULL, who);
            author->is_found = true;
        }
    }
}

void field_authors_describe(
    const struct field_authors *authors, struct tree *tree, struct doc *fields)
{
    for (uint32_t i = 0; authors->fields != NULL && tree->err == ERR_OK && i < fields->count; i++) {
        const struct field_author *author = &authors->fields[i];

        if (author->who != NULL) {
            SET_FIELD(tree, &fields->elements[i], FieldChange.who, *author->who);
        }
        if (author->changes > FIELD_AUTHORS_CHANGES_MAX) {
            SET_FIELD(tree, &fields->elements[i], FieldChange.moreAuthors, doc_bool(true));
        } else if (author->has_lines && author->is_found) {
            line_authors_describe(
                &author->lines, tree, &authors->diff->fields[i], &fields->elements[i]);
        }
    }
}
