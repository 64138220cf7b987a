/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/diff.h"

#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "history/diff/diff_shape.h"
#include "schema/builtin.h"
#include "schema/groups/apps/template_generation.h"
#include "schema/places.h"
#include "security/seal.h"
#include "state/mirror.h"
#include "writer/secret.h"

#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"

enum { PATH_MAX_SIZE = 64 << 10, CAPACITY_MIN = 16 };

/* -- Field paths ------------------------------------------------------------------------------- */

struct step {
    const struct step *above; /* NULL for a top-level field. */
    struct bytes name;
    uint32_t occurrence; /* Number of earlier list elements with the same name. */
    uint32_t depth;
    bool is_element;
};

struct walk {
    struct tree *tree;
    const struct schema_kind *kind;
    struct diff *diff;
    unsigned flags;
};

static void fail(struct walk *walk, enum err err)
{
    if (walk->tree->err == ERR_OK) {
        walk->tree->err = err;
    }
}

static bool is_word_byte(uint8_t byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9') || byte == '-' || byte == '_';
}

/* Whether `name` needs no quotes in a path. `others` lists extra characters that are allowed. */
static bool is_plain(struct bytes name, const char *others)
{
    for (size_t i = 0; i < name.size; i++) {
        if (!is_word_byte(name.base[i]) &&
            (name.base[i] == '\0' || strchr(others, name.base[i]) == NULL)) {
            return false;
        }
    }
    return name.size > 0;
}

static enum err write_name(const struct step *step, struct buffer *out)
{
    struct doc name = doc_string(step->name);

    if (!is_plain(step->name, "./:,*@%+=~$ ")) {
        return doc_json_encode(&name, DOC_JSON_COMPACT, out);
    }
    return buffer_append(out, step->name.base, step->name.size);
}

static enum err write_step(const struct step *step, struct buffer *out)
{
    char occurrence[16];

    if (!step->is_element && is_plain(step->name, "")) {
        if (step->above != NULL) {
            TRY(buffer_append(out, ".", 1));
        }
        return buffer_append(out, step->name.base, step->name.size);
    }
    TRY(buffer_append(out, "[", 1));
    TRY(write_name(step, out));
    if (step->occurrence > 0) {
        int size = snprintf(occurrence, sizeof occurrence, "#%u", step->occurrence + 1);

        TRY(buffer_append(out, occurrence, (size_t)size));
    }
    return buffer_append(out, "]", 1);
}

/* DOC_DEPTH_MAX bounds the recursion. */
static enum err write_path(const struct step *step, struct buffer *out)
{
    if (step->above != NULL) {
        TRY(write_path(step->above, out));
    }
    return write_step(step, out);
}

/* -- Bookkeeping and secret fields ------------------------------------------------------------- */

static bool is_below(const struct step *step, uint32_t depth, const char *name)
{
    return step != NULL && step->depth == depth && text_is(step->name, name);
}

static bool is_annotation(const struct step *step, const char *name)
{
    return is_below(step, 2, name) && is_below(step->above, 1, "annotations") &&
           is_below(step->above->above, 0, "metadata");
}

/* Whether the field only repeats the object's key, its log entry or other fields. */
static bool is_bookkeeping(const struct step *step)
{
    static const char *const notes[] = {"name", "namespace", "uid", "resourceVersion", "generation",
        "creationTimestamp", "managedFields", "selfLink", NULL};

    if (step == NULL || step->depth == 0) {
        return step != NULL && (text_is(step->name, "kind") || text_is(step->name, "apiVersion"));
    }
    return is_annotation(step, LAST_APPLIED) || is_annotation(step, TEMPLATE_GENERATION) ||
           (step->depth == 1 && is_below(step->above, 0, "metadata") &&
               schema_list_has(notes, step->name));
}

static bool is_secret(const struct walk *walk, const struct step *step)
{
    return walk->kind != NULL && walk->kind->builtin == KIND_SECRET && step != NULL &&
           (is_below(step, 0, "data") || is_below(step->above, 0, "data") ||
               (is_below(step->above, 1, "annotations") &&
                   !secret_annotation_is_public(step->name)) ||
               ((walk->flags & DIFF_SECRET_ANNOTATIONS) &&
                   (is_below(step, 0, "metadata") || is_below(step, 1, "annotations") ||
                       is_below(step->above, 1, "annotations"))));
}

/* Return the plaintext size of a secret value, which may be encrypted, base64-encoded or plain.
 * It is -1 if a mirror has only the digest. */
static struct doc *size_of(struct walk *walk, const struct step *step, const struct doc *value)
{
    struct bytes text = value->type == DOC_STRING || value->type == DOC_BINARY ? doc_bytes(value)
                                                                               : bytes_of(NULL, 0);
    struct doc *size = arena_alloc(walk->tree->arena, sizeof *size);
    size_t count = text.size;

