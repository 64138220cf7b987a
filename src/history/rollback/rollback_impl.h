/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by the parts of the rollback planner.
 *
 * Owner    rollback.c; only the files rollback*.c include this.
 * Thread   any: pure functions. An allocation failure sets `err` in the plan's tree.
 */
#ifndef HISTORY_ROLLBACK_ROLLBACK_IMPL_H
#define HISTORY_ROLLBACK_ROLLBACK_IMPL_H

#include "history/rollback/rollback.h"
#include "history/rollback/scope/rollback_history.h"
#include "state/object_peek.h"

/* The annotation that `kubectl rollout restart` sets, as a path of doc_path.h. */
#define ROLLBACK_RESTARTED "spec template metadata annotations kubectl.kubernetes.io/restartedAt"

struct rollback_planner {
    struct rollback *rollback;
    const struct rollback_source *source;
    const struct rollback_scope *scope;
    const struct rollback_options *options;
    struct tree *tree;
    bool has_definition; /* Planning the objects of a CRD that the plan recreates. */
    bool has_only_owned; /* Consider only the dependents of a recreated owner. */
    bool has_tracker;    /* Planning the objects of an Application or the like that returns. */
    /* From rollback_planned_services(). NULL: assume that every port and address is free. */
    const struct view *services;
    /* These are about the object that is being planned. */
    struct bytes reason;     /* Why it gets no step, in case it differs from the target. */
    enum rollback_keep keep; /* For its ROLLBACK_KEEPS line, if it gets one. */
    bool is_partial;         /* Some of its fields have changed again since `after`. */
    bool is_collected;       /* It is deleted with its namespace. */
};

/* One object in each of the source's views; NULL where it does not exist. */
struct rollback_subject {
    const struct schema_kind *kind;
    struct object_key key;
    const struct object *then, *after, *now;
    const struct object *replaced; /* From rollback_replacement_find(). */
    struct doc was, is;            /* The documents of `then` and `now`, or null. */
    bool has_replaced_owner;       /* It was garbage-collected because of a replacement. */
    bool is_named;                 /* The request names it. */
};

static inline bool rollback_is_terminating(const struct object *object)
{
    return object_peek_has(object, "metadata", "deletionTimestamp");
}

static inline bool rollback_is_same_uid(const struct object *a, const struct object *b)
{
    return a != NULL && b != NULL && memcmp(object_uid(a), object_uid(b), OBJECT_UID_SIZE) == 0;
}

static inline const struct rollback_writes *rollback_writes_of(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct rollback_history *history = planner->source->history;
    const struct object *object = subject->now != NULL ? subject->now : subject->then;

    return history != NULL ? rollback_history_record(history, object)->writes : NULL;
}

/* Decode an object. A failure sets the tree's error, and the result is then empty. */
static inline struct doc rollback_open(const struct rollback_planner *planner,
    const struct schema_kind *kind, const struct object *object)
{
    const struct rollback_source *source = planner->source;
    struct doc doc = doc_object();

    if (planner->tree->err == ERR_OK) {
        planner->tree->err = source->open(source->data, kind, object, source->arena, &doc);
    }
    return doc;
}

/* rollback_owner.c: whether the object with this key is new, and the request asks to delete it. */
bool rollback_removes(const struct rollback_planner *planner, const struct object_key *key);

/* rollback_owner.c: whether that holds for the controller of `object`. */
bool rollback_removes_controller(
    const struct rollback_planner *planner, const struct object *object);

/* rollback_keeps.c: add a ROLLBACK_KEEPS line if the object still differs from the target after
 * `step`, which may be NULL. */
MUST_USE enum err rollback_keeps_find(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct rollback_step *step);

/* rollback_keeps.c: why recreating the object as it was in `then` would lose changes that `target`
 * keeps. Empty if it would not. */
struct bytes rollback_keeps_lost_by_replacement(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *target);

/* rollback_definitions.c: adjust a complete plan for the CRDs and operators that it changes. */
MUST_USE enum err rollback_definitions_review(struct rollback_planner *planner);

/* rollback_releases.c: drop a step that would leave Helm with two deployed revisions, and add a
 * warning for each tool that disagrees with the result. */
MUST_USE enum err rollback_releases_review(struct rollback_planner *planner);

