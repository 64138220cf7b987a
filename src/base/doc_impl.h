/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the encoders of documents share.
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_DOC_IMPL_H
#define BASE_DOC_IMPL_H

#include "base/doc.h"

/* Return the indexes of the object's members in canonical order. The result may be `scratch`. */
const uint32_t *doc_canonical_order(const struct doc *object, uint32_t scratch[DOC_SMALL_MAX]);

#endif
