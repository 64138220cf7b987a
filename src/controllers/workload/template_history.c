/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/workload/template_history.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/claims.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/ownership.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "schema/schema_default.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/value_index.h"

#define STATEFUL_HASH_LABEL "controller.kubernetes.io/hash"

void template_history_enqueue(
    const struct change *change, const struct schema_kind *kind, struct reactor_touch *touch)
{
    struct object_owner owner;

    if (change->before != NULL && change->after != NULL &&
        !object_peek_controller(change->before, &owner)) {
        claims_touch_owner(change->after, kind, touch);
    }
}

static void walk_revisions(
    struct index_walk *walk, const struct view *view, const struct object *owner)
{
    value_index_walk(
        walk, view, VALUE_INDEX_REVISIONS_BY_OWNER, lookup_key(owner).namespace, lookup_uid(owner));
}

static enum err adopt_revisions(
    const struct owned_pods_query *owner, struct tree *tree, struct reaction *reaction)
{
    const struct claims_query query = {.input = owner->input,
        .kind = owner->kind,
        .object = owner->object,
        .owner = owner->owner,
        .member_kind = builtin_kind(KIND_CONTROLLER_REVISION),
        .selector = owner->selector};
    struct index_walk walk;
    struct claims claims;

    walk_revisions(&walk, owner->input->view, owner->object);
    return index_walk_next(&walk) != NULL ? ERR_OK : claims_find(&claims, &query, tree, reaction);
}

enum err template_history_claim(struct owned_pods *out_pods, struct owned_pods_query owner,
    struct tree *tree, struct reaction *reaction)
{
    struct label_selector selector;

    TRY(label_selector_read(GET(owner.owner, Workload.spec.selector), tree->arena, &selector));
    owner.selector = &selector;
    TRY(owned_pods_find(out_pods, &owner, tree, reaction));
    return adopt_revisions(&owner, tree, reaction);
}

const struct doc *template_history_template(const struct template_revision *revision)
{
    return GET(GET(&revision->doc, ControllerRevision.data), Workload.spec.template);
}

static int compare_revisions(const void *left, const void *right)
{
    const struct template_revision *a = left, *b = right;

    if (a->number != b->number) {
        return a->number < b->number ? -1 : 1;
    }
    return bytes_compare(a->name, b->name);
}

static void read_revision(struct template_revision *revision)
{
    const struct doc *metadata = GET(&revision->doc, ControllerRevision.metadata);

    revision->name = GET_TEXT(metadata, ObjectMeta.name);
    revision->hash = tree_text(GET(metadata, ObjectMeta.labels), TEMPLATE_HISTORY_LABEL);
    revision->number = GET_INT(&revision->doc, ControllerRevision.revision);
}

static enum err collect(struct template_history *history, const struct object *object)
{
    const struct schema_kind *kind = builtin_kind(KIND_CONTROLLER_REVISION);
    struct arena *arena = history->input->arena;
    struct index_walk walk;
    const struct object *found;
    uint32_t capacity = 0;
    enum err err = ERR_OK;

    walk_revisions(&walk, history->input->view, object);
    while (index_walk_next(&walk) != NULL) {
        capacity++;
    }
    history->count = 0;
    history->items = arena_alloc_array(arena, capacity, sizeof *history->items);
    if (history->items == NULL && capacity > 0) {
        return ERR_NO_MEMORY;
    }
    walk_revisions(&walk, history->input->view, object);
    while (err == ERR_OK && history->count < capacity && (found = index_walk_next(&walk)) != NULL) {
        struct template_revision *revision = &history->items[history->count];

        if (!object_peek_has(found, "metadata", "deletionTimestamp")) {
            *revision = (struct template_revision){0};
            err = object_doc_of(found, kind, 0, arena, &revision->doc);
            read_revision(revision);
            history->count++;
        }
    }
    if (history->count > 1) {
        qsort(history->items, history->count, sizeof *history->items, compare_revisions);
    }
    return err;
}

