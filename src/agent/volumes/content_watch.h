/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects changes to the ConfigMaps, Secrets and PersistentVolumeClaims that pods use, with one
 * ContentReview request every CONTENT_WATCH_MS. A watch per object would cost a server far more
 * than all other requests of its nodes.
 *
 * Owner    create/destroy, before the client.
 * Thread   loop thread.
 * Limit    CONTENT_WATCH_COUNT_MAX objects; further ones are not checked. An object that was not
 *          fetched for CONTENT_WATCH_EXPIRY_MS is dropped.
 */
#ifndef AGENT_VOLUMES_CONTENT_WATCH_H
#define AGENT_VOLUMES_CONTENT_WATCH_H

#include "agent/volumes/volumes.h"
#include "api/client/api_client.h"

#define CONTENT_WATCH_MS 5000
#define CONTENT_WATCH_EXPIRY_MS (3 * 60 * 1000)
#define CONTENT_WATCH_COUNT_MAX 4096

struct content_watch;

/* Called when an object has changed or was deleted since it was fetched. */
typedef void (*content_changed_fn)(
    void *data, enum volumes_kind kind, struct bytes namespace, struct bytes name);

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err content_watch_create(struct env *env, struct api_client *client,
    content_changed_fn on_changed, void *data, struct content_watch **out_watch);

/* Frees `*watch` and sets it to NULL. It may already be NULL. */
void content_watch_destroy(struct content_watch **watch);

/* Record the version of a fetched ConfigMap, Secret or claim; other kinds are ignored. `doc` is
 * NULL if the object does not exist. */
void content_watch_note(
    struct content_watch *watch, const struct volumes_ask *ask, const struct doc *doc);

#endif
