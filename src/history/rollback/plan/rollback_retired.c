/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_retired.h"

#include "base/text.h"
#include "controllers/lookup/lookup_view.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/plan/rollback_operators.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_managers.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/places.h"
#include "state/object_custom.h"

void rollback_retired_clear(struct rollback_planner *planner)
{
    struct rollback_history *history = planner->source->history;

    if (history != NULL) {
        object_map_deinit(&history->retired);
        history->retired = (struct object_map){0};
    }
}

/* -- Deletions by an operator ------------------------------------------------------------------ */

/* An operator may add the name of one of its controllers to its own, as in "kueue-admission". */
static bool is_manager(const struct doc *object, struct bytes program)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        const struct bytes name = GET_TEXT(entry, ManagedFieldsEntry.manager);

        if (name.size >= program.size &&
            bytes_are_equal(bytes_of(name.base, program.size), program)) {
            return true;
        }
    }
    return false;
}

/* The operator that alone wrote the deleted object, and also deleted it; empty if there is none. */
static struct bytes find_operator(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct rollback_history *history = planner->source->history;
    const struct bytes none = bytes_of(NULL, 0);
    const struct bytes manager = rollback_managers_operator(&subject->was);
    const struct arena_mark mark = arena_mark(planner->source->arena);
    const struct object *last;
    struct bytes deleter;
    struct doc doc;
    bool is_own;

    if (manager.size == 0) {
        return none;
    }
    last = rollback_history_last(history, subject->then);
    deleter = rollback_history_deleter(history, subject->then);
    if (deleter.size == 0 || redacted_is(last) ||
        (subject->kind->custom != NULL && object_custom_needs_webhook(last, subject->kind))) {
        return none;
    }
    doc = rollback_open(planner, subject->kind, last);
    is_own = rollback_managers_operator(&doc).size > 0 &&
             (text_is(deleter, ROLLBACK_DELETER_UNKNOWN)
                     ? rollback_operators_has_status(&doc, manager)
                     : authorship_may_be_operator(deleter) && is_manager(&doc, deleter));
    arena_release(planner->source->arena, mark);
    return is_own ? manager : none;
}

/* An earlier entry of the same rollback may already have recreated the namespace. */
static bool has_lost_container(
    const struct rollback_source *source, const struct rollback_step *step)
{
    const struct object_key key = lookup_cluster_key(KIND_NAMESPACE, step->key.namespace);
    const struct object *namespace = key.name.size > 0 ? view_get(source->now, &key) : NULL;

    if (step->kind->custom != NULL && rollback_custom_needs_definition(source, &step->key)) {
        return true;
    }
    return key.name.size > 0 && (namespace == NULL || object_created_revision(namespace) >
                                                          view_stat(source->then)->revision);
}

/* The operator whose deletion the step undoes; empty for any other step. A claim always returns,
 * because it may have data. */
static struct bytes operator_of_step(
    const struct rollback_planner *planner, const struct rollback_step *step)
{
    struct rollback_subject subject = {.kind = step->kind, .key = step->key, .then = step->then};

    if (step->verb != ROLLBACK_UNDELETE || step->then == NULL || step->replaced != NULL ||
        (step->now != NULL && !step->cancels_deletion) ||
        step->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
        return bytes_of(NULL, 0);
    }
    subject.was = step->wanted; /* It has the field managers of the target state. */
    if (!rollback_operators_may_keep_whole(planner, &subject) ||
        rollback_scope_names(planner->scope, &step->key) ||
        has_lost_container(planner->source, step)) {
        return bytes_of(NULL, 0);
    }
    return find_operator(planner, &subject);
}

/* -- Changes that an operator may have reacted to ---------------------------------------------- */

struct undone_changes {
    struct places keys;       /* Of their objects, encoded. */
    struct places managers;   /* Of these objects, also of their status. */
    struct places namespaces; /* In which a custom resource is recreated. */
};

static void add_managers(struct places *managers, const struct doc *entries)
{
    FOR_EACH (entry, entries) {
        places_add(managers, GET_TEXT(entry, ManagedFieldsEntry.manager), 0);
    }
}

/* `operators` has an element for each step. Dependents only follow the change of their owner. */
static struct undone_changes find_undone(struct rollback *plan, const struct bytes *operators)
{
    struct undone_changes undone = {.keys = places_make(&plan->tree, plan->count),
        .namespaces = places_make(&plan->tree, plan->count)};
    uint32_t managers = 0;

