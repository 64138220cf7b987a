/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what explains an incident: a change, the incident of something that it calls, or an
 * earlier failure of the same workload. The recursion is limited to DEPTH_MAX analyses.
 */
#include "history/incidents/result/incidents_result.h"

#include "base/auto.h"
#include "base/check.h"
#include "history/incidents/symptoms/incidents_paths.h"
#include "state/object_peek.h"

enum {
    DEPTH_MAX = 24,
    SAME_TIME_MS = 5000,
    CLOCK_MS = 60000,
    DETECTION_MS = 30000, /* Probes may notice a failure this much later than its callers do. */
    RECOVERY_MS = 20000,  /* A running pod recovers within this time after the cause is gone. */
    BACK_OFF_MS = 300000, /* Extra recovery time allowed for a pod in back-off. */
    /* A change made more than this long after a symptom began counts as an attempted fix. */
    REACTION_MS = 15000
};

static struct incident *origin_of(struct incident *incident)
{
    while (incident->diagnosis != NULL && incident->diagnosis->through != NULL) {
        incident = incident->diagnosis->through;
    }
    return incident;
}

static bool has_cause(const struct incident *origin)
{
    return origin->diagnosis->cause.evidence != EVIDENCE_NONE;
}

/* Diagnose `other` and return its root incident. Returns NULL if that is `own`, to avoid a
 * cycle. */
static const struct incident *follow(
    struct incident_analysis *analysis, const struct incident *own, struct incident *other)
{
    const struct incident *origin;

    if (other == NULL) {
        return NULL;
    }
    if (analysis->search->depth >= DEPTH_MAX) {
        incidents_record_limit(analysis, "some calls: the call graph is too large");
        return NULL;
    }
    origin = incidents_diagnose(analysis->search, other);
    return origin == own ? NULL : origin;
}

/* Return the workload's interval whose overlap with `own` ends last, even if it is marked as
 * dropped. */
static struct incident *find_overlap(
    struct incident_search *search, struct bytes workload, const struct incident *own)
{
    struct incident_time last = incidents_last(search, own);
    struct incident *best = NULL;
    uint64_t best_ms = 0;

    for (struct incident *other = incidents_of(search, workload); other != NULL;
         other = other->older) {
        uint64_t end_ms = incidents_last(search, other).time_ms;
        uint64_t rank_ms = (end_ms < last.time_ms ? end_ms : last.time_ms) +
                           (other->is_dropped ? 0 : SAME_TIME_MS);

        if ((!other->is_dropped || other->template.size == 0) &&
            other->start.revision <= last.revision && end_ms >= own->start.time_ms &&
            rank_ms > best_ms) {
            best = other;
            best_ms = rank_ms;
        }
    }
    return best;
}

/* How long `own` may outlast a cause that was in effect for `duration_ms`. */
static uint64_t recovery_ms(const struct incident *own, uint64_t duration_ms)
{
    enum symptom symptom = own->report.symptom;
    bool backs_off = symptom != SYMPTOM_UNAVAILABLE && symptom != SYMPTOM_NO_ENDPOINTS &&
                     symptom != SYMPTOM_UNSCHEDULABLE;

    if (!backs_off) {
        return RECOVERY_MS;
    }
    return RECOVERY_MS + (duration_ms < BACK_OFF_MS ? duration_ms : BACK_OFF_MS);
}

/* Whether the incident ended because its workload was scaled to zero, which is no recovery. */
static bool was_stopped(struct incident_search *search, const struct incident *incident)
{
    AUTO(object_release)
    struct object *workload = incidents_get(search, incident->workload, incident->end.revision);

    return !incident->is_dropped && workload != NULL &&
           object_peek_has(workload, "spec", "replicas") &&
           object_peek_int(workload, "spec", "replicas") == 0;
}

/* Whether `own` continued too long after `other` ended to be explained by it. Jobs are exempt,
 * because a failed Job never recovers. */
static bool outlasts(
    struct incident_search *search, const struct incident *own, const struct incident *other)
{
    return other->end.revision != 0 && own->report.symptom != SYMPTOM_JOB_FAILED &&
           incidents_last(search, own).time_ms >
               other->end.time_ms + recovery_ms(own, other->end.time_ms - other->start.time_ms) &&
           !was_stopped(search, other);
}

