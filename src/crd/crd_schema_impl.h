/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The nodes of a compiled schema, for the files of src/crd.
 */
#ifndef CRD_CRD_SCHEMA_IMPL_H
#define CRD_CRD_SCHEMA_IMPL_H

#include "base/once.h"
#include "cel/cel.h"
#include "crd/crd_format.h"
#include "crd/crd_schema.h"
#include "schema/field/field.h"
#include "schema/places.h"

/* Kubernetes' request size limit. Cost estimates use it for values that have no declared
 * maximum. */
#define CRD_REQUEST_SIZE_MAX (3u << 20)

/* Steps charged to the request's work meter for each instruction of a compiled pattern. */
#define CRD_STEPS_PER_INSTRUCTION 16

enum crd_type {
    CRD_ANY,
    CRD_OBJECT,
    CRD_ARRAY,
    CRD_STRING,
    CRD_INTEGER,
    CRD_NUMBER,
    CRD_BOOLEAN,
    CRD_INT_OR_STRING
};

/* Features of a node or its descendants. A validation pass skips subtrees without its feature. */
enum crd_feature {
    CRD_HAS_RESOURCES = 1 << 0, /* Embedded resources. */
    CRD_HAS_UNIQUE_LISTS = 1 << 1,
    CRD_HAS_RULES = 1 << 2,
    CRD_HAS_TRANSITIONS = 1 << 3 /* Rules that may read oldSelf. */
};

enum crd_combinator { CRD_ANY_OF, CRD_ONE_OF, CRD_ALL_OF, CRD_NOT, CRD_COMBINATOR_COUNT };

struct crd_range {
    int64_t min, max; /* Inclusive. */
};

/* Keywords that most nodes lack. */
struct crd_constraints {
    struct crd_range length, items, properties;
    const struct doc *minimum, *maximum, *multiple_of; /* Numbers, or NULL. */
    struct doc choices; /* The values of the enum keyword, as an array. */
    struct bytes pattern;
    struct bytes format_name;        /* Empty unless the format applies to the type. */
    const struct crd_format *format; /* The string format, or NULL. */
    struct once regex, format_regex; /* Each is a struct cel_regex, compiled on first use. */
    struct crd_node *branches[CRD_COMBINATOR_COUNT];
    uint32_t branch_counts[CRD_COMBINATOR_COUNT];
    bool is_minimum_exclusive, is_maximum_exclusive;
    bool forbids_others; /* additionalProperties: false. */
};

struct crd_node {
    struct cel_type cel;                 /* Valid only if has_cel_type. */
    const struct cel_type *metadata_cel; /* NULL unless the node is a resource. */
    const struct doc *source;
    const struct doc *properties;        /* An object, or NULL. */
    struct crd_node *children;           /* One for each property. */
    struct crd_node *items, *values;     /* items and additionalProperties, or NULL. */
    struct crd_constraints *constraints; /* May be NULL. */
    const struct doc *required, *rules;  /* Arrays, or NULL. */
    const char *const *keys;             /* NULL unless the list type is map. */
    struct once programs;                /* An array of struct crd_rule, compiled on first use. */
    /* The size of the shortest valid value as JSON, in bytes. */
    uint32_t size_min;
    uint8_t type;     /* enum crd_type. */
    uint8_t features; /* enum crd_feature. */
    bool has_cel_type;
    bool is_nullable, is_embedded, is_set;
};

struct crd_schema {
    struct arena arena;
    struct doc source;
    struct crd_node root;
};

/* Compile `source`, which must outlive the result. Errors as for crd_schema_create(). */
MUST_USE enum err crd_schema_borrow(const struct doc *source, struct crd_schema **out_schema);

/* The node of a declared property; NULL if there is none. */
struct crd_node *crd_schema_property(const struct crd_node *node, struct bytes name);

/* The value of a keyword if it has that type; else NULL. */
const struct doc *crd_schema_keyword(
    const struct doc *source, field_id keyword, enum doc_type type);

/* Format the field path `at` in the arena. The result is empty if `at` is NULL. */
struct bytes crd_schema_path(struct arena *arena, const struct location *at);

/* `at`, or "<nil>" for NULL, which is how Kubernetes names the root. */
const struct location *crd_schema_error_path(const struct location *at);

/* `text` without white space at its ends. */
struct bytes crd_schema_trim(struct bytes text);

/* -- Validation -------------------------------------------------------------------------------- */

/* The validation of one object, or of all defaults of a schema. */
struct crd_check {
    struct issues *issues;
    struct tree tree; /* Allocates in the arena of `issues`. */
    int64_t steps_left, cost_left;
};

struct crd_check crd_schema_begin(struct issues *issues);

/* Charge `steps`. Returns false once the budget is used up or the request is cancelled. */
bool crd_schema_step(struct crd_check *check, uint64_t steps);

/* Finish `check`: report an exhausted budget, a cancellation or an allocation failure. */
void crd_schema_end(struct crd_check *check, const struct location *at);

/* A value, its previous value (NULL if none) and its field path (NULL for the root). */
struct crd_value {
    const struct doc *now, *old;
    const struct location *at;
};

/* Finds the old items that correspond to the items of a list. */
struct crd_correlation {
    const char *const *keys;
    const struct doc *old; /* NULL if the items cannot be correlated. */
    struct places places;
};

struct crd_correlation crd_schema_correlate(const struct crd_node *list, const struct doc *old);

/* Return the old list's counterpart of `item`, which is at `index` of the new list, or NULL. */
const struct doc *crd_schema_old_item(struct crd_check *check, struct crd_correlation *correlation,
    const struct doc *item, uint32_t index);

/* Validate against the OpenAPI keywords. Messages name values relative to `value.at`. */
void crd_schema_check_values(
    struct crd_check *check, struct crd_node *node, struct crd_value value);

/* Validate the apiVersion, kind and metadata of embedded resources. */
void crd_schema_check_resources(
    struct crd_check *check, const struct crd_node *node, struct crd_value value);

/* Evaluate x-kubernetes-validations. With `is_ratcheting`, only transition rules run on unchanged
 * values. */
void crd_schema_check_rules(
    struct crd_check *check, struct crd_node *node, struct crd_value value, bool is_ratcheting);

/* -- Rules ------------------------------------------------------------------------------------- */

struct crd_rule {
    /* The type of oldSelf if the rule sets optionalOldSelf. */
    struct cel_type optional;
    /* The compiled rule and messageExpression. Each is NULL if it is absent or does not compile. */
    struct cel_program *program, *message;
    bool is_transition;
};

/* Compile the rule `source` of `node` into `rule`, which must not be moved afterwards. Returns the
 * errors of cel_compile(); if `program` is set then, it was the messageExpression that failed. */
MUST_USE enum err crd_schema_compile_rule(const struct crd_node *node, const struct doc *source,
    struct crd_rule *rule, struct meter *meter, struct error *error);

void crd_schema_rule_deinit(struct crd_rule *rule);

/* Follow a path such as ".a.b['c.d']" through the schema `source`. Returns the schema at its end
 * and sets `out_path` to "a.b[c.d]" in the arena. NULL if it leads nowhere; `out_path` says why. */
const struct doc *crd_schema_follow(
    const struct doc *source, struct bytes path, struct arena *arena, struct bytes *out_path);

#endif
