/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The device plugins of the node: they register at kubelet.sock, and report their devices and the
 * health of these in a stream (ListAndWatch). As the kubelet does, the agent removes all sockets in
 * the directory when it starts, which makes plugins register again.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    DEVICE_PLUGINS_MAX resources; 1 MiB for a list of devices.
 */
#ifndef AGENT_DEVICES_DEVICE_PLUGINS_LINUX_H
#define AGENT_DEVICES_DEVICE_PLUGINS_LINUX_H

#include "base/env.h"
#include "schema/tree.h"

#define DEVICE_PLUGINS_FOLDER "device-plugins" /* In CSI_ROOT. */
#define DEVICE_PLUGINS_MAX 64
/* How long a disconnected plugin's devices still count towards the node's capacity. */
#define DEVICE_PLUGINS_GRACE_MS 300000

struct device_plugins;

struct device_plugins_options {
    struct env *env;
    const char *directory;   /* Must outlive the device_plugins. */
    const struct doc *known; /* The names of resources from before a restart; may be NULL. */
    void (*on_changed)(void *data);
    void *data;
};

/* Fails with ERR_NO_MEMORY. Failure to create kubelet.sock is only logged, so that pods without
 * devices can still run. */
MUST_USE enum err device_plugins_create(
    const struct device_plugins_options *options, struct device_plugins **out_plugins);

/* Frees `*plugins` and sets it to NULL. It may already be NULL. */
void device_plugins_destroy(struct device_plugins **plugins);

/* Use the plugin at `socket`, which has registered in plugins_registry. May be repeated. */
void device_plugins_follow(
    struct device_plugins *plugins, const char *resource, const char *socket);

/* Call every second: reconnects to lost plugins. */
void device_plugins_tick(struct device_plugins *plugins);

/* Returns {RESOURCE: {capacity, allocatable}}. The pointer stays valid, and the document is updated
 * before on_changed is called. */
const struct doc *device_plugins_counts(const struct device_plugins *plugins);

/* Returns a copy of each plugin's socket and healthy devices, for device_work.plugins. */
struct doc device_plugins_snapshot(const struct device_plugins *plugins, struct tree *tree);

#endif
