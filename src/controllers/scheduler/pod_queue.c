/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/pod_queue.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/scheduler/node_cache.h"
#include "controllers/scheduler/scheduler.h"
#include "state/object_map_diff.h"
#include "state/object_peek.h"
#include "state/occupancy.h"

enum { CAPACITY_MIN = 64, FILTER_WORDS = 256 };

/* A Bloom filter of the addresses of pods that were replaced. */
struct replaced_pods {
    uint64_t words[FILTER_WORDS];
};

static uint64_t bit_of(const struct object *pod)
{
    return ((uint64_t)(uintptr_t)pod * 0x9e3779b97f4a7c15 >> 32) % (UINT64_C(64) * FILTER_WORDS);
}

void pod_queue_init(struct pod_queue *queue, uint64_t chance)
{
    memset(queue, 0, sizeof *queue);
    unschedulable_pods_init(&queue->unschedulable, chance);
}

void pod_queue_deinit(struct pod_queue *queue)
{
    pod_queue_clear(queue);
    unschedulable_pods_deinit(&queue->unschedulable);
    free(queue->items);
    free(queue->spare);
}

static void drop_items(struct pod_queue *queue, uint32_t from)
{
    for (uint32_t i = from; i < queue->count; i++) {
        unschedulable_pods_leave(&queue->unschedulable, &queue->items[i].group);
    }
}

void pod_queue_clear(struct pod_queue *queue)
{
    drop_items(queue, 0);
    queue->count = 0;
    queue->refresh_ms = 0;
    view_release(&queue->view);
}

/* -- Following the view ------------------------------------------------------------------------ */

static void note_changes(
    struct pod_queue *queue, const struct view *view, struct replaced_pods *replaced)
{
    struct retry_events_log *log = &queue->unschedulable.log;
    struct object_map_diff diff;
    struct change change;

    object_map_diff_init(&diff, view_map(queue->view), view_map(view), "", "pods");
    while (object_map_diff_next(&diff, &change)) {
        const uint64_t bit = bit_of(change.before);

        replaced->words[bit / 64] |= UINT64_C(1) << bit % 64;
        retry_events_note_pod_change(log, change.before, change.after);
    }
    retry_events_note_others(log, queue->view, view);
}

static void load(struct queued_pod *item, const struct view *view)
{
    item->pod = object_map_get(view_map(view), object_body(item->entry));
    CHECK(item->pod != NULL);
    item->is_foreign = !pod_queue_is_own(item->pod);
    item->is_large = object_body(item->pod).size > SCHEDULER_LARGE_SIZE;
    item->is_refused = lookup_mentions(item->pod, "status", "conditions", "Unschedulable");
}

static bool has_same_status(const struct object *a, const struct object *b, const char *field)
{
    return bytes_are_equal(
        object_peek_value(a, "status", field), object_peek_value(b, "status", field));
}

/* Move an item on to `view`. A pod whose refusal has not been written is tried again. */
static void follow(struct pod_queue *queue, struct queued_pod *item, const struct view *view,
    const struct replaced_pods *replaced)
{
    const struct object *before = item->pod;
    const uint64_t bit = bit_of(before);
    bool is_same = true;

    if (before != NULL && (replaced->words[bit / 64] >> bit % 64 & 1) != 0) {
        load(item, view);
        is_same =
            item->pod == before || (occupancy_is_same(before, item->pod) &&
                                       has_same_status(before, item->pod, "nominatedNodeName") &&
                                       has_same_status(before, item->pod, "resourceClaimStatuses"));
    }
    if (!is_same || !item->is_refused) {
        unschedulable_pods_leave(&queue->unschedulable, &item->group);
    }
}

static enum err reserve(struct pod_queue *queue, uint32_t count)
{
    const uint32_t capacity = count + count / 4 + CAPACITY_MIN;
    struct queued_pod *items, *spare;

