/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of the incidents query. Errors are sticky: the first one is kept in the
 * search's tree, and later steps do nothing.
 */
#ifndef HISTORY_INCIDENTS_INCIDENTS_IMPL_H
#define HISTORY_INCIDENTS_INCIDENTS_IMPL_H

#include "base/map.h"
#include "history/incidents/incidents.h"
#include "history/incidents/symptom.h"
#include "schema/builtin.h"

#define INCIDENTS_SCRATCH_MAX (256u << 20)
#define INCIDENTS_CANDIDATES_MAX 6

struct incident_time {
    uint64_t revision; /* 0: it has not come. */
    uint64_t time_ms;
};

/* An interval in which one object had one symptom. After merging, the first of an incident. */
struct incident {
    struct bytes key;      /* Of the object with the symptom. */
    struct bytes workload; /* Encoded key. */
    struct bytes template; /* Identifies a pod's template; empty for other objects. */
    struct symptom_report report;
    struct incident_time start, end;
    struct incident_time onset; /* When `key` got the symptom; merging moves only `start`. */
    uint64_t because;           /* The newest entry that is recorded as a cause of the onset. */
    uint64_t previous;          /* Revision of the object before the onset; 0: it was new. */
    struct object *latest;      /* A reference to the last version with the symptom. */
    bool is_planned;            /* It began with the creation, scaling or update of the workload. */
    bool is_dropped;            /* It is too short, or part of another incident. */
    struct doc finding;         /* "explanation", "cause" and so on; null until it is analysed. */
};

struct incident_search {
    const struct history_query *query;
    const struct incidents_request *request;
    struct past_point oldest;
    struct tree tree;     /* For the result. */
    struct arena scratch; /* For one change. */
    struct buffer list;   /* Of struct incident *. */
};

static inline struct incident **incidents_list(const struct incident_search *search, size_t *count)
{
    *count = search->list.size / sizeof(struct incident *);
    return (struct incident **)(void *)search->list.base;
}

/* -- incidents_read.c -------------------------------------------------------------------------- */

void incidents_fail(struct incident_search *search, enum err err);

/* Whether the user may see that version of an object. */
bool incidents_may_read(const struct incident_search *search, struct bytes key, uint64_t revision);

/* KIND_NONE for a custom resource. */
enum builtin incidents_kind(struct bytes key);

/* An encoded key in `arena`; empty if the name is invalid. Cluster-scoped kinds ignore `namespace`.
 */
struct bytes incidents_key(
    enum builtin kind, struct bytes namespace, struct bytes name, struct arena *arena);

/* The key of the workload that an object belongs to, and the identity of a pod's template. */
struct bytes incidents_workload(const struct object *object, struct arena *arena);
struct bytes incidents_template(const struct object *pod, struct arena *arena);

/* The objects of `scope` at `revision`, with a reference. NULL: not retained, or an error. */
struct view *incidents_state(
    struct incident_search *search, const struct past_scope *scope, uint64_t revision);

/* One object at `revision`, with a reference; NULL if there is none. */
struct object *incidents_get(struct incident_search *search, struct bytes key, uint64_t revision);

/* The last revision before the entry that contains `revision`, or the oldest retained one. */
uint64_t incidents_before_entry(struct incident_search *search, uint64_t revision);

/*
 * past_changes() on the retained part of `walk`, which skips the rest of the entry that contains
 * `after`. The callback may end it with ERR_CANCELED.
 */
void incidents_walk(struct incident_search *search, struct past_walk walk);

/* -- incidents_scan.c, incidents_merge.c ------------------------------------------------------- */

/* Fill the list with the intervals that reach into the period. */
void incidents_scan(struct incident_search *search);

/* How long an interval must last to be an incident. */
uint64_t incidents_grace_ms(const struct incident *incident);

/* Merge the intervals into incidents, and sort them: the newest first. */
void incidents_merge(struct incident_search *search);

/* -- The analysis of one incident -------------------------------------------------------------- */

/* How well a change explains the symptom. Among equals, the newest change is blamed. */
enum incident_weight {
    WEIGHT_NONE,
    WEIGHT_RELATED,   /* It changed a dependency, but the evidence is against it: never blamed. */
    WEIGHT_PLAUSIBLE, /* The field can cause the symptom, and has not worked since. */
    WEIGHT_SPECIFIC,  /* The symptom is about that field or object. */
    WEIGHT_CERTAIN    /* It removed what the pod is waiting for. */
};

