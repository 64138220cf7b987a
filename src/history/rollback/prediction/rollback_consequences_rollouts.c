/* SPDX-License-Identifier: Apache-2.0 */
/* Pods that keep a reverted template, because settings, a quota or nodes stop the rollout. */
#include "history/rollback/prediction/rollback_consequences_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/execution/rollback_health.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/view_owner.h"

struct search {
    struct rollback *plan;
    const struct view *then;
    const struct rollback_outcome *outcome;
    const char *why;
    struct bytes revision; /* Of a StatefulSet's restored template; else empty. */
    bool replaces_all;     /* Also pods from before the target, whose containers have restarted. */
};

static bool changes_template(const struct rollback_step *step)
{
    return !doc_is_equal(
        GET(&step->old, Workload.spec.template), GET(&step->wanted, Workload.spec.template));
}

/* NULL if the workload replaces its pods by itself. */
static const char *find_reason(const struct rollback_step *step)
{
    static const char until_deleted[] = "may keep the newer template until you delete it";
    const struct doc *wanted = &step->wanted;

    if (step->kind->builtin == KIND_STATEFUL_SET) {
        if (TEXT_IS(wanted, StatefulSet.spec.updateStrategy.type, "OnDelete")) {
            return "keeps the newer template until you delete it";
        }
        /* Deleting the pod would not help if the newer template has become the current one. */
        return GET_INT(wanted, StatefulSet.spec.updateStrategy.rollingUpdate.partition) > 0
                   ? "keeps the newer template until you set its StatefulSet's partition to 0"
                   : NULL;
    }
    if (!changes_template(step)) {
        return NULL;
    }
    switch (step->kind->builtin) {
    case KIND_DEPLOYMENT:
        return GET_BOOL(wanted, Deployment.spec.paused)
                   ? "may keep the newer template until you resume its Deployment with kubectl "
                     "rollout resume"
                   : NULL;
    case KIND_DAEMON_SET:
        return TEXT_IS(wanted, DaemonSet.spec.updateStrategy.type, "OnDelete") ? until_deleted
                                                                               : NULL;
    case KIND_REPLICA_SET:
    case KIND_REPLICATION_CONTROLLER:
        return until_deleted;
    default:
        return NULL;
    }
}

static struct bytes revision_of(const struct object *pod)
{
    struct bytes revision;

    return pod != NULL &&
                   object_peek_label(pod, bytes_of_string("controller-revision-hash"), &revision)
               ? revision
               : bytes_of(NULL, 0);
}

static bool is_left_behind(const struct search *search, const struct object *pod)
{
    const struct object *then = rollback_version_in(search->then, pod);

    if (search->revision.size > 0) {
        return !bytes_are_equal(revision_of(pod), search->revision) &&
               !bytes_are_equal(revision_of(pod), revision_of(then));
    }
    return (search->replaces_all || !rollback_is_same_uid(pod, then)) &&
           rollback_is_same_uid(pod, rollback_version_in(search->outcome->before, pod));
}

static enum err add_pods(const struct search *search, const struct object *owner)
{
    const struct rollback_consequence kept = {.effect = ROLLBACK_KEEPS,
        .keep = search->plan->spares_pods ? ROLLBACK_KEEP_ON_REQUEST : ROLLBACK_KEEP_UNMET,
        .why = bytes_of_string(search->why)};
    const struct object *pod;
    struct index_walk walk;

    view_find_dependents(&walk, search->outcome->settled, owner);
    while ((pod = index_walk_next(&walk)) != NULL) {
        const struct object_key key = lookup_key(pod);

        if (key.group.size == 0 && text_is(key.resource, "pods") && !rollback_is_terminating(pod) &&
            is_left_behind(search, pod)) {
            TRY(rollback_consequences_add(search->plan, pod, kept));
        }
    }
    return ERR_OK;
}

/* The ReplicaSet of a Deployment that lacks pods in the end, because they are refused; or NULL. */
static const struct object *find_refused(const struct search *search, const struct object *workload)
{
    struct tree *tree = &search->plan->tree;
    const struct object *set;
    struct index_walk walk;
    struct doc doc;

    view_find_dependents(&walk, search->outcome->settled, workload);
    while ((set = index_walk_next(&walk)) != NULL) {
        if (object_map_get(&search->outcome->refusals, object_key_encoded(set)) != NULL &&
            object_doc_of(set, builtin_kind(KIND_REPLICA_SET), 0, tree->arena, &doc) == ERR_OK &&
            GET_INT(&doc, ReplicaSet.status.replicas) < GET_INT(&doc, ReplicaSet.spec.replicas)) {
            return set;
        }
    }
    return NULL;
}

/* The pods of a workload in one state of the simulation. */
struct census {
    uint32_t placed;         /* On a node that the state has. A mirror may record no nodes. */
    uint64_t first_placed;   /* The creation of the first new pod that found a node at once. */
    uint64_t first_given_up; /* When the simulation first let a pod without a node become ready. */
    uint64_t last_scaled_down; /* The last change of a ReplicaSet that has lost its placed pods. */
};

