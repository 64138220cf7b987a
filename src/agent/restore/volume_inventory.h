/* SPDX-License-Identifier: Apache-2.0 */
/*
 * In a cluster that was restored, keeps a list of the node's volume directories in an annotation of
 * its Node (docs/internals/formats/incarnation.md). It also reports the restored TrashedVolumes
 * whose directory is missing.
 *
 * Owner    the caller's storage: set the first five fields and zero the rest. Call
 *          volume_inventory_deinit() before the client is destroyed.
 * Thread   loop thread; the directory is listed on a worker.
 * Limit    128 KiB of names. A longer list is not published, and a Warning event says so.
 */
#ifndef AGENT_RESTORE_VOLUME_INVENTORY_H
#define AGENT_RESTORE_VOLUME_INVENTORY_H

#include "agent/event_recorder.h"
#include "base/buffer.h"

#define VOLUME_INVENTORY_ANNOTATION "reckon.dev/volume-directories"

struct volume_inventory {
    struct env *env;
    struct api_client *client;
    struct event_recorder *recorder;
    const char *data_dir;
    const uint64_t *incarnation;
    const struct doc *node; /* The caller keeps this current; NULL if there is no Node. */

    struct env_timer *timer;
    struct env_worker *worker; /* NULL before the first restore. */
    struct env_job job;
    bool is_listing;    /* The job owns the next two fields. */
    struct buffer text; /* The annotation's value. */
    enum err err;
    struct api_request *request;
    uint64_t listed;        /* The incarnation in `text`. */
    uint64_t trash_checked; /* The last incarnation whose trash was compared with the disk. */
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err volume_inventory_start(struct volume_inventory *inventory);
void volume_inventory_deinit(struct volume_inventory *inventory);

/* Get a Node's directories, separated by spaces. False if it has not reported them in this
 * incarnation. */
bool volume_inventory_read(const struct doc *node, uint64_t incarnation, struct bytes *out_names);

#endif
