/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives pods their devices: those of device plugins, which the node chooses, and those of
 * ResourceClaims, which the scheduler has chosen and DRA drivers prepare. The assignments are kept
 * in DATA/devices.json. See docs/internals/decisions/0150-devices.md.
 *
 * Owner    create/destroy. Documents that are passed in stay until the callback.
 * Thread   loop thread. Calls of plugins and drivers run on a worker, one at a time.
 * Promise  a callback runs exactly once, unless the manager is destroyed, and never before the call
 *          has returned.
 */
#ifndef AGENT_DEVICES_DEVICE_MANAGER_H
#define AGENT_DEVICES_DEVICE_MANAGER_H

#include "api/client/api_client.h"

#define DEVICE_MANAGER_CALL_MS 45000 /* For one call of a plugin or driver. */
/* Delay before the ResourceSlices of a lost driver are deleted. */
#define DEVICE_MANAGER_SLICES_MS 30000

struct csi_driver;
struct device_manager;

/* Everything that the options point to must outlive the manager. */
struct device_manager_options {
    struct env *env;
    struct api_client *client;
    const char *node;
    const char *boot_id;
    const char *data_dir;
    const char *plugins_dir;
    void (*on_counts_changed)(void *data);
    /* Whether the pod has no containers and will get none. */
    bool (*is_gone)(void *data, const char *pod_uid);
    /* Returns a registered DRA driver by index, or NULL after the last. */
    const struct csi_driver *(*driver_at)(void *data, size_t index);
    void *data;
};

/* `error->code` is ERR_OK on success. */
typedef void (*device_manager_fn)(void *data, const struct error *error);

/* Logs an error and fails if devices.json cannot be read, because a device could otherwise be
 * assigned to two pods. */
MUST_USE enum err device_manager_create(
    const struct device_manager_options *options, struct device_manager **out_manager);

/* Frees `*manager` and sets it to NULL. It may already be NULL. */
void device_manager_destroy(struct device_manager **manager);

/* -- These accept NULL for a node without devices ---------------------------------------------- */

/* See device_plugins_counts(). */
const struct doc *device_manager_counts(const struct device_manager *manager);

/* Whether the pod has claims or asks for a resource of a device plugin. */
bool device_manager_is_needed(const struct device_manager *manager, const struct doc *pod);

/* Whether the pod has a device record that must be released. */
bool device_manager_has(const struct device_manager *manager, const char *pod_uid);

/* The text for runtime_container.device_edits, in `arena`; NULL if there are no edits. */
MUST_USE enum err device_manager_edits(const struct device_manager *manager, const char *pod_uid,
    const struct doc *container, struct arena *arena, const char **out_json, struct error *error);

/* -- Asynchronous forms of the steps in device_work.h ------------------------------------------ */

/* These functions return ERR_NO_MEMORY, and do not call back, if the task cannot be started. */
MUST_USE enum err device_manager_prepare(
    struct device_manager *manager, const struct doc *pod, device_manager_fn on_done, void *data);
MUST_USE enum err device_manager_pre_start(struct device_manager *manager, const char *pod_uid,
    const struct doc *container, device_manager_fn on_done, void *data);
MUST_USE enum err device_manager_release(
    struct device_manager *manager, const char *pod_uid, device_manager_fn on_done, void *data);

#endif
