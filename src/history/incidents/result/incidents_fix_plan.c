/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns a tool's way back into a plan, and evaluates that like an undo: each update is validated,
 * and the controllers run on the result.
 *
 * The rollback planner cannot make this plan, because it spares claims, replicas and operators'
 * fields. A tool gives every field of its earlier manifest that value, and then prunes (helm,
 * update() in pkg/kube/client.go; argo-cd, gitops-engine/pkg/sync/sync_context.go).
 */
#include "history/incidents/result/incidents_result.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/releases/gitops_tracking_record.h"
#include "history/rollback/plan/rollback_merge.h"
#include "history/rollback/plan/rollback_replacement.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/field/field.h"
#include "schema/field_set.h"
#include "schema/issues.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { STEPS_MAX = 1024 };

struct reversal {
    struct incident_search *search;
    const struct incident_candidate *cause;
    struct release_undo *undo;
    struct release_reader reader;
    struct arena arena;
    struct object_map then, now; /* The release's objects at the target, and at present. */
    struct rollback plan;
    bool may_cascade; /* A step can make a controller delete a claim. */
};

static void reversal_deinit(struct reversal *reversal)
{
    object_map_deinit(&reversal->then);
    object_map_deinit(&reversal->now);
    arena_deinit(&reversal->arena);
}

static void refuse(struct reversal *reversal, struct bytes why)
{
    reversal->undo->command.size = 0;
    reversal->undo->note = why;
}

static struct bytes name_of(const struct reversal *reversal, struct bytes key)
{
    struct incident_search *search = reversal->search;

    return incidents_may_read(search, key, reversal->reader.now)
               ? incidents_name(search, incidents_copy_text(search, key))
               : bytes_of_string("an object that you may not read");
}

/* -- The objects ------------------------------------------------------------------------------- */

static struct object *get(const struct reversal *reversal, struct bytes key, uint64_t revision)
{
    return reversal->reader.get(reversal->reader.data, key, revision);
}

static void add_object(struct reversal *reversal, struct bytes key, uint64_t revision)
{
    AUTO(object_release) struct object *then = get(reversal, key, revision);
    AUTO(object_release) struct object *now = get(reversal, key, reversal->reader.now);

    incidents_put(&reversal->then, key, then);
    incidents_put(&reversal->now, key, now);
}

/* The tool also resets what the reverted releases did not touch. That matters for data if somebody
 * has scaled up a StatefulSet, or expanded a claim. */
static void add_unchanged(struct reversal *reversal, enum builtin kind)
{
    const struct release_undo *undo = reversal->undo;
    const struct bytes key = reversal->cause->deployed_key;
    const struct bytes namespace = incidents_parts(key).namespace;
    struct tree *tree = &reversal->plan.tree;
    AUTO(object_map_deinit) struct object_map objects = {0};
    AUTO(object_release) struct object *member = get(reversal, key, reversal->reader.now);
    const struct object *object;
    struct incident_cursor cursor;
    struct bytes owner;

    member = member != NULL ? member : get(reversal, key, undo->target);
    owner = member != NULL ? release_undo_owner(tree, member) : bytes_of(NULL, 0);
    if (owner.size == 0) {
        return;
    }
    incidents_load(reversal->search, kind, namespace, reversal->reader.now, &objects);
    incidents_seek(&cursor, &objects, kind, namespace);
    while ((object = incidents_next(&cursor)) != NULL) {
        if (object_created_revision(object) <= undo->target &&
            bytes_are_equal(release_undo_owner(tree, object), owner)) {
            add_object(reversal, object_key_encoded(object),
                undo->deployed >= object_created_revision(object) ? undo->deployed : undo->target);
        }
    }
}

static void add_objects(struct reversal *reversal)
{
    struct incident_search *search = reversal->search;
    const struct release_undo *undo = reversal->undo;

    for (uint32_t i = 0; i < undo->count; i++) {
        struct release_changes changes = {0};

        incidents_fail(
            search, release_finder_changes(&search->finder, undo->releases[i], &changes));
        for (uint32_t j = 0;
             j < changes.count && reversal->then.count + reversal->now.count <= 2 * STEPS_MAX;
             j++) {
            if (changes.items[j].role == RELEASE_MEMBER) {
                add_object(reversal, changes.items[j].key, undo->target);
            }
        }
    }
    add_unchanged(reversal, KIND_STATEFUL_SET);
    add_unchanged(reversal, KIND_PERSISTENT_VOLUME_CLAIM);
}

/* -- The plan ---------------------------------------------------------------------------------- */

static enum err open_object(struct reversal *reversal, const struct schema_kind *kind,
    const struct object *object, struct doc *out_doc)
{
    const struct history_query *query = reversal->search->query;

    return query->open != NULL ? query->open(query->data, kind, object, &reversal->arena, out_doc)
                               : object_doc_of(object, kind, 0, &reversal->arena, out_doc);
}

