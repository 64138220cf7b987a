/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selecting objects by fields: "metadata.name=a,status.phase!=Running".
 *
 * Every kind knows metadata.name and metadata.namespace; what else it knows stands in its table.
 *
 * Owner    terms and texts belong to the arena.
 * Limit    FIELD_SELECTOR_SIZE_MAX bytes of text, the arena's.
 */
#ifndef SCHEMA_FIELD_SELECTOR_H
#define SCHEMA_FIELD_SELECTOR_H

#include "base/error.h"
#include "schema/schema.h"

#define FIELD_SELECTOR_SIZE_MAX (64u << 10)

struct field_term {
    const char *path;                 /* Where the value stands. */
    const char *otherwise;            /* Where it stands if not there; NULL: nowhere. */
    const struct schema_field *field; /* What is known of it. */
    struct bytes value;
    bool is_negated; /* "!=". */
};

/* All terms must hold; without any, everything is selected. */
struct field_selector {
    struct field_term *items;
    uint32_t count;
};

/* Read the text for objects of `kind`; "" selects everything. ERR_MALFORMED for what is no
 * selector or names a field that the kind does not know: the error says it as Kubernetes does.
 * ERR_TOO_BIG, ERR_NO_MEMORY. `error` may be NULL. A NULL `kind` checks only the syntax. */
MUST_USE enum err field_selector_parse(struct bytes text, const struct schema_kind *kind,
    struct arena *arena, struct field_selector *out_selector, struct error *error);

bool field_selector_matches(const struct field_selector *selector, const struct doc *object);

/* The value that the name of the object must have; empty where the selector says none: lists and
 * watches of one object need not look at the others. */
struct bytes field_selector_name(const struct field_selector *selector);

#endif
