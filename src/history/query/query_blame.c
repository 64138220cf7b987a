/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_blame.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/field_merge.h"
#include "schema/patch_json.h"
#include "schema/places.h"
#include "state/mirror.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"
#include "writer/webhook/webhook_record.h"

enum { SCRATCH_MAX = 256 << 20, MUTATIONS_MAX = 1024, FLAGS = DIFF_LEAVES | DIFF_STATUS };

struct blaming {
    const struct history_query *history_query;
    struct tree *tree;
    struct arena scratch;  /* For one change. */
    struct object *object; /* As it is told; NULL until that is known. */
    struct diff fields;
    struct places places; /* Of the fields, by path. */
    struct doc *who;      /* For each field; null while it is open. */
    uint32_t open;        /* Fields whose version was not found yet. */
    struct doc deleted;   /* Who did it; null. */
    uint64_t initial;     /* The revision at which a mirror first saw the object; 0: none did. */
};

static struct diff_field *field_at(struct blaming *blaming, struct bytes path)
{
    uint32_t at = places_first(&blaming->places, path);

    return at == PLACES_NONE || blaming->who[at].type != DOC_NULL ? NULL
                                                                  : &blaming->fields.fields[at];
}

static void take(struct blaming *blaming, const struct diff_field *field, struct doc who)
{
    blaming->who[field - blaming->fields.fields] = who;
    blaming->open--;
}

/* What is to be explained. */
static enum err open_fields(struct blaming *blaming, struct object *object)
{
    struct tree *tree = blaming->tree;
    struct diff *fields = &blaming->fields;
    enum err err = query_compare(blaming->history_query, tree, NULL, object, FLAGS, fields);

    if (err != ERR_OK || tree->err != ERR_OK) {
        return err != ERR_OK ? err : tree->err;
    }
    blaming->object = object_ref(object);
    blaming->who = arena_alloc_array(tree->arena, fields->count, sizeof *blaming->who);
    blaming->places = places_make(tree, fields->count);
    if (blaming->who == NULL || tree->err != ERR_OK) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < fields->count; i++) {
        blaming->who[i] = doc_null();
        places_add(&blaming->places, fields->fields[i].path, i);
    }
    blaming->open = fields->count;
    return ERR_OK;
}

/* -- Webhooks and policies -----------------------------------------------------------------------
 */

/* What the entry records that admission changed in this object, last first. */
static uint32_t read_mutations(const struct past_change *change, struct arena *arena,
    struct webhook_record_change **out_mutations)
{
    struct webhook_record_change *mutations =
        arena_alloc_array(arena, MUTATIONS_MAX, sizeof *mutations);
    const struct webhook_record_change *mutation;
    struct webhook_record_reader reader;
    uint32_t count = 0;

    webhook_record_reader_init(&reader, change->origin->admitted);
    while (mutations != NULL && count < MUTATIONS_MAX &&
           (mutation = webhook_record_next(&reader)) != NULL) {
        if (bytes_are_equal(mutation->key, change->key)) {
            mutations[MUTATIONS_MAX - ++count] = *mutation;
        }
    }
    *out_mutations = count == 0 ? NULL : mutations + MUTATIONS_MAX - count;
    return count;
}

/* Remove what is at the JSON pointer `path`; false if there is nothing. */
static bool remove_path(
    struct tree *tree, const struct doc *object, struct bytes path, struct doc *out_rest)
{
    struct doc operation = doc_object(), patch = doc_array();

    tree_set(tree, &operation, "op", doc_text("remove"));
    tree_set(tree, &operation, "path", doc_string(path));
    tree_append(tree, &patch, operation);
    return tree->err == ERR_OK && patch_json(object, &patch, tree->arena, out_rest, NULL) == ERR_OK;
}

/* Of the fields that `change` has set, take those that a webhook or policy did. Its paths are
 * removed from the object, last first so that list indices are those of their time: the fields that
 * go with a path are the ones it set. */