/* rollback.c: plan one object. Its documents are freed again if the plan does not mention it. */
MUST_USE enum err rollback_plan_subject(
    struct rollback_planner *planner, struct rollback_subject *subject);

/* rollback.c: add the step for one object, if it needs one. ERR_NOT_FOUND: no view has it. */
MUST_USE enum err rollback_plan_object(
    struct rollback_planner *planner, const struct schema_kind *kind, const struct object_key *key);

/* -- rollback_order.c -------------------------------------------------------------------------- */

/* Append a step or a consequence to the plan. ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err rollback_add(struct rollback *rollback, const struct rollback_step *step);
MUST_USE enum err rollback_add_consequence(
    struct rollback *rollback, const struct rollback_consequence *consequence);

/* Append a sentence to the step's note. */
void rollback_add_note(struct tree *tree, struct rollback_step *step, struct bytes text);

/* Kinds of a lower rank are written first, because others depend on them. */
int rollback_rank(const struct schema_kind *kind);

/* Sort the steps by rank and key, and remove duplicates. */
void rollback_order(struct rollback *rollback);

/* -- rollback_exclusions.c --------------------------------------------------------------------- */

/* Whether only servers write the kind. A plan must not write it, as that would bypass the API's
 * restrictions. */
bool rollback_is_read_only(const struct schema_kind *kind);

/* Whether the object is of a sort that the cluster maintains. Needs no documents. */
bool rollback_excludes_object(const struct rollback_subject *subject);

/* Whether the object is a by-product of other changes, and never somebody's own. */
bool rollback_is_by_product(const struct rollback_subject *subject);

