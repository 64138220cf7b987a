/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/custom/custom_writing.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "state/view_resource.h"
#include "writer/metadata.h"

/* -- Custom resources -------------------------------------------------------------------------- */

/* Whether the command itself writes the CRD, as an undelete does. */
static bool writes_definition(const struct writing *writing, struct bytes name)
{
    for (uint32_t i = 0; i < writing->count; i++) {
        const struct object_key *key = &writing->operations[i].key;

        if (text_is(key->resource, CRD_RESOURCE) && bytes_are_equal(key->name, name)) {
            return writing->operations[i].kind != OPERATION_DELETE;
        }
    }
    return false;
}

enum err custom_writing_guard(struct writing *writing, const struct schema_kind *kind)
{
    const struct object *definition = registry_definition(
        writing->source.view, bytes_of_string(kind->group), bytes_of_string(kind->plural));
    struct object_key key;

    if (definition == NULL) {
        return ERR_OK;
    }
    TRY(object_key_decode(object_key_encoded(definition), &key));
    return writing_guard(writing, &key, object_revision(definition));
}

enum err custom_writing_admit(const struct admission *admission)
{
    const struct schema_kind *kind = admission->kind;
    struct writing *writing = admission->writing;
    struct bytes name = text_format(writing->source.arena, "%s.%s", kind->plural, kind->group);
    const struct object *definition = registry_definition(
        writing->source.view, bytes_of_string(kind->group), bytes_of_string(kind->plural));

    if (name.size == 0) {
        return ERR_NO_MEMORY;
    }
    if (definition == NULL) {
        return writes_definition(writing, name)
                   ? ERR_OK
                   : admission_forbid(admission,
                         bytes_of_string("its custom resource definition does not exist"));
    }
    if (admission->old == NULL && object_peek_has(definition, "metadata", "deletionTimestamp") &&
        !writes_definition(writing, name)) {
        return admission_forbid(admission,
            bytes_of_string("create not allowed while custom resource definition is terminating"));
    }
    return custom_writing_guard(writing, kind);
}

/* -- Deleting a CRD ---------------------------------------------------------------------------- */

/* Delete the CRD's remaining objects. There are any only if a client removed its finalizer. */
static enum err drop_objects(struct writing *writing, const struct doc *spec)
{
    const struct object *object;
    struct view_list list;

    TRY(view_list_resource(&list, writing->source.view,
        GET_TEXT(spec, CustomResourceDefinitionSpec.group),
        GET_TEXT(spec, CustomResourceDefinitionSpec.names.plural), VIEW_ALL_NAMESPACES));
    while ((object = view_list_next(&list)) != NULL) {
        struct operation operation = {.kind = OPERATION_DELETE,
            .uid = object_uid(object),
            .is_expecting = true,
            .expected_revision = object_revision(object)};

        TRY(object_key_decode(object_key_encoded(object), &operation.key));
        TRY(writing_add(writing, &operation));
    }
    return ERR_OK;
}

/* Build the tombstone of a deleted CRD: its names and versions, without schemas. */
static struct doc tombstone_of(struct tree *tree, const struct doc *doc)
{
    const struct doc *from = GET(doc, CustomResourceDefinition.spec);
    struct doc names = tree_shallow(tree, GET(doc, CustomResourceDefinition.status.acceptedNames));
    struct doc result = doc_object(), spec = doc_object(), status = doc_object();
    struct doc versions = doc_array(), conditions = doc_array(), established = doc_object();

    FOR_EACH (given, GET_LIST(from, CustomResourceDefinitionSpec.versions)) {
        struct doc version = doc_object();

        tree_set_some(
            tree, &version, "name", GET_TEXT(given, CustomResourceDefinitionVersion.name));
        SET_FIELD(tree, &version, CustomResourceDefinitionVersion.storage,
            doc_bool(GET_BOOL(given, CustomResourceDefinitionVersion.storage)));
        tree_append(tree, &versions, version);
    }
    tree_set_some(tree, &spec, "group", GET_TEXT(from, CustomResourceDefinitionSpec.group));
    SET_FIELD(tree, &spec, CustomResourceDefinitionSpec.names, names);
    tree_set_some(tree, &spec, "scope", GET_TEXT(from, CustomResourceDefinitionSpec.scope));
    SET_FIELD(tree, &spec, CustomResourceDefinitionSpec.versions, versions);
    SET_FIELD(tree, &established, Condition.type, doc_text("Established"));
    SET_FIELD(tree, &established, Condition.status, doc_text("True"));
    tree_append(tree, &conditions, established);
    SET_FIELD(tree, &status, CustomResourceDefinitionStatus.acceptedNames, names);
    SET_FIELD(tree, &status, CustomResourceDefinitionStatus.conditions, conditions);
    SET_FIELD(tree, &result, CustomResourceDefinition.spec, spec);
    SET_FIELD(tree, &result, CustomResourceDefinition.status, status);
    return result;
}

static enum err put_tombstone(
    struct writing *writing, const struct object *definition, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of(REGISTRY_TOMBSTONE_GROUP, REGISTRY_TOMBSTONES, "", ""),
        .is_expecting = true};
    struct doc tombstone = tombstone_of(&writing->tree, doc);
    const struct object *before;
    enum err err = writing->tree.err;

    operation.key.name = GET_TEXT(doc, CustomResourceDefinition.metadata.name);
    before = view_get(writing->source.view, &operation.key);
    operation.uid = object_uid(before != NULL ? before : definition);
    operation.expected_revision = before != NULL ? object_revision(before) : 0;
    TRY(err);
    TRY(doc_msgpack_encode(&tombstone, DOC_WALK_AS_IS, &body));
    operation.payload = bytes_of(arena_copy(writing->source.arena, buffer_bytes(&body)), body.size);
    return operation.payload.base == NULL ? ERR_NO_MEMORY : writing_add(writing, &operation);
}

enum err custom_writing_drop_definition(
    struct writing *writing, const struct object *definition, const struct doc *doc)
{
    const struct doc *spec = GET(doc, CustomResourceDefinition.spec);

    if (registry_definition(writing->source.view,
            GET_TEXT(spec, CustomResourceDefinitionSpec.group),
            GET_TEXT(spec, CustomResourceDefinitionSpec.names.plural)) != definition) {
        return ERR_OK; /* The CRD was never established, so it has no objects. */
    }
    TRY(drop_objects(writing, spec));
    return put_tombstone(writing, definition, doc);
}