/* -- Callees ----------------------------------------------------------------------------------- */

/* Whether the outage of a callee explains the failure, and the workload's own cause does not. */
static bool prefers_callee(const struct incident_analysis *analysis, const struct incident *callee,
    const struct incident *origin, uint64_t failed_ms)
{
    const struct incident_cause *own = &analysis->cause, *theirs = &origin->diagnosis->cause;

    /* The workloads call each other, so blame the one that failed first. */
    if (!origin->diagnosis->is_done) {
        return own->evidence == EVIDENCE_NONE &&
               origin->start.revision < analysis->incident->start.revision;
    }
    if (has_cause(origin) && theirs->time_ms > failed_ms + SAME_TIME_MS) {
        return false;
    }
    if (own->evidence == EVIDENCE_NONE || own->revision == theirs->revision) {
        return true;
    }
    /* The callee has recovered and the caller has not, or a pod has worked without the callee. */
    if ((callee->end.revision != 0 && analysis->incident->end.revision == 0) ||
        own->evidence == EVIDENCE_EVALUATED || callee->start.time_ms + BACK_OFF_MS < own->time_ms) {
        return false;
    }
    return has_cause(origin) || callee->start.time_ms <= failed_ms + SAME_TIME_MS;
}

/* Find a callee's incident that explains `own`. Sets `out_has_recovered` if a callee was down at
 * the onset but `own` lasted well beyond its recovery. */
static struct incident *find_callee(
    struct incident_analysis *analysis, const struct incident *own, bool *out_has_recovered)
{
    struct incident_search *search = analysis->search;
    bool has_worked = analysis->failed_ms != 0 && !analysis->is_repeated;
    uint64_t failed_ms = has_worked ? analysis->failed_ms : analysis->incident->onset.time_ms;
    struct incident *unexplained = NULL;

    for (uint32_t i = 1; i < analysis->callees.count; i++) {
        const struct doc_member *member = &analysis->callees.members[i];
        struct incident *callee = find_overlap(search, doc_key(member), own);
        bool has_ready_pod = member->value.type == DOC_BOOL && member->value.boolean;
        const struct incident *origin;

        /* Skip the callee if the pod worked while it was down, since the pod cannot depend on
         * it. */
        if (callee == NULL || callee->start.time_ms > failed_ms + DETECTION_MS ||
            (analysis->report.symptom != SYMPTOM_CREATE_FAILED &&
                analysis->baseline.started_ms > callee->start.time_ms + DETECTION_MS) ||
            (has_worked && failed_ms > callee->start.time_ms + BACK_OFF_MS) ||
            (has_ready_pod && (analysis->cause.evidence != EVIDENCE_NONE ||
                                  callee->report.symptom < SYMPTOM_CRASH_LOOP))) {
            continue;
        }
        if (outlasts(search, own, callee)) {
            *out_has_recovered |= !callee->is_dropped;
            continue;
        }
        origin = follow(analysis, own, callee);
        if (origin == NULL || !prefers_callee(analysis, callee, origin, failed_ms)) {
            continue;
        }
        if (has_cause(origin)) {
            return callee;
        }
        unexplained = unexplained != NULL ? unexplained : callee;
    }
    return unexplained;
}

/* -- Earlier failures -------------------------------------------------------------------------- */

/* Whether `own` merely continues the workload's `earlier` incident. If so, the change that its
 * pods differ in came after the failure. */
static bool continues(
    struct incident_analysis *analysis, const struct incident *own, struct incident *earlier)
{
    const struct incident_cause *best =
        analysis->cause.evidence != EVIDENCE_NONE ? &analysis->cause : NULL;
    const struct incident *origin = best != NULL && best->revision <= earlier->onset.revision
                                        ? NULL
                                        : follow(analysis, own, earlier);

