/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rollback plan: the steps that restore objects to an earlier state.
 *
 *   target state, current state, scope, options ──▶ steps ──▶ writer/writing.h ──▶ one log entry
 *
 * A step names an object, an action and the desired document. The folders follow the stages:
 *   scope/       selects the objects, and finds who owns and who wrote each of them.
 *   plan/        merges the two versions of an object, orders the steps, and divides a plan that
 *                cannot be one entry.
 *   kinds/       adjusts the steps where old content would do harm: a claim must keep its volume,
 *                and a finished Job must not run again.
 *   prediction/  runs the controllers on a copy of the planned state, and lists what they do.
 *   check/       compares the predicted end state with the request.
 *   execution/   decides when an automatic rollback starts, and turns a plan into manifests for a
 *                mirror's source. It also holds a rollback of several entries to its plan.
 *                src/api/history authorizes and commits a plan.
 *
 * Why the rules hold (decisions 0092, 0212 and 0280):
 * - Steps go through today's validation and admission. Writing the old bytes back would let users
 *   do by rollback what they may not do by hand.
 * - Only what users asked for is restored. A status, an allocated address or a renewed key
 *   describes the world outside the log, which does not go back with it.
 * - What a controller manages is left to it, because it derives that again from the restored owner.
 * - Every other difference makes the result partial. The check finds it without the rules, so a
 *   rule that is wrong or missing cannot lead to a false success.
 * - The prediction uses the real controllers, because a second model of them would drift, and a
 *   deletion that it missed could destroy a volume.
 * - Planning is pure, so no plan is stored. Any server can plan again, to check the ID of a dry run
 *   or to resume an interrupted rollback.
 *
 * Owner    the caller's storage; documents and steps belong to the arena, keys and objects to the
 *          views.
 * Thread   any: pure functions of their input.
 * Limit    ROLLBACK_STEPS_MAX steps.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_H
#define HISTORY_ROLLBACK_ROLLBACK_H

#include "schema/tree.h"
#include "state/object_key.h"
#include "state/view.h"

#define ROLLBACK_STEPS_MAX 65536u

/* The objects to roll back; a zeroed scope is the whole cluster. */
struct rollback_scope {
    const struct schema_kind *kind; /* Kind of a named object; a Namespace includes its contents. */
    struct bytes namespace;
    struct bytes name;
    const struct rollback_scope *also; /* The next object; NULL: there is none. */
    bool omits_contents; /* A Namespace stands only for itself, unless it was deleted. */
};

struct rollback_options {
    bool keeps_new; /* Do not delete objects that were created since. */
    bool replaces; /* Delete objects whose immutable fields differ; a second plan recreates them. */
    /* That second plan is made with the same options, and recreates the objects with their later
     * changes. Otherwise a replacement that would lose such changes is refused. */
    bool recreates;
    bool restarts;  /* Replace the pods that would keep a reverted value or template. */
    bool only_gone; /* Only recreate deleted objects. */
    /* Revert the change from `then` to `after` of exactly the named objects, whatever their kind,
     * and refuse those whose fields were changed again (rollback_exact.c). */
    bool is_exact;
    bool deletes_claims; /* With is_exact: also delete new claims that have a volume. */
    /* One of several named objects may be in no view, because an earlier entry has deleted it. */
    bool is_split;
    bool
        swaps_namespace; /* With only_gone: a deleted namespace replaces a newer one of its name. */
};

/* The history of PersistentVolumes since the target state, as read from the log. */
struct rollback_volume_history {
    uint64_t revision;        /* Changes up to this revision have been examined. */
    struct object_map reused; /* Volumes that were deleted, or had a new claim, in that time. */
};

/* The states that a plan is computed from. */
struct rollback_source {
    const struct view *then; /* The target state. */
    uint64_t then_ms;        /* Its time; 0: not known. */
    uint64_t asked_ms;       /* The time by which it was named; 0: it was named by revision. */
    /* If set, only the changes from `then` to `after` are reverted, and only in fields that have
     * not changed again since. */
    const struct view *after;
    const struct view *now;
    bool is_fork; /* `then` comes from a fork's plan file and never existed in this cluster. */
    /* Final versions of the Jobs and pods that finished after `then`; NULL: none are known. */
    const struct object_map *finished;
    const struct rollback_volume_history *volumes; /* NULL: nothing is known. */
    struct rollback_history *history; /* Records the lookups (rollback_history.h); may be NULL. */
    const struct rollback_filter *filter; /* rollback_filter.h; needs `history`. May be NULL. */
    const struct rollback_focus *focus;   /* rollback_progress.h. NULL: plan the whole scope. */
    struct arena *arena;
    struct meter *meter;   /* For validation. May be NULL. */
    struct bytes now_text; /* RFC 3339. */
    /* Decode an object and decrypt its Secret values; NULL: use it as it is stored. */
    enum err (*open)(void *data, const struct schema_kind *kind, const struct object *object,
        struct arena *arena, struct doc *out_doc);
    void *data;
};

