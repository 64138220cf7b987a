/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Rules that look at a CRD together with all of its objects, once each object has its step: stored
 * versions that the plan removes, and finalizers whose operator it deletes.
 */
#include "history/rollback/rollback_impl.h"

#include "base/auto.h"
#include "base/map.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_custom.h"
#include "state/registry/type_registry.h"

struct review {
    struct rollback_planner *planner;
    struct map steps;      /* The steps of existing objects, by encoded key. */
    struct map groups;     /* The API groups that deleted roles give access to. */
    bool deletes_programs; /* The plan deletes a workload or a namespace. */
    struct rollback added; /* New steps; adding them to the plan at once would move the others. */
};

static void review_deinit(struct review *review)
{
    map_deinit(&review->steps);
    map_deinit(&review->groups);
}

static struct rollback_step *step_of(const struct review *review, const struct object *object)
{
    return object == NULL ? NULL : map_get(&review->steps, object_key_encoded(object));
}

static bool is_deleted(const struct review *review, const struct object *object)
{
    const struct rollback_step *step = step_of(review, object);

    return step != NULL && step->verb == ROLLBACK_DELETE;
}

static struct rollback_step new_step(
    const struct review *review, const struct schema_kind *kind, const struct object *object)
{
    return (struct rollback_step){.kind = kind,
        .key = lookup_key(object),
        .now = object,
        .old = rollback_open(review->planner, kind, object)};
}

/* -- Stored versions --------------------------------------------------------------------------- */

static bool has_version(const struct doc *crd, struct bytes name)
{
    FOR_EACH (version, GET_LIST(crd, CustomResourceDefinition.spec.versions)) {
        if (bytes_are_equal(GET_TEXT(version, CustomResourceDefinitionVersion.name), name)) {
            return true;
        }
    }
    return false;
}

static bool needs_conversion(const struct rollback_planner *planner, const struct object *object)
{
    const struct object_key key = lookup_key(object);
    const struct schema_kind *kind = registry_kind_of(planner->source->now, &key);

    return kind == NULL || kind->custom->has_conversion_webhook;
}

/* Have the plan rewrite or delete an object whose stored version goes away. ERR_CONFLICT: the
 * request does not allow that. */
static enum err migrate(
    struct review *review, const struct schema_kind *kind, const struct object *object)
{
    const struct rollback_planner *planner = review->planner;
    const struct object_key key = lookup_key(object);
    const struct object_key home = {
        .resource = bytes_of_string("namespaces"), .name = key.namespace};
    struct rollback_step *planned = step_of(review, object), step;

    if (planned != NULL) {
        planned->rewrites = true;
        return ERR_OK;
    }
    if (home.name.size > 0 && is_deleted(review, view_get(planner->source->now, &home))) {
        return ERR_OK;
    }
    if (!rollback_scope_covers(planner->scope, &key) || needs_conversion(planner, object)) {
        return ERR_CONFLICT;
    }
    step = new_step(review, kind, object);
    step.verb = ROLLBACK_RESTORE;
    step.rewrites = true;
    step.wanted = tree_shallow(planner->tree, &step.old);
    step.why = text_format(planner->tree->arena, "is stored as %s again", kind->version);
    return rollback_add(&review->added, &step);
}

static enum err review_versions(
    struct review *review, const struct schema_kind *named, struct rollback_step *crd)
{
    struct rollback_planner *planner = review->planner;
    const struct doc *stored = GET(&crd->old, CustomResourceDefinition.status.storedVersions);
    const struct schema_kind *kind;
    struct doc remaining = doc_array();
    const struct object *object = NULL;
    struct view_list list;
    enum err err = ERR_OK;

    FOR_EACH (name, stored) {
        if (has_version(&crd->wanted, doc_bytes(name))) {
            tree_append(planner->tree, &remaining, *name);
        }
    }
    if (remaining.count == tree_count(stored)) {
        return ERR_OK;
    }
    kind = rollback_custom_kind(planner, named);
    lookup_list_resource(
        &list, planner->source->now, named->group, named->plural, bytes_of(NULL, 0));
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        if (!has_version(&crd->wanted, object_custom_version(object))) {
            err = kind == NULL ? ERR_CORRUPT : migrate(review, kind, object);
        }
    }
    if (err == ERR_CONFLICT) {
        crd->verb = ROLLBACK_REFUSE;
        crd->why =
            text_format(planner->tree->arena, "objects outside the plan are stored as %.*s: %s",
                TEXT_OF(object_custom_version(object)),
                needs_conversion(planner, object)
                    ? "make the old version the storage version, and write them again first"
                    : "name them too, or use --all");
        planner->rollback->refused++;
        return ERR_OK;
    }
    /* An update takes its status from the old document. */
    crd->old = tree_shallow(planner->tree, &crd->old);
    doc_path_set(planner->tree, &crd->old, "status storedVersions", &remaining);
    return err;
}

/* -- Finalizers -------------------------------------------------------------------------------- */