    if (origin == NULL || !origin->diagnosis->is_done ||
        !bytes_are_equal(origin->workload, own->workload)) {
        return false;
    }
    if (!has_cause(origin)) {
        return origin->diagnosis->has_failed;
    }
    /* A container that restarts at once can be ready again before its workload's status shows the
     * gap. With no failing pod as evidence, any change that it had not loaded would seem to fit. */
    if (origin->is_dropped && origin->diagnosis->pod.size == 0) {
        return false;
    }
    return (best == NULL || origin->diagnosis->has_failed ||
               best->time_ms > earlier->onset.time_ms + REACTION_MS) &&
           incidents_is_in_effect(analysis->search, &origin->diagnosis->cause, own->onset.revision);
}

/* Whether the interval is no failure: a pod's short wait, or a rollout that led to a ready pod. A
 * creation did so if it ended before the incident, however briefly its pods then ran. */
static bool is_transient(const struct incident_analysis *analysis, const struct incident *interval)
{
    const bool has_started = interval->generation == 1 && interval->end.revision != 0 &&
                             interval->end.revision < analysis->incident->start.revision;

    return interval->is_dropped &&
           (interval->template.size > 0 ||
               (interval->is_planned && (analysis->was_ready || has_started)));
}

static struct incident *find_earlier(struct incident_analysis *analysis, const struct incident *own)
{
    enum { TRIES_MAX = 16 };
    struct incident_search *search = analysis->search;
    /* No pod has worked since the baseline, however long the pause between two symptoms was. */
    const bool has_stayed_down = analysis->baseline.is_known && !analysis->has_ready_pod;
    const bool is_running = incidents_is_running(analysis);
    uint32_t tries = 0;

    if (analysis->cause.evidence == EVIDENCE_EVALUATED) {
        return NULL;
    }
    for (struct incident *other = incidents_of(search, own->workload); other != NULL;
         other = other->older) {
        if (other->onset.revision < own->onset.revision &&
            other->onset.revision > analysis->baseline.revision && !is_transient(analysis, other) &&
            (other->report.symptom == own->report.symptom ||
                (is_running && (other->report.symptom == SYMPTOM_UNAVAILABLE ||
                                   other->report.symptom >= SYMPTOM_CRASH_LOOP))) &&
            (has_stayed_down ||
                incidents_last(search, other).time_ms + DETECTION_MS >= own->start.time_ms)) {
            if (incidents_is_at_limit(
                    search, tries++ == TRIES_MAX, "the earlier failures of a workload beyond 16")) {
                break;
            }
            if (continues(analysis, own, other)) {
                return other;
            }
        }
    }
    return NULL;
}

/* -- The rules --------------------------------------------------------------------------------- */

/* A second analysis only checks. The pods failed before any later edit, so they compare with none.
 */
static void find_cause(struct incident_analysis *analysis)
{
    incidents_find_evaluated(analysis);
    if (analysis->cause.evidence == EVIDENCE_NONE && !analysis->is_repeated) {
        incidents_find_recorded(analysis);
    }
    if (analysis->cause.evidence == EVIDENCE_NONE && !analysis->is_repeated) {
        incidents_find_compared(analysis);
    }
}

/* Returns the incident that explains `own`, or NULL. `out_has_recovered` is as for find_callee().
 */
static struct incident *examine_workload(
    struct incident_analysis *analysis, const struct incident *own, bool *out_has_recovered)
{
    struct incident *through;

    incidents_gather(analysis);
    if (analysis->state == NULL) {
        return NULL;
    }
    incidents_read_messages(analysis);
    incidents_find_path(analysis);
    /* No change is to blame for the state of a pod whose node has failed. */
    if (analysis->failed_node.size == 0 || analysis->pod == NULL ||
        !bytes_are_equal(
            object_peek_text(analysis->pod, "spec", "nodeName"), analysis->failed_node)) {
        find_cause(analysis);
    }
    through = find_callee(analysis, own, out_has_recovered);
    return through != NULL || analysis->is_repeated ? through : find_earlier(analysis, own);
}

static struct incident *examine_service(
    struct incident_analysis *analysis, struct incident *own, bool *out_has_recovered)
{
    struct incident_search *search = analysis->search;
    AUTO(object_release)
    struct object *service = incidents_get(search, own->workload, analysis->horizon);
    bool has_failed;
    const struct bytes workload = incidents_find_backend(analysis, &has_failed);
    struct incident *behind = find_overlap(search, workload, own);
    const struct incident *origin;

