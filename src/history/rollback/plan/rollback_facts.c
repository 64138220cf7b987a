/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A rollback restores what users asked for. A status, an allocation, or a key that an operator has
 * renewed describes the world outside the log, which is not rolled back. Such facts keep their
 * latest value.
 */
#include "history/rollback/rollback_impl.h"

#include "base/text.h"
#include "history/releases/gitops_tracking.h"
#include "history/releases/release.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/plan/rollback_merge.h"
#include "history/rollback/scope/rollback_managers.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/field_set.h"
#include "schema/generation.h"
#include "state/mirror.h"
#include "state/object_custom.h"

/* -- What operators maintain ------------------------------------------------------------------- */

/* Operators give their workloads an owner. One without an owner comes from a pipeline. Permissions
 * are always rolled back, whoever granted them. */
static bool may_keep(const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return !subject->is_named && planner->source->history != NULL &&
           !rollback_is_workload(subject->kind) &&
           !text_is(subject->key.group, "rbac.authorization.k8s.io");
}

static struct bytes explain(struct tree *tree, struct bytes manager)
{
    return text_format(
        tree->arena, "%.*s maintains it: to roll it back anyway, name it", TEXT_OF(manager));
}

/* The fields of one manager, and those of all others. */
struct ownership {
    struct bytes manager;
    struct doc own, others;
};

static void add_fields(struct tree *tree, const struct doc *object, struct ownership *ownership)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        struct doc *set =
            bytes_are_equal(GET_TEXT(entry, ManagedFieldsEntry.manager), ownership->manager)
                ? &ownership->own
                : &ownership->others;

        if (GET_TEXT(entry, ManagedFieldsEntry.subresource).size == 0 &&
            rollback_managers_fields(entry) != NULL) {
            *set = field_set_union(tree, set, rollback_managers_fields(entry));
        }
    }
}

/* `target` with the latest values of the fields that `manager` maintains: it wrote the object
 * before the target revision too, and nobody else has had these fields. */
static struct doc with_maintained(struct tree *tree, const struct rollback_subject *subject,
    const struct doc *latest, struct bytes manager, const struct doc *target)
{
    static const char *const others[] = {
        "metadata ownerReferences", "metadata finalizers", "status"};
    struct ownership ownership = {.manager = manager, .own = doc_object(), .others = doc_object()};
    struct doc merged;

    add_fields(tree, &subject->was, &ownership);
    if (ownership.own.count == 0) {
        return *target;
    }
    add_fields(tree, latest, &ownership);
    merged = rollback_merge_fields(tree, subject->kind, &ownership.own, latest, target);
    merged = rollback_merge_fields(tree, subject->kind, &ownership.others, target, &merged);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        doc_path_set(tree, &merged, others[i], doc_path_get(target, others[i]));
    }
    return merged;
}

/* Let `manager` go on owning the fields that it added since, or the next plan would remove them. */
static void keep_ownership(struct tree *tree, const struct rollback_subject *subject,
    const struct doc *latest, struct bytes manager, struct doc *managers)
{
    struct ownership ownership = {.manager = manager, .own = doc_object(), .others = doc_object()};

    add_fields(tree, &subject->was, &ownership);
    add_fields(tree, latest, &ownership);
    ownership.own = field_set_difference(tree, &ownership.own, &ownership.others);
    for (uint32_t i = 0; i < tree_count(managers); i++) {
        struct doc *entry = &managers->elements[i];
        const struct doc *fields = rollback_managers_fields(entry);

        if (fields != NULL && GET_TEXT(entry, ManagedFieldsEntry.subresource).size == 0 &&
            bytes_are_equal(GET_TEXT(entry, ManagedFieldsEntry.manager), manager)) {
            *entry = tree_shallow(tree, entry);
            SET_FIELD(tree, entry, ManagedFieldsEntry.fieldsV1,
                field_set_union(tree, fields, &ownership.own));
            return;
        }
    }
}

void rollback_facts_keep_maintained(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *latest, struct doc *target,
    struct rollback_step *step)
{
    struct tree *tree = planner->tree;

    FOR_EACH (
        entry, may_keep(planner, subject) ? GET(latest, Object.metadata.managedFields) : NULL) {
        const struct bytes manager = GET_TEXT(entry, ManagedFieldsEntry.manager);
        const struct doc merged = authorship_may_be_operator(manager)
                                      ? with_maintained(tree, subject, latest, manager, target)
                                      : *target;

        if (doc_is_equal(&merged, target)) {
            continue;
        }
        if (rollback_authors_of(planner, subject).has_account) {
            *target = merged;
            keep_ownership(tree, subject, latest, manager, &step->managers);
            rollback_add_note(tree, step, explain(tree, manager));
        } else if (view_is_mirror(planner->source->now)) { /* It may lack audit records. */
            rollback_add_note(tree, step,
                text_format(tree->arena, "this reverts fields of %.*s, which may be an operator",
                    TEXT_OF(manager)));
        }
    }
}

