/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/env_cache.h"

#include <stdlib.h>

enum { OBJECT_MAX = 32 << 20 };

struct env_cache_entry {
    struct env_cache_entry *next;
    struct arena arena;
    struct doc object; /* Null if it does not exist. */
    bool is_known;
    bool is_secret;
    size_t name_size;
    uint8_t name[];
};

static struct env_cache_entry *find(
    const struct env_cache *cache, const struct container_env_ref *ref)
{
    for (struct env_cache_entry *entry = cache->first; entry != NULL; entry = entry->next) {
        if (entry->is_secret == ref->is_secret &&
            bytes_are_equal(bytes_of(entry->name, entry->name_size), ref->name)) {
            return entry;
        }
    }
    return NULL;
}

void env_cache_set(
    struct env_cache *cache, const struct container_env_ref *ref, const struct doc *object)
{
    struct env_cache_entry *entry = find(cache, ref);

    if (entry == NULL) {
        entry = ref->name.size == 0 ? NULL : calloc(1, sizeof *entry + ref->name.size);
        if (entry == NULL) {
            return;
        }
        entry->is_secret = ref->is_secret;
        entry->name_size = ref->name.size;
        memcpy(entry->name, ref->name.base, ref->name.size);
        entry->next = cache->first;
        cache->first = entry;
    }
    arena_deinit(&entry->arena);
    arena_init(&entry->arena, OBJECT_MAX);
    entry->object = doc_null();
    entry->is_known = object == NULL || doc_copy(object, &entry->arena, &entry->object) == ERR_OK;
}

bool env_cache_get(const struct env_cache *cache, const struct container_env_ref *ref,
    const struct doc **out_object)
{
    const struct env_cache_entry *entry = find(cache, ref);

    if (entry == NULL || !entry->is_known) {
        return false;
    }
    *out_object = entry->object.type == DOC_NULL ? NULL : &entry->object;
    return true;
}

void env_cache_deinit(struct env_cache *cache)
{
    while (cache->first != NULL) {
        struct env_cache_entry *entry = cache->first;

        cache->first = entry->next;
        arena_deinit(&entry->arena);
        free(entry);
    }
}
