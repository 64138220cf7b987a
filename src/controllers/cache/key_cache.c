/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/cache/key_cache.h"

#include <stdlib.h>

#include "base/map.h"

enum { ENTRIES_PER_OBJECT = 2, ENTRIES_SPARE = 1024 };

_Static_assert(3 + 2 * KEY_CACHE_TEXT_MAX <= OBJECT_KEY_SIZE_MAX, "an entry has room for its key");

/* The memory of a controller. */
struct caches {
    struct map by_key;
    uint64_t entries; /* The sum of `counted`. */
};

/* -- Entries ----------------------------------------------------------------------------------- */

static struct bytes cut(struct bytes text)
{
    return bytes_of(text.base, text.size < KEY_CACHE_TEXT_MAX ? text.size : KEY_CACHE_TEXT_MAX);
}

static void append(struct object_key_bytes *key, struct bytes text)
{
    if (text.size > 0) {
        memcpy(key->base + key->size, text.base, text.size);
        key->size = (uint16_t)(key->size + text.size);
    }
}

/* A key is the table, the group, a NUL and the name. */
static struct bytes make_key(
    uint8_t table, struct bytes group, struct bytes name, struct object_key_bytes *out_key)
{
    out_key->base[0] = table;
    out_key->size = 1;
    append(out_key, cut(group));
    out_key->base[out_key->size++] = '\0';
    append(out_key, cut(name));
    return object_key_bytes_of(out_key);
}

/* Find the first entry from `from` on, if its key begins with the same `size` bytes. */
static bool seek(const struct key_cache *cache, struct bytes from, size_t size,
    struct key_cache_entry *out_entry)
{
    struct object_map_cursor cursor;
    const struct object *found;
    struct bytes key;
    size_t name;

    object_map_seek(&cursor, &cache->entries, from);
    found = object_map_next(&cursor);
    if (found == NULL) {
        return false;
    }
    key = object_key_encoded(found);
    if (key.size < size || memcmp(key.base, from.base, size) != 0) {
        return false;
    }
    name = key.size;
    while (key.base[name - 1] != '\0') {
        name--;
    }
    *out_entry = (struct key_cache_entry){.group = bytes_of(key.base + 1, name - 2),
        .name = bytes_of(key.base + name, key.size - name),
        .value = object_body(found)};
    return true;
}

/* -- Caches ------------------------------------------------------------------------------------ */

static void destroy_cache(struct caches *caches, struct key_cache *cache)
{
    (void)map_remove(&caches->by_key, object_key_bytes_of(&cache->key));
    caches->entries -= cache->counted;
    object_map_deinit(&cache->entries);
    free(cache);
}

static struct key_cache *find_cache(const struct caches *caches, struct bytes key)
{
    return caches == NULL ? NULL : map_get(&caches->by_key, key);
}

const struct key_cache *key_cache_get(const void *memory, struct bytes key)
{
    return find_cache(memory, key);
}

void key_cache_invalidate(void *memory, struct bytes key, const struct key_cache_entry *mark)
{
    struct key_cache *cache = find_cache(memory, key);

    if (cache == NULL) {
        return;
    }
    /* Marks pile up while the key backs off. With this many, a rebuild costs about the same. */
    if (mark == NULL || cache->entries.count >= 2 * cache->counted + ENTRIES_SPARE) {
        destroy_cache(memory, cache);
    } else {
        key_cache_put(cache, KEY_CACHE_MARKED, *mark);
    }
}

bool key_cache_is_used(const void *memory)
{
    const struct caches *caches = memory;

    return caches != NULL && caches->by_key.count > 0;
}

static struct caches *create_caches(const uint8_t seed[SIPHASH_KEY_SIZE])
{
    struct caches *caches = calloc(1, sizeof *caches);

    if (caches != NULL) {
        map_init(&caches->by_key, seed, MAP_COUNT_MAX);
    }
    return caches;
}

/* Returns NULL if out of memory, as it is without `caches`. */
static struct key_cache *create_cache(struct caches *caches, struct bytes key)
{
    struct key_cache *cache = caches == NULL ? NULL : calloc(1, sizeof *cache);

    if (cache == NULL) {
        return NULL;
    }
    append(&cache->key, key);
    if (map_set(&caches->by_key, object_key_bytes_of(&cache->key), cache) != ERR_OK) {
        free(cache);
        return NULL;
    }
    return cache;
}

struct key_cache *key_cache_open(const struct reactor_input *input)
{
    struct key_cache *cache = find_cache(*input->memory, input->key);
    uint8_t seed[SIPHASH_KEY_SIZE] = {0};

    if (*input->memory == NULL) {
        bytes_put_key_u64(seed, input->chance);
        *input->memory = create_caches(seed);
    }
    return cache != NULL ? cache : create_cache(*input->memory, input->key);
}

enum err key_cache_close(
    const struct reactor_input *input, struct key_cache *cache, enum err result)
{
    struct caches *caches = *input->memory;

    caches->entries = caches->entries - cache->counted + cache->entries.count;
    cache->counted = cache->entries.count;
    if (result != ERR_OK || !cache->is_built ||
        caches->entries > ENTRIES_PER_OBJECT * view_stat(input->view)->count + ENTRIES_SPARE) {
        destroy_cache(caches, cache);
    }
    return result;
}

void *key_cache_copy(const void *memory, struct bytes key)
{
    const struct caches *caches = memory;
    const struct key_cache *cache = find_cache(caches, key);
    struct caches *copies = cache == NULL ? NULL : create_caches(caches->by_key.seed);
    struct key_cache *copy = create_cache(copies, key);

    if (copy != NULL) {
        *copy = *cache;
        object_map_ref(&cache->entries, &copy->entries);
        copies->entries = copy->counted;
    }
    return copies;
}

