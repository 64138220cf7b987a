/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds, by discovery, the resources of an API server that can be listed and watched.
 *
 * Each is returned once, in the version that reckon stores if the server has that, and otherwise
 * in the server's preferred one. Metrics and the group reckon.dev are left out.
 *
 * Owner    create/destroy; the result belongs to it.
 * Thread   loop thread.
 * Limit    API_RESOURCES_MAX resources.
 * Promise  on_done is called once, unless it is destroyed first, and must not destroy it.
 */
#ifndef API_CLIENT_API_RESOURCES_H
#define API_CLIENT_API_RESOURCES_H

#include "api/client/api_client.h"
#include "schema/schema.h"

#define API_RESOURCES_MAX 3000

struct api_resources;

struct api_resource {
    struct bytes group, version, plural, kind_name;
    const struct schema_kind *kind; /* NULL: it is not built into reckon in this version. */
    bool is_namespaced;
    bool can_delete;
    /* If not empty, the entry is a group version whose discovery failed with this error. */
    struct bytes failure;
};

/* `error` has ERR_OK if the groups could be listed. */
typedef void (*api_resources_fn)(void *data, const struct error *error);

/* Start discovery immediately. Fails with the errors of api_client_ask(). */
MUST_USE enum err api_resources_create(struct api_client *client, api_resources_fn on_done,
    void *data, struct api_resources **out_resources);

/* Only the group and version of `resource` are set. */
typedef bool (*api_resources_skip_fn)(void *data, const struct api_resource *resource);

/* Leave out the group versions that `is_skipped` selects. Call it before the loop runs. */
void api_resources_skip(struct api_resources *resources, api_resources_skip_fn is_skipped);

/* Free the discovery and its results, if any, and set the caller's pointer to NULL. */
void api_resources_destroy(struct api_resources **resources);

/* Returns NULL if the index is past the last resource. */
const struct api_resource *api_resources_at(const struct api_resources *resources, size_t index);

/* The NUL-terminated path of the collection, for all namespaces if `namespace` is empty. Empty if
 * memory runs out or a name is not valid in a path. */
struct bytes api_resource_path(
    const struct api_resource *resource, struct bytes namespace, struct arena *arena);

/* A display name such as "deployments.apps", or the group version for a failed discovery. Empty if
 * memory runs out. */
struct bytes api_resource_name(const struct api_resource *resource, struct arena *arena);

/* Choose the version in which to read a CRD's objects: the storage version if it is served, because
 * it needs no conversion, else the first served version. Empty if none is served. */
struct bytes api_resource_version(const struct doc *definition);

#endif
