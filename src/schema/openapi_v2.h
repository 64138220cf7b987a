/* SPDX-License-Identifier: Apache-2.0 */
/*
 * OpenAPI 2.0 of the whole API as protobuf: what kubectl before 1.27 reads.
 *
 * The bytes are gnostic's openapi.v2.Document with the fields that clients read: the definitions
 * of all structures, and of each object's path its patch operation with the parameters by which
 * clients see that dry runs and field validation are supported.
 *
 * They depend on the tables alone, so a server may build them once.
 */
#ifndef SCHEMA_OPENAPI_V2_H
#define SCHEMA_OPENAPI_V2_H

#include "base/buffer.h"
#include "schema/schema.h"

/* Append the document, some hundred kilobytes. ERR_TOO_BIG, ERR_NO_MEMORY; the buffer then ends in
 * a part of it. */
MUST_USE enum err openapi_v2_write(struct buffer *buffer);

/* Append the path of a custom kind and the definitions `schemas`, an object. Protobuf readers merge
 * this into the document that precedes it. Errors as above. */
MUST_USE enum err openapi_v2_write_custom(
    const struct schema_kind *kind, const struct doc *schemas, struct buffer *buffer);

#endif
