/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_operators.h"

#include "base/text.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/plan/rollback_merge.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/field_set.h"
#include "state/mirror.h"
#include "state/object_custom.h"

/* Operators give their workloads an owner. One without an owner comes from a pipeline. Permissions
 * are always rolled back, whoever granted them. */
bool rollback_operators_may_keep(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return !subject->is_named && planner->source->history != NULL &&
           !rollback_is_workload(subject->kind) &&
           !text_is(subject->key.group, "rbac.authorization.k8s.io");
}

bool rollback_operators_may_keep_whole(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return rollback_operators_may_keep(planner, subject) && rollback_rank(subject->kind) > 0 &&
           !rollback_is_admission_rule(subject->kind) && subject->kind->builtin != KIND_API_SERVICE;
}

struct bytes rollback_operators_explain(struct tree *tree, struct bytes manager)
{
    return text_format(
        tree->arena, "%.*s maintains it: to roll it back anyway, name it", TEXT_OF(manager));
}

/* -- Ownership --------------------------------------------------------------------------------- */

/* The fields of one manager, and those of all others. */
struct ownership {
    struct bytes manager;
    struct doc own, others;
};

static const struct doc *main_fields(const struct doc *entry)
{
    return GET_TEXT(entry, ManagedFieldsEntry.subresource).size == 0
               ? rollback_managers_fields(entry)
               : NULL;
}

static bool is_entry_of(const struct doc *entry, struct bytes manager)
{
    return bytes_are_equal(GET_TEXT(entry, ManagedFieldsEntry.manager), manager);
}

static bool is_operator_entry(const struct doc *entry)
{
    return main_fields(entry) != NULL &&
           authorship_may_be_operator(GET_TEXT(entry, ManagedFieldsEntry.manager));
}

static void add_fields(struct tree *tree, const struct doc *object, struct ownership *ownership)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        struct doc *set =
            is_entry_of(entry, ownership->manager) ? &ownership->own : &ownership->others;

        if (main_fields(entry) != NULL) {
            *set = field_set_union(tree, set, main_fields(entry));
        }
    }
}

/* The ownership in the target state, from the point of view of an entry's manager. */
static struct ownership find_ownership(
    struct tree *tree, const struct rollback_subject *subject, const struct doc *entry)
{
    struct ownership ownership = {.manager = GET_TEXT(entry, ManagedFieldsEntry.manager),
        .own = doc_object(),
        .others = doc_object()};

    add_fields(tree, &subject->was, &ownership);
    return ownership;
}

/* `target` with the latest values of the fields that only the manager has. */
static struct doc with_own_fields(struct tree *tree, const struct schema_kind *kind,
    const struct ownership *ownership, const struct doc *latest, const struct doc *target)
{
    static const char *const others[] = {
        "metadata ownerReferences", "metadata finalizers", "status"};
    struct doc merged = rollback_merge_fields(tree, kind, &ownership->own, latest, target);

    merged = rollback_merge_fields(tree, kind, &ownership->others, target, &merged);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        doc_path_set(tree, &merged, others[i], doc_path_get(target, others[i]));
    }
    return merged;
}

/* Let the manager of the entry `latest` go on owning its fields, or the next plan would undo them.
 */
static void keep_ownership(struct tree *tree, const struct ownership *ownership,
    const struct doc *latest, struct doc *managers)
{
    const struct doc own = field_set_difference(tree, &ownership->own, &ownership->others);
    bool is_listed = false;

    for (uint32_t i = 0; i < tree_count(managers); i++) {
        struct doc *entry = &managers->elements[i];
        const struct doc *fields = main_fields(entry);
        const bool is_own = is_entry_of(entry, ownership->manager);

        if (fields != NULL && !(is_own && is_listed)) {
            *entry = tree_shallow(tree, entry);
            SET_FIELD(tree, entry, ManagedFieldsEntry.fieldsV1,
                is_own ? field_set_union(tree, fields, &own)
                       : field_set_difference(tree, fields, &own));
            is_listed |= is_own;
        }
    }
    if (!is_listed) {
        tree_append(tree, managers, *latest);
    }
}

static const struct doc *time_of(const struct doc *object, const struct doc *wanted)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (main_fields(entry) != NULL &&
            is_entry_of(entry, GET_TEXT(wanted, ManagedFieldsEntry.manager)) &&
            doc_is_equal(GET(entry, ManagedFieldsEntry.operation),
                GET(wanted, ManagedFieldsEntry.operation))) {
            return GET(entry, ManagedFieldsEntry.time);
        }
    }
    return NULL;
}

