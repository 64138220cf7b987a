/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A change that may have caused an incident, and the evidence for it.
 */
#ifndef HISTORY_INCIDENTS_RANKING_INCIDENTS_CANDIDATE_H
#define HISTORY_INCIDENTS_RANKING_INCIDENTS_CANDIDATE_H

#include "history/incidents/incidents_impl.h"
#include "history/incidents/ranking/change_words.h"

#define INCIDENTS_SYNC_MS 120000    /* A running container notices a change within this time. */
#define INCIDENTS_NEARBY_MS 1800000 /* How far back the changes along a path are listed. */

/* How well a change fits the symptom. Above WEIGHT_RELATED, it needs evidence. */
enum incident_weight {
    WEIGHT_NONE,
    WEIGHT_RELATED, /* It is on the path, and is only listed. */
    /* The field can cause the symptom, and no pod is known to have worked since it changed. */
    WEIGHT_PLAUSIBLE,
    WEIGHT_SPECIFIC, /* The symptom points to the changed field or object. */
    WEIGHT_CERTAIN   /* The change removed something that the pod is known to need. */
};

/* The only reasons for which a change is named as a cause. */
enum incident_evidence {
    EVIDENCE_NONE,
    EVIDENCE_RECORDED,  /* The log records that it led to the failure. */
    EVIDENCE_EVALUATED, /* A check of the state fails with it, and passes without it. */
    EVIDENCE_COMPARED,  /* Pods with it fail, and pods without it worked. */
    EVIDENCE_QUOTED     /* The error quotes its value. */
};

struct incident_candidate {
    enum incident_weight weight;
    enum incident_evidence evidence;
    bool is_quoted;      /* The error quotes its value, whatever other evidence there is. */
    bool is_overwritten; /* It had evidence, but was no longer in effect at the failure. */
    bool is_untested;    /* No pod has worked with it, but there is none to compare with. */
    bool is_addition;    /* The field is new. */
    bool is_side_field;  /* Another field of the same change describes it better. */

    uint64_t revision, index, time_ms;
    uint64_t first, last; /* The revisions that an undo must cover. */
    uint64_t listed_at;   /* If not 0, it is ordered as if it had this revision. */
    uint64_t proven;      /* Changes up to this revision are known to be harmless. */
    struct bytes key;
    struct bytes field;  /* Empty: the object was created or deleted. */
    struct bytes effect; /* The evidence as a sentence; empty: the general one for its kind. */
    /* Key of a workload whose pods keep the bad value even after `rollback --restart`. */
    struct bytes reader;
    struct bytes written; /* Key of the object that a controller changed as a result; or empty. */
    const struct release *release; /* That of this change, once it is traced; or NULL. */
    /* That release, or else that of the nearest change to which this one led, and its object. */
    const struct release *deployed;
    struct bytes deployed_key, deployed_field;
    bool is_hook;       /* That object is a hook of the release. */
    struct doc item;    /* As in the history query; null: the user may not see it. */
    bool needs_restart; /* Running pods must restart to see the restored value. */
    bool needs_release; /* The whole release must be undone, not just this object. */
    bool is_deletion;
    bool is_cascade; /* A GitOps tool deleted its objects together with this one. */
    bool is_denied;  /* The audit log has a request that is denied because of this change. */
    bool has_controller;
};

struct incident_analysis;

/* -- incidents_verdict.c ----------------------------------------------------------------------- */

/* Settle the evidence for one field of a change, or for its creation or deletion if `field` is
 * NULL. Afterwards the weight is above WEIGHT_RELATED only if there is evidence, and the change is
 * in effect at `revision`; 0: the evidence implies that. */
void incidents_judge(struct incident_analysis *analysis, const struct past_change *change,
    const struct diff_field *field, uint64_t revision, struct incident_candidate *candidate);

/* Whether the change is still in effect at `revision`. */
bool incidents_is_in_effect(
    struct incident_search *search, const struct incident_candidate *change, uint64_t revision);

/* Whether the objects on the path of an ended incident were at its end as at its onset, apart from
 * pods and the object `except`. */
bool incidents_was_left_alone(const struct incident_analysis *analysis, struct bytes except);

/* The container logs of an ended incident are gone, but its repair is evidence too. If the workload
 * recovered when just one candidate was undone, make that the cause. If it recovered with all of
 * them, a mere comparison is refuted. */
void incidents_judge_recovery(struct incident_analysis *analysis);

/* Whether the only evidence against the first candidate is that a pod fails to start with it, while
 * no pod has started without it since. Any new pod might fail alike. */
bool incidents_lacks_control(const struct incident_analysis *analysis);

/* Whether `other` has evidence too, and nothing tells it apart from the first candidate. */
bool incidents_is_equally_likely(
    const struct incident_analysis *analysis, const struct incident_candidate *other);

/* A pod that fails with a change may fail without it too. Unless another pod has worked without the
 * first candidate at the same time, or its rollout started the pod, only list the candidates. */
void incidents_judge_comparison(struct incident_analysis *analysis);

/* "certain", "likely" or "possible", for the first candidate. */
const char *incidents_confidence(const struct incident_analysis *analysis);

/* -- Other parts ------------------------------------------------------------------------------- */

/* incidents_candidates.c: copy what the result needs from the change. */
void incidents_keep(struct incident_search *search, struct incident_candidate *candidate,
    const struct past_change *change);

/* incidents_trace.c: if a controller made the change, replace it by the one that led to it. */
void incidents_trace(struct incident_search *search, struct incident_candidate *cause);

/* incidents_gitops.c: the history as the query's user may read it. */
struct release_reader incidents_reader(struct incident_search *search);

/* The member "gitops" of a change that `tracker` applied; null if it is not known. */
struct doc incidents_describe_tracker(
    struct incident_search *search, struct bytes tracker, const struct incident_candidate *change);

#endif