static void count_pod(const struct search *search, const struct view *view,
    const struct object *pod, struct census *census)
{
    const struct rollback_outcome *outcome = search->outcome;
    const struct object_key node =
        lookup_cluster_key(KIND_NODE, object_peek_text(pod, "spec", "nodeName"));
    const struct object *waiting = object_map_get(&outcome->unscheduled, object_key_encoded(pod));
    struct arena *arena = search->plan->tree.arena;
    const struct arena_mark mark = arena_mark(arena);
    const bool is_placed = node.name.size > 0 && view_get(view, &node) != NULL;
    struct bytes why;

    census->placed += is_placed && !rollback_is_terminating(pod);
    if (rollback_is_same_uid(pod, waiting)) {
        if (rollback_consequences_lacks_node(outcome, waiting, arena, &why) &&
            object_revision(waiting) < census->first_given_up) {
            census->first_given_up = object_revision(waiting);
        }
    } else if (!rollback_is_same_uid(pod, rollback_version_in(outcome->before, pod)) &&
               object_created_revision(pod) < census->first_placed) {
        census->first_placed = object_created_revision(pod);
    }
    arena_release(arena, mark);
}

static void count_set(const struct search *search, const struct view *view,
    const struct object *set, struct census *census)
{
    const struct object *last = object_map_get(&search->outcome->changed, object_key_encoded(set)),
                        *pod;
    const uint32_t placed = census->placed;
    struct index_walk walk;

    view_find_dependents(&walk, view, set);
    while ((pod = index_walk_next(&walk)) != NULL) {
        if (text_is(lookup_key(pod).resource, "pods")) {
            count_pod(search, view, pod, census);
        }
    }
    if (census->placed > placed && last != NULL &&
        text_is(lookup_key(set).resource, "replicasets") &&
        object_peek_int(last, "spec", "replicas") == 0 &&
        object_revision(last) > census->last_scaled_down) {
        census->last_scaled_down = object_revision(last);
    }
}

static struct census take_census(
    const struct search *search, const struct view *view, const struct object *workload)
{
    struct census census = {.first_placed = UINT64_MAX, .first_given_up = UINT64_MAX};
    const struct object *set;
    struct index_walk walk;

    count_set(search, view, workload, &census);
    view_find_dependents(&walk, view, workload);
    while ((set = index_walk_next(&walk)) != NULL) {
        if (text_is(lookup_key(set).resource, "replicasets")) {
            count_set(search, view, set, &census);
        }
    }
    return census;
}

/* Why running pods would not be replaced by running ones; NULL if they would. */
static const char *find_shortage(
    const struct search *search, const struct rollback_step *step, const struct object *workload)
{
    const struct rollback_outcome *outcome = search->outcome;
    const struct census before = take_census(search, outcome->before, step->now);
    const struct census after = take_census(search, outcome->settled, workload);
    struct bytes why;

    /* The clock jump that skips minReadySeconds also ends the wait of a pod that would get room. */
    if (before.last_scaled_down > after.first_given_up &&
        (GET_INT(&step->wanted, Deployment.spec.minReadySeconds) == 0 ||
            after.first_placed > after.first_given_up)) {
        return "its rollout would stall with the reverted state, because a new pod fits on no node";
    }
    if (after.placed >= before.placed) {
        return NULL;
    }
    if (after.first_given_up != UINT64_MAX) {
        return "it would lose a running pod, because the replacement fits on no node";
    }
    return (object_map_get(&outcome->refusals, object_key_encoded(workload)) != NULL ||
               find_refused(search, workload) != NULL) &&
                   rollback_health_of(workload, search->plan->tree.arena, &why) != ROLLBACK_HEALTHY
               ? "it would lose a running pod, because a quota or an admission rule refuses the "
                 "replacement"
               : NULL;
}

static enum err add_kept_pods(struct search *search, const struct rollback_step *step)
{
    const struct object *workload = rollback_version_in(search->outcome->settled, step->now), *set;
    const struct object *refused = NULL;
    struct index_walk walk;

    search->why = step->verb == ROLLBACK_RESTORE ? find_reason(step) : NULL;
    search->replaces_all = search->why == NULL && changes_template(step);
    if (search->why == NULL && workload != NULL && step->kind->builtin == KIND_DEPLOYMENT &&
        (refused = find_refused(search, workload)) != NULL) {
        search->why = "keeps the reverted state, because a quota or an admission rule refuses the "
                      "pod that would replace it";
    }
    if (search->why == NULL || workload == NULL) {
        return ERR_OK;
    }
    search->revision = object_peek_text(workload, "status", "updateRevision");
    if (step->kind->builtin != KIND_DEPLOYMENT) {
        return add_pods(search, workload);
    }
    view_find_dependents(&walk, search->outcome->settled, workload);
    while ((set = index_walk_next(&walk)) != NULL) {
        TRY(set != refused ? add_pods(search, set) : ERR_OK);
    }
    return ERR_OK;
}

static enum err examine(struct search *search, const struct rollback_step *step)
{
    const struct object *workload = rollback_version_in(search->outcome->settled, step->now);
    const uint32_t known = search->plan->consequences_count;
    const char *why;