/* A write sets the time of its manager's entry, in whole seconds, and takes the values that it
 * changes away from all other managers. */
static bool is_written_as(struct rollback_planner *planner, const struct schema_kind *kind,
    const struct change *change, struct bytes manager)
{
    const struct doc before =
        change->before != NULL ? rollback_open(planner, kind, change->before) : doc_object();
    const struct doc after = rollback_open(planner, kind, change->after);
    struct ownership ownership = {.manager = manager, .own = doc_object(), .others = doc_object()};
    struct doc reverted;

    FOR_EACH (entry, GET_LIST(&after, Object.metadata.managedFields)) {
        if (main_fields(entry) != NULL && is_entry_of(entry, manager) &&
            !doc_is_equal(time_of(&before, entry), GET(entry, ManagedFieldsEntry.time))) {
            return true;
        }
    }
    add_fields(planner->tree, &after, &ownership);
    reverted = with_own_fields(planner->tree, kind, &ownership, &before, &after);
    return !doc_is_equal(&reverted, &after);
}

static bool is_readable(const struct schema_kind *kind, const struct object *object)
{
    return object == NULL ||
           (!redacted_is(object) &&
               (kind->custom == NULL || !object_custom_needs_webhook(object, kind)));
}

/* Whether a person or a pipeline has written the object with this field manager. */
static bool is_of_user(
    struct rollback_planner *planner, const struct rollback_subject *subject, struct bytes manager)
{
    const struct object *object = subject->now != NULL ? subject->now : subject->then;
    const struct change *change;
    uint32_t cursor = 0;
    bool is_found = false;

    while (!is_found && (change = rollback_history_next_edit(
                             planner->source->history, object, &cursor)) != NULL) {
        const struct arena_mark mark = arena_mark(planner->source->arena);

        is_found = is_readable(subject->kind, change->before) &&
                   is_readable(subject->kind, change->after) &&
                   is_written_as(planner, subject->kind, change, manager);
        arena_release(planner->source->arena, mark);
    }
    return is_found;
}

/* -- Fields ------------------------------------------------------------------------------------ */

/* A mirror may lack audit records. */
static void note_possible_operator(
    struct rollback_planner *planner, struct bytes manager, struct rollback_step *step)
{
    if (view_is_mirror(planner->source->now)) {
        rollback_add_note(planner->tree, step,
            text_format(planner->tree->arena,
                "this reverts fields of %.*s, which may be an operator", TEXT_OF(manager)));
    }
}

void rollback_operators_keep_renewed(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *latest, struct doc *target,
    struct rollback_step *step)
{
    struct tree *tree = planner->tree;

    if (!rollback_operators_may_keep(planner, subject)) {
        return;
    }
    FOR_EACH (entry, GET_LIST(latest, Object.metadata.managedFields)) {
        struct ownership ownership;
        struct doc merged;

        if (!authorship_may_be_operator(GET_TEXT(entry, ManagedFieldsEntry.manager))) {
            continue;
        }
        ownership = find_ownership(tree, subject, entry);
        if (ownership.own.count == 0) {
            continue;
        }
        add_fields(tree, latest, &ownership);
        merged = with_own_fields(tree, subject->kind, &ownership, latest, target);
        if (doc_is_equal(&merged, target) || is_of_user(planner, subject, ownership.manager)) {
            continue;
        }
        if (rollback_authors_of(planner, subject).has_account) {
            *target = merged;
            keep_ownership(tree, &ownership, entry, &step->managers);
            rollback_add_note(tree, step, rollback_operators_explain(tree, ownership.manager));
        } else {
            note_possible_operator(planner, ownership.manager, step);
        }
    }
}

/* Whether the manager, which has the fields `now`, decides when a Job, pod or custom resource runs.
 * A program that has set the containers is a pipeline instead. */
static bool is_queue(
    const struct rollback_subject *subject, const struct doc *before, const struct doc *now)
{
    static const char *const switches[][2] = {{"spec suspend", "f:spec f:suspend"},
        {"spec runPolicy suspend", "f:spec f:runPolicy f:suspend"}};

    if (subject->kind->builtin == KIND_POD) {
        return GET_COUNT(&subject->was, Pod.spec.schedulingGates) > 0 &&
               doc_path_get(now, "f:spec f:containers") == NULL &&
               doc_path_get(now, "f:spec f:initContainers") == NULL;
    }
    if (doc_path_get(now, "f:spec f:template f:spec f:containers") != NULL) {
        return false;
    }
    for (size_t i = 0; i < sizeof switches / sizeof switches[0]; i++) {
        if (doc_path_get(now, switches[i][1]) != NULL &&
            (doc_path_get(before, switches[i][1]) != NULL ||
                !doc_is_equal(doc_path_get(&subject->was, switches[i][0]),
                    doc_path_get(&subject->is, switches[i][0])))) {
            return true;
        }
    }
    return false;
}

