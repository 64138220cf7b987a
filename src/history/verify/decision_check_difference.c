/* SPDX-License-Identifier: Apache-2.0 */
#include "history/verify/decision_check_difference.h"

#include "base/text.h"
#include "history/diff/diff.h"
#include "state/object_doc.h"
#include "state/reduce.h"

/* The changes that each command makes to the state that the controller read. */
struct comparison {
    struct arena *arena;
    struct buffer *out;
    struct change_list decided;
    struct change_list logged;
    enum err err;
};

static void write_text(struct comparison *comparison, struct bytes text)
{
    if (comparison->err == ERR_OK) {
        comparison->err = buffer_append(comparison->out, text.base, text.size);
    }
}

/* Name the changed object, as in "deployments shop/web". */
static struct bytes name_of(const struct change *change, struct arena *arena)
{
    struct object_key key;

    if (object_key_decode(change_key(change), &key) != ERR_OK) {
        return bytes_of_string("an object");
    }
    return text_format(arena, "%.*s %.*s%s%.*s", TEXT_OF(key.resource), TEXT_OF(key.namespace),
        key.namespace.size > 0 ? "/" : "", TEXT_OF(key.name));
}

static const char *verb_of(const struct change *change)
{
    if (change->before == NULL) {
        return "create";
    }
    return change->after == NULL ? "delete" : "change";
}

/* Describe change `at`, as in "to create pods shop/web-1". Past the end, it is "nothing" or
 * "nothing more". */
static struct bytes describe_change(
    const struct change_list *changes, uint32_t at, struct arena *arena)
{
    const struct change *change = &changes->items[at];

    if (at < changes->count) {
        return text_format(arena, "to %s %.*s", verb_of(change), TEXT_OF(name_of(change, arena)));
    }
    return at == 0 ? bytes_of_string("nothing") : bytes_of_string("nothing more");
}

static bool is_alike(const struct change *a, const struct change *b)
{
    return bytes_are_equal(change_key(a), change_key(b)) &&
           (a->before == NULL) == (b->before == NULL) && (a->after == NULL) == (b->after == NULL);
}

static bool is_same(const struct change *a, const struct change *b)
{
    return is_alike(a, b) &&
           (a->after == NULL ||
               (bytes_are_equal(object_body(a->after), object_body(b->after)) &&
                   memcmp(object_uid(a->after), object_uid(b->after), OBJECT_UID_SIZE) == 0));
}

/* Describe the first field that differs. Returns false if there is none. */
static bool write_field(
    struct comparison *comparison, const struct change *decided, const struct change *logged)
{
    struct diff diff = {0};
    const struct diff_field *field;
    const struct schema_kind *kind;
    struct object_key key;
    struct doc before, after;
    struct tree tree;

    if (decided->after == NULL || object_key_decode(change_key(decided), &key) != ERR_OK ||
        (kind = object_doc_kind(&key)) == NULL ||
        object_doc_of(logged->after, kind, 0, comparison->arena, &before) != ERR_OK ||
        object_doc_of(decided->after, kind, 0, comparison->arena, &after) != ERR_OK) {
        return false;
    }
    tree_init(&tree, comparison->arena);
    diff_find(&tree, kind, &before, &after, DIFF_LEAVES | DIFF_BOOKKEEPING | DIFF_STATUS, &diff);
    if (tree.err != ERR_OK || diff.count == 0) {
        return false;
    }
    field = &diff.fields[0];
    write_text(comparison, field->path);
    write_text(comparison, bytes_of_string(" "));
    if (field->after == NULL) {
        write_text(comparison, bytes_of_string("gone"));
    } else if (comparison->err == ERR_OK) {
        comparison->err = diff_write_value(field, field->after, comparison->out);
    }
    write_text(comparison, text_format(comparison->arena, " of %.*s; the log has ",
                               TEXT_OF(name_of(decided, comparison->arena))));
    if (field->before == NULL) {
        write_text(comparison, bytes_of_string("none"));
    } else if (comparison->err == ERR_OK) {
        comparison->err = diff_write_value(field, field->before, comparison->out);
    }
    return true;
}

static void write_difference(struct comparison *comparison)
{
    const struct change_list *decided = &comparison->decided, *logged = &comparison->logged;
    uint32_t at = 0;

    while (at < decided->count && at < logged->count &&
           is_same(&decided->items[at], &logged->items[at])) {
        at++;
    }
    if (at == decided->count && at == logged->count) {
        write_text(comparison, bytes_of_string("the same changes, but to other versions of the "
                                               "objects; the log has different bytes"));
        return;
    }
    if (at < decided->count && at < logged->count &&
        is_alike(&decided->items[at], &logged->items[at]) &&
        write_field(comparison, &decided->items[at], &logged->items[at])) {
        return;
    }
    write_text(comparison, text_format(comparison->arena, "%.*s; the log has %.*s",
                               TEXT_OF(describe_change(decided, at, comparison->arena)),
                               TEXT_OF(describe_change(logged, at, comparison->arena))));
}

/* Compute the command's changes. There are none if it does not apply to `view`. */
static void reduce(const struct view *view, struct bytes operations, struct change_list *changes)
{
    struct command_reader reader;
    uint32_t failed;

    if (operations.size > 0) {
        command_reader_init(&reader, operations);
        (void)!reduce_command(
            view_map(view), view_stat(view)->revision + 1, &reader, changes, &failed);
    }
}

enum err decision_check_difference_write(const struct view *view, struct bytes decided,
    struct bytes logged, struct arena *arena, struct buffer *out)
{
    struct comparison comparison = {.arena = arena, .out = out};

    reduce(view, decided, &comparison.decided);
    reduce(view, logged, &comparison.logged);
    write_difference(&comparison);
    change_list_deinit(&comparison.decided);
    change_list_deinit(&comparison.logged);
    return comparison.err;
}
