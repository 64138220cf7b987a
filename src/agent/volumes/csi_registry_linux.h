/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kubelet's plugin registration (pluginregistration.Registration). A CSI driver's sidecar,
 * node-driver-registrar, listens in the registration directory. The agent asks it for the driver's
 * name and socket, and reports the result back. DRA drivers and some device plugins register in the
 * same way.
 *
 * Owner    create/destroy.
 * Thread   one at a time; csi_registry_scan() blocks.
 * Limit    CSI_REGISTRY_MAX sockets, and CSI_TOPOLOGY_MAX labels per driver; more are left out.
 */
#ifndef AGENT_VOLUMES_CSI_REGISTRY_LINUX_H
#define AGENT_VOLUMES_CSI_REGISTRY_LINUX_H

#include "agent/volumes/grpc_call_linux.h"

#define CSI_REGISTRY_FOLDER "plugins_registry" /* In CSI_ROOT. */
#define CSI_REGISTRY_MAX 64
#define CSI_TOPOLOGY_MAX 16

struct csi_segment {
    char key[320], value[64];
};

struct csi_driver {
    char name[64];
    char socket[108];
    char resource[320];      /* A device plugin's resource name, or "". */
    const char *dra_service; /* A DRA driver's gRPC service, or NULL. */
    char node_id[257];       /* This and the following fields are for CSI drivers only. */
    int64_t volumes_max;     /* The node's volume limit, or 0. */
    struct csi_segment topology[CSI_TOPOLOGY_MAX]; /* The node's topology labels. */
    uint32_t topology_count;
};

struct csi_registry;

/* The path and `stop` must outlive the registry. */
struct csi_registry *csi_registry_create(const char *directory, const struct grpc_stop *stop);

/* Frees `*registry` and sets it to NULL. It may already be NULL. */
void csi_registry_destroy(struct csi_registry **registry);

/* Scan the directory and register new drivers; failed ones are retried with back-off. Returns
 * whether any driver was added, removed or changed. */
bool csi_registry_scan(struct csi_registry *registry);

/* Set how often the driver's volume limit is refreshed; 0 means never. Must not be called during
 * csi_registry_scan(). */
void csi_registry_set_period(struct csi_registry *registry, struct bytes name, uint64_t period_ms);

/* Make the next scans refresh the limit of each driver that has a period. */
void csi_registry_expire_limits(struct csi_registry *registry);

/* Copy the registered CSI drivers and return their number. If several have the same name, only the
 * newest is included. */
size_t csi_registry_list(
    const struct csi_registry *registry, struct csi_driver out_drivers[CSI_REGISTRY_MAX]);

/* Like csi_registry_list(), for DRA drivers and device plugins. */
size_t csi_registry_list_dra(
    const struct csi_registry *registry, struct csi_driver out_drivers[CSI_REGISTRY_MAX]);

#endif