static void take_mutated(struct blaming *blaming, const struct past_change *change,
    const struct diff *changed, struct tree *scratch)
{
    struct places paths = places_make(scratch, changed->count);
    struct webhook_record_change *mutations;
    uint32_t count = read_mutations(change, scratch->arena, &mutations);
    const struct schema_kind *kind = NULL;
    struct object_key key;
    struct doc object, rest;

    if (count > 0 && object_key_decode(change->key, &key) == ERR_OK) {
        kind = registry_kind_of(blaming->history_query->types, &key);
    }
    if (kind == NULL || object_doc_of(change->after, kind, OBJECT_DOC_AS_WRITTEN, scratch->arena,
                            &object) != ERR_OK) {
        return;
    }
    for (uint32_t i = 0; i < changed->count; i++) {
        places_add(&paths, changed->fields[i].path, i);
    }
    for (uint32_t i = 0; i < count; i++) {
        struct diff removed = {0};
        struct doc who = doc_null();

        if (remove_path(scratch, &object, mutations[i].path, &rest)) {
            diff_find(scratch, kind, &object, &rest, FLAGS, &removed);
            object = rest;
        }
        for (uint32_t j = 0; j < removed.count; j++) {
            const struct diff_field *field = field_at(blaming, removed.fields[j].path);

            if (field == NULL || places_first(&paths, field->path) == PLACES_NONE) {
                continue;
            }
            if (who.type == DOC_NULL) {
                who = query_who(blaming->history_query, blaming->tree, change);
                tree_set(blaming->tree, &who, mutations[i].is_webhook ? "webhook" : "policy",
                    tree_copy_text(blaming->tree, mutations[i].by));
            }
            take(blaming, field, who);
        }
    }
}

/* -- Changes ----------------------------------------------------------------------------------- */

/* Of the fields that differ, this version has set those that are still open. */
static enum err take_changed(struct blaming *blaming, const struct past_change *change)
{
    struct doc who = doc_null();
    struct diff diff;
    struct tree scratch;
    enum err err;

    arena_reset(&blaming->scratch);
    tree_init(&scratch, &blaming->scratch);
    err = query_compare(
        blaming->history_query, &scratch, change->before, change->after, FLAGS, &diff);
    if (err != ERR_OK || scratch.err != ERR_OK) {
        return err != ERR_OK ? err : scratch.err;
    }
    if (change->origin != NULL && change->origin->admitted.size > 0) {
        take_mutated(blaming, change, &diff, &scratch);
    }
    for (uint32_t i = 0; i < diff.count; i++) {
        const struct diff_field *field = field_at(blaming, diff.fields[i].path);
        if (field != NULL && diff.fields[i].after != NULL) {
            who = who.type == DOC_NULL ? query_who(blaming->history_query, blaming->tree, change)
                                       : who;
            take(blaming, field, who);
        }
    }
    return blaming->open == 0 ? ERR_CANCELED : blaming->tree->err;
}

static enum err on_change(void *data, const struct past_change *change)
{
    struct blaming *blaming = data;
    enum err err = ERR_OK;

    if (!query_is_shown(blaming->history_query, change)) {
        return ERR_OK;
    }
    if (blaming->object == NULL && change->after == NULL) {
        blaming->deleted = query_who(blaming->history_query, blaming->tree, change);
        return open_fields(blaming, change->before);
    }
    if (blaming->object == NULL) {
        err = open_fields(blaming, change->after);
    }
    if (text_is(change->header->actor.method, MIRROR_BY_INITIAL)) {
        blaming->initial = change->revision;
        return err == ERR_OK ? ERR_CANCELED : err;
    }
    return err == ERR_OK && change->after != NULL ? take_changed(blaming, change) : err;
}

/* -- Older than what is kept ------------------------------------------------------------------- */

/* The fields that are no more without what `manager` has set. */
static void take_managed(struct blaming *blaming, const struct schema_kind *kind,
    const struct doc *object, const struct doc *manager, struct doc who)
{
    const struct doc *set = doc_get(manager, bytes_of_string("fieldsV1"));
    struct diff managed = {0};
    struct doc rest;

    if (!field_set_is_valid(set)) {
        return;
    }
    rest = field_remove(blaming->tree, kind->object, object, set);
    diff_find(blaming->tree, kind, object, &rest, FLAGS, &managed);
    for (uint32_t i = 0; i < managed.count; i++) {
        const struct diff_field *field = field_at(blaming, managed.fields[i].path);
        if (field != NULL && managed.fields[i].after == NULL) {
            take(blaming, field, who);
        }
    }
}

static struct doc older(struct blaming *blaming, uint64_t before, const struct doc *manager)
{
    struct doc who = doc_object();

    tree_set(
        blaming->tree, &who, "before", doc_uint(blaming->initial != 0 ? blaming->initial : before));
    if (blaming->initial != 0) {
        tree_set(blaming->tree, &who, "authorSource",
            doc_text(manager != NULL ? "fieldManager" : "none"));
    }
    tree_set_some(blaming->tree, &who, "user", tree_text(manager, "manager"));
    tree_set_some(blaming->tree, &who, "time", tree_text(manager, "time"));
    return who;
}

/* Who manages what nobody kept has set. */
static enum err ask_managers(struct blaming *blaming)
{
    struct tree *tree = blaming->tree;
    struct past_point oldest = {0};
    const struct schema_kind *kind;
    const struct doc *managers;
    struct object_key key;
    struct doc object;
    enum err err = past_oldest(blaming->history_query->log, &oldest);