/* Decode and default a template as this release would. Returns false if it is malformed. */
static bool normalize(struct tree *tree, const struct doc *template, struct doc *out_template)
{
    const struct schema_struct *structure =
        schema_field_at(builtin_kind(KIND_DAEMON_SET)->object, "spec.template")->object;
    enum err err = schema_decode(structure, template, tree->arena, out_template, NULL, NULL);

    if (err == ERR_OK) {
        err = schema_default(structure, out_template, tree->arena);
    }
    if (err != ERR_MALFORMED && tree->err == ERR_OK) {
        tree->err = err;
    }
    return err == ERR_OK;
}

/* A revision stores its template as a patch, so the "$patch" directive is ignored. */
static bool is_same(const struct template_history *history,
    const struct template_revision *revision, const struct doc *template, bool is_normalized)
{
    const struct doc *kept = template_history_template(revision);
    struct tree *tree = history->tree;
    bool is_equal = false;
    struct doc bare, normal;

    if (kept == NULL || kept->type != DOC_OBJECT) {
        return false;
    }
    bare = tree_shallow(tree, kept);
    if (tree->err != ERR_OK) {
        return false;
    }
    (void)doc_object_remove(&bare, bytes_of_string("$patch"));
    if (!is_normalized || normalize(tree, &bare, &normal)) {
        tree->err = template_hash_compare(
            is_normalized ? &normal : &bare, template, tree->arena, &is_equal);
    }
    return is_equal;
}

/* The newest revision of `template`, or NULL. Kubernetes and other releases may have written the
 * same template with other defaults and empty fields. */
static struct template_revision *find(
    const struct template_history *history, const struct doc *template)
{
    struct doc normal;

    for (uint32_t i = history->count; i > 0; i--) {
        if (is_same(history, &history->items[i - 1], template, false)) {
            return &history->items[i - 1];
        }
    }
    if (history->count == 0 || !normalize(history->tree, template, &normal)) {
        return NULL;
    }
    for (uint32_t i = history->count; i > 0; i--) {
        if (is_same(history, &history->items[i - 1], &normal, true)) {
            return &history->items[i - 1];
        }
    }
    return NULL;
}

/* `kubectl rollout undo` compares the data byte by byte with JSON that has sorted keys. */
static struct doc sort_keys(struct tree *tree, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DOC_SIZE_MAX};
    struct doc sorted = doc_null();

    if (tree->err == ERR_OK) {
        tree->err = doc_json_encode(doc, DOC_JSON_CANONICAL, &text);
    }
    if (tree->err == ERR_OK) {
        tree->err = doc_json_decode(buffer_bytes(&text), tree->arena, &sorted, NULL);
    }
    return sorted;
}

static struct doc make_revision(struct template_history *history, const struct schema_kind *kind,
    const struct doc *owner, struct bytes name, struct bytes hash)
{
    struct tree *tree = history->tree;
    const struct doc *metadata = GET(owner, Object.metadata);
    const struct doc *given = GET(owner, Workload.spec.template.metadata.labels);
    const struct doc *annotations = GET(metadata, ObjectMeta.annotations);
    struct doc labels = tree_shallow(tree, given);
    struct doc template = tree_shallow(tree, GET(owner, Workload.spec.template));
    struct doc made = doc_object(), about = doc_object(), data = doc_object(), spec = doc_object();
    int64_t number = history->count == 0 ? 1 : history->items[history->count - 1].number + 1;

    tree_set(tree, &labels,
        kind->builtin == KIND_STATEFUL_SET ? STATEFUL_HASH_LABEL : TEMPLATE_HISTORY_LABEL,
        doc_string(hash));
    SET_FIELD(tree, &about, ObjectMeta.name, doc_string(name));
    SET_FIELD(
        tree, &about, ObjectMeta.namespace, doc_string(GET_TEXT(metadata, ObjectMeta.namespace)));
    SET_FIELD(tree, &about, ObjectMeta.labels, labels);
    SET_OPTIONAL(tree, &about, ObjectMeta.annotations, annotations);
    SET_FIELD(tree, &made, ControllerRevision.metadata, about);
    ownership_add_controller(tree, &made, kind, owner);
    tree_set(tree, &template, "$patch", doc_text("replace"));
    SET_FIELD(tree, &spec, WorkloadSpec.template, template);
    SET_FIELD(tree, &data, Workload.spec, spec);
    SET_FIELD(tree, &made, ControllerRevision.data, sort_keys(tree, &data));
    SET_FIELD(tree, &made, ControllerRevision.revision, doc_int(number));
    return made;
}

