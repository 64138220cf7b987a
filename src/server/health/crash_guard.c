/* SPDX-License-Identifier: Apache-2.0 */
#include "server/health/crash_guard.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/metric_text.h"
#include "base/timestamp.h"
#include "base/trace.h"
#include "server/data_dir.h"
#include "server/health/crash_history.h"
#include "server/health/server_events.h"

enum { TICK_MS = 1000, EVENT_AGE_MAX_MS = 3600 * 1000, FILE_SIZE_MAX = 16 << 20 };

static void log_skip(const struct activity_skip *skip, bool is_over)
{
    char work[ACTIVITY_NAME_SIZE + ACTIVITY_KEY_SIZE + 2], until[TIMESTAMP_SIZE + 1];
    bool has_key = skip->id.key[0] != '\0';

    snprintf(work, sizeof work, "%s%s%s%s", skip->id.name, has_key ? " " : "", skip->id.key,
        has_key && skip->is_prefix ? "*" : "");
    timestamp_write(skip->until_ms, until);
    if (is_over) {
        trace(TRACE_INFO, "server", "no longer skipping %s", work);
    } else {
        trace(TRACE_ERROR, "server", "skipping %s until %s, after repeated crashes", work, until);
    }
}

static void on_timer_expired(void *data)
{
    struct crash_guard *guard = data;
    size_t before = activity_skips_count();

    activity_expire_skips(env_wall_ms(guard->env));
    for (size_t i = activity_skips_count(); i < before; i++) {
        log_skip(&activity_skips()[i], true);
    }
}

static void follow_history(struct crash_guard *guard, struct bytes text)
{
    struct crash_history *history = malloc(sizeof *history);

    CHECK(history != NULL);
    crash_history_read(text, RECKON_VERSION, env_wall_ms(guard->env), history);
    if (history->count > 0) {
        const struct crash *last = &history->crashes[history->count - 1];

        guard->crashed_ms = last->time_ms;
        snprintf(guard->crashed_in, sizeof guard->crashed_in, "%s", last->id.name);
    }
    if (history->skips_count > 0) {
        CHECK(env_timer_create(guard->env, on_timer_expired, guard, &guard->timer) == ERR_OK);
        env_timer_start(guard->timer, TICK_MS, TICK_MS);
        activity_set_skips(history->skips, history->skips_count);
    }
    for (size_t i = 0; i < history->skips_count; i++) {
        log_skip(&history->skips[i], false);
    }
    free(history);
}

void crash_guard_init(struct crash_guard *guard, struct env *env, const char *dir)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = FILE_SIZE_MAX};
    struct error error = {0};
    enum err err = data_dir_read(env, dir, DATA_FILE_CRASHES, &text, &error);

    *guard = (struct crash_guard){.env = env};
    if (err == ERR_OK) {
        follow_history(guard, buffer_bytes(&text));
        err = data_dir_update(
            env, dir, DATA_FILE_CRASHES, crash_history_tail(buffer_bytes(&text)), &error);
    }
    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        trace(TRACE_WARNING, "server", "cannot keep the list of crashes: %s", error.text);
    }
}

void crash_guard_deinit(struct crash_guard *guard)
{
    if (guard->timer != NULL) {
        activity_set_skips(NULL, 0);
    }
    env_timer_destroy(&guard->timer);
}

/* The skips with the name of the one at `position`; 0 unless it is the first of them. */
static size_t count_same_name(size_t position)
{
    const struct activity_skip *skips = activity_skips();
    size_t count = 0;

    for (size_t i = 0; i < activity_skips_count(); i++) {
        count += strcmp(skips[i].id.name, skips[position].id.name) == 0;
        if (count > 0 && i < position) {
            return 0;
        }
    }
    return count;
}

void crash_guard_add_events(const struct crash_guard *guard, struct server_events *events)
{
    char text[ERROR_TEXT_MAX], until[TIMESTAMP_SIZE + 1];
    struct server_event event = {.reason = "ServerCrashed",
        .message = text,
        .is_warning = true,
        .first_ms = guard->crashed_ms};

    if (guard->crashed_ms != 0 && env_wall_ms(guard->env) < guard->crashed_ms + EVENT_AGE_MAX_MS) {
        snprintf(text, sizeof text, "crashed (%s); its log output has the stack trace",
            guard->crashed_in);
        server_events_add(events, 0, &event);
    }
    event.reason = "WorkSkipped";
    event.first_ms = 0;
    for (size_t i = 0; i < activity_skips_count(); i++) {
        if (count_same_name(i) > 0) {
            timestamp_write(activity_skips()[i].until_ms, until);
            snprintf(text, sizeof text,
                "skips work of %s until %s, after repeated crashes; its log output has the details",
                activity_skips()[i].id.name, until);
            server_events_add(events, 0, &event);
        }
    }
}

enum err crash_guard_write_metrics(const struct crash_guard *guard, struct buffer *out)
{
    static const char skipped[] = "reckon_skipped_work";
    struct metric_text text;

    metric_text_init(&text, out);
    metric_text_single(&text, "reckon_last_crash_timestamp_seconds", "gauge",
        "When this server last crashed, or 0.", guard->crashed_ms / 1000);
    metric_text_family(
        &text, skipped, "gauge", "Keys and jobs that are skipped after repeated crashes.");
    for (size_t i = 0; i < activity_skips_count(); i++) {
        if (count_same_name(i) > 0) {
            metric_text_begin(&text, skipped, "");
            metric_text_label(&text, "name", bytes_of_string(activity_skips()[i].id.name));
            metric_text_uint(&text, count_same_name(i));
        }
    }
    if (activity_skips_count() == 0) {
        metric_text_begin(&text, skipped, "");
        metric_text_uint(&text, 0);
    }
    return text.err;
}
