/* SPDX-License-Identifier: Apache-2.0 */
/* A rollback leaves a replica count alone if an autoscaler or a Deployment will set it, and
 * restores it if the plan deletes that autoscaler. */
#include "history/rollback/kinds/rollback_replicas.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/autoscaler/autoscaler_reference.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/plan/rollback_authors.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_managers.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

/* The spec that the subject's HorizontalPodAutoscaler has after the rollback; NULL: it has none. */
static const struct doc *planned_autoscaler(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct rollback_source *source = planner->source;
    struct object_key key = object_key_of("autoscaling", "horizontalpodautoscalers", "", "");
    struct rollback scratch = {.tree = *planner->tree};
    struct rollback_planner inner = *planner;
    struct doc autoscaler = doc_null();

    key.namespace = subject->key.namespace;
    key.name =
        rollback_managers_autoscaler(source->now, subject->kind, &subject->key, source->arena);
    if (key.name.size == 0 || planner->tree->err != ERR_OK ||
        rollback_removes_controller(planner, view_get(source->now, &key))) {
        return NULL;
    }
    inner.rollback = &scratch;
    inner.tree = &scratch.tree;
    if (rollback_scope_covers(planner->scope, &key)) {
        planner->tree->err = rollback_plan_object(&inner, object_doc_kind(&key), &key);
    }
    if (scratch.count > 0) {
        autoscaler = scratch.steps[0].wanted;
    } else if (planner->tree->err == ERR_OK) {
        planner->tree->err = object_doc_of(
            view_get(source->now, &key), object_doc_kind(&key), 0, source->arena, &autoscaler);
    }
    return rollback_managers_is_target(&autoscaler, subject->kind, subject->key.name)
               ? GET(&autoscaler, HorizontalPodAutoscaler.spec)
               : NULL;
}

enum autoscaler { AUTOSCALER_NONE, AUTOSCALER_DELETED, AUTOSCALER_KEPT };

/* A field manager shows only that a program once scaled the subject. */
static enum autoscaler find_custom_autoscaler(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    AUTO(object_map_deinit)
    struct object_map scalers = rollback_managers_custom_autoscalers(
        planner->source->now, &subject->key, planner->source->arena);
    struct object_map_cursor cursor;
    const struct object *scaler;

    object_map_seek(&cursor, &scalers, bytes_of(NULL, 0));
    while ((scaler = object_map_next(&cursor)) != NULL) {
        const struct object_key key = lookup_key(scaler);

        if (!rollback_removes(planner, &key)) {
            return AUTOSCALER_KEPT;
        }
    }
    return scalers.count > 0 ? AUTOSCALER_DELETED : AUTOSCALER_NONE;
}

/* Whether an orphaned ReplicaSet goes back to its Deployment, which scales it within
 * maxUnavailable. Restoring a count from the middle of a rollout would stop ready pods at once. */
static bool returns_to_deployment(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct object_owner owner;

    return subject->kind->builtin == KIND_REPLICA_SET && subject->then != NULL &&
           object_peek_controller(subject->then, &owner) && text_is(owner.kind, "Deployment") &&
           rollback_owner_classify(planner->source, planner->scope, subject->key.namespace,
               &owner) == ROLLBACK_OWNER_RETURNS;
}

/* Name the autoscaler or tool that sets the replica count after the rollback; empty if none. */
static struct bytes find_scaler(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *target)
{
    struct bytes tool = rollback_managers_scaler(&subject->is);
    const struct doc *autoscaler = planned_autoscaler(planner, subject);
    const struct rollback_source *source = planner->source;
    const bool is_zero_now = GET_INT(&subject->is, Workload.spec.replicas) == 0;
    const bool is_zero = is_zero_now || GET_INT(target, Workload.spec.replicas) == 0;

    if (returns_to_deployment(planner, subject)) {
        return bytes_of_string("its Deployment");
    }
    if (tool.size > 0 && find_custom_autoscaler(planner, subject) == AUTOSCALER_KEPT) {
        return tool;
    }
    /* Scaling to zero by hand switches a HorizontalPodAutoscaler off. */
    if (autoscaler == NULL ||
        (is_zero && (GET_INT(autoscaler, HorizontalPodAutoscalerSpec.minReplicas) != 0 ||
                        rollback_managers_is_switched_off(is_zero_now ? source->now : source->then,
                            subject->kind, &subject->key, source->arena)))) {
        return bytes_of(NULL, 0);
    }
    return bytes_of_string("a HorizontalPodAutoscaler");
}

