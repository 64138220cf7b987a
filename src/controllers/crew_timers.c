/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/crew_timers.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "controllers/crew_impl.h"
#include "controllers/roster.h"

/* The timer of a deleted object is kept for longer than any controller waits for it. */
enum { DELETED_MS = 600000 };

/* The timeout of node_health.c, and the time that a leader may need to act on it. */
enum { OVERDUE_MS = 40000 + 5000 };

struct timer {
    uint64_t start_ms; /* Of ops->now(). */
    uint8_t key[];
};

static bool has_timers(const struct reactor *reactor)
{
    return reactor == &node_health_reactor || reactor == &node_eviction_reactor ||
           reactor == &pod_garbage_reactor || reactor == &job_reactor ||
           reactor == &volume_attachment_reactor || reactor == &volume_claims_reactor ||
           reactor == &volume_trash_reactor || reactor == &autoscaler_reactor;
}

void crew_timers_keep(struct crew *crew, bool keeps_timers)
{
    crew->keeps_timers = keeps_timers;
    crew->needs_timers = keeps_timers;
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        crew->stations[i].has_timers = has_timers(crew->stations[i].reactor);
    }
}

uint64_t crew_timers_start(
    struct station *station, struct bytes key, uint64_t at_ms, bool is_resync)
{
    struct timer *timer = map_get(&station->timers, key);

    if (!station->crew->keeps_timers) {
        return at_ms;
    }
    CHECK(station->has_timers); /* has_timers() lists every caller of reactor_hear(). */
    if (timer != NULL) {
        timer->start_ms = is_resync || at_ms < timer->start_ms ? timer->start_ms : at_ms;
        return timer->start_ms;
    }
    /* A timer that cannot be stored starts again under the next leader. */
    timer = malloc(sizeof *timer + key.size);
    if (timer != NULL) {
        timer->start_ms = at_ms;
        memcpy(timer->key, key.base, key.size);
        if (map_set(&station->timers, bytes_of(timer->key, key.size), timer) != ERR_OK) {
            free(timer);
        }
    }
    return at_ms;
}

void crew_timers_resume(struct task *task)
{
    const struct timer *timer = map_get(&task->station->timers, crew_task_key(task));

    if (timer != NULL) {
        task->heard_ms = timer->start_ms + 1;
    }
}

static bool exists(const struct crew *crew, struct bytes key)
{
    AUTO(view_release) struct view *view = crew->ops->view(crew->data);

    return object_map_get(view_map(view), key) != NULL;
}

void crew_timers_restart_overdue(struct crew *crew)
{
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        struct station *station = &crew->stations[i];
        uint32_t cursor = 0;
        struct bytes key;
        void *value;

        while (station->reactor == &node_health_reactor &&
               map_next(&station->timers, &cursor, &key, &value)) {
            const uint64_t now_ms = crew->ops->now(crew->data);
            struct timer *timer = value;

            if (timer->start_ms + OVERDUE_MS < now_ms && exists(crew, key)) {
                timer->start_ms = now_ms;
            }
        }
    }
}

/* Without a view, all timers are removed. */
static void remove_timers(struct crew *crew, const struct view *view, uint64_t now_ms)
{
    for (uint32_t i = 0; i < crew->stations_count; i++) {
        struct map *timers = &crew->stations[i].timers;
        uint32_t cursor = 0;
        struct bytes key;
        void *value;

        while (map_next(timers, &cursor, &key, &value)) {
            const struct timer *timer = value;

            if (view == NULL || (timer->start_ms + DELETED_MS <= now_ms &&
                                    object_map_get(view_map(view), key) == NULL)) {
                free(map_remove(timers, key));
            }
        }
    }
}

void crew_timers_clear(struct crew *crew)
{
    remove_timers(crew, NULL, 0);
    crew->needs_timers = crew->keeps_timers;
}

void crew_timers_expire(struct crew *crew, const struct view *view)
{
    uint64_t now_ms = crew->ops->now(crew->data);

    if (now_ms >= crew->expired_ms + DELETED_MS) {
        crew->expired_ms = now_ms;
        remove_timers(crew, view, now_ms);
    }
}
