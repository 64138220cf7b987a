/* SPDX-License-Identifier: Apache-2.0 */
/*
 * OpenAPI 3.0 documents of the API, one for each group version and for each place that tells what
 * there is: what kubectl's explain, its validation by the server and its three-way patches read.
 *
 * The documents depend on the tables alone, so a server may build and encode them once.
 *
 * Owner    the documents belong to the arena.
 */
#ifndef SCHEMA_OPENAPI_V3_H
#define SCHEMA_OPENAPI_V3_H

#include "base/doc.h"
#include "schema/schema.h"

/* Where there are documents, as texts below /openapi/v3/: "api", "api/v1", "apis/apps",
 * "apis/apps/v1", "version" and so on. Failures stick in the tree. */
struct tree;
struct doc openapi_v3_places(struct tree *tree);

/* The document of one of them. ERR_NOT_FOUND; ERR_TOO_BIG, ERR_NO_MEMORY by the arena. */
MUST_USE enum err openapi_v3_document(struct bytes place, struct arena *arena, struct doc *out_doc);

/* A document without paths that has the built-in definitions to which custom kinds refer. Errors of
 * the arena as above. */
MUST_USE enum err openapi_v3_custom_base(struct arena *arena, struct doc *out_doc);

/* The paths of a document alone; empty where there is no such document. Failures stick in the tree.
 */
struct doc openapi_v3_paths(struct tree *tree, struct bytes place);

/* One line of the index: the path of a document below /openapi/v3/, and the hash of its bytes. */
struct openapi_v3_entry {
    const char *path; /* "apis/apps/v1"; "api/v1" for the core. */
    const char *hash;
};

/* The index: /openapi/v3. Errors of the arena as above. */
MUST_USE enum err openapi_v3_index(
    const struct openapi_v3_entry *entries, size_t count, struct arena *arena, struct doc *out_doc);

/* The definitions of all that `paths` refer to, for OpenAPI v2 where `references` is
 * "#/definitions/". Failures stick in the tree. */
struct doc openapi_v3_definitions(
    struct tree *tree, const struct doc *paths, const char *references);

/* The definition of one structure: for OpenAPI v2 as well, where `references` is
 * "#/definitions/". Failures stick in the tree. */
struct doc openapi_v3_definition(
    struct tree *tree, const struct schema_struct *structure, const char *references);

/* Add the definition of times, quantities and the like, for both versions; other types have none.
 */
void openapi_v3_add_named_type(
    struct tree *tree, enum schema_type type, const char *references, struct doc *definitions);

#endif
