/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CRD controller. It deletes the objects of a CustomResourceDefinition that is being deleted,
 * and then removes its finalizer. It also rewrites a CRD whose names were in conflict, which
 * accepts them if they have become free (writer/custom/crd_status.h).
 */
#include "base/pack.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "writer/custom/crd_status.h"

enum { DELETED_MAX = 500 };

static bool is_being_deleted(const struct object *object)
{
    return object_peek_has(object, "metadata", "deletionTimestamp");
}

static struct bytes member_of(struct bytes packed, const char *key)
{
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    return pack_enter(&reader, key) ? pack_read_value(&reader) : bytes_of(NULL, 0);
}

/* The requested and the accepted names may be in a different order. */
static bool has_conflict(const struct object *definition)
{
    static const char *const names[] = {
        "plural", "singular", "shortNames", "kind", "listKind", "categories"};
    struct bytes requested = object_peek_value(definition, "spec", "names");
    struct bytes accepted = object_peek_value(definition, "status", "acceptedNames");

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (!bytes_are_equal(member_of(requested, names[i]), member_of(accepted, names[i]))) {
            return true;
        }
    }
    return false;
}

static void enqueue_conflicts(
    const struct object *changed, const struct view *view, struct reactor_touch *touch)
{
    struct bytes group = object_peek_text(changed, "spec", "group");
    struct object *definition;
    struct registry_walk walk;

    registry_walk_init(&walk, view, group);
    while ((definition = view_list_next(&walk.list)) != NULL) {
        object_peek_prepare(definition); /* Or each walk would step over its schemas. */
        if (bytes_are_equal(object_peek_text(definition, "spec", "group"), group) &&
            has_conflict(definition)) {
            reactor_touch(touch, object_key_encoded(definition));
        }
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *before = change->before, *after = change->after;

    if (kind->custom != NULL) {
        const struct object *definition =
            after != NULL ? NULL
                          : registry_definition(
                                view, bytes_of_string(kind->group), bytes_of_string(kind->plural));

        if (definition != NULL && is_being_deleted(definition)) {
            reactor_touch(touch, object_key_encoded(definition));
        }
        return;
    }
    if (kind->builtin != KIND_CUSTOM_RESOURCE_DEFINITION) {
        return;
    }
    if (after != NULL && (is_being_deleted(after) || has_conflict(after))) {
        reactor_touch(touch, change_key(change));
    }
    if (before != NULL && !lookup_is_unchanged(change, "status", "acceptedNames")) {
        enqueue_conflicts(before, view, touch);
    }
}

/* Delete the next batch of objects of `kind`. `out_left` is the number that still exist, including
 * this batch. */
static enum err delete_objects(const struct reactor_input *input, const struct schema_kind *kind,
    struct reaction *reaction, uint64_t *out_left)
{
    const struct object *object;
    struct view_list list;
    size_t size = 0;

    lookup_list_resource(&list, input->view, kind->group, kind->plural, bytes_of(NULL, 0));
    *out_left = list.left;
    while (reaction->decisions_count < DELETED_MAX && size <= REACTION_BATCH_SIZE_MAX &&
           (object = view_list_next(&list)) != NULL) {
        struct object_key key = lookup_key(object);
        struct doc doc;

        if (!is_being_deleted(object)) {
            size += object_body(object).size;
            TRY(object_doc_reference(object, input->arena, &doc));
            TRY(reaction_decide(
                reaction, DECISION_DELETE, registry_kind_of(input->view, &key), doc));
        }
    }
    return ERR_OK;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object = NULL;
    const struct schema_kind *kind;
    struct object_key key, objects = {0};
    uint64_t left = 0;
    struct tree tree = {.arena = input->arena};
    struct doc doc;
    enum err err = ERR_OK;

    TRY(lookup_reconciled(input, &key, &doc, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    if (is_being_deleted(object)) {
        objects.group = GET_TEXT(&doc, CustomResourceDefinition.spec.group);
        objects.resource = GET_TEXT(&doc, CustomResourceDefinition.spec.names.plural);
        kind = registry_kind_of(input->view, &objects);
        if (kind != NULL && kind->custom != NULL) {
            err = delete_objects(input, kind, out_reaction, &left);
        }
        if (err != ERR_OK || left > 0) {
            /* An object with finalizers is only marked as deleted, which does not requeue the
             * CRD. */
            out_reaction->again_ms = out_reaction->decisions_count > 0 ? input->now_ms : 0;
            return err;
        }
        object_edit_remove_finalizer(&tree, &doc, CRD_STATUS_FINALIZER);
    }
    return reaction_update(out_reaction, &tree, KIND_CUSTOM_RESOURCE_DEFINITION, doc);
}

const struct reactor crd_cleanup_reactor = {.name = "crd-controller",
    .version = 2,
    .user = "",
    .is_api_server = true,
    .on_change = on_change,
    .react = react};
