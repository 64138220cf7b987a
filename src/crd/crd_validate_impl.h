/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The passes over the schema of a CRD, for the files crd_validate*.c. A schema is decoded
 * JSONSchemaProps, so its keywords have the right types, and `at` is its place.
 */
#ifndef CRD_CRD_VALIDATE_IMPL_H
#define CRD_CRD_VALIDATE_IMPL_H

#include "crd/crd_schema_impl.h"

/* Instructions of all patterns of a definition, which bounds the time to compile them. */
#define CRD_PATTERN_SIZE_MAX 5000000

/* What the schemas of one definition have used of its limits. */
struct crd_review {
    struct issues *issues;
    struct crd_check defaults;
    uint64_t nodes, rules, pattern_size;
};

/* All passes. */
void crd_validate_schema(struct crd_review *review, const struct doc *schema, bool has_status,
    const struct location *at);

/* Kubernetes, "Specifying a structural schema"; and the syntax of patterns. */
void crd_validate_structure(
    struct crd_review *review, const struct doc *schema, const struct location *at);

/* Defaults have no unknown fields and are valid. The schema is structural. */
void crd_validate_defaults(
    struct crd_review *review, struct crd_node *root, const struct location *at);

/* Rules compile, and their estimated costs are within the limits. */
void crd_validate_rules(
    struct crd_review *review, const struct crd_node *root, const struct location *at);

#endif
