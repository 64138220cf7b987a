/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a controller remembers about one work queue key between reconciles, so that it rereads only
 * the objects that have changed (docs/internals/decisions/0420-work-per-change.md).
 *
 * A cache has tables of entries, sorted by group and then by name. The change handler adds an entry
 * to the table KEY_CACHE_MARKED for each changed object. The reconcile reads these objects again
 * and files them in its own tables. If the cache is not built, it first marks all of its objects.
 * The controller sets `forget` to key_cache_forget().
 *
 * Owner    the controller's memory (reactor.h). The manager frees it if a change is not delivered.
 * Thread   the controllers' thread.
 * Limit    a controller keeps two entries per object in the state, and 1,024 more. A cache that
 *          exceeds this is built again for each reconcile.
 * Promise  a cache holds no reference to an object of the state.
 */
#ifndef CONTROLLERS_CACHE_KEY_CACHE_H
#define CONTROLLERS_CACHE_KEY_CACHE_H

#include "controllers/reactor.h"

#define KEY_CACHE_MARKED 0 /* A controller numbers its own tables from 1. */
#define KEY_CACHE_TEXT_MAX (OBJECT_KEY_NAME_MAX + 1)

struct key_cache {
    struct object_map entries;
    bool is_built;    /* Set by the controller: every object is either filed or marked. */
    int64_t time_s;   /* For the controller: when it filed objects by their age. */
    uint64_t version; /* For the controller: what else the tables depend on. */
    /* Private. */
    uint64_t counted; /* The entries that count towards the limit. */
    struct object_key_bytes key;
};

/* Each part is cut to KEY_CACHE_TEXT_MAX bytes. A name has no NUL. Groups may have NULs if all
 * those of a table have the same size. A returned entry is valid until it is removed. */
struct key_cache_entry {
    struct bytes group, name, value;
};

/* -- For change handlers ----------------------------------------------------------------------- */

/* The memory of the controller whose change handler runs, or NULL. Defined in crew_touch.c. */
void *reactor_touch_memory(struct reactor_touch *touch);

/* The cache of `key`, or NULL. */
const struct key_cache *key_cache_get(const void *memory, struct bytes key);

/* Add `mark` to the cache of `key`, if there is one. Without a mark, free the cache. */
void key_cache_invalidate(void *memory, struct bytes key, const struct key_cache_entry *mark);

/* Enqueue `key`, and add `mark` to its cache. */
static inline void key_cache_mark(
    struct reactor_touch *touch, struct bytes key, struct key_cache_entry mark)
{
    reactor_touch(touch, key);
    key_cache_invalidate(reactor_touch_memory(touch), key, &mark);
}

/* Enqueue `key`, and free its cache. */
static inline void key_cache_drop(struct reactor_touch *touch, struct bytes key)
{
    reactor_touch(touch, key);
    key_cache_invalidate(reactor_touch_memory(touch), key, NULL);
}

/* Whether a controller's memory, which may be NULL, has a cache for any key. */
bool key_cache_is_used(const void *memory);

/* -- For reconciles ---------------------------------------------------------------------------- */

/* Return the cache of the key that is being reconciled, or a new one. NULL if out of memory. */
struct key_cache *key_cache_open(const struct reactor_input *input);

/* Call at the end of the reconcile with its result, which is returned. After an error the cache may
 * be incomplete, so it is freed. */
MUST_USE enum err key_cache_close(
    const struct reactor_input *input, struct key_cache *cache, enum err result);

/* Return a new memory with only the cache of `key`, in O(1), or NULL if there is none or no room.
 * Another thread may use the copy. */
void *key_cache_copy(const void *memory, struct bytes key);

/* Free all caches of a controller. */
void key_cache_forget(void *memory);

/* Remove all entries. The cache is no longer built. */
void key_cache_clear(struct key_cache *cache);

/* Add the entry, or replace the one with its group and name. */
void key_cache_put(struct key_cache *cache, uint8_t table, struct key_cache_entry entry);

/* Remove the entry with the same group and name, if there is one. */
void key_cache_remove(struct key_cache *cache, uint8_t table, struct key_cache_entry entry);

/* Add `delta` to the counter that is the group's only entry. The entry exists unless it is 0. */
void key_cache_add(struct key_cache *cache, uint8_t table, struct bytes group, int64_t delta);

/* The value of such a counter. */
int64_t key_cache_counter(const struct key_cache *cache, uint8_t table, struct bytes group);

/* Find the first entry of `group`. */
bool key_cache_find(const struct key_cache *cache, uint8_t table, struct bytes group,
    struct key_cache_entry *out_entry);

/* Find the first entry of the group that follows `group`, or of the table if that is NULL. */
bool key_cache_next_group(const struct key_cache *cache, uint8_t table, const struct bytes *group,
    struct key_cache_entry *out_entry);

/* Replace a returned `entry` with the one that follows it in the table. */
bool key_cache_next(const struct key_cache *cache, uint8_t table, struct key_cache_entry *entry);

/* The number of entries in the table, or in one of its groups. */
uint64_t key_cache_count(const struct key_cache *cache, uint8_t table);
uint64_t key_cache_count_group(const struct key_cache *cache, uint8_t table, struct bytes group);

/* The number of entries in the groups that precede `group`. */
uint64_t key_cache_rank(const struct key_cache *cache, uint8_t table, struct bytes group);

/* -- For tables whose groups are numbers ------------------------------------------------------- */

#define KEY_CACHE_NUMBER_SIZE 8

static inline struct bytes key_cache_number(
    uint64_t number, uint8_t out_group[KEY_CACHE_NUMBER_SIZE])
{
    bytes_put_key_u64(out_group, number);
    return bytes_of(out_group, KEY_CACHE_NUMBER_SIZE);
}

static inline uint64_t key_cache_number_of(const struct key_cache_entry *entry)
{
    return bytes_get_key_u64(entry->group.base);
}

/* Find the first entry whose number is at least `from`. */
bool key_cache_find_from(
    const struct key_cache *cache, uint8_t table, uint64_t from, struct key_cache_entry *out_entry);

/* The number of entries with a number in [from, to), where `from` is at most `to`. */
uint64_t key_cache_count_range(
    const struct key_cache *cache, uint8_t table, uint64_t from, uint64_t to);

/* The first number from `from` on that none of the tables `first` to `last` has. Together they must
 * have at most one entry for each number. */
uint64_t key_cache_next_free(
    const struct key_cache *cache, uint8_t first, uint8_t last, uint64_t from);

#endif