/* Whether it went with a namespace whose deletion is among the reverted changes. */
bool rollback_is_deleted_with_namespace(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* Why the plan leaves the whole object alone; NULL if it does not. */
const char *rollback_exclusion(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* Reset the fields of `target` that must stay as they are to their current values. The step gets a
 * note about each one that matters to the user, and may become a refusal. */
void rollback_exclude_fields(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *target, struct rollback_step *step);

/* Copy the annotations that controllers maintain from `from` to `object`; NULL removes them. */
void rollback_copy_controller_annotations(
    struct tree *tree, const struct doc *from, struct doc *object);

/* -- rollback_facts.c -------------------------------------------------------------------------- */

/* Why a new object stays that only an operator has written, or that its tool would keep. Empty for
 * any other. */
struct bytes rollback_facts_keep_new(
    struct rollback_planner *planner, const struct rollback_subject *subject);

/* Add a note if a GitOps tool will or may undo the step. */
void rollback_facts_note_gitops(struct rollback_planner *planner, struct rollback_step *step);

/* Give a recreated object its last status and allocations. */
void rollback_facts_undelete(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step);

/* -- rollback_exact.c -------------------------------------------------------------------------- */

/* Why an existing object cannot be reverted: the fields that others have changed since `after`.
 * Empty if it can. */
MUST_USE enum err rollback_exact_conflict(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct bytes *out_why);

/* Return why a newly created object must be kept: deleting it would also destroy something that the
 * change did not create. Empty if it can be deleted. */
struct bytes rollback_exact_keeps(
    const struct rollback_planner *planner, const struct rollback_subject *subject);

/* The field managers of the object, without what changed from `then` to `after`. */
struct doc rollback_exact_managers(
    struct rollback_planner *planner, const struct rollback_subject *subject);

/* -- rollback_custom.c ------------------------------------------------------------------------- */

/* Whether the CRD of the custom resource `key` is deleted or terminating now. */
bool rollback_custom_needs_definition(
    const struct rollback_source *source, const struct object_key *key);

/* Whether the CRD of the custom resource `key` is in the scope and in the target state. */
bool rollback_custom_covers_definition(const struct rollback_source *source,
    const struct rollback_scope *scope, const struct object_key *key);

/* Whether `now` is a terminating CRD or custom resource whose deletion can be cancelled by going
 * back to `then`. Either may be NULL. */
bool rollback_custom_can_cancel(
    const struct schema_kind *kind, const struct object *then, const struct object *now);

/* Whether a deleted object comes back with the custom resource that owned it. */
bool rollback_custom_follows_owner(const struct rollback_source *source,
    const struct schema_kind *kind, const struct object_key *key);

/* Return the kind as its CRD will define it once the steps planned so far are applied. */
const struct schema_kind *rollback_custom_kind(
    const struct rollback_planner *planner, const struct schema_kind *named);

/* Return why the custom resource cannot be restored, or an empty text. With a conversion webhook,
 * this also switches `subject->kind` to the stored version. */
struct bytes rollback_custom_prepare(
    const struct rollback_planner *planner, struct rollback_subject *subject);

/* -- Rules for single kinds. Those that return false leave a deleted object deleted. ----------- */

/* rollback_claim.c: copy what the binder sets (NULL removes it). A claim also keeps its size. */
void rollback_claim_copy_binding(struct tree *tree, const struct doc *from, struct doc *claim);
void rollback_claim_restore(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *claim, struct rollback_step *step);

/* rollback_claim.c: a recreated claim gets its own volume back. If it needs a new one instead,
 * attach returns why, and undelete reports that as a part that cannot be done. */
struct bytes rollback_claim_attach(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step);
void rollback_claim_undelete(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step);

/* rollback_claim.c: a note if an existing claim no longer has its old volume; else empty. */
struct bytes rollback_claim_lost_volume(
    struct rollback_planner *planner, const struct rollback_subject *subject);

/* rollback_claim.c: whether `volume`, which may be NULL, has the claim's uid or is unreadable. */
bool rollback_claim_holds(const struct object *claim, const struct object *volume);

/* rollback_claim_newer.c: add the claims that recreated custom resources got after the target. */
MUST_USE enum err rollback_claim_plan_newer(struct rollback_planner *planner);

/* rollback_claim_templates.c: add the trashed claims that restored StatefulSets will use. */
MUST_USE enum err rollback_claim_plan_templates(struct rollback_planner *planner);

/* rollback_claim_rescue.c: true if `out_step` cancels the deletion of a claim or volume in use. */
bool rollback_claim_rescue(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct rollback_step *out_step);

/* rollback_claim_rescue.c: what to do about a terminating object, without losing data. */
struct bytes rollback_claim_advice(
    struct rollback_planner *planner, const struct rollback_subject *subject);

/* rollback_service.c: replace addresses and node ports that another Service has taken since. */
void rollback_service_reallocate(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *service, struct rollback_step *step);

/* rollback_service.c: take the ClusterIPs and node ports that the server assigned from `latest`. */
void rollback_service_keep_assigned(struct tree *tree, const struct rollback_subject *subject,
    const struct doc *latest, struct doc *service);

/* rollback_service.c: whether a recreated Service gets the load balancer addresses of `last`. */
bool rollback_service_keeps_ingress(
    struct rollback_planner *planner, const struct doc *last, struct rollback_step *step);

/* rollback_service.c: note the restored load balancer addresses that another step may take. */
void rollback_service_note_contested(struct rollback *rollback);

/* rollback_infrastructure.c: restore only a Node's labels, taints and cordon. */
void rollback_node_restore(
    struct tree *tree, const struct rollback_subject *subject, struct doc *node);

/* rollback_infrastructure.c: give the Node `after` what the cluster has since added to its taints,
 * so that this is no later change. Other kinds stay as they are. */
void rollback_node_catch_up(const struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *before, struct doc *after);

/* rollback_infrastructure.c: a PersistentVolume keeps its claim and size, and is not erased. */
bool rollback_volume_has_claim(const struct view *view, const struct doc *volume);
void rollback_volume_restore(
    struct tree *tree, const struct doc *latest, struct doc *volume, struct rollback_step *step);
void rollback_volume_undelete(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step);

/* rollback_job.c: a Job or pod that was created again keeps what the server generated for it. */
void rollback_job_keep_generated(
    struct tree *tree, const struct rollback_subject *subject, struct doc *target);

/* rollback_token.c: keep revoked tokens invalid, and a token Secret with its ServiceAccount. */
bool rollback_token_review(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct doc *secret, struct rollback_step *step);

/* rollback_job.c: a Job or pod that has finished does not run again. */
bool rollback_job_undelete(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct rollback_step *step);

/* rollback_stale_pods.c: find the pods that hold a reverted value, or a former one of an object in
 * `scope` (may be NULL). Restart their workloads, or list them. Errors as rollback_plan(). */
MUST_USE enum err rollback_find_stale_pods(struct rollback *rollback,
    const struct rollback_source *source, const struct rollback_scope *scope,
    const struct rollback_options *options);

#endif
