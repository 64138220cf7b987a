/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the API representation of a node's CSI drivers: the CSINode, and the Node's node ID
 * annotation and topology labels.
 *
 * Owner    the tree's arena.
 * Thread   any: pure functions.
 */
#ifndef AGENT_VOLUMES_CSI_NODE_DOC_H
#define AGENT_VOLUMES_CSI_NODE_DOC_H

#include "agent/volumes/csi_registry_linux.h"
#include "schema/tree.h"

/* Returns the driver's topology segment that conflicts with a label of the Node, or NULL. */
const struct csi_segment *csi_node_doc_conflict(
    const struct doc *node, const struct csi_driver *driver);

/* A node's drivers, sorted by name. */
struct csi_node_info {
    const char *name; /* The node's name. */
    const struct csi_driver *drivers;
    size_t count;
    const struct doc *seen; /* Its keys are the drivers that have registered so far; may be NULL. */
};

/* Returns the merge patch that updates the Node, or null if nothing changes. */
struct doc csi_node_doc_patch(
    struct tree *tree, const struct csi_node_info *info, const struct doc *node);

/* Build the desired CSINode. `before` is the stored one, or NULL. */
struct doc csi_node_doc_make(struct tree *tree, const struct csi_node_info *info,
    const struct doc *node, const struct doc *before);

#endif
