/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stats/stats_collector.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/map.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/uuid.h"
#include "schema/field/field.h"

#define MEASUREMENTS "/apis/reckon.dev/v1/measurements"

enum {
    TARGET_MAX = 400,
    UID_MAX = 40,
    WORK_MAX = 8 << 20,
    CONTAINERS_MAX = 4 * MEASUREMENT_PODS_MAX,
    SOON_MS = 2000,
    AGE_MIN_MS = 5000, /* Until then, the runtime's own set-up dominates the CPU time. */
    NEW_MS =
        2 * STATS_COLLECTOR_MS, /* A younger container's CPU rate is averaged over its lifetime. */
};

/* The name and derived usage of the container at the same index in `gauges`. */
struct sample {
    char name[MEASUREMENT_NAME_MAX + 1];
    uint64_t age_ms;
    struct measurement_usage use; /* Set after the read. */
};

/* One set of readings: the machine first, then the containers grouped by pod. */
struct round {
    struct runtime_gauge *gauges;
    struct sample *samples;
    size_t count;
    size_t capacity;
    uint64_t wall_ms;
    struct map by_id; /* The containers' gauges, once they are read. */
};

struct stats_collector {
    struct stats_collector_options options;
    struct env_timer *timer;
    struct api_request *request;
    struct round rounds[2];
    struct round *now, *before; /* The runtime owns `now` while is_reading. */
    char uid[UID_MAX];          /* The Node's UID, or "" if it does not exist. */
    bool is_reading;
};

/* -- Selecting containers ---------------------------------------------------------------------- */

static bool has_room(struct round *round)
{
    size_t capacity = round->capacity == 0 ? 16 : 2 * round->capacity;
    void *grown;

    if (round->count < round->capacity) {
        return true;
    }
    grown = realloc(round->gauges, capacity * sizeof *round->gauges);
    round->gauges = grown == NULL ? round->gauges : grown;
    if (grown != NULL) {
        grown = realloc(round->samples, capacity * sizeof *round->samples);
        round->samples = grown == NULL ? round->samples : grown;
    }
    round->capacity = grown == NULL ? round->capacity : capacity;
    return grown != NULL;
}

/* The container is skipped if memory is exhausted. */
static void add(struct round *round, const char *pod_uid,
    const struct pod_life_container *container, struct bytes name)
{
    struct runtime_gauge *gauge;

    if (round->count == CONTAINERS_MAX || !has_room(round)) {
        return;
    }
    gauge = &round->gauges[round->count];
    *gauge = (struct runtime_gauge){0};
    snprintf(gauge->pod_uid, sizeof gauge->pod_uid, "%s", pod_uid);
    round->samples[round->count] = (struct sample){0};
    if (container != NULL) {
        snprintf(gauge->id, sizeof gauge->id, "%s", container->id);
        snprintf(round->samples[round->count].name, sizeof round->samples[round->count].name,
            "%.*s", TEXT_OF(name));
        round->samples[round->count].age_ms =
            round->wall_ms > container->started_ms ? round->wall_ms - container->started_ms : 0;
    }
    round->count++;
}

static void add_pod(struct round *round, const struct pod_worker *worker)
{
    const struct pod_spec *spec = pod_worker_spec(worker);
    const struct pod_life *life = pod_worker_life(worker);

    for (uint32_t i = 0; i < spec->count; i++) {
        if (life->containers[i].stage == CONTAINER_RUNNING) {
            add(round, pod_worker_uid(worker), &life->containers[i], spec->containers[i].name);
        }
    }
}

/* -- Reporting --------------------------------------------------------------------------------- */

/* The CPU rate is averaged since the previous reading, or since the container started. */
static struct measurement_usage use_of(const struct stats_collector *stats_collector, size_t index)
{
    const struct runtime_gauge *gauge = &stats_collector->now->gauges[index];
    const struct runtime_gauge *before =
        map_get(&stats_collector->before->by_id, bytes_of_string(gauge->id));
    uint64_t age_ms = stats_collector->now->samples[index].age_ms;
    struct measurement_usage use = {.memory = gauge->memory};
    uint64_t window_us = 0, used_ns = gauge->cpu_ns;

    if (before != NULL && before->taken_us < gauge->taken_us && before->cpu_ns <= gauge->cpu_ns) {
        window_us = gauge->taken_us - before->taken_us;
        used_ns = gauge->cpu_ns - before->cpu_ns;
    } else if (age_ms >= AGE_MIN_MS && age_ms < NEW_MS) {
        window_us = age_ms * 1000;
    }
    if (window_us >= 1000) {
        use.window_ms = window_us / 1000;
        use.cpu = used_ns * 1000 / (window_us / 1000);
    }
    return use;
}

/* The number of consecutive readings from `first` that belong to the same pod. */
static uint32_t count_containers(const struct round *round, size_t first)
{
    size_t end = first;

    while (end < round->count &&
           strcmp(round->gauges[end].pod_uid, round->gauges[first].pod_uid) == 0) {
        end++;
    }
    return (uint32_t)(end - first);
}

