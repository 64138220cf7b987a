/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/server_events.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TICK_MS = 200, ATTEMPTS_MAX = 100 };

struct waiting_event {
    struct server_event event;
    unsigned attempts;
    char name[64];
    char message[ERROR_TEXT_MAX + 32];
};

struct server_events {
    struct env_timer *timer;
    struct record_writer writer;
    struct waiting_event waiting[SERVER_EVENTS_MAX]; /* A ring. */
    uint64_t first, next;
    bool is_closed;
};

static void on_timer_expired(void *data)
{
    struct server_events *events = data;
    struct waiting_event *waiting = &events->waiting[events->first % SERVER_EVENTS_MAX];
    struct object_key key = object_key_of("", "events", "default", waiting->name);
    struct replica_status status;

    replica_status(events->writer.replica, &status);
    if (events->first == events->next) {
        env_timer_stop(events->timer);
    } else if (state_get(state_machine_state(events->writer.machine), &key) != NULL ||
               waiting->attempts == ATTEMPTS_MAX) {
        events->first++;
    } else if (!events->writer.is_busy && status.leader_id != 0 && !status.repair.is_recovering) {
        waiting->attempts++;
        record_writer_event(&events->writer, &key, &waiting->event);
    }
}

enum err server_events_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, struct server_events **out_events)
{
    struct server_events *events = calloc(1, sizeof *events);
    enum err err;

    if (events == NULL) {
        return ERR_NO_MEMORY;
    }
    err = record_writer_init(&events->writer, env, replica, machine);
    if (err == ERR_OK) {
        err = env_timer_create(env, on_timer_expired, events, &events->timer);
    }
    if (err != ERR_OK) {
        server_events_destroy(&events);
        return err;
    }
    *out_events = events;
    return ERR_OK;
}

void server_events_add(
    struct server_events *events, uint64_t server_id, const struct server_event *event)
{
    struct waiting_event *waiting;
    struct replica_status status;

    if (events == NULL || events->is_closed || events->next - events->first == SERVER_EVENTS_MAX) {
        return;
    }
    replica_status(events->writer.replica, &status);
    waiting = &events->waiting[events->next % SERVER_EVENTS_MAX];
    *waiting = (struct waiting_event){.event = *event};
    waiting->event.message = waiting->message;
    waiting->event.count = 1;
    if (event->first_ms == 0) {
        waiting->event.first_ms = env_wall_ms(events->writer.env);
    }
    snprintf(waiting->name, sizeof waiting->name, "server-%" PRIu64 ".%" PRIx64 "%02x", status.id,
        waiting->event.first_ms, (unsigned)(events->next % 256));
    snprintf(waiting->message, sizeof waiting->message, "server %" PRIu64 ": %s",
        server_id != 0 ? server_id : status.id, event->message);
    if (events->next++ == events->first) {
        env_timer_start(events->timer, 0, TICK_MS);
    }
}

void server_events_close(struct server_events *events)
{
    if (events != NULL) {
        events->is_closed = true;
        env_timer_stop(events->timer);
    }
}

void server_events_destroy(struct server_events **pointer)
{
    struct server_events *events = *pointer;

    *pointer = NULL;
    if (events == NULL) {
        return;
    }
    env_timer_destroy(&events->timer);
    record_writer_deinit(&events->writer);
    free(events);
}
