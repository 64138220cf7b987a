/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A change that may have caused an incident, the evidence for it, and its score.
 */
#ifndef HISTORY_INCIDENTS_RANKING_INCIDENTS_CANDIDATE_H
#define HISTORY_INCIDENTS_RANKING_INCIDENTS_CANDIDATE_H

#include "history/incidents/incidents_impl.h"
#include "history/incidents/ranking/change_risk.h"

#define INCIDENTS_SYNC_MS 120000    /* A running container notices a change within this time. */
#define INCIDENTS_PROMPT_MS 25000   /* A failure within this time follows a change directly. */
#define INCIDENTS_NEARBY_MS 1800000 /* How far back indirect causes are searched. */

/* How well a change fits the symptom. */
enum incident_weight {
    WEIGHT_NONE,
    WEIGHT_RELATED, /* A dependency changed, but the evidence speaks against the change. */
    /* The field can cause the symptom, and no pod is known to have worked since it changed. */
    WEIGHT_PLAUSIBLE,
    WEIGHT_SPECIFIC, /* The symptom points to the changed field or object. */
    WEIGHT_CERTAIN   /* The change removed something that the pod is known to need. */
};

/* How far the changed object is from the failing workload. */
enum incident_distance {
    DISTANCE_OWN,       /* The workload, or something that its pods use. */
    DISTANCE_CALLEE,    /* Something that it calls. */
    DISTANCE_PEER,      /* It shares a callee or a volume, or the service account may read it. */
    DISTANCE_BESIDE,    /* A Job or DaemonSet in its namespace. */
    DISTANCE_NAMESPACE, /* Anything else in its namespace, or in that of a callee. */
    DISTANCE_CLUSTER,
    DISTANCE_UNRELATED
};

struct incident_candidate {
    /* The evidence. */
    enum incident_weight weight;
    int risk;     /* As in change_risk.h. */
    int mention;  /* The same: how precisely the symptom names the change. */
    int distance; /* An incident_distance. */
    int repeats;  /* Similar changes of the same field shortly before. */
    int score;

    uint64_t revision, index, time_ms;
    uint64_t loaded_ms;   /* When a restart made the change take effect; 0: at `time_ms`. */
    uint64_t first, last; /* The revisions that an undo must cover. */
    uint64_t proven;      /* Changes up to this revision are known to be harmless. */
    struct bytes key;
    struct bytes field;  /* Empty: the object was created or deleted. */
    struct bytes effect; /* The change's effect, found by evaluating both states; or empty. */
    /* Key of a workload whose pods keep the bad value even after `rollback --restart`. */
    struct bytes reader;
    struct bytes written; /* Key of the object that a controller changed as a result; or empty. */
    const struct release *release; /* That of this change, once it is traced; or NULL. */
    /* That release, or else that of the nearest change to which this one led, and its object. */
    const struct release *deployed;
    struct bytes deployed_key, deployed_field;
    bool is_hook; /* That object is a hook of the release. */
    /* The equally likely changes that no pod has worked with, and that the user may see. */
    const struct incident_candidate *rivals;
    uint32_t rivals_count;
    struct doc item;      /* As in the history query; null: the user may not see it. */
    const char *relation; /* Completes "it concerns ..." in the explanation. */
    bool needs_restart;   /* Running pods must restart to see the restored value. */
    bool needs_release;   /* The whole release must be undone, not just this object. */
    bool is_deletion;
    bool is_cascade;  /* A GitOps tool deleted its objects together with this one. */
    bool is_denied;   /* The audit log has a request that is denied because of this change. */
    bool is_inferred; /* Only its time suggests that it led to the controller's change. */
    bool is_guess;    /* Only its time points to it, so no command may do lasting harm. */
    bool has_controller;
};

struct incident_analysis;

/* -- incidents_score.c ------------------------------------------------------------------------- */

/* The time from `time_ms` to the first sign of the failure; 0 if that came first. */
uint64_t incidents_delay_ms(const struct incident_analysis *analysis, uint64_t time_ms);

int incidents_score(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate);

/* Set the final score. Afterwards the weight is above WEIGHT_RELATED if it suffices for blame. */
void incidents_rate(const struct incident_analysis *analysis, struct incident_candidate *candidate);

/* Whether only its time points to the change: it has no evaluated effect, the error does not quote
 * it, and the failing pod is not the first to run with it. */
bool incidents_is_guess(
    const struct incident_analysis *analysis, const struct incident_candidate *candidate);

/* Whether the score of `other` comes close to that of `cause`. */
bool incidents_is_close(
    const struct incident_candidate *cause, const struct incident_candidate *other);

/* Whether `other` comes close to the best candidate, or the failing pod is the first to run with
 * both, and no evidence tells them apart. */
bool incidents_is_equally_likely(
    const struct incident_analysis *analysis, const struct incident_candidate *other);

/* "certain", "likely" or "possible", for the best candidate. */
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
