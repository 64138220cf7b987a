/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The paths of the API in OpenAPI 3.0: what can be done where, with which parameters, and what is
 * answered. OpenAPI 2.0 is made from them (openapi_v2_json.h).
 *
 * Owner    what is made belongs to the tree's arena; failures stick in the tree.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_OPENAPI_PATHS_H
#define SCHEMA_OPENAPI_PATHS_H

#include "schema/schema.h"
#include "schema/tree.h"

#define OPENAPI_SCHEMAS "#/components/schemas/"

/* Add the paths of a resource and of its subresources. */
void openapi_paths_add_kind(struct tree *tree, const struct schema_kind *kind, struct doc *paths);

/* A path that answers with one structure, and no more. */
struct openapi_plain_path {
    const char *tag;
    const char *id;        /* Of the operation. */
    const char *structure; /* What is answered; NULL: a text. */
    const char *type;      /* The only one; NULL: those that objects have. */
};

void openapi_paths_add_plain(
    struct tree *tree, const char *path, const struct openapi_plain_path *plain, struct doc *paths);

/* What every document says of itself, and the token that requests have; its name. */
#define OPENAPI_TOKEN "BearerToken"
struct doc openapi_paths_info(struct tree *tree);
struct doc openapi_paths_token(struct tree *tree);

/* The name of the definition of a kind or of its list: "com.example.v1.Thing". It is terminated. */
struct bytes openapi_paths_model(struct tree *tree, const struct schema_kind *kind, bool is_list);

/* A group version as names of operations have it: "AppsV1", "CoreV1"; without `version` the group
 * alone. And as tags do: "apps_v1", "core". Empty where there is no memory. */
struct bytes openapi_paths_name(struct tree *tree, const char *group, const char *version);
struct bytes openapi_paths_tag(struct tree *tree, const char *group, const char *version);

#endif