    for (uint32_t i = 0; i < plan->count; i++) {
        managers += tree_count(&plan->steps[i].managers) +
                    GET_COUNT(&plan->steps[i].old, Object.metadata.managedFields);
    }
    undone.managers = places_make(&plan->tree, managers);
    for (uint32_t i = 0; i < plan->count && plan->tree.err == ERR_OK; i++) {
        const struct rollback_step *step = &plan->steps[i];
        const struct object *object = step->then != NULL ? step->then : step->now;
        const bool is_recreated = step->verb == ROLLBACK_UNDELETE;

        if (operators[i].size > 0 ||
            (is_recreated && object_peek_has(object, "metadata", "ownerReferences"))) {
            continue;
        }
        places_add(&undone.keys, object_key_encoded(object), i);
        add_managers(&undone.managers, &step->managers);
        add_managers(&undone.managers, GET(&step->old, Object.metadata.managedFields));
        if (is_recreated && step->kind->custom != NULL) {
            places_add(&undone.namespaces, step->key.namespace, i);
        }
    }
    return undone;
}

/* The version of an owner in the target state; NULL if there is none. */
static const struct object *find_owner(
    const struct rollback_source *source, struct bytes namespace, const struct object_owner *owner)
{
    struct object_key key;

    return rollback_owner_key(source, namespace, owner, &key) ? view_get(source->then, &key) : NULL;
}

static bool may_be_reaction(const struct rollback_source *source, struct undone_changes *undone,
    const struct rollback_step *step, struct bytes manager)
{
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    const uint32_t count = object_peek_owners(step->then, owners);

    for (uint32_t i = 0; i < count; i++) {
        const struct object *owner = find_owner(source, step->key.namespace, &owners[i]);

        if (owner != NULL &&
            places_first(&undone->keys, object_key_encoded(owner)) != PLACES_NONE) {
            return true;
        }
    }
    return places_first(&undone->managers, manager) != PLACES_NONE ||
           places_first(&undone->namespaces, step->key.namespace) != PLACES_NONE;
}

bool rollback_retired_find(struct rollback_planner *planner)
{
    struct rollback_history *history = planner->source->history;
    struct rollback *plan = planner->rollback;
    struct undone_changes undone;
    struct bytes *operators;
    bool has_any = false;

    if (history == NULL || planner->options->only_gone || plan->count == 0) {
        return false;
    }
    operators = arena_alloc_array(plan->tree.arena, plan->count, sizeof *operators);
    if (operators == NULL) {
        plan->tree.err = ERR_NO_MEMORY;
        return false;
    }
    for (uint32_t i = 0; i < plan->count; i++) {
        operators[i] = operator_of_step(planner, &plan->steps[i]);
        has_any |= operators[i].size > 0;
    }
    if (!has_any) {
        return false;
    }
    undone = find_undone(plan, operators);
    for (uint32_t i = 0; i < plan->count && plan->tree.err == ERR_OK; i++) {
        const struct rollback_step *step = &plan->steps[i];

        if (operators[i].size > 0 &&
            !may_be_reaction(planner->source, &undone, step, operators[i])) {
            object_unref(
                object_map_put(&history->retired, object_ref((void *)(uintptr_t)step->then)));
        }
    }
    return history->retired.count > 0 && plan->tree.err == ERR_OK;
}

/* -- The second plan --------------------------------------------------------------------------- */

static bool is_found(const struct rollback_source *source, const struct object *then)
{
    return then != NULL &&
           object_map_get(&source->history->retired, object_key_encoded(then)) != NULL;
}

bool rollback_retired_has(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct rollback_source *source = planner->source;
    struct object_owner owners[OBJECT_PEEK_OWNERS_MAX];
    uint32_t count;

    if (source->history == NULL || source->history->retired.count == 0 || subject->is_named) {
        return false;
    }
    if (is_found(source, subject->then)) {
        return true;
    }
    count = object_peek_owners(subject->then, owners);
    for (uint32_t i = 0; i < count; i++) {
        if (!is_found(source, find_owner(source, subject->key.namespace, &owners[i]))) {
            return false;
        }
    }
    return count > 0 && subject->now == NULL &&
           subject->kind->builtin != KIND_PERSISTENT_VOLUME_CLAIM;
}

enum err rollback_retired_leave(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct rollback_consequence line = {
        .effect = ROLLBACK_KEEPS, .kind = subject->kind, .key = subject->key};
    struct bytes deleter, reason;

    if (!is_found(planner->source, subject->then)) {
        planner->reason = bytes_of_string("its owner stays deleted");
        return planner->tree->err;
    }
    deleter = rollback_history_deleter(planner->source->history, subject->then);
    reason = rollback_operators_explain(planner->tree, rollback_managers_operator(&subject->was));
    line.why = text_format(planner->tree->arena, "deleted since%s; %.*s",
        text_is(deleter, ROLLBACK_DELETER_UNKNOWN) ? ", by an unknown author" : "",
        TEXT_OF(reason));
    return rollback_add_consequence(planner->rollback, &line);
}
