/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CEL types. A caller describes its variables with these; an OpenAPI schema maps to one type per
 * node.
 *
 * Owner    the caller; a type is immutable and outlives the programs that were compiled with it.
 * Thread   any.
 */
#ifndef CEL_CEL_TYPE_H
#define CEL_CEL_TYPE_H

#include "base/bytes.h"

#define CEL_UNBOUNDED UINT64_MAX
#define CEL_TYPE_TEXT_MAX 128

enum cel_kind {
    CEL_DYN, /* Known only at run time. */
    CEL_NULL,
    CEL_BOOL,
    CEL_INT,
    CEL_UINT,
    CEL_DOUBLE,
    CEL_STRING,
    CEL_BYTES,
    CEL_LIST,
    CEL_MAP,
    CEL_TYPE,
    CEL_TIMESTAMP,
    CEL_DURATION,
    CEL_OPTIONAL,
    CEL_QUANTITY,
    CEL_URL,
    CEL_IP,
    CEL_CIDR,
    CEL_FORMAT,
    CEL_SEMVER,
    CEL_AUTHORIZER,
    CEL_PATH_CHECK,
    CEL_GROUP_CHECK,
    CEL_RESOURCE_CHECK,
    CEL_DECISION,
    CEL_OBJECT,
    CEL_PARAMETER, /* Private to the type checker. */
    CEL_ERROR,     /* Private to the evaluator. */
    CEL_KIND_COUNT
};

struct cel_type;
struct doc;

/* The type of the property `name` (as in JSON, not escaped), or NULL if `object` has none. Two
 * objects have the same type only if their types have the same address. */
typedef const struct cel_type *(*cel_field_fn)(const struct cel_type *object, struct bytes name);

struct cel_type {
    enum cel_kind kind;
    bool is_unordered; /* x-kubernetes-list-type is set or map: == ignores the order, + merges. */
    bool has_all_keys; /* In a map of maps, a missing key selects an empty map. */
    const struct doc *map_keys;     /* x-kubernetes-list-map-keys, an array of strings, or NULL. */
    uint64_t size_max;              /* Characters, bytes or elements; only for cost estimates. */
    const struct cel_type *key;     /* Maps only. */
    const struct cel_type *element; /* Lists, maps and optionals only. */
    cel_field_fn field;             /* Objects only. */
    union {                         /* Data for the `field` callback. */
        void *context;
        const void *table;
    };
};

/* The plain type of `kind`: of unbounded size, with elements of type dyn. Not for CEL_OBJECT. */
const struct cel_type *cel_type_of(enum cel_kind kind);

/* The name that type() gives, such as "list" or "net.IP"; static storage. */
const char *cel_kind_name(enum cel_kind kind);

/* Write "map(string, list(int))" and a terminating zero. A longer text is cut. */
void cel_type_write(const struct cel_type *type, char out_text[CEL_TYPE_TEXT_MAX]);

#endif