enum rollback_verb {
    ROLLBACK_RESTORE,  /* Update an existing object. */
    ROLLBACK_UNDELETE, /* Recreate a deleted object, or save one from the garbage collector. */
    ROLLBACK_DELETE,   /* Delete an object that was created since. */
    ROLLBACK_REPLACE,  /* Delete an object so that it can be recreated. */
    ROLLBACK_RESTART,  /* Restart the pods of a workload. */
    ROLLBACK_REFUSE    /* The object cannot be restored, which aborts the whole plan. */
};

struct rollback_step {
    enum rollback_verb verb;
    bool keeps_uid;           /* The keeps_* flags apply to a recreated object. */
    bool keeps_creation_time; /* metadata.creationTimestamp. */
    bool keeps_status;
    bool cancels_deletion; /* `now` is terminating, and its deletion is cancelled. */
    bool needs_token;      /* A token Secret for which the API server issues a new token. */
    bool allocates;        /* A Service that needs a new ClusterIP or node port. */
    bool rewrites;         /* Write it even if nothing changes, for its stored version. */
    bool is_reapplied;     /* A GitOps tool will undo the step. */
    bool needs_operator;   /* It has a finalizer, and the plan deletes its operator. */
    bool awaits_admission; /* An admission rule refuses it until other steps have taken effect. */
    bool needs_history;    /* `volume` has changed after the source's volume history ends. */
    bool is_mutated;       /* Admission has changed `wanted`. */
    bool is_swap; /* A replacement that makes room for an older object (rollback_swap.h). */
    bool needs_replacement; /* It is refused only because the request allows no replacement. */
    bool is_optional;       /* It comes with its owner, unless the user may not make it. */
    bool replaces_pods;   /* It only makes a controller replace pods that would keep a bad state. */
    bool causes_restarts; /* Such a step is needed for this ConfigMap or Secret. */
    uint32_t mutation;    /* The signature of a step that would undo what admission did. */
    uint32_t signature;   /* Set by rollback_progress_filter(). */
    const struct schema_kind *kind;
    struct object_key key;
    const struct object *replaced; /* What an earlier entry deleted for this step; or NULL. */
    const struct object *then;     /* NULL: it did not exist. */
    const struct object *now;      /* NULL: it does not exist. */
    const struct object *volume;   /* The PersistentVolume to reserve for a recreated claim. */
    const struct object *scaler;   /* It would change the restored count until its deletion. */
    const struct object *trash;    /* The TrashedVolume that a recreated claim gets back. */
    /* Why `volume` may hold another claim's data; empty if it is safe. */
    struct bytes volume_risk;
    struct doc old;      /* The document of `now`, or null. */
    struct doc wanted;   /* The desired document; null for a deletion or refusal. */
    struct doc managers; /* The desired metadata.managedFields. */
    struct bytes why;    /* The reason for a refusal, or a note. May be empty. */
    struct doc readers;  /* Names of pods that keep the old values until restarted. */
};

enum rollback_effect {
    ROLLBACK_DELETES_DATA,  /* A claim is deleted, and its volume with it. */
    ROLLBACK_REUSES_VOLUME, /* A claim may bind to a volume that has another claim's data. */
    ROLLBACK_RESTARTS_PODS, /* Pods of a workload are replaced. */
    ROLLBACK_DELETES_PODS,  /* Pods of a workload are deleted and not replaced. */
    ROLLBACK_RUNS_JOB,      /* A Job starts or resumes. */
    ROLLBACK_COLLECTS,      /* A controller deletes the object. */
    ROLLBACK_KEEPS,         /* The object differs from the target state and is left as it is. */
    ROLLBACK_HAS_OPERATOR,  /* What its operator does is not simulated. */
    ROLLBACK_WARNS,         /* The restored object will cause trouble. */
    ROLLBACK_LACKS_NODES,   /* New pods of a workload fit on no node. */
    ROLLBACK_REFUSES_PODS,  /* A quota or admission refuses new pods of a workload. */
    ROLLBACK_DIFFERS        /* After the last of several entries, the object is not as planned. */
};

/* Why a ROLLBACK_KEEPS line leaves a difference. rollback_is_unmet() says what follows from it. */
enum rollback_keep {
    ROLLBACK_KEEP_BY_RULE,    /* The cluster or an operator maintains it, or it must be named. */
    ROLLBACK_KEEP_ON_REQUEST, /* An option of the request leaves it out. */
    ROLLBACK_KEEP_HARMLESS,   /* The last restart is later, or a claim is larger. */
    ROLLBACK_KEEP_UNMET       /* It was asked for, and cannot be done. */
};

/* An indirect effect of a plan, as opposed to one of its steps. */
struct rollback_consequence {
    enum rollback_effect effect;
    enum rollback_keep keep;
    uint32_t pods; /* How many pods are restarted or deleted. */
    const struct schema_kind *kind;
    struct object_key key;
    struct bytes volume;        /* Name of a deleted claim's PersistentVolume, or empty. */
    struct bytes why;           /* May be empty. */
    const struct object *guard; /* The prediction depends on this version of an object; or NULL. */
};

