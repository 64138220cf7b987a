/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The StorageClass of stored claims and volumes (schema/storage/claim_source.h).
 *
 * Owner    results point into the object or document.
 * Thread   any: pure functions.
 */
#ifndef WRITER_ADMISSION_STORAGE_CLASS_H
#define WRITER_ADMISSION_STORAGE_CLASS_H

#include "base/doc.h"
#include "state/view.h"

/* claim_source_class() without decoding the object; empty if there is none. */
struct bytes storage_class_peek(const struct object *object);

/* claim_source_class(), except for a claim that is bound to a volume of its storageClassName.
 * Releases before 0.11.0 preferred that field to the annotation. */
const struct doc *storage_class_of_claim(const struct view *view, const struct doc *claim);

#endif