void key_cache_forget(void *memory)
{
    struct caches *caches = memory;
    uint32_t cursor = 0;
    struct bytes key;
    void *cache;

    while (map_next(&caches->by_key, &cursor, &key, &cache)) {
        destroy_cache(caches, cache);
    }
    map_deinit(&caches->by_key);
    free(caches);
}

/* -- Tables ------------------------------------------------------------------------------------ */

void key_cache_clear(struct key_cache *cache)
{
    object_map_deinit(&cache->entries);
    cache->entries = (struct object_map){0};
    cache->is_built = false;
}

void key_cache_put(struct key_cache *cache, uint8_t table, struct key_cache_entry entry)
{
    struct object_key_bytes key;

    index_put_entry(
        &cache->entries, make_key(table, entry.group, entry.name, &key), cut(entry.value));
}

void key_cache_remove(struct key_cache *cache, uint8_t table, struct key_cache_entry entry)
{
    struct object_key_bytes key;

    object_unref(
        object_map_delete(&cache->entries, make_key(table, entry.group, entry.name, &key)));
}

void key_cache_add(struct key_cache *cache, uint8_t table, struct bytes group, int64_t delta)
{
    int64_t count = key_cache_counter(cache, table, group) + delta;
    struct key_cache_entry entry = {.group = group, .value = bytes_of(&count, sizeof count)};

    if (count == 0) {
        key_cache_remove(cache, table, entry);
    } else {
        key_cache_put(cache, table, entry);
    }
}

int64_t key_cache_counter(const struct key_cache *cache, uint8_t table, struct bytes group)
{
    struct key_cache_entry entry;
    int64_t count = 0;

    if (key_cache_find(cache, table, group, &entry)) {
        memcpy(&count, entry.value.base, sizeof count);
    }
    return count;
}

bool key_cache_find(const struct key_cache *cache, uint8_t table, struct bytes group,
    struct key_cache_entry *out_entry)
{
    struct object_key_bytes key;
    struct bytes from = make_key(table, group, bytes_of(NULL, 0), &key);

    return seek(cache, from, from.size, out_entry);
}

bool key_cache_next_group(const struct key_cache *cache, uint8_t table, const struct bytes *group,
    struct key_cache_entry *out_entry)
{
    struct object_key_bytes key;

    if (group == NULL) {
        return seek(cache, bytes_of(&table, 1), 1, out_entry);
    }
    (void)make_key(table, *group, bytes_of(NULL, 0), &key);
    key.base[key.size - 1] = 1; /* After the NUL that ends the group in its keys. */
    return seek(cache, object_key_bytes_of(&key), 1, out_entry);
}

bool key_cache_next(const struct key_cache *cache, uint8_t table, struct key_cache_entry *entry)
{
    struct object_key_bytes key;

    (void)make_key(table, entry->group, entry->name, &key);
    key.base[key.size++] = '\0';
    return seek(cache, object_key_bytes_of(&key), 1, entry);
}

uint64_t key_cache_count(const struct key_cache *cache, uint8_t table)
{
    uint8_t next = (uint8_t)(table + 1);

    return object_map_rank(&cache->entries, bytes_of(&next, 1)) -
           object_map_rank(&cache->entries, bytes_of(&table, 1));
}

uint64_t key_cache_count_group(const struct key_cache *cache, uint8_t table, struct bytes group)
{
    struct object_key_bytes key;
    uint64_t before =
        object_map_rank(&cache->entries, make_key(table, group, bytes_of(NULL, 0), &key));

    key.base[key.size - 1] = 1;
    return object_map_rank(&cache->entries, object_key_bytes_of(&key)) - before;
}

uint64_t key_cache_rank(const struct key_cache *cache, uint8_t table, struct bytes group)
{
    struct object_key_bytes key;

    return object_map_rank(&cache->entries, make_key(table, group, bytes_of(NULL, 0), &key)) -
           object_map_rank(&cache->entries, bytes_of(&table, 1));
}

/* -- Tables of numbers ------------------------------------------------------------------------- */

static struct bytes make_number_key(
    uint8_t table, uint64_t number, struct object_key_bytes *out_key)
{
    uint8_t group[KEY_CACHE_NUMBER_SIZE];

    return make_key(table, key_cache_number(number, group), bytes_of(NULL, 0), out_key);
}

bool key_cache_find_from(
    const struct key_cache *cache, uint8_t table, uint64_t from, struct key_cache_entry *out_entry)
{
    struct object_key_bytes key;

    return seek(cache, make_number_key(table, from, &key), 1, out_entry);
}

uint64_t key_cache_count_range(
    const struct key_cache *cache, uint8_t table, uint64_t from, uint64_t to)
{
    struct object_key_bytes begin, end;

    return object_map_rank(&cache->entries, make_number_key(table, to, &end)) -
           object_map_rank(&cache->entries, make_number_key(table, from, &begin));
}

static bool are_taken(
    const struct key_cache *cache, uint8_t first, uint8_t last, uint64_t from, uint64_t count)
{
    uint64_t taken = 0;

    for (unsigned table = first; table <= last; table++) {
        taken += key_cache_count_range(cache, (uint8_t)table, from, from + count);
    }
    return taken == count;
}

uint64_t key_cache_next_free(
    const struct key_cache *cache, uint8_t first, uint8_t last, uint64_t from)
{
    uint64_t step = 1;

    for (; are_taken(cache, first, last, from, step); step *= 2) {
        from += step;
    }
    for (step /= 2; step > 0; step /= 2) {
        from += are_taken(cache, first, last, from, step) ? step : 0;
    }
    return from;
}
