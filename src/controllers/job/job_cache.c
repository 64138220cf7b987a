/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Job controller: the cache of a large Job (cache/key_cache.h).
 *
 * Most pods are settled: they are active, or have finished and are counted. The cache has what a
 * reconcile needs to know of those, so it lists only the others.
 */
#include "controllers/job/job_impl.h"

#include "schema/builtin.h"

/* The first five tables have a group for each pod's name. Its value is the pod's group in one of
 * the others, if it has one. INDEXES counts the active pods by completion index. The last two have
 * the finished pods, the latest first. */
enum table {
    UNSETTLED = 1,
    UNREADY,
    READY,
    SUCCEEDED,
    FAILED,
    INDEXES,
    SUCCESS_TIMES,
    FAILURE_TIMES
};

/* Map a time to a number that sorts in the opposite order, or such a number back. */
static uint64_t reverse(uint64_t value)
{
    return (uint64_t)INT64_MAX - value;
}

/* -- Change handler ---------------------------------------------------------------------------- */

void job_cache_mark(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    if (key_cache_is_used(reactor_touch_memory(touch))) {
        owned_pods_mark(change, builtin_kind(KIND_JOB), view, touch, owned_pods_mark_name);
    }
}

/* -- Filing ------------------------------------------------------------------------------------ */

static enum table table_of(const struct job_pass *pass, const struct job_pod *pod)
{
    if (pod->is_deleted || pod->restarts != 0) {
        return UNSETTLED;
    }
    if (pod->is_succeeded || pod->is_failed) {
        if (pod->is_tracked) {
            return UNSETTLED;
        }
        return pod->is_succeeded ? SUCCEEDED : FAILED;
    }
    if (pass->is_indexed && pod->index == JOB_NO_INDEX) {
        return UNSETTLED;
    }
    return pod->facts.is_ready ? READY : UNREADY;
}

/* Add (`delta` is 1) or remove (-1) the second entry of a pod. */
static void link_pod(
    struct key_cache *cache, enum table table, struct key_cache_entry pod, int64_t delta)
{
    const struct key_cache_entry time = {.group = pod.value, .name = pod.group};
    uint8_t times = table == SUCCEEDED ? SUCCESS_TIMES : FAILURE_TIMES;

    if (pod.value.size == 0) {
        return;
    }
    if (table == UNREADY || table == READY) {
        key_cache_add(cache, INDEXES, pod.value, delta);
    } else if (delta > 0) {
        key_cache_put(cache, times, time);
    } else {
        key_cache_remove(cache, times, time);
    }
}

bool job_cache_add(const struct job_pass *pass, struct key_cache *cache, const struct job_pod *pod)
{
    struct key_cache_entry entry = {.group = pod->facts.name};
    enum table table = table_of(pass, pod);
    uint8_t number[KEY_CACHE_NUMBER_SIZE];

    if (table == SUCCEEDED || table == FAILED) {
        entry.value = key_cache_number(reverse((uint64_t)pod->ended), number);
    } else if (table != UNSETTLED && pass->is_indexed) {
        entry.value = key_cache_number(pod->index, number);
    }
    key_cache_put(cache, (uint8_t)table, entry);
    link_pod(cache, table, entry, 1);
    return table != UNSETTLED;
}

void job_cache_remove(struct key_cache *cache, struct bytes name)
{
    struct key_cache_entry entry;

    for (enum table table = UNREADY; table <= FAILED; table++) {
        if (key_cache_find(cache, (uint8_t)table, name, &entry)) {
            link_pod(cache, table, entry, -1);
            key_cache_remove(cache, (uint8_t)table, entry);
            return;
        }
    }
}

uint32_t job_cache_mark_unsettled(struct key_cache *cache)
{
    struct key_cache_entry entry;

    while (key_cache_next_group(cache, UNSETTLED, NULL, &entry)) {
        key_cache_put(cache, KEY_CACHE_MARKED, entry);
        key_cache_remove(cache, UNSETTLED, entry);
    }
    return (uint32_t)key_cache_count(cache, KEY_CACHE_MARKED);
}

/* -- The settled pods -------------------------------------------------------------------------- */

void job_cache_attach(struct job_pass *pass, const struct key_cache *cache)
{
    int64_t ready = (int64_t)key_cache_count(cache, READY);

    pass->cache = cache;
    pass->unlisted = ready + (int64_t)key_cache_count(cache, UNREADY);
    pass->active += pass->unlisted;
    pass->ready += ready;
}

static int64_t latest(const struct job_pass *pass, enum table table)
{
    struct key_cache_entry entry;

    return pass->cache != NULL && key_cache_find_from(pass->cache, (uint8_t)table, 0, &entry)
               ? (int64_t)reverse(key_cache_number_of(&entry))
               : 0;
}

int64_t job_cache_last_success(const struct job_pass *pass)
{
    int64_t last = latest(pass, SUCCESS_TIMES);

    return last > 0 ? last : 0;
}

int64_t job_cache_count_failures(const struct job_pass *pass, int64_t since, int64_t *out_last)
{
    uint64_t count = pass->cache == NULL ? 0
                                         : key_cache_count_range(pass->cache, FAILURE_TIMES, 0,
                                               reverse((uint64_t)since) + 1);

    *out_last = count == 0 ? 0 : latest(pass, FAILURE_TIMES);
    return (int64_t)count;
}

uint32_t job_cache_next_free(const struct job_pass *pass, uint32_t index)
{
    if (pass->cache == NULL) {
        return index;
    }
    return (uint32_t)key_cache_next_free(pass->cache, INDEXES, INDEXES, index);
}
