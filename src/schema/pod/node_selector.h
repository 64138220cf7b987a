/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Matches a NodeSelector against a node (Kubernetes, "Assigning Pods to Nodes").
 *
 * Owner    a term points into its document and its arena.
 * Thread   any: pure functions.
 */
#ifndef SCHEMA_POD_NODE_SELECTOR_H
#define SCHEMA_POD_NODE_SELECTOR_H

#include "schema/label_selector.h"

struct node_selector_term {
    struct label_selector labels;
    struct label_selector fields;
};

/* Read a NodeSelectorTerm. ERR_INVALID, ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err node_selector_read_term(
    const struct doc *doc, struct arena *arena, struct node_selector_term *term);

/* An empty term matches no node. */
bool node_selector_term_matches(
    const struct node_selector_term *term, struct bytes node_name, const struct doc *labels);

/* Whether a valid term of `selector` matches the Node. A NULL selector matches every node. */
bool node_selector_matches(const struct doc *selector, const struct doc *node);

#endif
