/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An OpenAPI schema as the fields and structures of schema/schema.h: all that pruning, defaults and
 * server-side apply need.
 *
 * Owner    the results belong to the tree's arena, and nothing in them points into the schema.
 * Limit    CRD_DEPTH_MAX and CRD_PROPERTIES_MAX: ERR_TOO_DEEP and ERR_TOO_BIG stick in the tree.
 * Promise  any document is accepted; keywords with values of a wrong type are ignored.
 */
#ifndef CRD_CRD_FIELDS_H
#define CRD_CRD_FIELDS_H

#include "schema/schema.h"
#include "schema/tree.h"

/* Compile `schema`. The root of a resource has apiVersion, kind and metadata, and its `object` is
 * set unless the tree has failed. */
struct schema_field crd_fields_compile(
    struct tree *tree, const struct doc *schema, bool is_resource);

/* The structure of a list of `object`. */
const struct schema_struct *crd_fields_list(struct tree *tree, const struct schema_struct *object);

/* Zeroed room for `count` items; NULL once the tree has failed. */
void *crd_fields_allocate(struct tree *tree, size_t count, size_t size);

/* A terminated copy; "" once the tree has failed. */
const char *crd_fields_string(struct tree *tree, struct bytes text);

/* Copies of the strings in `array`, which may be NULL, ended by NULL. */
const char *const *crd_fields_strings(struct tree *tree, const struct doc *array);

#endif