    err = err == ERR_OK ? object_key_decode(object_key_encoded(blaming->object), &key) : err;
    kind = err == ERR_OK ? registry_kind_of(blaming->history_query->types, &key) : NULL;
    err = err == ERR_OK
              ? object_doc_of(blaming->object, kind, OBJECT_DOC_AS_WRITTEN, tree->arena, &object)
              : err;
    if (err != ERR_OK) {
        return err;
    }
    managers = doc_lookup(&object, "metadata.managedFields");
    for (uint32_t i = tree_count(managers); i > 0 && blaming->open > 0; i--) {
        const struct doc *manager = &managers->elements[i - 1];
        take_managed(blaming, kind, &object, manager, older(blaming, oldest.revision, manager));
    }
    for (uint32_t i = 0; i < blaming->fields.count; i++) {
        if (blaming->who[i].type == DOC_NULL) {
            take(blaming, &blaming->fields.fields[i], older(blaming, oldest.revision, NULL));
        }
    }
    return tree->err;
}

/* -- The answer -------------------------------------------------------------------------------- */

/* The object where no kept entry has changed it. */
static enum err find_unchanged(struct blaming *blaming, const struct past_scope *scope, uint64_t to)
{
    AUTO(view_release) struct view *view = NULL;
    const struct when when = {.revision = to, .time_ms = UINT64_MAX};
    struct past_point point;
    struct object_key key;
    struct object *object;
    enum err err = object_key_decode(scope->key, &key);

    err = err == ERR_OK ? past_view(blaming->history_query->log, &when, scope, &view, &point) : err;
    if (err != ERR_OK) {
        return err;
    }
    object =
        registry_kind_of(blaming->history_query->types, &key) == NULL ? NULL : view_get(view, &key);
    if (object == NULL ||
        !query_is_shown(blaming->history_query,
            &(struct past_change){
                .key = scope->key, .revision = object_revision(object), .after = object})) {
        return ERR_NOT_FOUND;
    }
    return open_fields(blaming, object);
}

static struct doc item_of(struct blaming *blaming, uint32_t at)
{
    const struct diff field = {.fields = &blaming->fields.fields[at], .count = 1};
    struct doc fields = diff_doc(blaming->tree, &field);
    struct doc item = doc_object();
    const struct doc *shown = fields.count == 0 ? NULL : &fields.elements[0];

    if (shown != NULL) {
        tree_set(blaming->tree, &item, "path", doc_string(field.fields->path));
        tree_set(blaming->tree, &item, "value", *doc_get(shown, bytes_of_string("after")));
        if (field.fields->is_hidden) {
            tree_set(blaming->tree, &item, "secret", doc_bool(true));
        }
    }
    tree_set(blaming->tree, &item, "who", blaming->who[at]);
    return item;
}

static enum err make_answer(struct blaming *blaming, struct bytes key, struct doc *out_answer)
{
    struct doc items = doc_array(), answer = doc_object();

    for (uint32_t i = 0; i < blaming->fields.count; i++) {
        tree_append(blaming->tree, &items, item_of(blaming, i));
    }
    tree_set(
        blaming->tree, &answer, "object", query_object(blaming->history_query, blaming->tree, key));
    if (blaming->deleted.type != DOC_NULL) {
        tree_set(blaming->tree, &answer, "deleted", blaming->deleted);
    }
    tree_set(blaming->tree, &answer, "items", items);
    *out_answer = answer;
    return blaming->tree->err;
}

enum err query_blame_make(const struct history_query *history_query, struct bytes key, uint64_t to,
    struct arena *arena, struct doc *out_answer)
{
    struct tree tree;
    struct blaming blaming = {.history_query = history_query, .tree = &tree, .deleted = doc_null()};
    const struct past_walk walk = {.scope = {.key = key},
        .to = to,
        .is_newest_first = true,
        .on_change = on_change,
        .data = &blaming};
    enum err err;

    tree_init(&tree, arena);
    arena_init(&blaming.scratch, SCRATCH_MAX);
    err = past_changes(history_query->log, &walk);
    err = err == ERR_CANCELED && (blaming.open == 0 || blaming.initial != 0) ? ERR_OK : err;
    if (err == ERR_OK && blaming.object == NULL) {
        err = find_unchanged(&blaming, &walk.scope, to);
    }
    if (err == ERR_OK && blaming.open > 0) {
        err = ask_managers(&blaming);
    }
    err = err == ERR_OK ? make_answer(&blaming, key, out_answer) : err;
    object_unref(blaming.object);
    arena_deinit(&blaming.scratch);
    return err;
}