    if (count <= queue->capacity) {
        return ERR_OK;
    }
    items = reallocarray(queue->items, capacity, sizeof *items);
    queue->items = items == NULL ? queue->items : items;
    spare = reallocarray(queue->spare, capacity, sizeof *spare);
    queue->spare = spare == NULL ? queue->spare : spare;
    if (items == NULL || spare == NULL) {
        return ERR_NO_MEMORY;
    }
    queue->capacity = capacity;
    return ERR_OK;
}

/* Replace the items with the `count` index entries at the cursor. Both are sorted. */
static void merge(struct pod_queue *queue, const struct view *view,
    struct object_map_cursor *cursor, uint32_t count)
{
    struct replaced_pods replaced = {0};
    struct queued_pod *old = queue->items;
    uint32_t next = 0;

    if (queue->view != NULL) {
        note_changes(queue, view, &replaced);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct object *entry = object_map_next(cursor);

        while (next < queue->count && old[next].entry != entry &&
               bytes_compare(object_key_encoded(old[next].entry), object_key_encoded(entry)) <= 0) {
            unschedulable_pods_leave(&queue->unschedulable, &old[next++].group);
        }
        if (next < queue->count && old[next].entry == entry) {
            queue->spare[i] = old[next++];
            follow(queue, &queue->spare[i], view, &replaced);
        } else {
            queue->spare[i] = (struct queued_pod){.entry = entry};
        }
    }
    drop_items(queue, next);
    queue->items = queue->spare;
    queue->spare = old;
    queue->count = count;
    view_unref(queue->view);
    queue->view = view_create(view_map(view), view_index(view), NULL, view_stat(view));
}

static void mark_outdated(struct pod_queue *queue, const struct node_cache *cache, uint64_t now_ms)
{
    const struct retry_events_log *log = &queue->unschedulable.log;
    const bool has_opened = queue->openings != cache->openings || log->storage_at > queue->events;
    const bool is_short = queue->count <= POD_QUEUE_SHORT_MAX &&
                          (uint64_t)queue->count * cache->count <= POD_QUEUE_SHORT_WORK_MAX;

    if (queue->changes == cache->changes && queue->events == log->now) {
        return;
    }
    if (queue->refresh_ms == 0 || queue->refresh_ms > now_ms + POD_QUEUE_REFRESH_MS) {
        queue->refresh_ms = now_ms + POD_QUEUE_REFRESH_MS;
    }
    if (!is_short && now_ms < queue->refresh_ms && queue->unschedulable.groups.count > 0) {
        return;
    }
    for (uint32_t i = 0; i < queue->count; i++) {
        struct queued_pod *item = &queue->items[i];

        if (item->group != NULL && (has_opened || unschedulable_pods_has_events(item->group))) {
            item->is_outdated = true;
        }
    }
    queue->changes = cache->changes;
    queue->openings = cache->openings;
    queue->events = log->now;
    queue->refresh_ms = 0;
}

enum err pod_queue_begin(struct pod_queue *queue, struct node_search *search, uint64_t now_ms)
{
    static const uint8_t first = INDEX_WAITING, end = INDEX_WAITING + 1;
    const struct view *view = search->placement->view;
    const struct object_map *index = &view_index(view)->map;
    const uint32_t count = (uint32_t)(object_map_rank(index, bytes_of(&end, 1)) -
                                      object_map_rank(index, bytes_of(&first, 1)));
    struct object_map_cursor cursor;
    enum err err;

    TRY(reserve(queue, count));
    object_map_seek(&cursor, index, bytes_of(&first, 1));
    merge(queue, view, &cursor, count);
    err = unschedulable_pods_begin(&queue->unschedulable, search);
    mark_outdated(queue, search->placement->cache, now_ms);
    return err;
}

void pod_queue_load(const struct pod_queue *queue, struct queued_pod *item)
{
    if (item->pod == NULL) {
        load(item, queue->view);
    }
}

uint32_t pod_queue_first_outdated(const struct pod_queue *queue)
{
    uint32_t position = 0;

    while (position < queue->count && !queue->items[position].is_outdated) {
        position++;
    }
    return position;
}

bool pod_queue_is_own(const struct object *pod)
{
    return text_is(object_peek_text(pod, "spec", "schedulerName"), SCHEDULER_NAME);
}
