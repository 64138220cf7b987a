/* SPDX-License-Identifier: Apache-2.0 */
/* Turns an incident's candidates into its cause, the evidence and the confidence. */
#include "history/incidents/result/incidents_result.h"

#include "base/check.h"
#include "base/text.h"
#include "history/coverage/coverage.h"
#include "history/incidents/symptoms/incidents_paths.h"
#include "schema/history/history_field.h"
#include "state/object_peek.h"

enum {
    PATH_ROWS_MIN = 2, /* The newest changes in effect stay first, even if they have worked. */
    WORKED_MS = 60000  /* A change this long before a reported failure counts as having worked. */
};

/* Whether `revision` lies in history that the log has lost. */
static bool is_expired(const struct incident_search *search, uint64_t revision)
{
    const struct coverage *coverage = search->query->coverage;

    return revision <= search->oldest.revision && coverage != NULL && coverage->start.is_truncated;
}

/* Whether a change that no working pod ran with can lie there. */
static bool has_expired_candidates(const struct incident_analysis *analysis)
{
    return analysis->state != NULL && is_expired(analysis->search, incidents_unproven(analysis));
}

/* What explains a failure that no change does; null if nothing does. */
static struct doc find_other_reason(struct incident_analysis *analysis)
{
    struct tree *tree = &analysis->search->tree;
    const struct incident_break *path = analysis->incident->path;
    struct bytes node = analysis->failed_node;

    if (path != NULL && path->explanation != NULL) {
        return doc_text(path->explanation);
    }
    if (node.size > 0 &&
        incidents_may_read(analysis->search, incidents_key(KIND_NODE, node, node, &analysis->arena),
            analysis->seen.revision)) {
        return tree_format(tree, "no change explains this: node %.*s is not ready", TEXT_OF(node));
    }
    if (analysis->sandbox.size > 0) {
        return doc_text("no change explains this: the node cannot create the pod's sandbox");
    }
    return doc_null();
}

static struct doc explain_nothing(const struct incident_analysis *analysis)
{
    if (analysis->incident->path != NULL && analysis->incident->path->is_older) {
        return doc_text("cause unknown: the path was broken before the examined changes");
    }
    if (analysis->incident->onset.revision <= analysis->search->oldest.revision) {
        return doc_text("cause unknown: it began before the retained history");
    }
    return doc_text("cause unknown");
}

static struct bytes name_pod(struct incident_analysis *analysis, const struct object *pod)
{
    return pod != NULL && incidents_may_read(
                              analysis->search, object_key_encoded(pod), object_revision(pod))
               ? text_format(analysis->search->tree.arena, "pod/%.*s",
                     TEXT_OF(incidents_parts(object_key_encoded(pod)).name))
               : bytes_of_string("a pod");
}

/* Alerts have this text, so it quotes no value. */
static struct doc explain(
    struct incident_analysis *analysis, const struct incident_candidate *cause)
{
    struct tree *tree = &analysis->search->tree;
    const char *quote = cause->is_quoted ? ", and the error quotes the new value" : "";

    if (cause->evidence == EVIDENCE_QUOTED) {
        return cause->field.size == 0 ? doc_text("the error quotes the address of this new Service")
                                      : tree_format(tree, "the error quotes the new value of %.*s",
                                            TEXT_OF(cause->field));
    }
    if (cause->effect.size > 0) {
        return tree_format(tree, "%.*s%s", TEXT_OF(cause->effect), quote);
    }
    return tree_format(tree, "%.*s fails with this change, %.*s worked without it%s",
        TEXT_OF(name_pod(analysis, analysis->pod)),
        TEXT_OF(name_pod(analysis, analysis->baseline.pod)),
        incidents_lacks_control(analysis) ? " but started earlier, so it might not start now either"
                                          : quote);
}

static struct incident_candidate choose_cause(
    struct incident_analysis *analysis, struct doc *finding)
{
    static const char *const names[] = {[EVIDENCE_RECORDED] = "recorded",
        [EVIDENCE_EVALUATED] = "evaluated",
        [EVIDENCE_COMPARED] = "compared",
        [EVIDENCE_QUOTED] = "quoted"};
    struct tree *tree = &analysis->search->tree;
    struct incident_candidate *first = &analysis->candidates[0], cause;
    const char *confidence;

    CHECK(first->evidence != EVIDENCE_NONE);
    if (first->item.type == DOC_NULL) {
        SET_FIELD(tree, finding, Incident.explanation,
            doc_text("caused by a change to an object that you may not read"));
        SET_FIELD(tree, finding, Incident.hidden, doc_bool(true));
        return *first;
    }
    confidence = incidents_confidence(analysis);
    cause = *first;
    incidents_trace(analysis->search, &cause);
    if (cause.written.size > 0 && !cause.is_deletion && strcmp(confidence, "certain") == 0) {
        confidence = "likely";
    }
    SET_FIELD(tree, finding, Incident.explanation, explain(analysis, first));
    SET_FIELD(tree, finding, Incident.confidence, doc_text(confidence));
    SET_FIELD(tree, &cause.item, IncidentCause.evidence, doc_text(names[cause.evidence]));
    return cause;
}