static void add_tool_fields(struct reversal *reversal, const struct doc *object, struct doc *set)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (rollback_managers_fields(entry) != NULL &&
            gitops_tracking_is_manager(
                reversal->undo->settings.tool, GET_TEXT(entry, ManagedFieldsEntry.manager))) {
            *set = field_set_union(&reversal->plan.tree, set, rollback_managers_fields(entry));
        }
    }
}

/* The fields that the tool owns stand for its manifests. If it has an unusual field manager, all
 * fields count. */
static struct doc find_wanted(
    struct reversal *reversal, const struct rollback_step *step, const struct doc *then)
{
    struct tree *tree = &reversal->plan.tree;
    struct doc fields = doc_object(), wanted;

    add_tool_fields(reversal, then, &fields);
    add_tool_fields(reversal, &step->old, &fields);
    if (fields.count > 0) {
        return rollback_merge_fields(tree, step->kind, &fields, then, &step->old);
    }
    wanted = tree_shallow(tree, then);
    SET_FIELD(tree, &wanted, Object.metadata, *GET(&step->old, Object.metadata));
    if (HAS(&step->old, Object.status)) {
        SET_FIELD(tree, &wanted, Object.status, *GET(&step->old, Object.status));
    }
    return wanted;
}

/* Whether the tool deletes and recreates the object if an immutable field differs. */
static bool is_recreated(struct reversal *reversal, const struct rollback_step *step)
{
    struct tree *tree = &reversal->plan.tree;
    struct doc manifest;

    if (tree->err == ERR_OK) {
        tree->err = doc_copy(&step->wanted, tree->arena, &manifest);
    }
    return tree->err == ERR_OK &&
           gitops_tracking_deploy(&reversal->undo->settings, tree, &manifest, &step->old).recreates;
}

/* The message of the validation is left out, because it can quote a Secret. */
static enum err validate(struct reversal *reversal, const struct rollback_step *step)
{
    const struct rollback_source source = {.arena = &reversal->arena};
    const bool has_data = step->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM ||
                          step->kind->builtin == KIND_PERSISTENT_VOLUME;
    struct issue issue;

    TRY(rollback_replacement_issue(&source, step->kind, &step->old, &step->wanted, &issue));
    if (issue.message.size > 0 && (has_data || !is_recreated(reversal, step))) {
        refuse(reversal,
            text_format(reversal->search->tree.arena,
                "reverting the release would fail, because %.*s of %.*s cannot be "
                "changed back",
                TEXT_OF(issue.field), TEXT_OF(name_of(reversal, object_key_encoded(step->now)))));
    }
    return ERR_OK;
}

static bool may_cascade(const struct rollback_step *step)
{
    if (step->verb == ROLLBACK_DELETE) {
        return step->kind->custom != NULL || step->kind->builtin == KIND_STATEFUL_SET;
    }
    return step->kind->builtin == KIND_STATEFUL_SET &&
           TEXT_IS(&step->wanted, StatefulSet.spec.persistentVolumeClaimRetentionPolicy.whenScaled,
               "Delete");
}

static enum err add_step(
    struct reversal *reversal, const struct object *then, const struct object *now)
{
    const struct view *types = reversal->search->query->types;
    struct rollback_step step = {.then = then,
        .now = now,
        .key = incidents_parts(object_key_encoded(now != NULL ? now : then))};
    struct doc was;

    step.kind = types != NULL ? registry_kind_of(types, &step.key) : object_doc_kind(&step.key);
    if (step.kind == NULL ||
        (now != NULL && object_peek_has(now, "metadata", "deletionTimestamp"))) {
        return ERR_OK;
    }
    if (now == NULL) {
        step.verb = ROLLBACK_UNDELETE;
        TRY(open_object(reversal, step.kind, then, &step.wanted));
    } else if (then == NULL) {
        step.verb = ROLLBACK_DELETE;
        TRY(open_object(reversal, step.kind, now, &step.old));
        if (gitops_tracking_why_kept(&reversal->undo->settings, &step.old) != NULL) {
            return ERR_OK;
        }
    } else {
        TRY(open_object(reversal, step.kind, now, &step.old));
        TRY(open_object(reversal, step.kind, then, &was));
        step.wanted = find_wanted(reversal, &step, &was);
        if (doc_is_equal(&step.wanted, &step.old)) {
            return reversal->plan.tree.err;
        }
        TRY(validate(reversal, &step));
    }
    reversal->may_cascade |= may_cascade(&step);
    reversal->plan.steps[reversal->plan.count++] = step;
    return reversal->plan.tree.err;
}

static enum err make_plan(struct reversal *reversal)
{
    const size_t count = reversal->then.count + reversal->now.count;
    struct object_map_cursor cursor;
    const struct object *object;

