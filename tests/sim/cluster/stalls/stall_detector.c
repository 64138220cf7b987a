/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/stalls/stall_detector.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/lookup.h"
#include "schema/field/field.h"

/* Kubernetes' pages "Pod Lifecycle", "Images" and "Jobs" give these. Its Job controller stops at
 * 10 minutes. */
enum { BACK_OFF_FIRST_S = 10, POD_BACK_OFF_MAX_S = 300, JOB_BACK_OFF_MAX_S = 600 };

enum { SCALE_STEP_S = 30 }; /* Kubernetes' initial readiness delay. */

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t back_off_s(int64_t failures, int64_t max_s)
{
    int64_t delay_s = BACK_OFF_FIRST_S;

    for (; failures > 1 && delay_s < max_s; failures--) {
        delay_s *= 2;
    }
    return delay_s < max_s ? delay_s : max_s;
}

void stall_detector_init(struct stall_detector *detector, struct kube_sim *kube, bool had_faults)
{
    const int64_t now_s = kube_sim_wall_s(kube);

    *detector = (struct stall_detector){
        .calm_s = now_s, .recovered_s = now_s + (had_faults ? STALL_RECOVERY_S : 0)};
}

/* -- Waits that the state explains ------------------------------------------------------------- */

static void add_wait(struct stall_detector *detector, struct bytes app, int64_t end_s)
{
    struct stall_workload *workload = detector->workloads;

    CHECK(app.size > 0);
    CHECK(app.size < STALL_NAME_SIZE);
    while (workload < detector->workloads + detector->workloads_count &&
           !text_is(app, workload->name)) {
        workload++;
    }
    if (workload == detector->workloads + detector->workloads_count) {
        CHECK(detector->workloads_count < STALL_WORKLOADS_MAX);
        detector->workloads_count++;
        (void)snprintf(workload->name, sizeof workload->name, "%.*s", TEXT_OF(app));
    }
    workload->wait_end_s = later(workload->wait_end_s, end_s);
}

static void add_back_off(struct stall_detector *detector, struct bytes app, int64_t end_s)
{
    add_wait(detector, app, end_s);
    detector->back_off_end_s = later(detector->back_off_end_s, end_s);
}

static void read_container_waits(
    struct stall_detector *detector, const struct doc *pod, const struct doc *status)
{
    const struct bytes reason = GET_TEXT(status, ContainerStatus.state.waiting.reason);
    const struct bytes app = kube_sim_label(pod, "app");

    if (text_is(reason, "CrashLoopBackOff")) {
        add_back_off(detector, app,
            kube_sim_seconds_of(GET_TEXT(status, ContainerStatus.lastState.terminated.finishedAt)) +
                back_off_s(GET_INT(status, ContainerStatus.restartCount), POD_BACK_OFF_MAX_S));
    } else if (text_is(reason, "ErrImagePull") || text_is(reason, "ImagePullBackOff")) {
        /* The status has no count, but a delay that doubles is about the sum of those before. */
        const int64_t age_s =
            detector->calm_s - kube_sim_seconds_of(GET_TEXT(pod, Pod.metadata.creationTimestamp));

        add_back_off(detector, app, detector->calm_s + BACK_OFF_FIRST_S + age_s);
    }
}

/* The simulation itself decides when a Job's container exits. */
static bool is_working(const struct kube_sim *kube, const struct object *pod)
{
    char uid[UUID_TEXT_SIZE + 1];

    uuid_write(object_uid(pod), uid);
    for (uint32_t i = 0; i < kube->options.nodes_count; i++) {
        if (simulated_node_runs(&kube->nodes[i], uid, "work")) {
            return true;
        }
    }
    return false;
}

static void read_pod_waits(
    struct stall_detector *detector, struct cluster_queries *look, const struct object *object)
{
    const struct doc pod = kube_sim_read(look, object);

    if (HAS(&pod, Pod.metadata.deletionTimestamp)) {
        const int64_t end_s = kube_sim_seconds_of(GET_TEXT(&pod, Pod.metadata.deletionTimestamp));
        /* A node that was down starts the grace period when it is back. */
        const int64_t late_end_s =
            detector->recovered_s + GET_INT(&pod, Pod.metadata.deletionGracePeriodSeconds);

        detector->grace_end_s = later(detector->grace_end_s, later(end_s, late_end_s));
    }
    FOR_EACH (status, GET_LIST(&pod, Pod.status.containerStatuses)) {
        read_container_waits(detector, &pod, status);
    }
    if (is_working(look->kube, object)) {
        add_wait(detector, kube_sim_label(&pod, "app"), kube_sim_wall_s(look->kube));
    }
}

