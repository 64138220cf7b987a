/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/eviction/eviction_manager.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/eviction/eviction_rank.h"
#include "base/trace.h"

enum {
    CHECK_MS = 2000,
    PRUNE_MS = 300000,      /* Interval of image garbage collection. */
    PRUNE_SOON_MS = 30000,  /* Image GC interval while disk space is low. */
    MEASURE_MAX_MS = 20000, /* Pods not measured within this time are not ranked. */
    LEAVE_MAX_MS = 30000,   /* Longest wait for an evicted pod to stop. */
    PODS_MAX = 4096,
    MESSAGE_MAX = 512
};

struct eviction_manager {
    struct eviction_manager_options options;
    struct env_timer *timer;
    struct host_load load;
    bool is_pruning;
    uint64_t free_target;    /* Free disk bytes that pruning should reach. */
    uint64_t prune_again_ms; /* This and the following times use the loop clock. */
    uint64_t measured_ms;    /* When measuring the pods began, or 0. */
    uint64_t evictions[PRESSURE_KINDS];
    uint64_t leaving_ms;     /* When the wait for evicted pods to stop began, or 0. */
    enum pressure_kind kind; /* The resource being measured. */
    bool is_of_inodes;
    bool has_pruned; /* Images were pruned since disk pressure began. */
    bool is_emptying_trash;
};

/* -- Events ------------------------------------------------------------------------------------ */