    if (count > 2 * (size_t)STEPS_MAX) {
        return ERR_TOO_MANY;
    }
    reversal->plan.steps = arena_alloc_array(&reversal->arena, count, sizeof(struct rollback_step));
    if (reversal->plan.steps == NULL) {
        return ERR_NO_MEMORY;
    }
    object_map_seek(&cursor, &reversal->then, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        TRY(add_step(reversal, object, object_map_get(&reversal->now, object_key_encoded(object))));
    }
    object_map_seek(&cursor, &reversal->now, bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        if (object_map_get(&reversal->then, object_key_encoded(object)) == NULL) {
            TRY(add_step(reversal, NULL, object));
        }
    }
    return ERR_OK;
}

/* -- Consequences ------------------------------------------------------------------------------ */

/* An object with a controller only follows its owner, which is judged itself. */
static bool is_harmful(const struct reversal *reversal,
    const struct rollback_consequence *consequence, const struct object *object)
{
    const struct rollback_step step = {.verb = ROLLBACK_DELETE, .now = object};
    const enum builtin kind = incidents_kind(object_key_encoded(object));
    struct object_owner owner;

    if (consequence->effect != ROLLBACK_COLLECTS) {
        return consequence->effect == ROLLBACK_DELETES_DATA;
    }
    return !object_peek_controller(object, &owner) &&
           (incidents_has_pods(kind) || kind == KIND_PERSISTENT_VOLUME_CLAIM ||
               kind == KIND_NAMESPACE || kind == KIND_NONE) &&
           incidents_find_harm(reversal->search, reversal->cause, &step) != NULL;
}

static void read_consequences(struct reversal *reversal)
{
    struct incident_search *search = reversal->search;
    const struct rollback *plan = &reversal->plan;
    const struct object *lost = NULL, *at_risk = NULL;

    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence *consequence = &plan->consequences[i];
        const struct object *object = view_get(search->request->state, &consequence->key);

        if (object == NULL) {
            continue;
        }
        if ((lost == NULL || consequence->effect == ROLLBACK_DELETES_DATA) &&
            is_harmful(reversal, consequence, object)) {
            lost = object;
        } else if (consequence->effect == ROLLBACK_HAS_OPERATOR && consequence->volume.size > 0) {
            at_risk = object;
        }
    }
    if (lost != NULL) {
        refuse(reversal,
            text_format(search->tree.arena, "reverting the release %s delete %.*s, which is in use",
                plan->is_incomplete ? "may" : "would",
                TEXT_OF(name_of(reversal, object_key_encoded(lost)))));
    } else if (at_risk != NULL) {
        release_undo_note(&search->tree, reversal->undo,
            text_format(search->tree.arena, "an operator may then delete %.*s with its data",
                TEXT_OF(name_of(reversal, object_key_encoded(at_risk)))));
    }
}

/* The simulation sees neither other clusters nor deletion hooks. */
static void note_sources(struct reversal *reversal)
{
    for (uint32_t i = 0; i < reversal->plan.count; i++) {
        const struct rollback_step *step = &reversal->plan.steps[i];

        if (step->verb == ROLLBACK_DELETE && gitops_record_is_source(&step->key)) {
            release_undo_note(&reversal->search->tree, reversal->undo,
                text_format(reversal->search->tree.arena,
                    "this deletes %.*s, and may delete what that has deployed",
                    TEXT_OF(name_of(reversal, object_key_encoded(step->now)))));
            return;
        }
    }
}

void incidents_evaluate_fix(struct incident_search *search, const struct incident_candidate *cause,
    struct release_undo *undo)
{
    AUTO(reversal_deinit)
    struct reversal reversal = {.search = search,
        .cause = cause,
        .undo = undo,
        .reader = incidents_reader(search),
        .arena.size_max = INCIDENTS_SCRATCH_MAX};
    const bool can_simulate =
        search->request->state != NULL && search->checks[true] <= INCIDENTS_CHECKED_MAX;
    struct incident_breakage breakage = {0};
    bool is_simulated;
    enum err err;

    tree_init(&reversal.plan.tree, &reversal.arena);
    add_objects(&reversal);
    err = make_plan(&reversal);
    if (undo->command.size == 0 || (err == ERR_OK && reversal.plan.count == 0)) {
        return;
    }
    is_simulated = err == ERR_OK && can_simulate &&
                   incidents_predict(search, &reversal.plan, &breakage) == ERR_OK;
    if (err != ERR_OK || (!is_simulated && reversal.may_cascade)) {
        refuse(&reversal,
            bytes_of_string("could not tell whether reverting the release would delete data"));
        return;
    }
    note_sources(&reversal);
    if (breakage.why.size > 0) {
        release_undo_note(&search->tree, undo, breakage.why);
    }
    read_consequences(&reversal);
}
