/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/storage/claim_source.h"

#include "base/text.h"
#include "schema/field/field.h"

static bool is_claim_or_snapshot(const struct doc *source)
{
    struct bytes group = GET_TEXT(source, TypedLocalObjectReference.apiGroup),
                 kind = GET_TEXT(source, TypedLocalObjectReference.kind);

    return group.size == 0
               ? text_is(kind, "PersistentVolumeClaim")
               : text_is(group, "snapshot.storage.k8s.io") && text_is(kind, "VolumeSnapshot");
}

struct doc claim_source_mirror(
    struct tree *tree, const struct doc *spec, const struct doc *old_spec)
{
    const struct doc *source = GET(spec, PersistentVolumeClaimSpec.dataSource),
                     *reference = GET(spec, PersistentVolumeClaimSpec.dataSourceRef);
    bool had_source = HAS(old_spec, PersistentVolumeClaimSpec.dataSource) ||
                      HAS(old_spec, PersistentVolumeClaimSpec.dataSourceRef);
    struct doc copy = tree_shallow(tree, spec);

    if (source != NULL && reference == NULL && !had_source && !is_claim_or_snapshot(source)) {
        (void)doc_object_remove(&copy, bytes_of_string("dataSource"));
    } else if (source != NULL && reference == NULL) {
        SET_FIELD(tree, &copy, PersistentVolumeClaimSpec.dataSourceRef, tree_shallow(tree, source));
    } else if (source == NULL && reference != NULL &&
               !HAS(reference, TypedObjectReference.namespace)) {
        SET_FIELD(tree, &copy, PersistentVolumeClaimSpec.dataSource, tree_shallow(tree, reference));
    }
    return copy;
}

const struct doc *claim_source_class(const struct doc *object)
{
    const struct doc *name = doc_get(
        GET(object, Object.metadata.annotations), bytes_of_string(CLAIM_SOURCE_CLASS_ANNOTATION));

    return name != NULL ? name : GET(object, PersistentVolumeClaim.spec.storageClassName);
}
