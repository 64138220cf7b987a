/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/storage_class.h"

#include "base/pack.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/storage/claim_source.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

struct bytes storage_class_peek(const struct object *object)
{
    struct pack_reader reader;

    pack_reader_init(&reader, object_peek_value(object, "metadata", "annotations"));
    return pack_enter(&reader, CLAIM_SOURCE_CLASS_ANNOTATION)
               ? pack_read_str(&reader, SIZE_MAX)
               : object_peek_text(object, "spec", "storageClassName");
}

const struct doc *storage_class_of_claim(const struct view *view, const struct doc *claim)
{
    const struct doc *field = GET(claim, PersistentVolumeClaim.spec.storageClassName);
    const struct doc *class = claim_source_class(claim);
    const struct object *volume;

    if (field == NULL || field == class ||
        !TEXT_IS(claim, PersistentVolumeClaim.status.phase, "Bound")) {
        return class;
    }
    volume = view_get_named(view, "", "persistentvolumes", VIEW_NO_NAMESPACE,
        GET_TEXT(claim, PersistentVolumeClaim.spec.volumeName));
    return volume != NULL && bytes_are_equal(storage_class_peek(volume), doc_bytes(field)) ? field
                                                                                           : class;
}
