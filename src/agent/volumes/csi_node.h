/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CSI drivers of this node. Scans the registration directory, looks drivers up by name, and
 * publishes them: first in the Node's annotation and labels, then in the CSINode.
 *
 * Owner    create/destroy, before the client.
 * Thread   loop thread; calls to drivers run on a worker.
 */
#ifndef AGENT_VOLUMES_CSI_NODE_H
#define AGENT_VOLUMES_CSI_NODE_H

#include "api/client/api_client.h"

struct csi_driver;
struct csi_node;

/* The strings must outlive the csi_node. */
struct csi_node_options {
    struct env *env;
    struct api_client *client;
    const char *name;   /* The node's name. */
    const char *folder; /* Where drivers register. */
};

/* Fails with ERR_NO_MEMORY or ERR_TOO_MANY. */
MUST_USE enum err csi_node_create(
    const struct csi_node_options *options, struct csi_node **out_csi_node);

/* Frees `*csi_node` and sets it to NULL. It may already be NULL. */
void csi_node_destroy(struct csi_node **csi_node);

/* Record the Node as stored in the API, or NULL if it does not exist. */
void csi_node_look(struct csi_node *csi_node, const struct doc *node);

/* Ask the drivers that have an update period for their volume limits now. */
void csi_node_refresh_limits(struct csi_node *csi_node);

/* The socket of the driver (volumes_source.find_driver); NULL: it has not registered. */
const char *csi_node_find(void *csi_node, struct bytes driver);

/* Iterate by index over the DRA drivers and device plugins, which register in the same directory.
 * Returns NULL after the last one, or if `csi_node` is NULL. */
const struct csi_driver *csi_node_dra_driver(const struct csi_node *csi_node, size_t index);

/* Implements volumes_source.patch_claim. */
void csi_node_patch_claim(void *csi_node, const struct doc *claim, const struct doc *patch);

#endif
