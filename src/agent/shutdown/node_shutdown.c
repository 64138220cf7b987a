/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/shutdown/node_shutdown.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/trace.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/kubelet/shutdown_reason.h"

enum {
    POLL_MS = 50,
    KILL_MS = 15000, /* After the grace period: for SIGKILL to work and volumes to be unmounted. */
    DELETIONS_MS = 3000, /* From the start: for the node controller's deletions to arrive. */
    REPORT_MS = 3000     /* For the last statuses to reach the API, which may be gone already. */
};

struct node_shutdown {
    struct node_shutdown_options options;
    struct env_timer *timer;
    uint64_t end_ms;           /* When all grace periods must be over. */
    uint64_t deletions_end_ms; /* Until when deletions are awaited. */
    uint64_t deadline_ms;      /* When the current wait ends. */
    int64_t priority;          /* Pods up to this priority have been told to stop. */
    bool is_reporting;         /* All priorities are done. */
};

static struct pod_worker *next_pod(const struct node_shutdown *shutdown, uint32_t *cursor)
{
    return shutdown->options.on_pod_wanted(shutdown->options.pods_data, cursor);
}

static int64_t priority_of(const struct pod_worker *worker)
{
    return GET_INT(pod_worker_spec(worker)->pod, Pod.spec.priority);
}

/* The lowest priority above `floor` among active pods, or INT64_MAX. */
static int64_t priority_above(const struct node_shutdown *shutdown, int64_t floor)
{
    const struct pod_worker *worker;
    int64_t lowest = INT64_MAX;
    uint32_t cursor = 0;

    while ((worker = next_pod(shutdown, &cursor)) != NULL) {
        int64_t priority = priority_of(worker);

        if (priority > floor && priority < lowest && pod_worker_life(worker)->stage < POD_ENDED) {
            lowest = priority;
        }
    }
    return lowest;
}

static bool has_driver_volume(const struct pod_spec *spec)
{
    FOR_EACH (volume, GET(spec->pod, Pod.spec.volumes)) {
        if (HAS(volume, Volume.persistentVolumeClaim) || HAS(volume, Volume.ephemeral) ||
            HAS(volume, Volume.csi)) {
            return true;
        }
    }
    return false;
}

/* Whether a pod is left that the node controller may still delete. Before the last priority, only
 * stopped pods with volumes count: the next priority may have the driver that unmounts them. */
static bool may_be_deleted(const struct node_shutdown *shutdown, bool is_last)
{
    const struct pod_worker *worker;
    uint32_t cursor = 0;

    while ((worker = next_pod(shutdown, &cursor)) != NULL) {
        const struct pod_spec *spec = pod_worker_spec(worker);

        if (!spec->is_deleted && !pod_worker_life(worker)->is_over && !spec->is_finished &&
            GET_COUNT(spec->pod, Pod.metadata.ownerReferences) > 0 &&
            (is_last || (pod_worker_life(worker)->is_shutting_down && has_driver_volume(spec)))) {
            return true;
        }
    }
    return false;
}

/* A StatefulSet replaces a deleted pod only after the agent has confirmed the deletion. */
static bool is_pod_reporting(const struct pod_worker *worker)
{
    const struct pod_spec *spec = pod_worker_spec(worker);

    return pod_worker_is_reporting(worker) ||
           (spec->is_deleted && !HAS(spec->pod, Pod.metadata.finalizers));
}

static bool is_waiting(const struct node_shutdown *shutdown)
{
    const struct pod_worker *worker;
    uint32_t cursor = 0;

    while ((worker = next_pod(shutdown, &cursor)) != NULL) {
        const struct pod_life *life = pod_worker_life(worker);
        bool is_stopped =
            pod_life_is_still(life, pod_worker_spec(worker)) && life->stage != POD_CLEANING;

        if (shutdown->is_reporting ? is_pod_reporting(worker)
                                   : life->is_shutting_down && !is_stopped) {
            return true;
        }
    }
    return shutdown->is_reporting &&
           shutdown->options.is_node_reporting(shutdown->options.pods_data);
}

static uint64_t grace_of(const struct pod_spec *spec, uint64_t limit_ms)
{
    const uint64_t grace_s = (uint64_t)(spec->is_deleted ? spec->delete_grace_s : spec->grace_s);

    return grace_s > limit_ms / 1000 ? limit_ms : grace_s * 1000;
}

