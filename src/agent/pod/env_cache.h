/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Secrets and ConfigMaps that a pod's variables last came from, so that its containers can
 * restart while no API server answers. They are never written to disk.
 *
 * Owner    the pod's worker; a zeroed struct is empty.
 * Thread   any single thread.
 */
#ifndef AGENT_POD_ENV_CACHE_H
#define AGENT_POD_ENV_CACHE_H

#include "agent/container_env.h"

struct env_cache {
    struct env_cache_entry *first;
};

/* Keep a copy of `object`; NULL records that it does not exist. Without memory it is forgotten. */
void env_cache_set(
    struct env_cache *cache, const struct container_env_ref *ref, const struct doc *object);

/* Returns false if nothing is known. The object, or NULL, is valid until the next change. */
bool env_cache_get(const struct env_cache *cache, const struct container_env_ref *ref,
    const struct doc **out_object);

void env_cache_deinit(struct env_cache *cache);

#endif