    if (size == NULL) {
        fail(walk, arena_refusal(walk->tree->arena, sizeof *size));
        return NULL;
    }
    if (value->type == DOC_BINARY && seal_id_of(text) != NULL) {
        count -= SEAL_OVERHEAD;
        count -= count > 0; /* The first byte of the plaintext says how it is encoded. */
    } else if (value->type == DOC_STRING && is_below(step->above, 0, "data")) {
        count = text.size / 4 * 3;
        for (size_t i = text.size; i > 0 && text.base[i - 1] == '='; i--) {
            count--;
        }
    }
    *size = doc_int(text_begins(text, MIRROR_OMITTED) ? -1 : (int64_t)count);
    return size;
}

/* -- Fields ------------------------------------------------------------------------------------ */

static struct diff_field *add_field(struct walk *walk, const struct step *step)
{
    AUTO(buffer_deinit) struct buffer path = {.size_max = PATH_MAX_SIZE};
    struct diff *diff = walk->diff;
    struct arena *arena = walk->tree->arena;
    uint8_t *copy;
    enum err err;

    if (diff->count == diff->capacity) {
        uint32_t capacity = diff->capacity == 0 ? CAPACITY_MIN : 2 * diff->capacity;
        struct diff_field *fields = arena_alloc_array(arena, capacity, sizeof *fields);
        if (fields == NULL) {
            fail(walk, arena_refusal(arena, capacity * sizeof *fields));
            return NULL;
        }
        if (diff->count > 0) {
            memcpy(fields, diff->fields, diff->count * sizeof *fields);
        }
        diff->fields = fields;
        diff->capacity = capacity;
    }
    err = write_path(step, &path);
    if (err != ERR_OK) {
        fail(walk, err);
        return NULL;
    }
    copy = arena_copy(arena, buffer_bytes(&path));
    if (copy == NULL) {
        fail(walk, arena_refusal(arena, path.size));
        return NULL;
    }
    CHECK(diff->count < diff->capacity);
    diff->fields[diff->count] = (struct diff_field){.path = bytes_of(copy, path.size)};
    return &diff->fields[diff->count++];
}

static void add(
    struct walk *walk, const struct step *step, const struct doc *before, const struct doc *after)
{
    struct diff_field *field = step == NULL ? NULL : add_field(walk, step);

    if (field == NULL) {
        return;
    }
    CHECK(before != NULL || after != NULL);
    field->is_hidden = !(walk->flags & DIFF_SECRETS) && is_secret(walk, step);
    field->before = field->is_hidden && before != NULL ? size_of(walk, step, before) : before;
    field->after = field->is_hidden && after != NULL ? size_of(walk, step, after) : after;
}

/* -- The walk ---------------------------------------------------------------------------------- */

static void compare(struct walk *walk, const struct field_shape *shape, const struct step *step,
    const struct doc *before, const struct doc *after);

static void compare_member(struct walk *walk, const struct field_shape *shape,
    const struct step *above, struct bytes key, const struct doc *pair[2])
{
    struct field_shape below = diff_shape_below(shape, key);
    struct step step = {.above = above, .name = key, .depth = above == NULL ? 0 : above->depth + 1};

    bool is_included = (walk->flags & DIFF_BOOKKEEPING) || !is_bookkeeping(&step);

    if (is_included && ((walk->flags & DIFF_STATUS) || !is_below(&step, 0, "status"))) {
        compare(walk, &below, &step, pair[0], pair[1]);
    }
}

static void compare_members(struct walk *walk, const struct field_shape *shape,
    const struct step *above, const struct doc *before, const struct doc *after)
{
    for (uint32_t i = 0; i < tree_count(after); i++) {
        struct bytes key = doc_key(&after->members[i]);
        const struct doc *pair[2] = {doc_get(before, key), &after->members[i].value};
        compare_member(walk, shape, above, key, pair);
    }
    for (uint32_t i = 0; i < tree_count(before); i++) {
        struct bytes key = doc_key(&before->members[i]);
        const struct doc *pair[2] = {&before->members[i].value, NULL};
        if (doc_get(after, key) == NULL) {
            compare_member(walk, shape, above, key, pair);
        }
    }
}

static struct doc *names_of(struct walk *walk, const struct diff_element *elements, uint32_t count)
{
    struct doc *names = arena_alloc(walk->tree->arena, sizeof *names);

    if (names == NULL) {
        fail(walk, ERR_TOO_BIG);
        return NULL;
    }
    *names = doc_array();
    for (uint32_t i = 0; i < count; i++) {
        tree_append(walk->tree, names, doc_string(elements[i].name));
    }
    return names;
}

