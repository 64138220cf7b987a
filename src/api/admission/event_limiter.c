/* SPDX-License-Identifier: Apache-2.0 */
#include "api/admission/event_limiter.h"

#include <stdlib.h>

#include "base/gate.h"
#include "base/list.h"
#include "base/map.h"
#include "base/sha256.h"
#include "base/text.h"

enum { TOKEN = 1000 }; /* In thousandths, so that `qps` is the refill per millisecond. */

struct bucket {
    struct list link;
    uint8_t key[SHA256_SIZE];
    uint64_t used, updated_ms;
};

struct cache {
    struct map buckets;
    struct list order; /* The least recently used first. */
};

struct event_limiter {
    struct gate *gate;
    struct cache caches[EVENT_LIMITS_MAX];
};

enum err event_limiter_create(
    const uint8_t seed[SIPHASH_KEY_SIZE], struct event_limiter **out_limiter)
{
    struct event_limiter *limiter = calloc(1, sizeof *limiter);

    if (limiter == NULL || gate_create(&limiter->gate) != ERR_OK) {
        free(limiter);
        return ERR_NO_MEMORY;
    }
    for (unsigned i = 0; i < EVENT_LIMITS_MAX; i++) {
        map_init(&limiter->caches[i].buckets, seed, EVENT_LIMITER_BUCKETS_MAX);
        list_init(&limiter->caches[i].order);
    }
    *out_limiter = limiter;
    return ERR_OK;
}

static void shrink(struct cache *cache, uint64_t count)
{
    while (cache->buckets.count > count) {
        struct bucket *oldest = LIST_ITEM(list_pop_front(&cache->order), struct bucket, link);

        free(map_remove(&cache->buckets, bytes_of(oldest->key, sizeof oldest->key)));
    }
}

void event_limiter_destroy(struct event_limiter **limiter)
{
    if (*limiter == NULL) {
        return;
    }
    for (unsigned i = 0; i < EVENT_LIMITS_MAX; i++) {
        shrink(&(*limiter)->caches[i], 0);
        map_deinit(&(*limiter)->caches[i].buckets);
    }
    gate_destroy(&(*limiter)->gate);
    free(*limiter);
    *limiter = NULL;
}

static struct bucket *find_bucket(struct cache *cache, struct bytes key, uint64_t count_max)
{
    struct bucket wanted = {0}, *bucket;

    sha256_of(key, wanted.key);
    bucket = map_get(&cache->buckets, bytes_of(wanted.key, sizeof wanted.key));
    if (bucket != NULL) {
        list_remove(&bucket->link);
        list_push_back(&cache->order, &bucket->link);
        return bucket;
    }
    shrink(
        cache, (count_max < EVENT_LIMITER_BUCKETS_MAX ? count_max : EVENT_LIMITER_BUCKETS_MAX) - 1);
    bucket = malloc(sizeof *bucket);
    if (bucket == NULL) {
        return NULL;
    }
    *bucket = wanted;
    if (map_set(&cache->buckets, bytes_of(bucket->key, sizeof bucket->key), bucket) != ERR_OK) {
        free(bucket);
        return NULL;
    }
    list_init(&bucket->link);
    list_push_back(&cache->order, &bucket->link);
    return bucket;
}

static bool take(struct bucket *bucket, const struct event_limit *limit, uint64_t now_ms)
{
    /* Another thread's clock may be slightly ahead. */
    uint64_t elapsed_ms = now_ms > bucket->updated_ms ? now_ms - bucket->updated_ms : 0;

    bucket->updated_ms += elapsed_ms;
    bucket->used -= elapsed_ms > bucket->used / limit->qps ? bucket->used : elapsed_ms * limit->qps;
    if (bucket->used + TOKEN > limit->burst * TOKEN) {
        return false;
    }
    bucket->used += TOKEN;
    return true;
}

enum err event_limiter_take(struct event_limiter *limiter, struct bytes limits,
    const struct bytes keys[EVENT_LIMIT_TYPES], uint64_t now_ms, struct error *error)
{
    struct event_limit limit;
    enum err err = ERR_OK;

    gate_close(limiter->gate);
    for (unsigned i = 0; i < EVENT_LIMITS_MAX && plugin_config_next_limit(&limits, &limit); i++) {
        struct bucket *bucket =
            find_bucket(&limiter->caches[i], keys[limit.type], limit.cache_size);

        if (bucket == NULL) {
            err = error_set(error, ERR_NO_MEMORY, "out of memory");
        } else if (!take(bucket, &limit, now_ms) && err == ERR_OK) {
            err = error_set(error, ERR_TOO_MANY, "limit reached on type %.*s for key %.*s",
                TEXT_OF(limit.type_name), TEXT_OF(keys[limit.type]));
        }
    }
    gate_open(limiter->gate);
    return err;
}
