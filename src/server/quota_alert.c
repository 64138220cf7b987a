/* SPDX-License-Identifier: Apache-2.0 */
#include "server/quota_alert.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/trace.h"
#include "server/record_writer.h"
#include "state/size_quota.h"

enum { CHECK_MS = 1000, REPEAT_MS = 600000, MESSAGE_MAX = 256 };

struct quota_alert {
    struct env_timer *timer;
    struct record_writer writer;
    bool is_raised;
    uint64_t raised_ms; /* Wall time. */
    int64_t count;      /* Events written since the alert was raised. */
    uint64_t repeat_ms; /* When the next Event is due. */
};

static void describe(const struct machine_usage *usage, char out[MESSAGE_MAX])
{
    snprintf(out, MESSAGE_MAX,
        "the cluster state (%" PRIu64 " MiB) has reached its quota (%" PRIu64
        " MiB): writes that grow it are refused; delete objects or raise --max-state-size",
        usage->size >> 20, usage->quota >> 20);
}

static void write_event(struct quota_alert *alert, const char *message)
{
    struct object_key key = object_key_of("", "events", "default", SIZE_QUOTA_EVENT);
    uint64_t now_ms = env_now_ms(alert->writer.env);
    bool exists = state_get(state_machine_state(alert->writer.machine), &key) != NULL;

    if (alert->writer.is_busy || (exists && now_ms < alert->repeat_ms)) {
        return;
    }
    alert->repeat_ms = now_ms + REPEAT_MS;
    alert->count++;
    record_writer_event(&alert->writer, &key,
        &(struct server_event){.reason = "StateQuotaExceeded",
            .message = message,
            .is_warning = true,
            .first_ms = alert->raised_ms,
            .count = alert->count});
}

static void on_timer_expired(void *data)
{
    struct quota_alert *alert = data;
    struct replica_status status;
    char message[MESSAGE_MAX];
    bool was_raised = alert->is_raised;

    replica_status(alert->writer.replica, &status);
    alert->is_raised = machine_is_over_quota(&status.state);
    if (!alert->is_raised) {
        if (was_raised) {
            trace(TRACE_INFO, "server", "the cluster state is below its quota again");
        }
        return;
    }
    describe(&status.state, message);
    if (!was_raised) {
        trace(TRACE_ERROR, "server", "%s", message);
        alert->raised_ms = env_wall_ms(alert->writer.env);
        alert->count = 0;
        alert->repeat_ms = 0;
    }
    if (status.role == REPLICA_LEADER) {
        write_event(alert, message);
    }
}

enum err quota_alert_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, struct quota_alert **out_alert)
{
    struct quota_alert *alert = calloc(1, sizeof *alert);
    enum err err;

    if (alert == NULL) {
        return ERR_NO_MEMORY;
    }
    err = record_writer_init(&alert->writer, env, replica, machine);
    if (err == ERR_OK) {
        err = env_timer_create(env, on_timer_expired, alert, &alert->timer);
    }
    if (err != ERR_OK) {
        quota_alert_destroy(&alert);
        return err;
    }
    env_timer_start(alert->timer, CHECK_MS, CHECK_MS);
    *out_alert = alert;
    return ERR_OK;
}

void quota_alert_close(struct quota_alert *alert)
{
    if (alert != NULL) {
        env_timer_stop(alert->timer);
    }
}

void quota_alert_destroy(struct quota_alert **pointer)
{
    struct quota_alert *alert = *pointer;

    *pointer = NULL;
    if (alert == NULL) {
        return;
    }
    env_timer_destroy(&alert->timer);
    record_writer_deinit(&alert->writer);
    free(alert);
}
