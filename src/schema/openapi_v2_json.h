/* SPDX-License-Identifier: Apache-2.0 */
/*
 * OpenAPI 2.0 of the whole API as JSON: what generators of clients read. The protobuf form, for
 * kubectl, has less in it (openapi_v2.h).
 *
 * It is made from the paths of OpenAPI 3.0 and depends on the tables alone, so a server may build
 * and encode it once.
 */
#ifndef SCHEMA_OPENAPI_V2_JSON_H
#define SCHEMA_OPENAPI_V2_JSON_H

#include "schema/tree.h"

/* ERR_TOO_BIG, ERR_NO_MEMORY by the arena. */
MUST_USE enum err openapi_v2_json_document(struct arena *arena, struct doc *out_doc);

/* Convert the paths of a custom kind from OpenAPI 3.0. The shared parameters that they refer to are
 * among those of the document. Failures stick in the tree. */
struct doc openapi_v2_json_paths(struct tree *tree, const struct doc *source);

#endif