    if (own->is_dropped && workload.size == 0) {
        return NULL;
    }
    behind =
        behind != NULL || workload.size == 0 ? behind : incidents_find_stall(search, workload, own);
    *out_has_recovered = behind != NULL && outlasts(search, own, behind);
    origin = *out_has_recovered ? NULL : follow(analysis, own, behind);
    if (origin == NULL || !has_failed || analysis->is_repeated) {
        analysis->holder_created = service != NULL ? object_created_revision(service) : 0;
        incidents_find_path(analysis);
        find_cause(analysis);
    }
    if (workload.size > 0 && incidents_may_read(search, workload, own->onset.revision)) {
        tree_append(&search->tree, &analysis->calls,
            incidents_edge(search, own->workload, workload, "selector"));
    }
    return origin != NULL && (analysis->cause.evidence == EVIDENCE_NONE ||
                                 analysis->cause.revision == origin->diagnosis->cause.revision)
               ? behind
               : NULL;
}

/* -- Incidents that outlast their cause -------------------------------------------------------- */

/* Whether the cause, although it was undone, can still explain the failure: the workload has had
 * too little time to recover, or the pod has kept the value that it started with. */
static bool lingers(const struct incident_analysis *analysis, const struct incident_cause *cause)
{
    struct incident_search *search = analysis->search;
    const bool is_template = bytes_are_equal(cause->key, analysis->holder);

    if (incidents_is_in_effect(search, cause,
            incidents_revision_at(search, analysis->seen.time_ms - INCIDENTS_STARTUP_MS))) {
        return true;
    }
    return analysis->pod != NULL && (is_template || cause->evidence == EVIDENCE_COMPARED) &&
           incidents_is_in_effect(search, cause,
               !is_template && analysis->started_ms != 0
                   ? incidents_revision_at(search, analysis->started_ms)
                   : object_created_revision(analysis->pod));
}

/* The last time at which the incident would no longer show if its cause were gone. */
static struct incident_time find_late(struct incident_search *search, const struct incident *own)
{
    const uint64_t last_ms = incidents_last(search, own).time_ms;
    const uint64_t time_ms = last_ms - recovery_ms(own, (last_ms - own->onset.time_ms) / 2);

    return (struct incident_time){incidents_revision_at(search, time_ms), time_ms};
}

/* What explained the incident is gone, but the incident went on. Look for a second cause. */
static void diagnose_again(struct incident_search *search, struct incident *incident)
{
    struct incident_diagnosis *diagnosis = incident->diagnosis;
    const bool is_service = incident->report.symptom == SYMPTOM_NO_ENDPOINTS;
    struct incident later = {.key = is_service ? incident->key : incident->workload,
        .workload = incident->workload,
        .report = incident->template.size == 0
                      ? incident->report
                      : (struct symptom_report){.symptom = SYMPTOM_UNAVAILABLE},
        .start = incident->start,
        .end = incident->end,
        .onset = incident->end.revision == 0 ? incidents_last(search, incident)
                                             : find_late(search, incident),
        .previous = incident->previous};
    AUTO(incidents_end) struct incident_analysis analysis = incidents_begin(search, &later);
    bool has_recovered = false;

    analysis.is_repeated = true;
    diagnosis->through = is_service ? examine_service(&analysis, incident, &has_recovered)
                                    : examine_workload(&analysis, incident, &has_recovered);
    if (analysis.cause.evidence != EVIDENCE_NONE ||
        (has_cause(incident) && !lingers(&analysis, &diagnosis->cause))) {
        incidents_conclude(&analysis, diagnosis);
    }
}