/* Users hand a suspended workload over to its queue, so the queue also keeps the fields that it has
 * taken from them. Undoing an admission would stop the workload, or bypass the queue's quota. */
static void keep_admission(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct doc *target, struct rollback_step *step)
{
    struct tree *tree = planner->tree;

    FOR_EACH (entry, GET_LIST(&subject->is, Object.metadata.managedFields)) {
        struct ownership ownership;
        struct doc merged;

        if (!is_operator_entry(entry)) {
            continue;
        }
        ownership = find_ownership(tree, subject, entry);
        if (!is_queue(subject, &ownership.own, main_fields(entry))) {
            continue;
        }
        ownership.others = doc_object();
        add_fields(tree, &subject->is, &ownership);
        merged = with_own_fields(tree, subject->kind, &ownership, &subject->is, target);
        if (!doc_is_equal(&merged, target) && !is_of_user(planner, subject, ownership.manager) &&
            (view_is_mirror(planner->source->now) ||
                rollback_authors_of(planner, subject).has_account)) {
            *target = merged;
            keep_ownership(tree, &ownership, entry, &step->managers);
            rollback_add_note(tree, step, rollback_operators_explain(tree, ownership.manager));
        }
    }
}

/* An operator that first wrote the object after the target may have reacted to another change of
 * it. Its fields therefore stay only if there is no such change. */
static void keep_additions(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct doc *target, struct rollback_step *step)
{
    struct tree *tree = planner->tree;
    const struct doc current = rollback_restorable_fields(tree, subject->kind, &subject->is);
    struct rollback_step kept = {.why = step->why};
    struct bytes manager = bytes_of(NULL, 0);
    struct rollback_authors authors;
    struct doc all = *target;

    FOR_EACH (entry, GET_LIST(&subject->is, Object.metadata.managedFields)) {
        struct ownership ownership;
        struct doc merged;

        if (!is_operator_entry(entry)) {
            continue;
        }
        ownership = find_ownership(tree, subject, entry);
        if (ownership.own.count > 0) {
            continue;
        }
        add_fields(tree, &subject->is, &ownership);
        merged = with_own_fields(tree, subject->kind, &ownership, &subject->is, &all);
        if (!doc_is_equal(&merged, &all)) {
            all = merged;
            manager = ownership.manager;
            rollback_add_note(tree, &kept, rollback_operators_explain(tree, manager));
        }
    }
    if (manager.size == 0 || !doc_is_equal(&all, &current)) {
        return;
    }
    authors = rollback_authors_of(planner, subject);
    if (authors.has_account && !authors.has_user) {
        *target = all;
        step->why = kept.why;
    } else {
        note_possible_operator(planner, manager, step);
    }
}

void rollback_operators_keep_fields(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct doc *target, struct rollback_step *step)
{
    const struct schema_kind *kind = subject->kind;
    const bool is_same = rollback_is_same_uid(subject->then, subject->now);

    if (is_same && !subject->is_named && planner->source->history != NULL &&
        (kind->builtin == KIND_JOB || kind->builtin == KIND_POD || kind->custom != NULL)) {
        keep_admission(planner, subject, target, step);
    }
    rollback_operators_keep_renewed(planner, subject, &subject->is, target, step);
    if (is_same && rollback_operators_may_keep(planner, subject)) {
        keep_additions(planner, subject, target, step);
    }
}

/* -- Objects ----------------------------------------------------------------------------------- */

struct bytes rollback_operators_keep_new(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct bytes manager = rollback_managers_operator(&subject->is);
    struct rollback_authors authors;

    if (manager.size == 0 || !rollback_operators_may_keep_whole(planner, subject)) {
        return bytes_of(NULL, 0);
    }
    authors = rollback_authors_of(planner, subject);
    return (authors.has_account && !authors.has_user) ||
                   (view_is_mirror(planner->source->now) &&
                       rollback_operators_has_status(&subject->is, manager))
               ? rollback_operators_explain(planner->tree, manager)
               : bytes_of(NULL, 0);
}

bool rollback_operators_has_status(const struct doc *object, struct bytes manager)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (is_entry_of(entry, manager) &&
            TEXT_IS(entry, ManagedFieldsEntry.subresource, "status")) {
            return true;
        }
    }
    return false;
}