/* Have an object with finalizers deleted while its operator still runs. */
static enum err finalize_first(struct review *review, const struct schema_kind *kind,
    const struct object *object, bool loses_definition)
{
    const struct rollback_planner *planner = review->planner;
    const struct object_key key = lookup_key(object);
    const struct object_key home = {
        .resource = bytes_of_string("namespaces"), .name = key.namespace};
    const bool is_terminating = rollback_is_terminating(object);
    struct rollback_step *step = step_of(review, object), added;
    struct bytes finalizer;

    if (step == NULL &&
        (loses_definition || (is_terminating && rollback_removes(planner, &key)) ||
            (home.name.size > 0 && is_deleted(review, view_get(planner->source->now, &home))))) {
        added = new_step(review, kind, object);
        added.verb = is_terminating ? ROLLBACK_REFUSE : ROLLBACK_DELETE;
        step = &added;
    } else if (step == NULL || step->verb != ROLLBACK_DELETE) {
        return ERR_OK;
    }
    if (GET_COUNT(&step->old, Object.metadata.finalizers) == 0) {
        return planner->tree->err;
    }
    finalizer = doc_bytes(&GET(&step->old, Object.metadata.finalizers)->elements[0]);
    step->needs_operator = true;
    step->why = text_format(planner->tree->arena,
        "its finalizer %.*s needs an operator that this plan deletes%s", TEXT_OF(finalizer),
        is_terminating ? ": repeat the command when the object is gone, or remove the finalizer"
                       : "");
    return step == &added ? rollback_add(&review->added, step) : ERR_OK;
}

static enum err review_finalizers(
    struct review *review, const struct schema_kind *named, bool loses_definition)
{
    const struct view *now = review->planner->source->now;
    const struct object *object;
    struct view_list list;

    lookup_list_resource(&list, now, named->group, named->plural, bytes_of(NULL, 0));
    while ((object = view_list_next(&list)) != NULL) {
        const struct object_key key = lookup_key(object);
        const struct schema_kind *kind = registry_kind_of(now, &key);

        if (kind != NULL && object_peek_has(object, "metadata", "finalizers")) {
            TRY(finalize_first(
                review, object_custom_stored_kind(object, kind), object, loses_definition));
        }
    }
    return ERR_OK;
}

/* -- All CRDs ---------------------------------------------------------------------------------- */

static enum err index_step(struct review *review, struct rollback_step *step)
{
    const enum builtin kind = step->kind->builtin;
    enum err err = map_set(&review->steps, object_key_encoded(step->now), step);

    if (step->verb != ROLLBACK_DELETE) {
        return err;
    }
    review->deletes_programs |= kind == KIND_NAMESPACE || rollback_is_workload(step->kind);
    if (kind != KIND_ROLE && kind != KIND_CLUSTER_ROLE) {
        return err;
    }
    FOR_EACH (rule, GET_LIST(&step->old, ClusterRole.rules)) {
        FOR_EACH (group, GET_LIST(rule, PolicyRule.apiGroups)) {
            TRY(err);
            err = map_set(&review->groups, doc_bytes(group), step);
        }
    }
    return err;
}

static enum err review_definition(struct review *review, const struct schema_kind *kind)
{
    const struct rollback_planner *planner = review->planner;
    const struct bytes group = bytes_of_string(kind->group);
    const struct object *crd =
        registry_definition(planner->source->now, group, bytes_of_string(kind->plural));
    struct rollback_step *step = step_of(review, crd);

    if (step != NULL && step->verb == ROLLBACK_RESTORE) {
        return review_versions(review, kind, step);
    }
    /* Nothing records which program serves a finalizer. An operator comes with its CRD or role. */
    if (review->deletes_programs && !planner->options->is_exact && !planner->source->is_fork &&
        (is_deleted(review, crd) || map_get(&review->groups, group) != NULL)) {
        return review_finalizers(review, kind, is_deleted(review, crd));
    }
    return ERR_OK;
}

static bool needs_review(const struct rollback *plan)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        const enum builtin kind = plan->steps[i].kind->builtin;

        if (kind == KIND_CUSTOM_RESOURCE_DEFINITION || kind == KIND_ROLE ||
            kind == KIND_CLUSTER_ROLE) {
            return true;
        }
    }
    return false;
}

enum err rollback_definitions_review(struct rollback_planner *planner)
{
    AUTO(review_deinit) struct review review = {.planner = planner, .added.tree = *planner->tree};
    struct rollback *plan = planner->rollback;
    const struct registry_entry *entry;
    uint8_t seed[SIPHASH_KEY_SIZE];
    struct registry_walk walk;
    enum err err = ERR_OK;

    if (!needs_review(plan)) {
        return ERR_OK;
    }
    memcpy(seed, &view_stat(planner->source->now)->digest, sizeof seed);
    map_init(&review.steps, seed, MAP_COUNT_MAX);
    map_init(&review.groups, seed, MAP_COUNT_MAX);
    for (uint32_t i = 0; err == ERR_OK && i < plan->count; i++) {
        err = plan->steps[i].now != NULL ? index_step(&review, &plan->steps[i]) : ERR_OK;
    }
    registry_walk_init(&walk, planner->source->now, bytes_of(NULL, 0));
    TRY(err);
    while ((entry = registry_walk_next(&walk)) != NULL) {
        TRY(review_definition(&review, entry->storage));
    }
    for (uint32_t i = 0; i < review.added.count; i++) {
        TRY(rollback_add(plan, &review.added.steps[i]));
    }
    return planner->tree->err;
}