static uint32_t count_pods(const struct round *round)
{
    uint32_t count = 0;

    for (size_t i = 1; i < round->count; i += count_containers(round, i)) {
        count += count_containers(round, i) <= MEASUREMENT_CONTAINERS_MAX;
    }
    return count;
}

static enum err write_metrics(const struct stats_collector *stats_collector, struct buffer *out)
{
    const struct round *round = stats_collector->now;
    struct pack_writer writer;

    pack_writer_init(&writer, out);
    measurement_write(&writer, round->wall_ms, &round->samples[0].use, count_pods(round));
    for (size_t i = 1; i < round->count;) {
        uint32_t containers = count_containers(round, i);
        uint8_t uid[UUID_SIZE] = {0};

        if (containers > MEASUREMENT_CONTAINERS_MAX) {
            i += containers; /* Skip this pod, or the server would reject the whole report. */
            continue;
        }
        (void)uuid_read(bytes_of_string(round->gauges[i].pod_uid), uid);
        measurement_write_pod(&writer, uid, containers);
        for (size_t end = i + containers; i < end; i++) {
            struct measurement_container container = {
                .name = bytes_of_string(round->samples[i].name), .use = round->samples[i].use};
            measurement_write_container(&writer, &container);
        }
    }
    return pack_writer_result(&writer);
}

/* {"status": {"figures": "..."}} */
static struct doc measurement_of(struct tree *tree, struct bytes metrics)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 2 * MEASUREMENT_SIZE_MAX};
    struct doc measurement = doc_object();
    struct doc status = doc_object();

    if (tree->err == ERR_OK) {
        tree->err = base64_encode(metrics, &text);
    }
    SET_FIELD(tree, &status, MeasurementStatus.figures, tree_copy_text(tree, buffer_bytes(&text)));
    SET_FIELD(tree, &measurement, Measurement.status, status);
    return measurement;
}

static enum err send_request(struct stats_collector *stats_collector, const char *method,
    const char *target, const struct doc *body, api_answered_fn on_answered)
{
    struct api_ask request = {.method = method,
        .target = target,
        .content_type = strcmp(method, "PATCH") == 0 ? API_CLIENT_MERGE_PATCH : API_CLIENT_JSON,
        .body = body,
        .on_answered = on_answered,
        .data = stats_collector};

    return api_client_ask(stats_collector->options.client, &request, &stats_collector->request);
}

static void on_created(void *data, const struct api_outcome *outcome)
{
    struct stats_collector *stats_collector = data;

    stats_collector->request = NULL;
    if (outcome->result == ERR_OK) {
        env_timer_start(stats_collector->timer, SOON_MS, STATS_COLLECTOR_MS);
    } else if (outcome->result != ERR_EXISTS) {
        trace(TRACE_WARNING, "agent", "cannot report resource metrics: %s", outcome->text);
    }
}

/* Create an empty Measurement. Only this write enters the replicated log; later updates are
 * heartbeats. */
static void create_measurement(struct stats_collector *stats_collector)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    AUTO(buffer_deinit) struct buffer metrics = {.size_max = MEASUREMENT_SIZE_MAX};
    const struct measurement_usage nothing = {0};
    struct doc metadata = doc_object(), owner = doc_object(), owners = doc_array();
    struct pack_writer writer;
    struct doc measurement;
    struct tree tree = {.arena = &arena};

    pack_writer_init(&writer, &metrics);
    measurement_write(&writer, 0, &nothing, 0);
    tree.err = pack_writer_result(&writer);
    measurement = measurement_of(&tree, buffer_bytes(&metrics));
    SET_FIELD(&tree, &owner, OwnerReference.apiVersion, doc_text("v1"));
    SET_FIELD(&tree, &owner, OwnerReference.kind, doc_text("Node"));
    SET_FIELD(&tree, &owner, OwnerReference.name, doc_text(stats_collector->options.node));
    SET_FIELD(&tree, &owner, OwnerReference.uid, doc_text(stats_collector->uid));
    tree_append(&tree, &owners, owner);
    SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_text(stats_collector->options.node));
    SET_FIELD(&tree, &metadata, ObjectMeta.ownerReferences, owners);
    SET_FIELD(&tree, &measurement, Measurement.metadata, metadata);
    if (tree.err == ERR_OK) {
        (void)!send_request(stats_collector, "POST", MEASUREMENTS, &measurement, on_created);
    }
}

static void on_reported(void *data, const struct api_outcome *outcome)
{
    struct stats_collector *stats_collector = data;

    stats_collector->request = NULL;
    if (outcome->result == ERR_NOT_FOUND) {
        create_measurement(stats_collector);
    } else if (outcome->result != ERR_OK) {
        trace(TRACE_WARNING, "agent", "cannot report resource metrics: %s", outcome->text);
    }
}