#define UNSEEN "the contents of volumes, and systems outside the cluster"

static void record_gaps(struct incident_analysis *analysis)
{
    if (incidents_is_running(analysis) && analysis->incident->end.revision != 0) {
        incidents_record_gap(analysis, "container logs (not kept after an incident), " UNSEEN);
    } else if (incidents_is_running(analysis) || analysis->report.symptom == SYMPTOM_REPORTED) {
        incidents_record_gap(analysis, analysis->has_log ? UNSEEN : "container logs, " UNSEEN);
    }
    if (analysis->report.symptom == SYMPTOM_IMAGE_PULL) {
        incidents_record_gap(analysis, "the registry and its images");
    }
    if (has_expired_candidates(analysis)) {
        incidents_record_gap(analysis, "changes before the retained history");
    }
}

/* Incidents are grouped by the blamed change. If there is none that the user may see, use the
 * failed node or the first symptom. */
static struct bytes identify(
    struct incident_analysis *analysis, const struct incident_candidate *cause)
{
    const struct incident *incident = analysis->incident;

    if (cause->weight == WEIGHT_NONE && analysis->failed_node.size > 0) {
        return incidents_identity(analysis->search, analysis->failed_node, analysis->node_failed_s);
    }
    return cause->item.type == DOC_OBJECT
               ? incidents_identity(analysis->search, cause->key, cause->revision)
               : incidents_identity(analysis->search, incident->workload,
                     analysis->is_repeated ? incident->start.revision : incident->onset.revision);
}

static bool has_worked(
    const struct incident_analysis *analysis, const struct incident_candidate *change)
{
    if (analysis->report.symptom == SYMPTOM_REPORTED) {
        return !change->needs_restart &&
               change->time_ms + WORKED_MS < analysis->incident->start.time_ms;
    }
    return analysis->baseline.is_known && change->revision < analysis->baseline.created;
}

/* Whether a change along the path comes before the namespace's newer changes, after `rows` others.
 */
static bool is_prominent(const struct incident_analysis *analysis,
    const struct incident_candidate *change, uint32_t rows)
{
    arena_reset(&analysis->search->scratch);
    return (rows < PATH_ROWS_MIN || !has_worked(analysis, change)) &&
           incidents_is_in_effect(analysis->search, change, analysis->incident->start.revision);
}

void incidents_conclude(struct incident_analysis *analysis, struct incident_diagnosis *diagnosis)
{
    struct tree *tree = &analysis->search->tree;
    const struct object *pod = analysis->pod;
    /* If the pod's node has failed, do not blame any change for the pod's state. */
    bool is_lost =
        pod != NULL && analysis->failed_node.size > 0 &&
        bytes_are_equal(object_peek_text(pod, "spec", "nodeName"), analysis->failed_node);
    bool has_cause = incidents_best(analysis) > WEIGHT_RELATED && !is_lost;
    struct doc finding = doc_object(), others = doc_array(), earlier = doc_array();

    if (has_cause) {
        diagnosis->cause = choose_cause(analysis, &finding);
    } else {
        const struct doc reason = find_other_reason(analysis);

        diagnosis->cause = (struct incident_candidate){0};
        diagnosis->has_other_reason = reason.type != DOC_NULL;
        record_gaps(analysis);
        SET_FIELD(tree, &finding, Incident.explanation,
            diagnosis->has_other_reason ? reason : explain_nothing(analysis));
    }
    for (uint32_t i = has_cause; i < analysis->count; i++) {
        struct incident_candidate *other = &analysis->candidates[i];

        if (other->item.type == DOC_NULL || other->is_overwritten ||
            (has_cause && other->revision == diagnosis->cause.revision)) {
            continue;
        }

        if (has_cause && incidents_is_equally_likely(analysis, other)) {
            SET_FIELD(tree, &other->item, IncidentChange.equallyLikely, doc_bool(true));
        }
        tree_append(tree,
            has_cause || is_prominent(analysis, other, others.count) ? &others : &earlier,
            other->item);
    }
    if (is_expired(analysis->search, analysis->incident->start.revision) ||
        (has_expired_candidates(analysis) && !TEXT_IS(&finding, Incident.confidence, "certain"))) {
        SET_FIELD(tree, &finding, Incident.truncated, doc_bool(true));
    }
    SET_TEXT(tree, &finding, Incident.probe, analysis->probe);
    if (others.count > 0) {
        SET_FIELD(tree, &finding, Incident.candidates, others);
    }
    if (earlier.count > 0) {
        SET_FIELD(tree, &finding, Incident.recentChanges, earlier);
    }
    if (analysis->gaps.count > 0) {
        SET_FIELD(tree, &finding, Incident.notExamined, analysis->gaps);
    }
    if (pod != NULL &&
        incidents_may_read(analysis->search, object_key_encoded(pod), object_revision(pod))) {
        diagnosis->pod =
            incidents_copy_text(analysis->search, incidents_parts(object_key_encoded(pod)).name);
    }
    diagnosis->finding = finding;
    diagnosis->calls = analysis->calls;
    diagnosis->path = analysis->callees;
    diagnosis->identity = identify(analysis, &diagnosis->cause);
}
