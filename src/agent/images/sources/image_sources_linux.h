/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node's own settings for pulling images: the file of --private-registry, and the credential
 * provider plugins with a cache of their responses.
 *
 * Owner    create/destroy.
 * Thread   any, also several at once; these block.
 * Limit    a plugin has IMAGE_SOURCES_PLUGIN_MS. IMAGE_SOURCES_CACHE_MAX responses are cached.
 */
#ifndef AGENT_IMAGES_SOURCES_IMAGE_SOURCES_LINUX_H
#define AGENT_IMAGES_SOURCES_IMAGE_SOURCES_LINUX_H

#include "agent/images/sources/registry_config.h"

#define IMAGE_SOURCES_PLUGIN_MS 60000 /* As the kubelet. */
#define IMAGE_SOURCES_CACHE_MAX 128

struct image_sources;

/* The paths are optional and must outlive the image_sources. */
struct image_sources_options {
    const char *registries;
    bool skips_upstream; /* As in registry_config. */
    const char *provider_config, *provider_dir;
};

/* The error names the flag, the file and what is wrong in it. */
MUST_USE enum err image_sources_create(const struct image_sources_options *options,
    struct image_sources **out_sources, struct error *error);

/* Frees `*sources` and sets it to NULL. It may already be NULL. */
void image_sources_destroy(struct image_sources **sources);

/* Returns NULL if `sources` is NULL. */
const struct registry_config *image_sources_registries(const struct image_sources *sources);

/* Add the node's credentials for the image to `keyring`. A plugin that fails adds none, and is
 * named in the error; the others still add theirs. Accepts NULL. */
MUST_USE enum err image_sources_credentials(struct image_sources *sources,
    const struct reference *reference, struct keyring *keyring, struct error *error);

#endif