/* Why the tool whose release is being reverted never deletes the object; NULL if it may. */
static const char *find_tool_keep(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct rollback_history *history = planner->source->history;
    struct release_reference reference;

    if (history == NULL || !history->release.is_found ||
        !release_parse(history->release.id, history->release.namespace, &reference)) {
        return NULL;
    }
    return gitops_tracking_why_kept(
        &(struct gitops_release){.tool = reference.tool, .prunes = true}, &subject->is);
}

struct bytes rollback_facts_keep_new(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const char *why_kept = find_tool_keep(planner, subject);
    const struct bytes manager = rollback_managers_operator(&subject->is);
    struct rollback_authors authors;

    if (why_kept != NULL) {
        return bytes_of_string(why_kept);
    }
    if (manager.size == 0 || !may_keep(planner, subject) || rollback_rank(subject->kind) == 0 ||
        rollback_is_admission_rule(subject->kind) || subject->kind->builtin == KIND_API_SERVICE) {
        return bytes_of(NULL, 0);
    }
    authors = rollback_authors_of(planner, subject);
    return authors.has_account && !authors.has_user ? explain(planner->tree, manager)
                                                    : bytes_of(NULL, 0);
}

void rollback_facts_note_gitops(struct rollback_planner *planner, struct rollback_step *step)
{
    struct tree *tree = planner->tree;
    const struct bytes tool =
        gitops_tracking_tool_of(step->now != NULL ? &step->old : &step->wanted);

    if (tool.size == 0 || step->verb == ROLLBACK_REFUSE) {
        return;
    }
    if (step->verb != ROLLBACK_UNDELETE) {
        step->is_reapplied = true;
        rollback_add_note(tree, step,
            text_format(tree->arena, "%.*s manages it and will apply it again", TEXT_OF(tool)));
    } else if (!planner->source->is_fork && !HAS(&step->wanted, Object.metadata.ownerReferences)) {
        rollback_add_note(tree, step,
            text_format(tree->arena, "%.*s managed it and may prune it", TEXT_OF(tool)));
    }
}

/* -- Deleted objects --------------------------------------------------------------------------- */

static bool has_operator(const struct doc *object)
{
    FOR_EACH (entry, GET_LIST(object, Object.metadata.managedFields)) {
        if (authorship_may_be_operator(GET_TEXT(entry, ManagedFieldsEntry.manager))) {
            return true;
        }
    }
    return false;
}

void rollback_facts_undelete(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step)
{
    const bool is_custom = subject->kind->custom != NULL;
    const bool is_service = subject->kind->builtin == KIND_SERVICE;
    struct tree *tree = planner->tree;
    const struct object *object;
    struct doc last = subject->was;

    if (planner->source->is_fork ||
        !(is_custom || is_service || (may_keep(planner, subject) && has_operator(&last)))) {
        return;
    }
    object = rollback_history_last(planner->source->history, subject->then);
    if (object != NULL && !rollback_managers_is_version(object, subject->then)) {
        if (redacted_is(object) ||
            (is_custom && object_custom_needs_webhook(object, subject->kind))) {
            doc_path_set(tree, &step->wanted, "status", NULL);
            rollback_add_note(tree, step,
                bytes_of_string("its last version cannot be read, so it gets no status, "
                                "and lacks what an operator has renewed since"));
            return;
        }
        last = rollback_open(planner, subject->kind, object);
        rollback_facts_keep_maintained(planner, subject, &last, &step->wanted, step);
    }
    if (is_service) {
        rollback_service_keep_assigned(tree, subject, &last, &step->wanted);
        step->keeps_status = rollback_service_keeps_ingress(planner, &last, step);
    }
    if (step->keeps_status && (is_custom || is_service)) {
        doc_path_set(tree, &step->wanted, "status", doc_path_get(&last, "status"));
        doc_path_set(tree, &step->wanted, "metadata managedFields",
            step->managers.count > 0 ? &step->managers : NULL);
        step->managers = rollback_managers_combine(tree, &step->wanted, &last);
    }
    if (is_custom) { /* Operators skip a generation that the status says they have seen. */
        const struct doc generation =
            doc_int(generation_next(subject->kind, &last, &step->wanted, false));

        doc_path_set(tree, &step->wanted, "metadata generation", &generation);
    }
}
