/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the largest volumes while the disk is short, for events and for the ranking of pods. */
#include "agent/eviction/eviction_manager_impl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/eviction/largest_volumes_linux.h"
#include "base/check.h"
#include "base/text.h"
#include "base/trace.h"

enum { REPEAT_MS = 600000, REQUEST_MS = 5000, FRESH_MS = 30000 };

struct volume_report {
    struct eviction_manager *eviction_manager;
    struct env_worker *worker;
    struct env_job job;
    struct beacon stop;
    struct api_request *request;
    struct largest_volumes volumes;
    size_t next; /* The volume whose claim is being asked for. */
    bool is_for_events, is_done;
    uint64_t done_ms;
};

/* The event is in the owner's namespace, because others must not learn its names. */
static void tell_owner(
    const struct eviction_manager_options *options, const struct largest_volume *volume)
{
    const bool is_claim = volume->pod_uid[0] == '\0';
    struct event_about about = {.kind = is_claim ? "PersistentVolumeClaim" : "Pod",
        .name = bytes_of_string(volume->owner),
        .uid = bytes_of_string(is_claim ? volume->claim_uid : volume->pod_uid)};
    char text[LARGEST_VOLUMES_TEXT_SIZE];

    if (volume->owner[0] != '\0' && text_next(&about.name, '/', &about.namespace)) {
        (void)snprintf(text, sizeof text,
            "The disk of node %s is almost full, and volume %s is among its largest (%" PRIu64
            " MiB, %" PRIu64 " inodes)",
            options->node, volume->name, volume->bytes >> 20, volume->files);
        event_recorder_tell(options->recorder, &about, true, "DiskUsage", bytes_of_string(text));
    }
}

static void record(struct volume_report *report)
{
    const struct eviction_manager_options *options = &report->eviction_manager->options;
    char text[LARGEST_VOLUMES_TEXT_SIZE];
    struct pod_worker *worker;

    for (uint32_t cursor = 0; (worker = options->on_pod_wanted(options->data, &cursor)) != NULL;) {
        largest_volumes_name_pod(&report->volumes, pod_worker_spec(worker)->pod);
    }
    largest_volumes_describe(&report->volumes, text);
    trace(TRACE_WARNING, "agent", "the disk is almost full; %s", text);
    eviction_manager_record(report->eviction_manager, true, "DiskUsage",
        "The disk is almost full; \"reckon doctor\" on the node names the largest volumes");
    for (size_t i = 0; i < report->volumes.count && i < LARGEST_VOLUMES_NAMED; i++) {
        tell_owner(options, &report->volumes.items[i]);
    }
}

static void ask_next(struct volume_report *report);

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct volume_report *report = data;

    report->request = NULL;
    largest_volumes_name_claim(
        &report->volumes.items[report->next++], outcome->result == ERR_OK ? outcome->doc : NULL);
    if (outcome->result != ERR_OK && outcome->result != ERR_NOT_FOUND &&
        outcome->result != ERR_FORBIDDEN) {
        report->next = report->volumes.count; /* Evictions must not wait for an absent API. */
    }
    ask_next(report);
}

static void ask_next(struct volume_report *report)
{
    char target[sizeof "/api/v1/persistentvolumes/" + LARGEST_VOLUMES_NAME_SIZE];
    const struct api_ask ask = {.method = "GET",
        .target = target,
        .timeout_ms = REQUEST_MS,
        .on_answered = on_answered,
        .data = report};

    for (; report->next < report->volumes.count; report->next++) {
        const struct largest_volume *volume = &report->volumes.items[report->next];

        (void)snprintf(target, sizeof target, "/api/v1/persistentvolumes/%s", volume->name);
        if (volume->pod_uid[0] == '\0' && api_client_ask(report->eviction_manager->options.client,
                                              &ask, &report->request) == ERR_OK) {
            return;
        }
    }
    report->is_done = true;
    report->done_ms = env_now_ms(report->eviction_manager->options.env);
    if (report->is_for_events) {
        record(report);
    }
}

static void measure(struct env_job *job)
{
    struct volume_report *report = LIST_ITEM(job, struct volume_report, job);

    largest_volumes_measure(
        report->eviction_manager->options.data_dir, &report->stop, &report->volumes);
}

static void on_measured(struct env_job *job)
{
    struct volume_report *report = LIST_ITEM(job, struct volume_report, job);

    if (beacon_see(&report->stop) == 0) {
        ask_next(report);
    }
}

static void start(struct eviction_manager *eviction_manager, bool is_for_events)
{
    struct volume_report *report = calloc(1, sizeof *report);

    CHECK(report != NULL);
    eviction_manager_end_report(eviction_manager);
    report->eviction_manager = eviction_manager;
    report->job = (struct env_job){.run = measure, .on_done = on_measured};
    report->is_for_events = is_for_events;
    if (env_worker_create(eviction_manager->options.env, "disk-usage", &report->worker) != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot measure the volumes: out of threads");
        free(report);
        return;
    }
    eviction_manager->report = report;
    env_worker_submit(report->worker, &report->job);
}

void eviction_manager_report_volumes(struct eviction_manager *eviction_manager)
{
    const uint64_t now_ms = env_now_ms(eviction_manager->options.env);

    if (!eviction_manager->options.pressure->is_short[PRESSURE_DISK]) {
        eviction_manager->next_report_ms = 0;
    } else if (eviction_manager->disk.is_exhausted &&
               !eviction_manager_is_measuring_volumes(eviction_manager) &&
               eviction_manager->options.data_dir != NULL &&
               now_ms >= eviction_manager->next_report_ms) {
        eviction_manager->next_report_ms = now_ms + REPEAT_MS;
        start(eviction_manager, true);
    }
}

void eviction_manager_measure_volumes(struct eviction_manager *eviction_manager)
{
    const struct volume_report *report = eviction_manager->report;

    if (eviction_manager->options.data_dir != NULL &&
        (report == NULL || (report->is_done && env_now_ms(eviction_manager->options.env) >=
                                                   report->done_ms + FRESH_MS))) {
        start(eviction_manager, false);
    }
}

bool eviction_manager_is_measuring_volumes(const struct eviction_manager *eviction_manager)
{
    return eviction_manager->report != NULL && !eviction_manager->report->is_done;
}

uint64_t eviction_manager_claim_excess(
    const struct eviction_manager *eviction_manager, const struct doc *pod)
{
    const struct volume_report *report = eviction_manager->report;

    return report != NULL && report->is_done ? largest_volumes_excess(&report->volumes, pod) : 0;
}

void eviction_manager_end_report(struct eviction_manager *eviction_manager)
{
    struct volume_report *report = eviction_manager->report;

    if (report != NULL) {
        beacon_show(&report->stop, 1);
        env_worker_destroy(&report->worker);
        api_client_cancel(eviction_manager->options.client, &report->request);
        free(report);
        eviction_manager->report = NULL;
    }
}