void rollback_replicas_keep(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *target, struct rollback_step *step)
{
    const struct doc *replicas = doc_path_get(&subject->is, "spec replicas");
    struct bytes scaler = doc_is_equal(doc_path_get(target, "spec replicas"), replicas)
                              ? bytes_of(NULL, 0)
                              : find_scaler(planner, subject, target);

    if (scaler.size > 0) {
        doc_path_set(planner->tree, target, "spec replicas", replicas);
        rollback_add_note(planner->tree, step,
            text_format(
                planner->source->arena, "the replica count is left to %.*s", TEXT_OF(scaler)));
    }
}

void rollback_replicas_take_back(
    struct rollback_planner *planner, struct rollback_subject *subject, const struct doc *target)
{
    const struct doc *replicas = doc_path_get(target, "spec replicas");

    if (replicas != NULL && rollback_managers_scaler(&subject->is).size > 0 &&
        find_custom_autoscaler(planner, subject) == AUTOSCALER_DELETED) {
        subject->was = tree_shallow(planner->tree, &subject->was);
        doc_path_set(planner->tree, &subject->was, "spec replicas", replicas);
    }
}

/* The autoscaler would remove the excess at once, and could pick pods that were already running. */
void rollback_replicas_limit(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step)
{
    const struct doc *replicas = doc_path_get(&step->wanted, "spec replicas");
    const struct doc *autoscaler = replicas != NULL && !planner->options->is_exact
                                       ? planned_autoscaler(planner, subject)
                                       : NULL;
    const struct doc *limit = GET(autoscaler, HorizontalPodAutoscalerSpec.maxReplicas);

    if (limit != NULL && GET_INT(&step->wanted, Workload.spec.replicas) >
                             GET_INT(autoscaler, HorizontalPodAutoscalerSpec.maxReplicas)) {
        doc_path_set(planner->tree, &step->wanted, "spec replicas", limit);
        rollback_add_note(planner->tree, step,
            bytes_of_string("the replica count is the maximum of its HorizontalPodAutoscaler"));
    }
}

static int64_t count_of(const struct rollback_planner *planner, const struct schema_kind *kind,
    const struct object *workload)
{
    const struct arena_mark mark = arena_mark(planner->source->arena);
    const struct doc doc = rollback_open(planner, kind, workload);
    const int64_t count = GET_INT(&doc, Workload.spec.replicas);

    arena_release(planner->source->arena, mark);
    return count;
}

/* An operator that the request excludes counts as a user, and so does a rollback (NULL). */
static bool is_user(const struct rollback_planner *planner, struct rollback_author *author)
{
    return author == NULL || rollback_filter_has_author(planner->source->filter, author->name) ||
           !rollback_authors_role(planner->source, author).is_operator;
}

/* Whether a revert also takes back the count, because no user has set it since the target. The
 * edits end with the reverted change, so any later write of a user may have set the count. */
static bool is_count_reverted(const struct rollback_planner *planner,
    const struct schema_kind *kind, const struct object_key *key)
{
    const struct rollback_source *source = planner->source;
    const struct object *now = view_get(source->now, key);
    const struct rollback_record *record;

    if (source->after == NULL || source->history == NULL ||
        (planner->options->is_exact && !rollback_scope_covers(planner->scope, key)) ||
        !rollback_is_same_uid(view_get(source->then, key), now) || rollback_is_terminating(now) ||
        rollback_filter_excludes(source, planner->scope, key)) {
        return false;
    }
    if (planner->options->is_exact) { /* Leaving the count could leave it at zero. */
        return true;
    }
    record = rollback_history_edits(source->history, now);
    for (const struct rollback_writes *writes = record->writes; writes != NULL;
         writes = writes->next) {
        if (writes->last > view_stat(source->after)->revision && is_user(planner, writes->author)) {
            return false;
        }
    }
    for (const struct rollback_edit *edit = record->edits; edit != NULL; edit = edit->next) {
        if (edit->before == NULL || edit->after == NULL ||
            (is_user(planner, edit->author) &&
                count_of(planner, kind, edit->before) != count_of(planner, kind, edit->after))) {
            return false;
        }
    }
    return true;
}

static enum err warn_of_count(
    struct rollback_planner *planner, const struct rollback_step *step, const struct doc *was)
{
    const struct rollback_consequence line = {.effect = ROLLBACK_WARNS,
        .kind = step->kind,
        .key = step->key,
        .why = text_format(planner->tree->arena,
            "its replica count stays %lld without its autoscaler; for the earlier count, run: "
            "kubectl scale %s/%.*s -n %.*s --replicas %lld",
            (long long)GET_INT(&step->wanted, Workload.spec.replicas), step->kind->singular,
            TEXT_OF(step->key.name), TEXT_OF(step->key.namespace),
            (long long)GET_INT(was, Workload.spec.replicas))};

    return rollback_add_consequence(planner->rollback, &line);
}