static void stop_priority(struct node_shutdown *shutdown, uint64_t now_ms)
{
    uint64_t share_ms = shutdown->end_ms > now_ms ? shutdown->end_ms - now_ms : 0;
    uint64_t longest_ms = 0;
    unsigned priorities_count = 1;
    struct pod_worker *worker;
    uint32_t cursor = 0;

    for (int64_t at = priority_above(shutdown, shutdown->priority); at != INT64_MAX;
         at = priority_above(shutdown, at)) {
        priorities_count++;
    }
    share_ms /= priorities_count;
    trace(TRACE_INFO, "agent", "stopping the pods of priority %" PRId64, shutdown->priority);
    while ((worker = next_pod(shutdown, &cursor)) != NULL) {
        uint64_t grace_ms = grace_of(pod_worker_spec(worker), share_ms);

        if (priority_of(worker) == shutdown->priority) {
            longest_ms = grace_ms > longest_ms ? grace_ms : longest_ms;
            pod_worker_shut_down(worker, grace_ms);
            shutdown->options.on_pod_stopping(shutdown->options.pods_data, worker);
        }
    }
    shutdown->deadline_ms = now_ms + longest_ms + KILL_MS;
}

static void on_timer_expired(void *data)
{
    struct node_shutdown *shutdown = data;
    uint64_t now_ms = env_now_ms(shutdown->options.env);
    int64_t next;

    if (is_waiting(shutdown)) {
        if (now_ms < shutdown->deadline_ms) {
            return;
        }
        trace(TRACE_WARNING, "agent", "shutdown: gave up waiting for %s",
            shutdown->is_reporting ? "the API to accept the pods' statuses" : "some pods to stop");
    }
    if (shutdown->is_reporting) {
        env_timer_stop(shutdown->timer);
        shutdown->options.on_done(shutdown->options.data);
        return;
    }
    next = priority_above(shutdown, shutdown->priority);
    if (now_ms < shutdown->deletions_end_ms && may_be_deleted(shutdown, next == INT64_MAX)) {
        return;
    }
    shutdown->priority = next;
    if (next != INT64_MAX) {
        stop_priority(shutdown, now_ms);
    } else {
        shutdown->is_reporting = true;
        shutdown->deadline_ms = now_ms + REPORT_MS;
    }
}

enum err node_shutdown_create(
    const struct node_shutdown_options *options, struct node_shutdown **out_shutdown)
{
    struct node_shutdown *shutdown = calloc(1, sizeof *shutdown);

    if (shutdown == NULL ||
        env_timer_create(options->env, on_timer_expired, shutdown, &shutdown->timer) != ERR_OK) {
        free(shutdown);
        return ERR_NO_MEMORY;
    }
    shutdown->options = *options;
    shutdown->end_ms = env_now_ms(options->env) +
                       (options->is_short ? NODE_SHUTDOWN_SHORT_MS : NODE_SHUTDOWN_MAX_MS);
    shutdown->deletions_end_ms =
        options->expects_deletions ? env_now_ms(options->env) + DELETIONS_MS : 0;
    shutdown->priority = INT64_MIN;
    env_timer_start(shutdown->timer, 0, POLL_MS);
    *out_shutdown = shutdown;
    return ERR_OK;
}

/* Any other pod may finish before its turn, and would then never get one. */
bool node_shutdown_defers(const struct pod_worker *worker, const struct doc *pod)
{
    const struct pod_life *life = pod_worker_life(worker);

    return HAS(pod, Pod.metadata.deletionTimestamp) && life->stage <= POD_RUNNING &&
           !life->is_shutting_down && !life->is_deleted &&
           pod_worker_spec(worker)->restart == POD_RESTART_ALWAYS;
}

/* The node controller deletes such a pod only if its status does not show yet that it runs. */
void node_shutdown_prepare_update(
    struct node_shutdown *shutdown, struct pod_worker *worker, const struct doc *pod)
{
    const struct pod_spec *spec = pod_worker_spec(worker);
    const uint64_t now_ms = env_now_ms(shutdown->options.env);

    if (HAS(pod, Pod.metadata.deletionTimestamp) && !spec->is_deleted &&
        !pod_worker_life(worker)->is_shutting_down && spec->restart != POD_RESTART_ALWAYS &&
        TEXT_IS(condition_find(pod, "DisruptionTarget"), PodCondition.reason,
            SHUTDOWN_DELETION_REASON)) {
        pod_worker_shut_down(
            worker, grace_of(spec, shutdown->end_ms > now_ms ? shutdown->end_ms - now_ms : 0));
    }
}

void node_shutdown_destroy(struct node_shutdown **shutdown)
{
    if (*shutdown != NULL) {
        env_timer_destroy(&(*shutdown)->timer);
        free(*shutdown);
        *shutdown = NULL;
    }
}