/* Create a revision for a new template, retrying the hash until the name is free. */
static enum err create(struct template_history *history, const struct schema_kind *kind,
    const struct doc *owner, const struct object *object)
{
    struct arena *arena = history->input->arena;
    struct object_key key = lookup_key(object);
    struct bytes owner_name = key.name;
    uint8_t *hash = arena_alloc_text(arena, TEMPLATE_HASH_SIZE);
    enum err err;

    if (hash == NULL) {
        return ERR_NO_MEMORY;
    }
    key.group = bytes_of_string("apps");
    key.resource = bytes_of_string("controllerrevisions");
    for (;;) {
        err = template_hash(GET(owner, Workload.spec.template), history->collisions, arena, hash);
        key.name = text_format(
            arena, "%.*s-%.*s", TEXT_OF(owner_name), TEMPLATE_HASH_SIZE, (const char *)hash);
        if (err != ERR_OK || key.name.size == 0 || view_get(history->input->view, &key) == NULL) {
            break;
        }
        history->collisions++;
    }
    TRY(err);
    if (key.name.size == 0) {
        return ERR_NO_MEMORY;
    }
    history->present.doc =
        make_revision(history, kind, owner, key.name, bytes_of(hash, TEMPLATE_HASH_SIZE));
    read_revision(&history->present);
    return reaction_create(
        history->reaction, history->tree, KIND_CONTROLLER_REVISION, history->present.doc);
}

enum err template_history_sync(struct template_history *history, const struct schema_kind *kind,
    const struct doc *owner, const struct object *object)
{
    struct template_revision *revision;
    enum err err = ERR_OK;

    TRY(collect(history, object));
    revision = find(history, GET(owner, Workload.spec.template));
    TRY(history->tree->err);
    if (revision == NULL) {
        return create(history, kind, owner, object);
    }
    if (revision != &history->items[history->count - 1]) {
        revision->doc = tree_shallow(history->tree, &revision->doc);
        revision->number = history->items[history->count - 1].number + 1;
        SET_FIELD(
            history->tree, &revision->doc, ControllerRevision.revision, doc_int(revision->number));
        err = reaction_update(
            history->reaction, history->tree, KIND_CONTROLLER_REVISION, revision->doc);
    }
    history->present = *revision;
    return err;
}

enum err template_history_clean(struct template_history *history, int64_t limit,
    bool (*is_needed)(void *data, const struct template_revision *revision), void *data)
{
    int64_t surplus = limit < 0 ? INT32_MIN : -limit; /* A negative limit keeps them all. */

    for (uint32_t i = 0; i < history->count; i++) {
        surplus += !bytes_are_equal(history->items[i].name, history->present.name) &&
                   !is_needed(data, &history->items[i]);
    }
    for (uint32_t i = 0; i < history->count && surplus > 0; i++) {
        if (!bytes_are_equal(history->items[i].name, history->present.name) &&
            !is_needed(data, &history->items[i])) {
            TRY(reaction_delete(
                history->reaction, KIND_CONTROLLER_REVISION, history->items[i].doc));
            surplus--;
        }
    }
    return ERR_OK;
}
