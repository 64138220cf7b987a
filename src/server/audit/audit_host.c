/* SPDX-License-Identifier: Apache-2.0 */
#include "server/audit/audit_host.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/metric_text.h"
#include "base/utf8.h"

enum { TICK_MS = 200 };

struct audit_host {
    struct store *store;
    const struct audit_settings *settings;
    struct env_timer *timer;
    struct audit_shipper *shippers[AUDIT_SINKS_MAX];
    unsigned count;
};

static void on_timer_expired(void *data)
{
    struct audit_host *host = data;
    uint64_t saved = UINT64_MAX - 1;

    for (unsigned i = 0; i < host->count; i++) {
        struct audit_shipper_stat stat;

        audit_shipper_tick(host->shippers[i]);
        stat = audit_shipper_stat(host->shippers[i]);
        saved = stat.saved < saved ? stat.saved : saved;
    }
    store_hold(host->store, saved + 1);
}

enum err audit_host_create(const struct audit_shipper_options *options,
    const struct audit_settings *settings, struct audit_host **out_host, struct error *error)
{
    struct audit_shipper_options shipper = *options;
    struct audit_host *host = calloc(1, sizeof *host);
    enum err err;

    if (host == NULL) {
        return ERR_NO_MEMORY;
    }
    host->store = options->store;
    host->settings = settings;
    shipper.policy = &settings->policy;
    err = env_timer_create(options->env, on_timer_expired, host, &host->timer);
    while (err == ERR_OK && host->count < settings->sinks_count) {
        shipper.sink = settings->sinks[host->count];
        err = audit_shipper_create(&shipper, &host->shippers[host->count], error);
        host->count += err == ERR_OK;
    }
    if (err != ERR_OK) {
        audit_host_destroy(&host);
        return err;
    }
    env_timer_start(host->timer, 0, TICK_MS);
    *out_host = host;
    return ERR_OK;
}

struct status_audit audit_host_status(const struct audit_host *host)
{
    struct status_audit status = {.is_enabled = host != NULL};

    for (unsigned i = 0; host != NULL && i < host->count; i++) {
        struct audit_shipper_stat stat = audit_shipper_stat(host->shippers[i]);

        status.index = i == 0 || stat.index < status.index ? stat.index : status.index;
        status.lag_ms = stat.lag_ms > status.lag_ms ? stat.lag_ms : status.lag_ms;
        status.lost_entries =
            stat.lost_entries > status.lost_entries ? stat.lost_entries : status.lost_entries;
        if (stat.failure != NULL) {
            (void)snprintf(status.failure, sizeof status.failure, "%.16s: %.200s",
                host->settings->sinks[i]->ops->name, stat.failure->text);
            status.failure[utf8_valid_size(bytes_of_string(status.failure))] = '\0';
        }
    }
    return status;
}

enum err audit_host_write_metrics(const struct audit_host *host, struct buffer *out)
{
    static const struct {
        const char *name, *type, *help;
    } families[] = {
        {"reckon_audit_index", "gauge", "Last entry whose audit events the sink has accepted."},
        {"reckon_audit_lag_seconds", "gauge",
            "Age of the oldest entry whose audit events the sink has not accepted."},
        {"reckon_audit_failing", "gauge", "1 if the last attempt to deliver audit events failed."},
        {"reckon_audit_events_total", "counter", "Audit events that this server has delivered."},
        {"reckon_audit_errors_total", "counter", "Failed attempts to deliver audit events."},
        {"reckon_audit_lost_entries_total", "counter",
            "Entries that were dropped before their audit events were delivered."}};
    struct metric_text text;

    metric_text_init(&text, out);
    for (size_t i = 0; host != NULL && i < sizeof families / sizeof families[0]; i++) {
        metric_text_family(&text, families[i].name, families[i].type, families[i].help);
        for (unsigned k = 0; k < host->count; k++) {
            struct audit_shipper_stat stat = audit_shipper_stat(host->shippers[k]);
            const uint64_t values[] = {stat.index, stat.lag_ms / 1000, stat.failure != NULL,
                stat.events, stat.errors, stat.lost_entries};

            metric_text_begin(&text, families[i].name, "");
            metric_text_label(&text, "sink", bytes_of_string(host->settings->sinks[k]->ops->name));
            metric_text_uint(&text, values[i]);
        }
    }
    return text.err;
}

void audit_host_close(struct audit_host *host)
{
    if (host == NULL) {
        return;
    }
    env_timer_stop(host->timer);
    for (unsigned i = 0; i < host->count; i++) {
        audit_shipper_close(host->shippers[i]);
    }
}

void audit_host_destroy(struct audit_host **pointer)
{
    struct audit_host *host = *pointer;

    *pointer = NULL;
    if (host == NULL) {
        return;
    }
    env_timer_destroy(&host->timer);
    for (unsigned i = 0; i < host->count; i++) {
        audit_shipper_destroy(&host->shippers[i]);
    }
    free(host);
}
