/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/field_manager.h"

#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/apps/template_generation.h"
#include "schema/schema_decode.h"

static void set_managers(struct tree *tree, struct doc *object, struct doc managers)
{
    const struct doc *there = doc_get(object, bytes_of_string("metadata"));
    struct doc metadata = tree_shallow(tree, there);

    (void)doc_object_remove(&metadata, bytes_of_string("managedFields"));
    if (managers.count > 0) {
        SET_FIELD(tree, &metadata, ObjectMeta.managedFields, managers);
    }
    SET_FIELD(tree, object, Object.metadata, metadata);
}

/* For a CertificateSigningRequest, track only the ownership of metadata. The rest is written
 * once. */
static struct doc owned(struct tree *tree, const struct schema_kind *kind, struct doc managers)
{
    struct doc kept = doc_array();

    if (kind->builtin != KIND_CERTIFICATE_SIGNING_REQUEST) {
        return managers;
    }
    for (uint32_t i = 0; i < managers.count; i++) {
        struct doc entry = tree_shallow(tree, &managers.elements[i]), set = doc_object();
        const struct doc *metadata =
            doc_get(GET(&entry, ManagedFieldsEntry.fieldsV1), bytes_of_string("f:metadata"));

        if (metadata != NULL) {
            tree_set(tree, &set, "f:metadata", *metadata);
            SET_FIELD(tree, &entry, ManagedFieldsEntry.fieldsV1, set);
            tree_append(tree, &kept, entry);
        }
    }
    return kept;
}

/* Ignore status changes unless the request writes a subresource, so that the client does not own
 * server-set status. */
static struct doc without_status(struct tree *tree, const struct schema_kind *kind,
    const struct field_manager *field_manager, const struct doc *old, const struct doc *object)
{
    const struct doc *status = doc_get(old, bytes_of_string("status"));
    struct doc after = *object;

    if (field_manager->writer.subresource.size == 0 &&
        schema_subresource_find(kind, bytes_of_string("status")) != NULL) {
        after = tree_shallow(tree, object);
        (void)doc_object_remove(&after, bytes_of_string("status"));
        if (status != NULL) {
            SET_FIELD(tree, &after, Object.status, *status);
        }
    }
    return after;
}

/* Admission sets this annotation later. In Kubernetes, a client that omits it owns it. */
static struct doc with_template_generation(struct tree *tree, const struct doc *object)
{
    struct doc after = tree_shallow(tree, object);
    struct doc metadata = tree_shallow(tree, GET(object, Object.metadata));
    struct doc annotations = tree_shallow(tree, GET(&metadata, ObjectMeta.annotations));

    if (tree_text(&annotations, TEMPLATE_GENERATION).size == 0) {
        tree_set(tree, &annotations, TEMPLATE_GENERATION, doc_text("0"));
    }
    SET_FIELD(tree, &metadata, ObjectMeta.annotations, annotations);
    SET_FIELD(tree, &after, Object.metadata, metadata);
    return after;
}

enum err field_manager_update(struct tree *tree, const struct schema_kind *kind,
    const struct field_manager *field_manager, const struct doc *old, struct doc *object)
{
    struct doc nothing = doc_object();
    struct doc empty;
    struct doc after;

    if (field_manager->managers.type == DOC_ARRAY) {
        set_managers(tree, object, owned(tree, kind, field_manager->managers));
        return tree->err;
    }
    if (field_manager->writer.manager.size == 0) {
        return ERR_OK;
    }
    if (old == NULL) {
        TRY(schema_decode(kind->object, &nothing, tree->arena, &empty, NULL, NULL));
    }
    after = field_manager->asked.type != DOC_NULL
                ? field_manager->asked
                : without_status(tree, kind, field_manager, old == NULL ? &empty : old, object);
    if (kind->builtin == KIND_DAEMON_SET &&
        (old == NULL ||
            tree_text(GET(old, Object.metadata.annotations), TEMPLATE_GENERATION).size > 0)) {
        after = with_template_generation(tree, &after);
    }
    if (kind->builtin == KIND_JOB && !HAS(&after, Object.metadata.labels)) {
        struct doc metadata = tree_shallow(tree, GET(&after, Object.metadata));

        /* Admission later defaults a Job's labels from its template; the client owns them. */
        tree_fill(tree, &metadata, "labels", GET(&after, Job.spec.template.metadata.labels));
        after = tree_shallow(tree, &after);
        SET_FIELD(tree, &after, Object.metadata, metadata);
    }
    set_managers(tree, object,
        owned(tree, kind,
            managed_fields_update(tree, kind->object, old == NULL ? &empty : old, &after,
                old == NULL, &field_manager->writer)));
    return tree->err;
}