/* Skips this round if the previous report is still in flight. */
static void report(struct stats_collector *stats_collector)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    AUTO(buffer_deinit) struct buffer metrics = {.size_max = MEASUREMENT_SIZE_MAX};
    char target[TARGET_MAX];
    struct doc measurement;
    struct tree tree = {.arena = &arena};

    if (stats_collector->uid[0] == '\0' || stats_collector->request != NULL) {
        return;
    }
    tree.err = write_metrics(stats_collector, &metrics);
    measurement = measurement_of(&tree, buffer_bytes(&metrics));
    snprintf(target, sizeof target, MEASUREMENTS "/%s", stats_collector->options.node);
    if (tree.err == ERR_OK) {
        (void)!send_request(stats_collector, "PATCH", target, &measurement, on_reported);
    }
}

/* -- Rounds ------------------------------------------------------------------------------------ */

static void on_read(void *data, const struct error *error)
{
    struct stats_collector *stats_collector = data;
    struct round *round = stats_collector->now;

    stats_collector->is_reading = false;
    if (error != NULL) {
        return;
    }
    for (size_t i = 0; i < round->count; i++) {
        round->samples[i].use = use_of(stats_collector, i);
    }
    report(stats_collector);
    /* Index the readings by container ID. The machine's reading has the ID "". */
    for (size_t i = 0; i < round->count; i++) {
        (void)!map_set(&round->by_id, bytes_of_string(round->gauges[i].id), &round->gauges[i]);
    }
    stats_collector->now = stats_collector->before;
    stats_collector->before = round;
}

static void clear(struct round *round)
{
    struct bytes key;
    uint32_t cursor = 0;
    void *value;

    while (map_next(&round->by_id, &cursor, &key, &value)) {
        (void)map_remove(&round->by_id, key);
    }
    round->count = 0;
}

static void on_due(void *data)
{
    struct stats_collector *stats_collector = data;
    struct runtime *runtime = stats_collector->options.runtime;
    const struct pod_worker *worker;
    uint32_t cursor = 0;

    if (stats_collector->is_reading) {
        return;
    }
    clear(stats_collector->now);
    stats_collector->now->wall_ms = env_wall_ms(stats_collector->options.env);
    add(stats_collector->now, "", NULL, bytes_of(NULL, 0));
    while ((worker = stats_collector->options.on_pod_wanted(
                stats_collector->options.data, &cursor)) != NULL) {
        add_pod(stats_collector->now, worker);
    }
    if (stats_collector->now->count > 0) {
        stats_collector->is_reading = true;
        runtime->ops->gauge(runtime, stats_collector->now->gauges, stats_collector->now->count,
            RUNTIME_GAUGE_ALL, on_read, stats_collector);
    }
}

const struct runtime_gauge *stats_collector_reading(const struct stats_collector *stats_collector,
    const char *id, struct measurement_usage *out_use)
{
    const struct round *round = stats_collector->before;
    const struct runtime_gauge *gauge = map_get(&round->by_id, bytes_of_string(id));

    if (gauge != NULL) {
        *out_use = round->samples[gauge - round->gauges].use;
    }
    return gauge;
}

uint64_t stats_collector_taken_ms(const struct stats_collector *stats_collector)
{
    return stats_collector->before->wall_ms;
}

void stats_collector_look(struct stats_collector *stats_collector, const struct doc *node)
{
    struct bytes uid = GET_TEXT(node, Node.metadata.uid);

    if (uid.size > 0 && stats_collector->uid[0] == '\0') {
        env_timer_start(stats_collector->timer, 0, STATS_COLLECTOR_MS);
    }
    snprintf(stats_collector->uid, sizeof stats_collector->uid, "%.*s", TEXT_OF(uid));
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err stats_collector_create(
    const struct stats_collector_options *options, struct stats_collector **out_stats_collector)
{
    struct stats_collector *stats_collector = calloc(1, sizeof *stats_collector);
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err;

    if (stats_collector == NULL) {
        return ERR_NO_MEMORY;
    }
    stats_collector->options = *options;
    env_random(options->env, seed, sizeof seed);
    map_init(&stats_collector->rounds[0].by_id, seed, CONTAINERS_MAX);
    map_init(&stats_collector->rounds[1].by_id, seed, CONTAINERS_MAX);
    stats_collector->now = &stats_collector->rounds[0];
    stats_collector->before = &stats_collector->rounds[1];
    err = env_timer_create(options->env, on_due, stats_collector, &stats_collector->timer);
    if (err != ERR_OK) {
        stats_collector_destroy(&stats_collector);
        return err;
    }
    env_timer_start(stats_collector->timer, 0, STATS_COLLECTOR_MS);
    *out_stats_collector = stats_collector;
    return ERR_OK;
}

void stats_collector_destroy(struct stats_collector **pointer)
{
    struct stats_collector *stats_collector = *pointer;

    *pointer = NULL;
    if (stats_collector == NULL) {
        return;
    }
    api_client_cancel(stats_collector->options.client, &stats_collector->request);
    env_timer_destroy(&stats_collector->timer);
    for (size_t i = 0; i < sizeof stats_collector->rounds / sizeof *stats_collector->rounds; i++) {
        map_deinit(&stats_collector->rounds[i].by_id);
        free(stats_collector->rounds[i].gauges);
        free(stats_collector->rounds[i].samples);
    }
    free(stats_collector);
}
