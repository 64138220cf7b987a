/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a Node describes another machine than the agent's. A name can be reused while
 * the machine that had it is only cut off. Its certificate stays valid unless the new machine has
 * used a join token.
 *
 * Thread   any: a pure function.
 */
#ifndef AGENT_STATUS_NODE_IDENTITY_H
#define AGENT_STATUS_NODE_IDENTITY_H

#include "agent/node_doc.h"

/* Return true if `node` has addresses, but not the agent's, and one more sign says so. Provider IDs
 * decide if both have one. Otherwise the sign is `has_new_uid`, or another machine ID. */
bool node_identity_is_other(
    const struct node_doc_facts *facts, const struct doc *node, bool has_new_uid);

#endif