__attribute__((format(printf, 4, 5))) static void record_event(
    const struct eviction_manager *eviction_manager, bool is_warning, const char *reason,
    const char *format, ...)
{
    struct event_about about = {.kind = "Node",
        .name = bytes_of_string(eviction_manager->options.node),
        .uid = bytes_of_string(eviction_manager->options.node)};
    char text[MESSAGE_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    trace(is_warning ? TRACE_WARNING : TRACE_INFO, "agent", "%s: %s", reason, text);
    event_recorder_tell(
        eviction_manager->options.recorder, &about, is_warning, reason, bytes_of_string(text));
}

static void report_changes(
    const struct eviction_manager *eviction_manager, const struct pressure *before)
{
    static const char *const reasons[PRESSURE_KINDS][2] = {
        {"NodeHasSufficientMemory", "NodeHasInsufficientMemory"},
        {"NodeHasNoDiskPressure", "NodeHasDiskPressure"},
        {"NodeHasSufficientPID", "NodeHasInsufficientPID"}};

    for (unsigned i = 0; i < PRESSURE_KINDS; i++) {
        bool is_short = eviction_manager->options.pressure->is_short[i];

        if (is_short != before->is_short[i]) {
            record_event(eviction_manager, false, reasons[i][is_short], "Node %s status is now: %s",
                eviction_manager->options.node, reasons[i][is_short]);
        }
    }
}

/* -- Images ------------------------------------------------------------------------------------ */

static void on_pruned(void *data, const struct error *error)
{
    struct eviction_manager *eviction_manager = data;
    struct host_load load;

    eviction_manager->is_pruning = false;
    if (error != NULL && error->code == ERR_BUSY) { /* A pull or import is running. */
        eviction_manager->prune_again_ms = env_now_ms(eviction_manager->options.env) + CHECK_MS;
        return;
    }
    eviction_manager->has_pruned = true;
    eviction_manager->options.on_load_read(eviction_manager->options.load_data, &load);
    if (error != NULL && error->code != ERR_OK) {
        record_event(eviction_manager, true, "ImageGCFailed", "%s", error->text);
    } else if (eviction_manager->free_target != 0 && pressure_disk_target(&load) != 0) {
        record_event(eviction_manager, true, "FreeDiskSpaceFailed",
            "Failed to garbage collect required amount of images: %lld bytes of the disk are free, "
            "and the remaining images are in use or were used recently",
            (long long)(load.image_disk.size > 0 ? load.image_disk.free : load.disk.free));
    }
}

static void prune_images(struct eviction_manager *eviction_manager)
{
    uint64_t now_ms = env_now_ms(eviction_manager->options.env);
    struct runtime *runtime = eviction_manager->options.runtime;

    if (eviction_manager->is_pruning || now_ms < eviction_manager->prune_again_ms) {
        return;
    }
    eviction_manager->is_pruning = true;
    eviction_manager->free_target = pressure_disk_target(&eviction_manager->load);
    eviction_manager->prune_again_ms =
        now_ms + (eviction_manager->free_target != 0 ? PRUNE_SOON_MS : PRUNE_MS);
    runtime->ops->images_prune(runtime, eviction_manager->free_target, on_pruned, eviction_manager);
}

/* Unused images go first, because they can be pulled again. */
static void empty_trash(struct eviction_manager *eviction_manager)
{
    const struct eviction_manager_options *options = &eviction_manager->options;

    eviction_manager->is_emptying_trash =
        options->on_disk_measured != NULL &&
        options->on_disk_measured(
            options->data, eviction_manager->has_pruned &&
                               options->pressure->needs[PRESSURE_DISK] != PRESSURE_NEEDS_NOTHING);
}

/* -- Pods -------------------------------------------------------------------------------------- */

static bool is_soft(const struct eviction_manager *eviction_manager, enum pressure_kind kind)
{
    return eviction_manager->options.pressure->needs[kind] == PRESSURE_NEEDS_SOFT_EVICTION;
}

static uint64_t pod_grace_max_ms(
    const struct eviction_manager *eviction_manager, enum pressure_kind kind)
{
    return is_soft(eviction_manager, kind) ? eviction_manager->load.soft.pod_grace_max_ms : 0;
}

/* The load with the thresholds that have caused the eviction. */
static struct host_load load_for(
    const struct eviction_manager *eviction_manager, enum pressure_kind kind)
{
    struct host_load load = eviction_manager->load;

    if (is_soft(eviction_manager, kind)) {
        load.thresholds = load.soft.thresholds;
        load.thresholds.disk.is_set = true; /* Soft thresholds have no default. */
    }
    return load;
}

static void measure_pods(struct eviction_manager *eviction_manager, enum pressure_kind kind)
{
    struct pod_worker *worker;
    uint32_t cursor = 0;

    while ((worker = eviction_manager->options.on_pod_wanted(
                eviction_manager->options.data, &cursor)) != NULL) {
        pod_worker_weigh(worker, kind, eviction_manager->is_of_inodes);
    }
    eviction_manager->kind = kind;
    eviction_manager->measured_ms = env_now_ms(eviction_manager->options.env);
}

static void remove_dead_containers(const struct eviction_manager *eviction_manager)
{
    const struct eviction_manager_options *options = &eviction_manager->options;
    struct pod_worker *worker;
    unsigned count = 0;

    for (uint32_t cursor = 0; (worker = options->on_pod_wanted(options->data, &cursor)) != NULL;) {
        count += pod_worker_free_disk(worker);
    }
    if (count > 0) {
        record_event(eviction_manager, true, "DeadContainersRemoved",
            "Removed the exited containers of %u pods, with their logs, to free disk space", count);
    }
}

/* Evict the top-ranked pod, once all pods are measured or measuring has timed out. */
static void choose(struct eviction_manager *eviction_manager)
{
    struct eviction_rank_pod *pods = calloc(PODS_MAX, sizeof *pods);
    struct pod_worker **workers = calloc(PODS_MAX, sizeof *workers);
    uint64_t waited_ms = env_now_ms(eviction_manager->options.env) - eviction_manager->measured_ms;
    char message[POD_MESSAGE_MAX];
    struct pod_worker *worker;
    uint32_t cursor = 0;
    size_t count = 0;
    bool is_waiting = false;
    int chosen = -1;

    while (pods != NULL && workers != NULL && count < PODS_MAX &&
           (worker = eviction_manager->options.on_pod_wanted(
                eviction_manager->options.data, &cursor)) != NULL) {
        const struct pod_use *use = pod_worker_weight(worker);

        if (use != NULL) {
            workers[count] = worker;
            pods[count++] = (struct eviction_rank_pod){.spec = pod_worker_spec(worker), .use = use};
        } else {
            is_waiting = is_waiting || pod_worker_life(worker)->stage == POD_RUNNING;
        }
    }
    if (!is_waiting || waited_ms >= MEASURE_MAX_MS) {
        chosen = eviction_manager->is_of_inodes
                     ? eviction_rank_choose_by_inodes(pods, count)
                     : eviction_rank_choose(eviction_manager->kind, pods, count);
        eviction_manager->measured_ms = 0;
    }
    if (chosen >= 0) {
        struct host_load load = load_for(eviction_manager, eviction_manager->kind);

        eviction_rank_describe(eviction_manager->kind, &load, &pods[chosen], message);
        pod_worker_evict(
            workers[chosen], message, pod_grace_max_ms(eviction_manager, eviction_manager->kind));
        eviction_manager->evictions[eviction_manager->kind]++;
        eviction_manager->leaving_ms = 0;
    }
    free(pods);
    free(workers);
}

/* Whether an evicted pod still holds its resources. */
static bool is_leaving(const struct eviction_manager *eviction_manager)
{
    struct pod_worker *worker;
    uint32_t cursor = 0;

    while ((worker = eviction_manager->options.on_pod_wanted(
                eviction_manager->options.data, &cursor)) != NULL) {
        if (pod_worker_is_leaving(worker)) {
            return true;
        }
    }
    return false;
}

/* Whether the next eviction must wait to see how much the previous one frees. */
static bool is_waiting(struct eviction_manager *eviction_manager, enum pressure_kind kind)
{
    uint64_t now_ms = env_now_ms(eviction_manager->options.env);

    if (!is_leaving(eviction_manager)) {
        eviction_manager->leaving_ms = 0;
        return false;
    }
    eviction_manager->leaving_ms =
        eviction_manager->leaving_ms == 0 ? now_ms : eviction_manager->leaving_ms;
    return now_ms - eviction_manager->leaving_ms <
           LEAVE_MAX_MS + pod_grace_max_ms(eviction_manager, kind);
}

/* Returns the resource that requires an eviction now, or PRESSURE_KINDS. A resource that has
 * recovered causes no eviction, even while its pressure condition is still set. */
static enum pressure_kind find_need(const struct eviction_manager *eviction_manager)
{
    for (unsigned need = PRESSURE_NEEDS_HARD_EVICTION; need != PRESSURE_NEEDS_NOTHING; need--) {
        for (unsigned i = 0; i < PRESSURE_KINDS; i++) {
            if (eviction_manager->options.pressure->needs[i] == need &&
                (i != PRESSURE_DISK ||
                    (eviction_manager->has_pruned && !eviction_manager->is_emptying_trash))) {
                return i;
            }
        }
    }
    return PRESSURE_KINDS;
}

static void relieve(struct eviction_manager *eviction_manager)
{
    static const char *const names[PRESSURE_KINDS] = {"memory", "ephemeral-storage", "pids"};
    enum pressure_kind kind = find_need(eviction_manager);

    if (kind == PRESSURE_KINDS) {
        eviction_manager->measured_ms = 0;
        eviction_manager->leaving_ms = 0;
    } else if (is_waiting(eviction_manager, kind)) {
        eviction_manager->measured_ms = 0;
    } else if (eviction_manager->measured_ms == 0 || eviction_manager->kind != kind) {
        struct host_load load = load_for(eviction_manager, kind);

        eviction_manager->is_of_inodes = pressure_is_of_inodes(kind, &load);
        record_event(eviction_manager, true, "EvictionThresholdMet", "Attempting to reclaim %s",
            eviction_manager->is_of_inodes ? "inodes" : names[kind]);
        measure_pods(eviction_manager, kind);
    } else {
        choose(eviction_manager);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void on_check_due(void *data)
{
    struct eviction_manager *eviction_manager = data;
    struct pressure before = *eviction_manager->options.pressure;
    bool was_disk_low = pressure_disk_target(&eviction_manager->load) != 0;

    eviction_manager->options.on_load_read(
        eviction_manager->options.load_data, &eviction_manager->load);
    if (pressure_update(eviction_manager->options.pressure, &eviction_manager->load,
            env_now_ms(eviction_manager->options.env))) {
        report_changes(eviction_manager, &before);
        eviction_manager->options.on_pressure_changed(eviction_manager->options.data);
    }
    if (!was_disk_low && pressure_disk_target(&eviction_manager->load) != 0) {
        eviction_manager->prune_again_ms = 0;
    }
    if (eviction_manager->options.pressure->needs[PRESSURE_DISK] != PRESSURE_NEEDS_NOTHING) {
        if (before.needs[PRESSURE_DISK] == PRESSURE_NEEDS_NOTHING) {
            eviction_manager->has_pruned = false;
            eviction_manager->prune_again_ms = 0;
        }
        remove_dead_containers(eviction_manager);
    }
    prune_images(eviction_manager);
    empty_trash(eviction_manager);
    relieve(eviction_manager);
}

enum err eviction_manager_create(
    const struct eviction_manager_options *options, struct eviction_manager **out_eviction_manager)
{
    struct eviction_manager *eviction_manager = calloc(1, sizeof *eviction_manager);
    enum err err;

    if (eviction_manager == NULL) {
        return ERR_NO_MEMORY;
    }
    eviction_manager->options = *options;
    err = env_timer_create(options->env, on_check_due, eviction_manager, &eviction_manager->timer);
    if (err != ERR_OK) {
        eviction_manager_destroy(&eviction_manager);
        return err;
    }
    /* Delay pruning until the previous agent's containers are found, because their images are in
     * use. */
    eviction_manager->prune_again_ms = env_now_ms(options->env) + PRUNE_SOON_MS;
    env_timer_start(eviction_manager->timer, 0, CHECK_MS);
    *out_eviction_manager = eviction_manager;
    return ERR_OK;
}

void eviction_manager_expose(
    const struct eviction_manager *eviction_manager, struct metric_text *text)
{
    static const char name[] = "kubelet_evictions";
    static const char *const signals[PRESSURE_KINDS] = {[PRESSURE_MEMORY] = "memory.available",
        [PRESSURE_DISK] = "nodefs.available",
        [PRESSURE_PIDS] = "pid.available"};

    metric_text_family(text, name, "counter", "Evicted pods, by eviction signal");
    for (unsigned i = 0; eviction_manager != NULL && i < PRESSURE_KINDS; i++) {
        metric_text_begin(text, name, "");
        metric_text_label(text, "eviction_signal", bytes_of_string(signals[i]));
        metric_text_uint(text, eviction_manager->evictions[i]);
    }
}

void eviction_manager_destroy(struct eviction_manager **pointer)
{
    struct eviction_manager *eviction_manager = *pointer;

    *pointer = NULL;
    if (eviction_manager == NULL) {
        return;
    }
    env_timer_destroy(&eviction_manager->timer);
    free(eviction_manager);
}