/* Report a reordering if the elements common to both lists are in a different order. */
static void compare_order(struct walk *walk, const struct step *step,
    const struct diff_element *old, uint32_t old_count, const struct diff_element *new,
    uint32_t new_count)
{
    struct diff_field *field;
    uint32_t next = 0;

    for (uint32_t i = 0; i < new_count; i++) {
        if (new[i].same == PLACES_NONE) {
            continue;
        }
        if (new[i].same < next) {
            field = add_field(walk, step);
            if (field != NULL) {
                field->is_order = true;
                field->before = names_of(walk, old, old_count);
                field->after = names_of(walk, new, new_count);
            }
            return;
        }
        next = new[i].same + 1;
    }
}

static void compare_elements(struct walk *walk, const struct field_shape *shape,
    const struct step *above, const struct doc *before, const struct doc *after)
{
    struct field_shape below = diff_shape_of_element(shape);
    struct diff_element *old = diff_shape_elements(walk->tree, shape, before);
    struct diff_element *new = diff_shape_elements(walk->tree, shape, after);
    uint32_t old_count = old == NULL ? 0 : before->count;
    uint32_t new_count = new == NULL ? 0 : after->count;
    struct step step = {.above = above, .depth = above->depth + 1, .is_element = true};

    diff_shape_match(walk->tree, old, old_count, new, new_count);
    for (uint32_t i = 0; i < new_count; i++) {
        CHECK(new[i].same == PLACES_NONE || new[i].same < old_count);
        step.name = new[i].name;
        step.occurrence = new[i].occurrence;
        compare(walk, &below, &step,
            new[i].same == PLACES_NONE ? NULL : &before->elements[new[i].same],
            &after->elements[i]);
    }
    for (uint32_t i = 0; i < old_count; i++) {
        step.name = old[i].name;
        step.occurrence = old[i].occurrence;
        if (old[i].same == PLACES_NONE) {
            compare(walk, &below, &step, &before->elements[i], NULL);
        }
    }
    if (!(walk->flags & DIFF_LEAVES) ||
        ((walk->flags & DIFF_POD_ORDER) &&
            (text_is(above->name, "env") || text_is(above->name, "initContainers")))) {
        compare_order(walk, above, old, old_count, new, new_count);
    }
}

static bool is_absent(const struct doc *value)
{
    return value == NULL || value->type == DOC_NULL;
}

/* Whether `value` is present and should appear in the diff. An empty map or list appears only with
 * DIFF_LEAVES. */
static bool is_reportable(const struct walk *walk, const struct doc *value)
{
    bool is_container = value != NULL && (value->type == DOC_OBJECT || value->type == DOC_ARRAY);

    return !is_absent(value) && ((walk->flags & DIFF_LEAVES) || !is_container || value->count > 0);
}

/* DOC_DEPTH_MAX bounds the recursion. */
static void compare(struct walk *walk, const struct field_shape *shape, const struct step *step,
    const struct doc *before, const struct doc *after)
{
    bool opens_before = diff_shape_opens(shape, before);
    bool opens_after = diff_shape_opens(shape, after);
    /* Maps such as labels and data are always compared key by key, also so that secret values can
     * be hidden. */
    bool is_split = (walk->flags & DIFF_LEAVES) || step == NULL || is_below(step, 0, "metadata") ||
                    shape->form == FIELD_MAP;

    if (is_absent(before) && is_absent(after)) {
        return;
    }
    if ((opens_before && opens_after) || (is_split && (opens_before || opens_after))) {
        if (!opens_before && is_reportable(walk, before)) {
            add(walk, step, before, NULL);
        }
        if (!opens_after && is_reportable(walk, after)) {
            add(walk, step, NULL, after);
        }
        if (walk->flags & DIFF_PARENTS) {
            add(walk, step, before, after);
        }
        before = opens_before ? before : NULL;
        after = opens_after ? after : NULL;
        if (shape->form == FIELD_STRUCT || shape->form == FIELD_MAP) {
            compare_members(walk, shape, step, before, after);
        } else {
            compare_elements(walk, shape, step, before, after);
        }
    } else if (is_absent(before) || is_absent(after) || !doc_is_equal(before, after)) {
        add(walk, step, is_absent(before) ? NULL : before, is_absent(after) ? NULL : after);
    }
}

void diff_find(struct tree *tree, const struct schema_kind *kind, const struct doc *before,
    const struct doc *after, unsigned flags, struct diff *diff)
{
    struct walk walk = {.tree = tree, .kind = kind, .diff = diff, .flags = flags};
    struct field_shape shape = diff_shape_of_kind(kind);

    compare(&walk, &shape, NULL, before, after);
}