static void diagnose_status(struct incident_search *search, struct incident *incident)
{
    AUTO(incidents_end) struct incident_analysis analysis = incidents_begin(search, incident);
    struct incident_diagnosis *diagnosis = incident->diagnosis;
    bool has_recovered = false;
    struct incident_time late;

    diagnosis->through = incident->report.symptom == SYMPTOM_NO_ENDPOINTS
                             ? examine_service(&analysis, incident, &has_recovered)
                             : examine_workload(&analysis, incident, &has_recovered);
    diagnosis->has_failed = incident->template.size > 0 ||
                            (analysis.failed_node.size == 0 && analysis.failed_ms != 0 &&
                                analysis.failed_ms <= incident->onset.time_ms &&
                                !object_peek_has(analysis.pod, "metadata", "deletionTimestamp"));
    incidents_conclude(&analysis, diagnosis);
    if (diagnosis->through != NULL || incident->report.symptom == SYMPTOM_JOB_FAILED) {
        return;
    }
    late = find_late(search, incident);
    has_recovered |= incidents_node_is_back(&analysis, late.revision);
    if (late.revision > incident->onset.revision &&
        (has_cause(incident) ? !incidents_is_in_effect(search, &diagnosis->cause, late.revision)
                             : has_recovered)) {
        diagnose_again(search, incident);
    }
}

/* -- Failures that no status shows ------------------------------------------------------------- */

/* An incident on the path that began about when the user's symptom did; or NULL. One that nothing
 * explains would only hide the changes along the rest of the path. */
static struct incident *find_visible(struct incident_analysis *analysis)
{
    const struct incident *own = analysis->incident;

    for (uint32_t i = 0; i < analysis->callees.count; i++) {
        struct incident *other =
            find_overlap(analysis->search, doc_key(&analysis->callees.members[i]), own);
        const struct incident *origin =
            other != NULL && !other->is_dropped && other->previous != 0 &&
                    other->start.time_ms <= own->start.time_ms + DETECTION_MS &&
                    other->start.time_ms + BACK_OFF_MS >= own->start.time_ms
                ? follow(analysis, own, other)
                : NULL;

        if (origin != NULL && (has_cause(origin) || origin->diagnosis->has_other_reason)) {
            return other;
        }
    }
    return NULL;
}

/* The reported time may be early, so the state a minute later is checked too. */
static void diagnose_reported(struct incident_search *search, struct incident *incident)
{
    const uint64_t late = incidents_revision_at(search, incident->start.time_ms + CLOCK_MS);
    struct incident_diagnosis *diagnosis = incident->diagnosis;

    for (uint64_t horizon = incident->onset.revision;; horizon = late) {
        AUTO(incidents_end) struct incident_analysis analysis = incidents_begin(search, incident);

        analysis.horizon = horizon;
        incidents_find_path(&analysis);
        find_cause(&analysis);
        if (analysis.cause.evidence == EVIDENCE_NONE) {
            diagnosis->through = find_visible(&analysis);
        }
        if (analysis.cause.evidence != EVIDENCE_NONE || diagnosis->through != NULL ||
            horizon >= late) {
            incidents_conclude(&analysis, diagnosis);
            return;
        }
    }
}

/* The search that found the symptom has found its change too. */
static void diagnose_break(struct incident_search *search, struct incident *incident)
{
    AUTO(incidents_end) struct incident_analysis analysis = incidents_begin(search, incident);

    if (incident->path->key.size == 0) {
        incidents_find_path(&analysis);
    } else if (incident->report.symptom == SYMPTOM_BROKEN_PATH) {
        incidents_find_evaluated(&analysis);
    } else {
        incidents_find_recorded(&analysis);
    }
    incidents_conclude(&analysis, incident->diagnosis);
}

struct incident *incidents_diagnose(struct incident_search *search, struct incident *incident)
{
    if (incident->diagnosis != NULL) {
        return origin_of(incident);
    }
    incident->diagnosis = incidents_alloc(search, sizeof *incident->diagnosis);
    if (incident->diagnosis == NULL) {
        return NULL;
    }
    search->depth++;
    if (incident->report.symptom == SYMPTOM_REPORTED) {
        diagnose_reported(search, incident);
    } else if (incident->path != NULL) {
        diagnose_break(search, incident);
    } else {
        diagnose_status(search, incident);
    }
    CHECK(search->depth > 0);
    search->depth--;
    incident->diagnosis->is_done = true;
    return origin_of(incident);
}