    TRY(add_kept_pods(search, step));
    if (search->plan->consequences_count > known || workload == NULL ||
        !rollback_is_workload(step->kind) || !changes_template(step)) {
        return ERR_OK;
    }
    why = find_shortage(search, step, workload);
    return why != NULL
               ? rollback_add_unmet(search->plan, step->kind, &step->key, bytes_of_string(why))
               : ERR_OK;
}

static bool exceeds_quota(const struct search *search, const struct object *owner)
{
    const struct object *refusal =
        owner != NULL ? object_map_get(&search->outcome->refusals, object_key_encoded(owner))
                      : NULL;

    return refusal != NULL && text_contains(object_body(refusal), "exceeded quota");
}

/* A workload that had all its pods at the target must get them back. */
static enum err examine_return(const struct search *search, const struct rollback_step *step)
{
    const struct object *workload = step->then != NULL && rollback_is_workload(step->kind)
                                        ? rollback_version_in(search->outcome->settled, step->then)
                                        : NULL;
    struct arena *arena = search->plan->tree.arena;
    struct bytes why;

    if (workload == NULL ||
        !(exceeds_quota(search, workload) ||
            exceeds_quota(search, find_refused(search, workload))) ||
        rollback_health_of(step->then, arena, &why) != ROLLBACK_HEALTHY ||
        rollback_health_of(workload, arena, &why) == ROLLBACK_HEALTHY) {
        return ERR_OK;
    }
    return rollback_add_unmet(search->plan, step->kind, &step->key,
        bytes_of_string("it would lack pods, because they exceed a quota"));
}

/* Whether the pod's workload gets a new pod, or loses this one, only once a failed node returns. */
static bool awaits_failed_node(const struct rollback_outcome *outcome, const struct object *pod)
{
    const struct object *stalled = rollback_version_in(outcome->stalled, pod);
    const struct object *top = rollback_owner_top(outcome->before, pod);
    const struct object *without = rollback_version_in(outcome->stalled, top);
    const struct object *with = rollback_version_in(outcome->settled, top);

    if (!rollback_is_same_uid(pod, stalled) || !rollback_is_deleted_in(outcome->settled, pod)) {
        return false;
    }
    return !rollback_is_terminating(stalled) ||
           (with != NULL && without != NULL &&
               object_peek_int(without, "status", "readyReplicas") <
                   object_peek_int(with, "status", "readyReplicas"));
}

static enum err add_stalled(
    struct rollback *plan, const struct rollback_outcome *outcome, const struct object *workload)
{
    struct rollback_consequence line = {.effect = ROLLBACK_KEEPS,
        .keep = ROLLBACK_KEEP_UNMET,
        .why = bytes_of_string("its rollout would wait for a node that is not ready")};
    const struct object *pod;
    struct view_list pods;

    lookup_list(&pods, outcome->before, KIND_POD, lookup_key(workload).namespace);
    while ((pod = view_list_next(&pods)) != NULL) {
        if (rollback_owner_top(outcome->before, pod) == workload &&
            rollback_simulation_is_on_failed_node(outcome->before, pod)) {
            line.why = text_format(plan->tree.arena,
                "its rollout would wait for pod %.*s, whose node %.*s is not ready",
                TEXT_OF(lookup_key(pod).name), TEXT_OF(object_peek_text(pod, "spec", "nodeName")));
            break;
        }
    }
    return rollback_consequences_add(plan, workload, line);
}

static enum err examine_failed_nodes(struct rollback *plan, const struct rollback_outcome *outcome)
{
    AUTO(object_map_deinit) struct object_map workloads = {0};
    struct object_map_cursor cursor;
    const struct object *object;

    if (outcome->stalled == NULL ||
        view_stat(outcome->stalled)->revision == view_stat(outcome->settled)->revision) {
        return ERR_OK;
    }
    object_map_seek(&cursor, &outcome->changed, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        const struct object *pod = rollback_version_in(outcome->before, object);

        if (pod != NULL && lookup_is_pod(pod) && awaits_failed_node(outcome, pod)) {
            object_unref(object_map_put(&workloads,
                object_ref((void *)(uintptr_t)rollback_owner_top(outcome->before, pod))));
        }
    }
    object_map_seek(&cursor, &workloads, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        TRY(add_stalled(plan, outcome, object));
    }
    return ERR_OK;
}

enum err rollback_consequences_of_rollouts(
    struct rollback *plan, const struct view *then, const struct rollback_outcome *outcome)
{
    struct search search = {.plan = plan, .then = then, .outcome = outcome};

    for (uint32_t i = 0; outcome->is_complete && i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        const uint32_t known = plan->consequences_count;

        if (step->verb == ROLLBACK_RESTORE || step->verb == ROLLBACK_RESTART) {
            TRY(examine(&search, step));
        }
        if ((step->verb == ROLLBACK_RESTORE || step->verb == ROLLBACK_UNDELETE) &&
            plan->consequences_count == known) {
            TRY(examine_return(&search, step));
        }
    }
    return examine_failed_nodes(plan, outcome);
}
