/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/repair_events.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/record_writer.h"

enum { TICK_MS = 200, ATTEMPTS_MAX = 100 };

struct waiting_event {
    enum replica_repair_event event;
    uint64_t time_ms;
    unsigned attempts;
    char name[64];
    char message[ERROR_TEXT_MAX + 32];
};

struct repair_events {
    struct env_timer *timer;
    struct record_writer writer;
    struct waiting_event waiting[REPAIR_EVENTS_MAX]; /* A ring. */
    uint64_t first, next;
    bool is_closed;
};

static void on_timer_expired(void *data)
{
    static const char *const reasons[] = {[REPLICA_DAMAGE_FOUND] = "StorageDamaged",
        [REPLICA_REPAIRED] = "StorageRepaired",
        [REPLICA_REPAIR_FAILED] = "StorageRepairFailed",
        [REPLICA_FOLLOWER_REGRESSED] = "ServerLostEntries"};
    struct repair_events *events = data;
    struct waiting_event *waiting = &events->waiting[events->first % REPAIR_EVENTS_MAX];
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
        record_writer_event(&events->writer, &key,
            &(struct server_event){.reason = reasons[waiting->event],
                .message = waiting->message,
                .is_warning = waiting->event != REPLICA_REPAIRED,
                .first_ms = waiting->time_ms,
                .count = 1});
    }
}

enum err repair_events_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, struct repair_events **out_events)
{
    struct repair_events *events = calloc(1, sizeof *events);
    enum err err;

    if (events == NULL) {
        return ERR_NO_MEMORY;
    }
    err = record_writer_init(&events->writer, env, replica, machine);
    if (err == ERR_OK) {
        err = env_timer_create(env, on_timer_expired, events, &events->timer);
    }
    if (err != ERR_OK) {
        repair_events_destroy(&events);
        return err;
    }
    *out_events = events;
    return ERR_OK;
}

void repair_events_add(
    struct repair_events *events, enum replica_repair_event event, const char *text)
{
    struct waiting_event *waiting = &events->waiting[events->next % REPAIR_EVENTS_MAX];
    struct replica_status status;

    if (events->is_closed || events->next - events->first == REPAIR_EVENTS_MAX) {
        return;
    }
    replica_status(events->writer.replica, &status);
    *waiting = (struct waiting_event){.event = event, .time_ms = env_wall_ms(events->writer.env)};
    snprintf(waiting->name, sizeof waiting->name, "server-%" PRIu64 ".%" PRIx64 "%02x", status.id,
        waiting->time_ms, (unsigned)(events->next % 256));
    snprintf(waiting->message, sizeof waiting->message, "server %" PRIu64 ": %s", status.id, text);
    if (events->next++ == events->first) {
        env_timer_start(events->timer, 0, TICK_MS);
    }
}

void repair_events_close(struct repair_events *events)
{
    if (events != NULL) {
        events->is_closed = true;
        env_timer_stop(events->timer);
    }
}

void repair_events_destroy(struct repair_events **pointer)
{
    struct repair_events *events = *pointer;

    *pointer = NULL;
    if (events == NULL) {
        return;
    }
    env_timer_destroy(&events->timer);
    record_writer_deinit(&events->writer);
    free(events);
}
