/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which requests a webhook, policy or binding applies to: resource rules, matchPolicy, and the
 * namespace and object selectors.
 *
 * Owner    a match borrows the document that it was read from, and the arena.
 * Thread   any; a match is immutable.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_MATCH_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_MATCH_H

#include "schema/label_selector.h"
#include "writer/admission/dynamic/admission_chain.h"

struct admission_match {
    const struct doc *rules;    /* May be NULL. */
    const struct doc *excluded; /* May be NULL. */
    struct label_selector namespaces, objects;
    bool is_equivalent;
    bool is_unrestricted; /* A policy or binding without resourceRules matches every resource. */
};

/* Read a webhook, or the MatchResources of a policy or binding (NULL: it matches everything).
 * ERR_INVALID for an invalid selector, ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err admission_match_read(const struct doc *source, bool is_webhook,
    struct arena *arena, struct admission_match *out_match);

/* The same without the selectors: the most that `source` could match if they cannot be read. */
struct admission_match admission_match_read_rules(const struct doc *source, bool is_webhook);

/* `out_resource` is the version of the resource that matched, or NULL if the request does not
 * match. Errors as in admission_chain.h. */
MUST_USE enum err admission_match_test(const struct admission_match *match,
    struct admission_chain *chain, const struct schema_kind **out_resource);

/* Like admission_match_test(), but the caller supplies the request's Namespace. */
bool admission_match_holds(const struct admission_match *match,
    const struct admission_request *request, const struct doc *namespace);

#endif