struct rollback {
    struct tree tree;
    struct rollback_step *steps; /* In the order in which they are written. */
    uint32_t count, capacity;
    uint32_t refused; /* Steps that are ROLLBACK_REFUSE. */
    struct rollback_consequence *consequences;
    uint32_t consequences_count, consequences_capacity;
    uint32_t data_losses;   /* Consequences for which rollback_loses_data() holds. */
    bool is_incomplete;     /* The prediction of consequences reached a limit. */
    bool spares_pods;       /* The request leaves pods running that keep a bad state. */
    bool moves_allocations; /* A Service wants a port or address that another one has now. */
    /* The caller sets this to a fork's plan file. The plan ID then covers the file instead of the
     * desired documents, which contain random uids. */
    const struct doc *fork_changes;
};

/* Compute the steps, and the ROLLBACK_KEEPS consequences. ERR_NOT_FOUND: a named object is in none
 * of the views. ERR_TOO_MANY, ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT; errors of open(). */
MUST_USE enum err rollback_plan(struct rollback *rollback, const struct rollback_source *source,
    const struct rollback_scope *scope, const struct rollback_options *options);

/* Describe a change that is already admitted: `then` is `now` with new versions of the objects of
 * `scope`. A new object is a ROLLBACK_UNDELETE without a document. Errors as rollback_plan(). */
MUST_USE enum err rollback_plan_describe(struct rollback *rollback,
    const struct rollback_source *source, const struct rollback_scope *scope);

/* Add a ROLLBACK_KEEPS line if admission has made `written` differ from `desired`. ERR_NO_MEMORY.
 */
MUST_USE enum err rollback_report_mutation(struct rollback *rollback, struct rollback_step *step,
    const struct doc *desired, const struct doc *written);

/* Add a ROLLBACK_KEEPS line for a part that cannot be done. ERR_NO_MEMORY. */
MUST_USE enum err rollback_add_unmet(struct rollback *rollback, const struct schema_kind *kind,
    const struct object_key *key, struct bytes why);

/* Whether `line` makes the result partial, which the user must accept. A revert asks for all of a
 * change, so also for what a rollback to a point in time leaves by rule. */
bool rollback_is_unmet(
    const struct rollback *rollback, const struct rollback_consequence *line, bool is_revert);

/* Whether the plan has a step with this verb. */
bool rollback_has_verb(const struct rollback *rollback, enum rollback_verb verb);

/* Remove the ROLLBACK_KEEPS lines of new objects that controllers go on to delete. */
void rollback_drop_deleted_keeps(
    struct rollback *rollback, const struct view *then, const struct view *settled);

/* Create a copy of `now` for the allocator, in which existing Services are as the plan leaves them.
 * ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err rollback_planned_services(
    const struct rollback *rollback, const struct view *now, struct view **out_view);

/* Whether the kind is a pod, or a built-in kind with a pod template. */
bool rollback_is_workload(const struct schema_kind *kind);

/* Whether the kind is a webhook configuration, an admission policy or a binding of one. */
bool rollback_is_admission_rule(const struct schema_kind *kind);

/* The key of the object that a scope names. */
struct object_key rollback_scope_key(const struct rollback_scope *scope);

/* The plan ID, such as "4710-9f3c01ab": `revision`, and a hash of the steps and of the data that
 * would be lost. Unrelated changes do not affect the hash. ERR_NO_MEMORY, ERR_TOO_BIG. */
MUST_USE enum err rollback_plan_id(
    struct rollback *rollback, uint64_t revision, struct bytes *out_name);

/* Make `*id` cover the objects of `now` that the plan deletes or stops indirectly, or a fact about
 * the object with an encoded key. ERR_NO_MEMORY. */
MUST_USE enum err rollback_plan_id_add_removals(
    struct bytes *id, struct rollback *rollback, const struct view *now);
MUST_USE enum err rollback_plan_id_add(
    struct bytes *id, struct bytes key, struct bytes fact, struct arena *arena);

/* "restore", "undelete" and so on. */
const char *rollback_verb_name(enum rollback_verb verb);

/* Whether the effect needs the user's confirmation (--delete-data). */
static inline bool rollback_loses_data(enum rollback_effect effect)
{
    return effect == ROLLBACK_DELETES_DATA || effect == ROLLBACK_REUSES_VOLUME;
}

/* Whether the object is a Job or pod that has succeeded or failed. */
bool rollback_is_finished(const struct schema_kind *kind, const struct doc *object);

/* Whether `volume` is now bound to a different claim than in `then` or, for a newer volume, than
 * the one it was provisioned for. True if it cannot be decoded. */
bool rollback_volume_has_new_claim(const struct view *then, const struct object *volume);

/* The part of `object` that a rollback restores: no status and no server-managed metadata. */
struct doc rollback_restorable_fields(
    struct tree *tree, const struct schema_kind *kind, const struct doc *object);

/* The object `is`, with `target` in place of its restorable fields `current`. `was` is its version
 * in the target state. */
struct doc rollback_desired_object(struct tree *tree, const struct doc *was, const struct doc *is,
    const struct doc *current, const struct doc *target);

#endif
