/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads of Nodes that all workloads of an incidents query share.
 *
 * Owner    the search owns what has been read, until incidents_nodes_deinit().
 */
#ifndef HISTORY_INCIDENTS_READS_NODE_CHANGES_H
#define HISTORY_INCIDENTS_READS_NODE_CHANGES_H

#include "history/incidents/incidents_impl.h"

/* The prefix of the taints that only reflect node conditions. */
#define INCIDENTS_CONDITION_TAINT "node.kubernetes.io/"

/*
 * Walk back through the changes of all Nodes. It may skip those that neither delete a Node nor
 * change its cordon, labels or other taints than those of conditions. Returns true if it stopped
 * after `limit` changes, including the skipped ones.
 */
bool incidents_walk_nodes(struct incident_search *search, struct past_walk walk, size_t limit);

/* A Node at `revision`, valid until the next call; NULL if there is none. */
const struct object *incidents_node(
    struct incident_search *search, struct bytes key, uint64_t revision);

void incidents_nodes_deinit(struct incident_search *search);

#endif