/* Restore the count of the workload `now`, whose autoscaler goes with `deleted`, or else warn that
 * it stays. A custom workload gets no step of its own, because that may need a conversion. */
static enum err review_count(
    struct rollback_planner *planner, const struct object *now, const struct object *deleted)
{
    const struct rollback *plan = planner->rollback;
    const struct object_key key = lookup_key(now);
    struct rollback_step added = {.verb = ROLLBACK_RESTORE,
        .kind = registry_kind_of(planner->source->now, &key),
        .key = key,
        .then = view_get(planner->source->then, &key),
        .now = now};
    struct rollback_step *step = &added;
    struct doc was;

    if (added.then == NULL || added.kind == NULL) {
        return ERR_OK;
    }
    was = rollback_open(planner, added.kind, added.then);
    added.wanted = added.old = rollback_open(planner, added.kind, now);
    for (uint32_t i = 0; i < plan->count; i++) {
        step = plan->steps[i].now == now ? &plan->steps[i] : step;
    }
    if (!HAS(&step->wanted, Workload.spec.replicas) || !HAS(&was, Workload.spec.replicas)) {
        return planner->tree->err;
    }
    if (GET_INT(&step->wanted, Workload.spec.replicas) != GET_INT(&was, Workload.spec.replicas)) {
        if (step->verb != ROLLBACK_RESTORE || (step == &added && step->kind->custom != NULL) ||
            !is_count_reverted(planner, step->kind, &key)) {
            return warn_of_count(planner, step, &was);
        }
        step->wanted = tree_shallow(planner->tree, &step->wanted);
        doc_path_set(
            planner->tree, &step->wanted, "spec replicas", doc_path_get(&was, "spec replicas"));
        rollback_add_note(planner->tree, step, bytes_of_string("its autoscaler had set the count"));
    }
    if (GET_INT(&added.old, Workload.spec.replicas) == GET_INT(&was, Workload.spec.replicas)) {
        return planner->tree->err;
    }
    step->scaler = deleted;
    if (step != &added) {
        return planner->tree->err;
    }
    rollback_facts_note_gitops(planner, &added);
    return rollback_add(planner->rollback, &added);
}

/* KEDA's target may lack a version, and is a Deployment if it lacks a kind. */
static enum err review_target(
    struct rollback_planner *planner, const struct object *scaler, const struct object *deleted)
{
    const struct bytes packed = object_peek_value(scaler, "spec", "scaleTargetRef");
    struct object_key key = {.namespace = lookup_key(scaler).namespace};
    const struct schema_kind *kind;
    const struct object *workload;
    struct doc target;

    if (packed.size == 0 ||
        doc_msgpack_decode(packed, planner->tree->arena, &target, NULL) != ERR_OK) {
        return ERR_OK;
    }
    kind = autoscaler_reference_kind(planner->source->now, &target);
    if (kind == NULL) {
        kind = HAS(&target, CrossVersionObjectReference.kind)
                   ? schema_kind_named(GET_TEXT(&target, CrossVersionObjectReference.kind))
                   : builtin_kind(KIND_DEPLOYMENT);
    }
    if (kind == NULL) {
        return ERR_OK;
    }
    key.group = bytes_of_string(kind->stored_group);
    key.resource = bytes_of_string(kind->plural);
    key.name = GET_TEXT(&target, CrossVersionObjectReference.name);
    workload = view_get(planner->source->now, &key);
    return workload != NULL ? review_count(planner, workload, deleted) : ERR_OK;
}

/* Review the workloads of the HorizontalPodAutoscalers that `owner` controls. */
static enum err review_owned(struct rollback_planner *planner, const struct object *owner)
{
    const struct object *autoscaler;
    struct object_owner controller;
    struct view_list list;

    lookup_list(
        &list, planner->source->now, KIND_HORIZONTAL_POD_AUTOSCALER, lookup_key(owner).namespace);
    while ((autoscaler = view_list_next(&list)) != NULL) {
        if (object_peek_controller(autoscaler, &controller) &&
            memcmp(controller.uid, object_uid(owner), OBJECT_UID_SIZE) == 0) {
            TRY(review_target(planner, autoscaler, owner));
        }
    }
    return ERR_OK;
}

enum err rollback_replicas_review(struct rollback_planner *planner)
{
    const struct rollback *plan = planner->rollback;

    for (uint32_t i = 0; i < plan->count && !planner->source->is_fork; i++) {
        const struct rollback_step step = plan->steps[i];

        if (step.verb != ROLLBACK_DELETE) {
            continue;
        }
        if (object_peek_has(step.now, "spec", "scaleTargetRef")) {
            TRY(review_target(planner, step.now, step.now));
        } else if (step.kind->custom != NULL) {
            TRY(review_owned(planner, step.now));
        }
    }
    return ERR_OK;
}
