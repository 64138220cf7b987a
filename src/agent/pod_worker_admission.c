/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_worker_impl.h"

#include "agent/eviction/eviction_rank.h"
#include "agent/pod/pod_fit.h"
#include "schema/field/field.h"

enum { LABELS_WAIT_MS = 2000, VICTIMS_POLL_MS = 250 };

static const char PREEMPTING[] = "Preempting";

static struct pod_worker *next_pod(const struct pod_worker *worker, uint32_t *cursor)
{
    const struct pod_worker_shared *shared = &worker->shared;

    return shared->next_worker == NULL ? NULL : shared->next_worker(shared->data, cursor);
}

static struct pod_worker *next_active(const struct pod_worker *worker, uint32_t *cursor)
{
    struct pod_worker *other;

    while ((other = next_pod(worker, cursor)) != NULL) {
        bool awaits_labels = other->life.stage == POD_NEW && other->has_awaited_labels;

        if (other != worker && !awaits_labels && other->life.stage <= POD_STOPPING &&
            !other->life.is_over && !other->life.is_vanished && !other->copy->spec.is_finished) {
            return other;
        }
    }
    return NULL;
}

const struct pod_worker *pod_worker_next_active(const struct pod_worker *worker, uint32_t *cursor)
{
    return next_active(worker, cursor);
}

static bool has_port_conflict(const struct pod_worker *worker)
{
    const struct pod_worker *other;

    for (uint32_t cursor = 0; (other = next_active(worker, &cursor)) != NULL;) {
        if (pod_admission_ports_conflict(&worker->copy->spec, &other->copy->spec)) {
            return true;
        }
    }
    return false;
}

/* -- Resources --------------------------------------------------------------------------------- */

/* Whether the pod fits once all pods that it may preempt are gone, as pod_fit_check(). */
static const char *check_fit(const struct pod_worker *worker, char out_message[POD_MESSAGE_MAX])
{
    const struct pod_worker *other;
    struct pod_fit fit;
    const char *reason;

    pod_fit_init(&fit, worker->shared.host, &worker->copy->spec);
    for (uint32_t cursor = 0; (other = next_active(worker, &cursor)) != NULL;) {
        if (!pod_fit_may_preempt(&worker->copy->spec, &other->copy->spec)) {
            pod_fit_add(&fit, &other->copy->spec);
        }
    }
    reason = pod_fit_check(&fit, out_message);
    return reason != NULL && eviction_rank_is_critical(&worker->copy->spec)
               ? "UnexpectedAdmissionError"
               : reason;
}

/* A victim of one QoS class, for what neither terminating pods nor lower classes can free. */
static struct pod_worker *choose_in_class(const struct pod_worker *worker, int qos)
{
    struct pod_worker *other, *victim = NULL;
    struct pod_fit fit;

    pod_fit_init(&fit, worker->shared.host, &worker->copy->spec);
    for (uint32_t cursor = 0; (other = next_active(worker, &cursor)) != NULL;) {
        const struct pod_spec *spec = &other->copy->spec;

        if (!spec->is_deleted &&
            (pod_fit_class(spec) >= qos || !pod_fit_may_preempt(&worker->copy->spec, spec))) {
            pod_fit_add(&fit, spec);
        }
    }
    for (uint32_t cursor = 0; (other = next_active(worker, &cursor)) != NULL;) {
        const struct pod_spec *spec = &other->copy->spec;

        if (!spec->is_deleted && !other->life.is_deleted && pod_fit_class(spec) == qos &&
            pod_fit_may_preempt(&worker->copy->spec, spec) &&
            pod_fit_is_better_victim(&fit, spec, victim == NULL ? NULL : &victim->copy->spec)) {
            victim = other;
        }
    }
    return victim;
}

/* Unavoidable victims of a higher class come first, because they may spare those of a lower one. */
static struct pod_worker *choose_victim(const struct pod_worker *worker)
{
    struct pod_worker *victim = NULL;

    for (int qos = POD_FIT_CLASSES - 1; qos >= 0 && victim == NULL; qos--) {
        victim = choose_in_class(worker, qos);
    }
    return victim;
}

/* Make room for a critical pod. Returns whether it must wait for preempted pods to stop. */
static bool preempt(const struct pod_worker *worker)
{
    struct pod_worker *other;

    while ((other = choose_victim(worker)) != NULL) {
        pod_worker_step(other, &(struct pod_input){.kind = POD_INPUT_EVICTED,
                                   .reason = PREEMPTING,
                                   .text = "Preempted in order to admit critical pod",
                                   .is_for_others = true,
                                   .grace_ms = UINT64_MAX});
    }
    for (uint32_t cursor = 0; (other = next_pod(worker, &cursor)) != NULL;) {
        if (other->life.end_reason == PREEMPTING &&
            !pod_life_is_still(&other->life, &other->copy->spec)) {
            return true;
        }
    }
    return false;
}

/* -- The decision ------------------------------------------------------------------------------ */

/* A pod that has started stays admitted, even if the node has changed since. */
static bool is_new(const struct pod_worker *worker)
{
    const struct pod_spec *spec = &worker->copy->spec;

    return worker->shared.host != NULL && !worker->life.has_sandbox && !spec->is_deleted &&
           !spec->is_finished && !HAS(spec->pod, Pod.status.startTime);
}

void pod_worker_admit(struct pod_worker *worker)
{
    const struct pod_spec *spec = &worker->copy->spec;
    char message[POD_MESSAGE_MAX];
    struct pod_input input = {.text = message};

    input.reason = pod_admission_check(worker->shared.gate, spec, message);
    if (input.reason == NULL && is_new(worker) &&
        !pod_admission_matches_node(worker->shared.gate, spec)) {
        /* The watch may deliver a new label later than the pod that needs it. */
        if (!worker->has_awaited_labels) {
            worker->has_awaited_labels = true;
            env_timer_start(worker->alarm, LABELS_WAIT_MS, 0);
            return;
        }
        input.reason = "NodeAffinity";
        input.text =
            "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector";
    }
    if (input.reason == NULL && is_new(worker)) {
        input.reason = check_fit(worker, message);
    }
    if (input.reason == NULL && has_port_conflict(worker)) {
        input.reason = "NodePorts";
        input.text = "Predicate NodePorts failed: node(s) didn't have free ports for the requested "
                     "pod ports";
    }
    if (input.reason == NULL && is_new(worker) && eviction_rank_is_critical(spec) &&
        preempt(worker)) {
        env_timer_start(worker->alarm, VICTIMS_POLL_MS, 0);
        return;
    }
    input.kind = input.reason == NULL ? POD_INPUT_TICK : POD_INPUT_REJECTED;
    pod_worker_step(worker, &input);
}
