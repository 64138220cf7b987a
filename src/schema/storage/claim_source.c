/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/storage/claim_source.h"

#include "base/text.h"

static bool is_claim_or_snapshot(const struct doc *source)
{
    struct bytes group = tree_text(source, "apiGroup"), kind = tree_text(source, "kind");

    return group.size == 0
               ? text_is(kind, "PersistentVolumeClaim")
               : text_is(group, "snapshot.storage.k8s.io") && text_is(kind, "VolumeSnapshot");
}

struct doc claim_source_mirror(
    struct tree *tree, const struct doc *spec, const struct doc *old_spec)
{
    const struct doc *source = tree_at(spec, "dataSource"),
                     *reference = tree_at(spec, "dataSourceRef");
    bool had_source =
        tree_at(old_spec, "dataSource") != NULL || tree_at(old_spec, "dataSourceRef") != NULL;
    struct doc made = tree_shallow(tree, spec);

    if (source != NULL && reference == NULL && !had_source && !is_claim_or_snapshot(source)) {
        (void)doc_object_remove(&made, bytes_of_string("dataSource"));
    } else if (source != NULL && reference == NULL) {
        tree_set(tree, &made, "dataSourceRef", tree_shallow(tree, source));
    } else if (source == NULL && reference != NULL && tree_at(reference, "namespace") == NULL) {
        tree_set(tree, &made, "dataSource", tree_shallow(tree, reference));
    }
    return made;
}

const struct doc *claim_source_class(const struct doc *object)
{
    const struct doc *name = tree_at(object, "spec.storageClassName");

    return name != NULL ? name
                        : doc_get(tree_at(object, "metadata.annotations"),
                              bytes_of_string(CLAIM_SOURCE_CLASS_ANNOTATION));
}