/* A failed pod may be gone with its times, but none fails after the recovery. */
static void read_job_waits(
    struct stall_detector *detector, struct cluster_queries *look, const struct object *object)
{
    const struct doc job = kube_sim_read(look, object);
    const int64_t failed = GET_INT(&job, Job.status.failed);

    if (failed > 0 && !kube_sim_job_is(&job, "Complete") && !kube_sim_job_is(&job, "Failed")) {
        add_back_off(detector, kube_sim_label(GET(&job, Job.spec.template), "app"),
            detector->recovered_s + back_off_s(failed, JOB_BACK_OFF_MAX_S));
    }
}

/* Under a steady load, an autoscaler may add one pod at a time, and measures after each. */
static void read_autoscaler_waits(
    struct stall_detector *detector, struct cluster_queries *look, const struct object *object)
{
    const struct doc autoscaler = kube_sim_read(look, object);
    const struct bytes scaled = GET_TEXT(&autoscaler, HorizontalPodAutoscaler.status.lastScaleTime);
    const int64_t steps = GET_INT(&autoscaler, HorizontalPodAutoscaler.spec.maxReplicas);

    if (scaled.size > 0 &&
        kube_sim_seconds_of(scaled) <= detector->recovered_s + steps * SCALE_STEP_S) {
        detector->back_off_end_s = later(detector->back_off_end_s, kube_sim_seconds_of(scaled));
    }
}

void stall_detector_begin_round(struct stall_detector *detector, struct cluster_queries *look)
{
    const struct object *object;
    struct view_list list;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < detector->objects_count; i++) {
        if (detector->objects[i].round == detector->round) {
            detector->objects[kept++] = detector->objects[i];
        }
    }
    detector->objects_count = kept;
    detector->round++;
    kube_sim_list(look, "pods", &list);
    while ((object = view_list_next(&list)) != NULL) {
        read_pod_waits(detector, look, object);
    }
    kube_sim_list(look, "jobs", &list);
    while ((object = view_list_next(&list)) != NULL) {
        read_job_waits(detector, look, object);
    }
    kube_sim_list(look, "horizontalpodautoscalers", &list);
    while ((object = view_list_next(&list)) != NULL) {
        read_autoscaler_waits(detector, look, object);
    }
}

/* -- Deadlines --------------------------------------------------------------------------------- */

static struct stall_object *track(
    struct stall_detector *detector, const struct object *object, int64_t now_s)
{
    struct stall_object *tracked = detector->objects;

    for (; tracked < detector->objects + detector->objects_count; tracked++) {
        if (memcmp(tracked->uid, object_uid(object), OBJECT_UID_SIZE) == 0) {
            return tracked;
        }
    }
    CHECK(detector->objects_count < STALL_OBJECTS_MAX);
    detector->objects_count++;
    memcpy(tracked->uid, object_uid(object), OBJECT_UID_SIZE);
    tracked->since_s = now_s;
    return tracked;
}

void stall_detector_note_object(struct stall_detector *detector, struct cluster_queries *look,
    const struct object *object, const char *reason)
{
    const int64_t now_s = kube_sim_wall_s(look->kube);
    const struct bytes name = lookup_key(object).name;
    struct stall_object *tracked = track(detector, object, now_s);
    int64_t from_s = later(tracked->since_s, later(detector->recovered_s, detector->grace_end_s));

    tracked->round = detector->round;
    for (uint32_t i = 0; i < detector->workloads_count; i++) {
        const struct stall_workload *workload = &detector->workloads[i];

        if (memmem(name.base, name.size, workload->name, strlen(workload->name)) != NULL) {
            from_s = later(from_s, workload->wait_end_s);
        }
    }
    if (now_s > from_s + STALL_WORK_S) {
        kube_sim_report(
            look, "stalled after %" PRId64 " s of calm: %s", now_s - detector->calm_s, reason);
    }
}

void stall_detector_note_cluster(
    const struct stall_detector *detector, struct kube_sim *kube, const char *reason)
{
    const int64_t now_s = kube_sim_wall_s(kube);

    if (now_s > later(detector->recovered_s, detector->back_off_end_s) + STALL_TOTAL_S) {
        oracle_report(kube->plane->oracle, "not converged after %" PRId64 " s of calm: %s",
            now_s - detector->calm_s, reason);
    }
}