struct incident_candidate {
    enum incident_weight weight;
    uint64_t revision, index;
    uint64_t deleted; /* Revision of the deletion, if the change recreated the object; else 0. */
    struct bytes key;
    struct doc item;      /* As in the history query; null: the user may not see it. */
    const char *relation; /* Completes "the workload ..." in the explanation. */
    struct bytes command; /* Undoes a change that a rollback cannot. */
    bool needs_restart;   /* Running pods do not see a restored value. */
    bool has_controller;
};

/* The last time that a pod of the workload is known to have worked. */
struct incident_baseline {
    bool is_known;
    bool has_same_template; /* As the failing pod. */
    uint64_t started_ms;    /* When its container started, and read its configuration. */
    uint64_t created;       /* Revision of its creation. */
    uint64_t first_created; /* The same of the oldest such pod with its template. */
    uint64_t revision;      /* Of the version that was seen working. */
    struct bytes template;
};

struct incident_analysis {
    struct incident_search *search;
    struct incident *incident;
    struct arena arena;
    struct bytes namespace;
    struct view *state;           /* The namespace's pods, Jobs and the workload while it failed, */
    struct incident_time seen;    /* at this time. */
    struct bytes holder;          /* Key of the object with the pod template. */
    uint64_t holder_created;      /* Revision. */
    struct object *pod;           /* A reference to a failing pod; NULL: there is none. */
    struct doc spec, labels;      /* Of that pod, or else of the template. */
    struct symptom_report report; /* The most specific one. */
    struct incident_baseline baseline;
    uint64_t last_created;    /* Revision at which the newest pod of the workload was created. */
    uint64_t failed_ms;       /* When the failing pod stopped working; 0: it never worked. */
    bool has_new_exit;        /* Since then its container ends differently than that first time. */
    struct doc nodes;         /* Its keys are the nodes of the workload's pods. */
    struct bytes failed_node; /* One of them that is not ready. */
    struct incident_candidate candidates[INCIDENTS_CANDIDATES_MAX]; /* The best first. */
    uint32_t count;
};

/* Objects whose changes may explain an incident. */
struct incident_dependency {
    struct incident_analysis *analysis;
    enum builtin kind;
    struct bytes name; /* Empty: all objects of the kind. */
    uint64_t after;    /* Changes up to this revision are known to be harmless. */
    /* Whether to look at the change; NULL: yes. May set `is_done`, and the candidate's texts. */
    bool (*concerns)(struct incident_dependency *dependency, const struct past_change *change);
    /* `field` is a changed scalar or list; NULL: the object was created or deleted. */
    enum incident_weight (*weigh)(struct incident_dependency *dependency,
        const struct past_change *change, const struct diff_field *field);
    const void *data;
    struct incident_candidate candidate; /* Preset members of each candidate. */
    bool is_done;
};

/* incidents_candidates.c: walk back from the onset, and keep the best candidates. */
void incidents_examine(struct incident_dependency *dependency);

/* The revision after which changes have not been seen working. */
uint64_t incidents_unproven(const struct incident_analysis *analysis);

/* Whether the field is a limit that was lowered, or that was set for the first time. */
bool incidents_is_lowered(const struct diff_field *field);

/* incidents_evidence.c: find the failing pod and the baseline. */
void incidents_gather(struct incident_analysis *analysis);

/* incidents_template.c, _config.c, _admission.c and _nodes.c: examine these dependencies. */
void incidents_examine_template(struct incident_analysis *analysis);
void incidents_examine_config(struct incident_analysis *analysis);
void incidents_examine_admission(struct incident_analysis *analysis);
void incidents_examine_nodes(struct incident_analysis *analysis);

/* incidents_nodes.c: examine the eviction or deletion of the workload's pods. */
void incidents_examine_evictions(struct incident_analysis *analysis);

/*
 * incidents_service.c: examine a Service without endpoints. Returns the incident of the workload
 * behind it, if that is the reason. Drops the incident if it is not a Service with a selector.
 */
struct incident *incidents_examine_service(struct incident_analysis *analysis);

/* incidents_finding.c: set the incident's finding from the candidates. */
void incidents_conclude(struct incident_analysis *analysis);

#endif
