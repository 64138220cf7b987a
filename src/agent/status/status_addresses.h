/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A Node's status.addresses, which the agent shares with other writers.
 *
 * The agent owns the types InternalIP and Hostname, and with --node-external-ip also ExternalIP.
 * With a cloud provider it adds an InternalIP or a Hostname only where the Node has none, since
 * other nodes need the InternalIPs for their routes.
 *
 * Owner    the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_STATUS_STATUS_ADDRESSES_H
#define AGENT_STATUS_STATUS_ADDRESSES_H

#include "agent/node_doc.h"

/* The list that `node`, which may be NULL, should have. */
struct doc status_addresses_of(
    struct tree *tree, const struct node_doc_facts *facts, const struct doc *node);

/* The value of the annotation NODE_DOC_PROVIDED_IPS. */
struct doc status_addresses_provided(struct tree *tree, const struct node_doc_facts *facts);

#endif
