/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_impl.h"

#include "base/check.h"
#include "base/text.h"
#include "base/try.h"
#include "history/query/erased_versions.h"
#include "history/replay/entries/redacted.h"
#include "history/rollback/execution/rollback_progress.h"
#include "history/rollback/kinds/rollback_replicas.h"
#include "history/rollback/kinds/rollback_siblings.h"
#include "history/rollback/kinds/rollback_swap.h"
#include "history/rollback/kinds/rollback_trash.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/plan/rollback_authors.h"
#include "history/rollback/plan/rollback_derived.h"
#include "history/rollback/plan/rollback_merge.h"
#include "history/rollback/plan/rollback_replacement.h"
#include "history/rollback/plan/rollback_retired.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_managers.h"
#include "history/rollback/scope/rollback_mirror.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"

#define UNRECORDED "it existed then, but the mirror had not recorded it"
#define PARTIAL "what was changed again since stays"

/* -- Steps ------------------------------------------------------------------------------------- */

static enum err add_step(struct rollback_planner *planner, const struct rollback_subject *subject,
    struct rollback_step step)
{
    CHECK(subject->then != NULL || subject->now != NULL);
    step.kind = subject->kind;
    step.key = subject->key;
    step.then = subject->then;
    step.now = subject->now;
    step.replaced = subject->replaced;
    step.old = subject->is;
    step.is_optional = step.verb == ROLLBACK_UNDELETE && !subject->is_named &&
                       subject->kind->builtin == KIND_CONTROLLER_REVISION;
    rollback_facts_note_gitops(planner, &step);
    return rollback_add(planner->rollback, &step);
}

static enum err refuse(
    struct rollback_planner *planner, const struct rollback_subject *subject, struct bytes why)
{
    return add_step(planner, subject, (struct rollback_step){.verb = ROLLBACK_REFUSE, .why = why});
}

static enum err refuse_terminating(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return refuse(planner, subject, rollback_claim_advice(planner, subject));
}

/* Leave the object unchanged, and report the reason unless `why` is empty. */
static enum err skip(
    struct rollback_planner *planner, const struct rollback_subject *subject, struct bytes why)
{
    const struct rollback_consequence kept = {.effect = ROLLBACK_KEEPS,
        .keep = planner->keep,
        .kind = subject->kind,
        .key = subject->key,
        .why = why};

    return why.size == 0 ? planner->tree->err : rollback_add_consequence(planner->rollback, &kept);
}

/* The same for a change that was asked for, and cannot be made. */
static enum err skip_unmet(
    struct rollback_planner *planner, const struct rollback_subject *subject, struct bytes why)
{
    planner->keep = why.size > 0 ? ROLLBACK_KEEP_UNMET : planner->keep;
    return skip(planner, subject, why);
}

/* Leave the object unchanged. The reason is shown only if that leaves a user's change in place. */
static enum err leave(struct rollback_planner *planner, const char *reason)
{
    planner->reason = bytes_of_string(reason);
    return planner->tree->err;
}

static enum err refuse_redacted(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return refuse(planner, subject,
        bytes_of_string(
            "that version was redacted: choose another revision, or name only the other objects"));
}

/* Rewrite an object unchanged when its owner is recreated. The garbage collector may already have
 * decided to delete it; the new resourceVersion makes that deletion fail. */
static enum err protect(struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return rollback_is_terminating(subject->now)
               ? refuse_terminating(planner, subject)
               : add_step(planner, subject,
                     (struct rollback_step){.verb = ROLLBACK_UNDELETE, .wanted = subject->is});
}

/* -- Existing objects -------------------------------------------------------------------------- */

/* Compute the restorable fields that the object should have after the rollback. `current` holds
 * their present values. */
static enum err find_target(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct doc *current, struct doc *out_target)
{
    const struct rollback_source *source = planner->source;
    struct tree *tree = planner->tree;
    struct doc after;

    *out_target = rollback_restorable_fields(tree, subject->kind, &subject->was);
    if (source->after != NULL) {
        TRY(source->open(source->data, subject->kind, subject->after, source->arena, &after));
        after = rollback_restorable_fields(tree, subject->kind, &after);
        rollback_derived_resolve(planner, out_target, &after, current);
        rollback_node_catch_up(planner, subject, out_target, &after);
        after = rollback_merge_by_lines(tree, subject->kind,
            (struct rollback_versions){out_target, &after, current}, &planner->is_partial);
        *out_target = tree_shallow(tree, &after);
    }
    if (!doc_is_equal(GET(out_target, Object.metadata.ownerReferences),
            GET(current, Object.metadata.ownerReferences))) {
        rollback_owner_trim(tree, source, planner->scope, subject->key.namespace, out_target);
    }
    return tree->err;
}

static bool has_returning_owner(const struct rollback_planner *planner, const struct object *object)
{
    return object != NULL && rollback_owner_is_recreated(planner->source, planner->scope, object);
}

static enum err restore(struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct tree *tree = planner->tree;
    struct doc current = rollback_restorable_fields(tree, subject->kind, &subject->is), target;
    struct rollback_step step = {.verb = ROLLBACK_RESTORE};
    struct bytes immutable;

    TRY(find_target(planner, subject, &current, &target));
    if (planner->is_partial) {
        step.why = bytes_of_string(PARTIAL);
    }
    step.managers = planner->options->is_exact
                        ? rollback_exact_managers(planner, subject)
                        : rollback_managers_combine(tree, &subject->was, &subject->is);
    rollback_exclude_fields(planner, subject, &target, &step);
    rollback_replicas_keep(planner, subject, &target, &step);
    if (doc_is_equal(&current, &target)) {
        planner->reason = step.why;
        if (has_returning_owner(planner, subject->now)) {
            return protect(planner, subject);
        }
        return planner->is_partial ? tree->err : skip(planner, subject, step.why);
    }
    if (step.verb == ROLLBACK_REFUSE) {
        return refuse(planner, subject, step.why);
    }
    step.wanted = rollback_desired_object(tree, &subject->was, &subject->is, &current, &target);
    TRY(tree->err);
    TRY(rollback_replacement_reason(planner, subject, &step.wanted, &immutable));
    if (immutable.size == 0) {
        return add_step(planner, subject, step);
    }
    step = (struct rollback_step){.why = immutable};
    return rollback_replacement_choose(planner, subject, &target, &step)
               ? add_step(planner, subject, step)
               : skip(planner, subject, step.why);
}

/* -- Deleted objects --------------------------------------------------------------------------- */

/* Apply the rules for the object's kind; false: it stays deleted. */
static bool prepare_undelete(struct rollback_planner *planner,
    const struct rollback_subject *subject, struct rollback_step *step)
{
    const struct rollback_source *source = planner->source;
    const struct doc now = doc_string(source->now_text), zero = doc_int(0);

    switch (subject->kind->builtin) {
    case KIND_JOB:
    case KIND_POD:
        return rollback_job_undelete(planner, subject, step);
    case KIND_SECRET:
        return rollback_token_review(planner, subject, &step->wanted, step);
    case KIND_PERSISTENT_VOLUME_CLAIM:
        rollback_claim_undelete(planner, subject, step);
        break;
    case KIND_PERSISTENT_VOLUME:
        if (!planner->options->is_exact) {
            rollback_volume_undelete(planner, subject, step);
        }
        break;
    case KIND_SERVICE:
        rollback_service_reallocate(planner, subject, &step->wanted, step);
        /* The oldest Service wins a contested external IP. Use a new creation time, so that this
         * Service does not take the IP from one that uses it now. */
        step->keeps_creation_time &= GET_COUNT(&subject->was, Service.spec.externalIPs) == 0;
        break;
    case KIND_REPLICA_SET:
        rollback_siblings_shrink(planner->tree, source->then, source->now, &step->wanted);
        /* The Deployment may return with a later template, and scales up the right one. */
        if (subject->has_replaced_owner) {
            doc_path_set(planner->tree, &step->wanted, "spec replicas", &zero);
        }
        break;
    case KIND_CRON_JOB: /* A recreated CronJob must not run its missed schedules. */
        doc_path_set(planner->tree, &step->wanted, "status", NULL);
        doc_path_set(planner->tree, &step->wanted, "status lastScheduleTime", &now);
        step->keeps_status = true;
        break;
    default:
        break;
    }
    return true;
}

static enum err undelete(struct rollback_planner *planner, const struct rollback_subject *subject)
{
    enum builtin kind = subject->kind->builtin;
    /* Tokens are bound to the uids of pods and ServiceAccounts, and must stay invalid. */
    bool keeps_uid = kind != KIND_POD && kind != KIND_SERVICE_ACCOUNT;
    struct rollback_step step = {.verb = ROLLBACK_UNDELETE,
        .wanted = tree_shallow(planner->tree, &subject->was),
        .managers = rollback_managers_combine(planner->tree, &subject->was, NULL),
        .keeps_uid = keeps_uid,
        .keeps_status = subject->kind->custom != NULL || kind == KIND_CUSTOM_RESOURCE_DEFINITION,
        .cancels_deletion = subject->now != NULL,
        .keeps_creation_time = keeps_uid && !planner->source->is_fork};

    if (step.keeps_status) {
        step.managers = rollback_managers_combine(planner->tree, &subject->was, &subject->was);
    }
    if (planner->is_partial) {
        step.why = bytes_of_string(PARTIAL);
    }
    rollback_facts_undelete(planner, subject, &step);
    if (!prepare_undelete(planner, subject, &step)) {
        planner->reason = bytes_of_string("it had finished");
        return kind == KIND_SECRET && subject->is_named && planner->source->after == NULL
                   ? refuse(planner, subject, step.why)
                   : skip(planner, subject, step.why);
    }
    if (step.verb == ROLLBACK_REFUSE) {
        return refuse(planner, subject, step.why);
    }
    rollback_replicas_limit(planner, subject, &step);
    rollback_owner_trim(
        planner->tree, planner->source, planner->scope, subject->key.namespace, &step.wanted);
    return add_step(planner, subject, step);
}

static enum err recreate(struct rollback_planner *planner, struct rollback_subject subject)
{
    const char *obstacle;

    if (redacted_is(subject.then) ||
        (subject.after != NULL && (redacted_is(subject.replaced) ||
                                      erased_versions_include(subject.then, subject.after)))) {
        return refuse_redacted(planner, &subject);
    }
    obstacle = rollback_replacement_prepare(planner, &subject);
    if (obstacle != NULL) {
        return refuse(planner, &subject, bytes_of_string(obstacle));
    }
    if (doc_path_get(&subject.was, "spec replicas") != NULL && !redacted_is(subject.replaced)) {
        struct rollback_subject last = subject;
        struct rollback_step note = {0};

        last.is = rollback_open(planner, subject.kind, subject.replaced);
        subject.was = tree_shallow(planner->tree, &subject.was);
        rollback_replicas_keep(planner, &last, &subject.was, &note);
        planner->reason = note.why;
    }
    return undelete(planner, &subject);
}

/* -- Objects with a controller ----------------------------------------------------------------- */

/* Whether somebody created or deleted the object after the changes that are being reverted. */
static bool is_overtaken(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    if (subject->after != NULL && subject->now != NULL && !planner->source->is_fork) {
        return !rollback_is_same_uid(subject->after, subject->now) &&
               !rollback_is_same_uid(subject->then, subject->now);
    }
    return planner->source->after != NULL && (subject->after == NULL) != (subject->now == NULL);
}

static enum err leave_overtaken(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    planner->keep = ROLLBACK_KEEP_UNMET;
    if (rollback_is_same_uid(subject->then, subject->now) &&
        rollback_is_terminating(subject->now)) {
        planner->reason = rollback_claim_advice(planner, subject);
        return planner->tree->err;
    }
    return leave(
        planner, subject->now == NULL ? "that was a later change" : "it was created again later");
}

/* A recreated owner gets back its revision history, its finished or running Jobs, and its claims,
 * including claims that were created since. */
static bool comes_with_owner(const struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct object_owner *owner)
{
    enum builtin kind = subject->kind->builtin;
    bool is_history =
        subject->then != NULL &&
        (kind == KIND_REPLICA_SET || kind == KIND_CONTROLLER_REVISION ||
            (kind == KIND_JOB &&
                (subject->now != NULL || rollback_is_finished(subject->kind, &subject->was))));

    return (is_history || kind == KIND_PERSISTENT_VOLUME_CLAIM) &&
           rollback_owner_classify(planner->source, planner->scope, subject->key.namespace,
               owner) == ROLLBACK_OWNER_RETURNS;
}

/* Whether a claim must be rolled back although it has a controller. A StatefulSet would recreate a
 * deleted claim without its volume. A claim that was given to a scaled-down pod or to a newer
 * StatefulSet would be garbage-collected with it. */
static bool is_claim_at_risk(const struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct object_owner *owner)
{
    struct object_key set = object_key_of("apps", "statefulsets", "", "");
    struct object_owner before;

    if (subject->kind->builtin != KIND_PERSISTENT_VOLUME_CLAIM || subject->then == NULL) {
        return false;
    }
    if (subject->now == NULL) {
        return text_is(owner->kind, "StatefulSet");
    }
    if (rollback_is_terminating(subject->now) ||
        (object_peek_controller(subject->then, &before) && text_is(before.kind, "Pod"))) {
        return false;
    }
    set.namespace = subject->key.namespace;
    set.name = owner->name;
    return text_is(owner->kind, "Pod") ||
           (text_is(owner->kind, "StatefulSet") && view_get(planner->source->then, &set) == NULL);
}

/* Whether the subject is a claim whose data is in the trash. No controller can bring that back. */
static bool has_trashed_data(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    return subject->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM && subject->then != NULL &&
           !planner->source->is_fork &&
           rollback_trash_has_data(planner->source->now, subject->then);
}

/* Whether controllers make such objects from their owner's template. An operator may be unable to
 * recreate any other, such as a generated password. */
static bool is_from_template(const struct rollback_subject *subject)
{
    return rollback_is_workload(subject->kind) ||
           subject->kind->builtin == KIND_CONTROLLER_REVISION ||
           subject->kind->builtin == KIND_RESOURCE_CLAIM ||
           subject->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM;
}

/* Whether the object is planned as if it had no controller: the user insists, or it would be
 * garbage-collected with a new owner that adopted it. */
static bool overrides_controller(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct object_owner before;

    if (subject->is_named && (!is_from_template(subject) || has_trashed_data(planner, subject))) {
        return true;
    }
    return subject->then != NULL && subject->now != NULL &&
           !rollback_is_terminating(subject->now) &&
           !(is_from_template(subject) && object_peek_controller(subject->then, &before)) &&
           rollback_removes_controller(planner, subject->now);
}

static enum err leave_to_controller(struct rollback_planner *planner,
    const struct rollback_subject *subject, const struct object_owner *owner)
{
    struct arena *arena = planner->source->arena;

    if (!subject->is_named || rollback_managers_is_version(subject->then, subject->now)) {
        planner->reason =
            text_format(arena, "%.*s %.*s manages it%s", TEXT_OF(owner->kind), TEXT_OF(owner->name),
                is_from_template(subject) && !has_trashed_data(planner, subject)
                    ? ""
                    : ": to roll it back anyway, name it");
        return ERR_OK;
    }
    return refuse(planner, subject,
        text_format(arena,
            "is managed by %.*s %.*s: roll that back instead, or undo a direct edit with kubectl",
            TEXT_OF(owner->kind), TEXT_OF(owner->name)));
}

/* -- One object -------------------------------------------------------------------------------- */

static bool is_in_new_namespace(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct object_key key = {
        .resource = bytes_of_string("namespaces"), .name = subject->key.namespace};

    return key.name.size > 0 && view_get(planner->source->now, &key) != NULL &&
           rollback_removes(planner, &key);
}

/* Why an object that the reverted changes created must stay for the sake of later ones; or empty.
 */
static struct bytes find_later_use(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct doc version = rollback_open(planner, subject->kind, subject->after);
    const struct doc current =
        rollback_restorable_fields(planner->tree, subject->kind, &subject->is);
    const struct rollback_options with_claims = {.deletes_claims = true};
    struct doc after = rollback_restorable_fields(planner->tree, subject->kind, &version);
    struct rollback_planner inner = *planner;

    if (subject->kind->builtin == KIND_POD) { /* Scheduling and binding are nobody's change. */
        doc_path_set(planner->tree, &after, "spec nodeName", GET(&current, Pod.spec.nodeName));
    } else if (subject->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM) {
        rollback_claim_copy_binding(planner->tree, &current, &after);
    }
    rollback_derived_resolve(planner, NULL, &after, &current);
    if (!doc_is_equal(&after, &current)) {
        return bytes_of_string("it was changed again later");
    }
    inner.options = &with_claims;
    return bytes_of_string(
        !planner->source->is_fork && rollback_exact_keeps(&inner, subject).size > 0
            ? "it holds objects that were created later"
            : "");
}

/* Delete an object that was created since. */
static enum err delete_new(struct rollback_planner *planner, const struct rollback_subject *subject)
{
    if (planner->options->only_gone || rollback_is_terminating(subject->now)) {
        return ERR_OK;
    }
    if (planner->options->keeps_new) {
        planner->keep = ROLLBACK_KEEP_ON_REQUEST;
        return leave(planner, "--keep-new keeps it");
    }
    if (rollback_mirror_had_missed(planner->source, subject->now)) {
        return leave(planner, UNRECORDED);
    }
    if (subject->after == NULL && is_in_new_namespace(planner, subject)) {
        planner->is_collected = true;
        return ERR_OK;
    }
    if (subject->kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM && !subject->is_named) {
        return leave(planner, "a claim is deleted only if you name it");
    }
    /* A controller would create it again, and all its tokens would be invalid. */
    if (subject->kind->builtin == KIND_SERVICE_ACCOUNT && text_is(subject->key.name, "default") &&
        !subject->is_named) {
        return leave(planner, "every namespace has this ServiceAccount");
    }
    planner->reason = rollback_facts_keep_new(planner, subject);
    if (planner->reason.size == 0 && subject->after != NULL) {
        planner->reason = find_later_use(planner, subject);
        planner->keep = ROLLBACK_KEEP_UNMET;
    }
    return planner->reason.size > 0
               ? planner->tree->err
               : add_step(planner, subject, (struct rollback_step){.verb = ROLLBACK_DELETE});
}

static bool can_cancel(const struct rollback_subject *subject)
{
    return rollback_custom_can_cancel(subject->kind, subject->then, subject->now);
}

/* Whether the object is restored along with a recreated custom resource that owns it. The operator
 * may be unable to recreate it, as with a generated password. An object that still exists is only
 * protected from garbage collection; if it changed and has no controller, it is restored
 * normally. */
static bool follows_custom_owner(
    const struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct object_owner owner;

    return subject->then != NULL && subject->kind->builtin != KIND_POD &&
           (subject->now == NULL || can_cancel(subject) ||
               (rollback_is_same_uid(subject->then, subject->now) &&
                   !rollback_is_terminating(subject->now) &&
                   (planner->has_only_owned || object_peek_controller(subject->now, &owner)))) &&
           !redacted_is(subject->then) &&
           rollback_owner_is_custom_and_returns(planner->source, planner->scope, subject->then);
}

static enum err revert_deletion(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    if (subject->now == NULL) {
        return redacted_is(subject->then) ? refuse_redacted(planner, subject)
                                          : undelete(planner, subject);
    }
    return rollback_is_terminating(subject->now)
               ? refuse(planner, subject,
                     bytes_of_string("its deletion waits for finalizers or a grace period, and "
                                     "cannot be cancelled"))
               : skip_unmet(planner, subject, bytes_of_string("was created again since"));
}

static enum err choose_exact_step(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct bytes why;

    if (subject->then != NULL && subject->after == NULL) {
        return revert_deletion(planner, subject);
    }
    if (subject->now == NULL || rollback_is_terminating(subject->now)) {
        return skip_unmet(
            planner, subject, bytes_of_string(subject->then != NULL ? "was deleted since" : ""));
    }
    if (subject->then == NULL) {
        why = rollback_exact_keeps(planner, subject);
        if (why.size > 0) {
            return skip(planner, subject, why);
        }
    } else if (redacted_is(subject->then)) {
        return refuse_redacted(planner, subject);
    }
    if (subject->then == NULL && rollback_mirror_had_missed(planner->source, subject->now)) {
        return refuse(planner, subject, bytes_of_string(UNRECORDED));
    }
    TRY(rollback_exact_conflict(planner, subject, &why));
    if (why.size > 0) {
        return refuse(planner, subject, why);
    }
    return subject->then != NULL
               ? restore(planner, subject)
               : add_step(planner, subject, (struct rollback_step){.verb = ROLLBACK_DELETE});
}

static enum err choose_step(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    struct object_owner owner;
    struct rollback_step rescue;

    if (subject->replaced != NULL) {
        return recreate(planner, *subject);
    }
    if (rollback_swap_choose(planner, subject, &rescue) ||
        rollback_claim_rescue(planner, subject, &rescue)) {
        return add_step(planner, subject, rescue);
    }
    if (planner->options->is_exact) {
        return choose_exact_step(planner, subject);
    }
    if (subject->has_replaced_owner && subject->now == NULL && !redacted_is(subject->then) &&
        (!is_from_template(subject) || follows_custom_owner(planner, subject))) {
        struct rollback_subject last = *subject;

        rollback_replacement_take_last(planner, &last);
        planner->reason = bytes_of_string("it returns with its owner, in its last version");
        return undelete(planner, &last);
    }
    if (follows_custom_owner(planner, subject)) {
        return subject->now == NULL || can_cancel(subject) ? undelete(planner, subject)
                                                           : protect(planner, subject);
    }
    if (!planner->has_definition &&
        object_peek_controller(subject->now != NULL ? subject->now : subject->then, &owner)) {
        if (comes_with_owner(planner, subject, &owner)) {
            return subject->now == NULL ? undelete(planner, subject) : protect(planner, subject);
        }
        if (!is_claim_at_risk(planner, subject, &owner) &&
            !overrides_controller(planner, subject) &&
            !rollback_authors_is_users_own(planner, subject, &owner)) {
            return leave_to_controller(planner, subject, &owner);
        }
    }
    if (planner->has_only_owned) {
        return ERR_OK;
    }
    if (is_overtaken(planner, subject)) {
        return leave_overtaken(planner, subject);
    }
    if (subject->then == NULL) {
        return delete_new(planner, subject);
    }
    if (rollback_retired_has(planner, subject)) {
        return rollback_retired_leave(planner, subject);
    }
    if (rollback_managers_is_version(subject->then, subject->now)) {
        return protect(planner, subject);
    }
    if (redacted_is(subject->then) || erased_versions_include(subject->then, subject->after)) {
        return refuse_redacted(planner, subject);
    }
    if (subject->now == NULL || can_cancel(subject)) {
        return undelete(planner, subject);
    }
    if (rollback_is_terminating(subject->now)) {
        return refuse_terminating(planner, subject);
    }
    if (planner->options->only_gone) {
        return has_returning_owner(planner, subject->now) ? protect(planner, subject) : ERR_OK;
    }
    return restore(planner, subject);
}

/* Choose the rollback step for the object. For a PVC that is now bound to a different volume, also
 * warn that its data is not restored. */
static enum err plan_opened(
    struct rollback_planner *planner, const struct rollback_subject *subject)
{
    const struct rollback *rollback = planner->rollback;
    uint32_t count = rollback->count;

    TRY(choose_step(planner, subject));
    if (subject->kind->builtin != KIND_PERSISTENT_VOLUME_CLAIM ||
        (rollback->count > count
                ? rollback->steps[count].wanted.type == DOC_NULL || rollback->steps[count].is_swap
                : planner->has_only_owned)) {
        return ERR_OK;
    }
    return skip_unmet(planner, subject, rollback_claim_lost_volume(planner, subject));
}

/* Plan with the changes that stay. An operator's are reported, by comparison with the old target.
 */
static enum err plan_by_authors(struct rollback_planner *planner, struct rollback_subject *subject)
{
    const struct doc target = subject->was;
    const uint32_t count = planner->rollback->count;
    const struct rollback_kept kept = rollback_authors_keep(planner, subject);

    if (kept.maintainer != NULL && !kept.has_excluded) {
        rollback_replicas_take_back(planner, subject, &target);
    }
    TRY(plan_opened(planner, subject));
    if (planner->rollback->count > count) {
        rollback_authors_note(planner->tree, kept, &planner->rollback->steps[count]);
    }
    if (kept.maintainer != NULL && !kept.has_excluded) {
        subject->was = target;
        if (planner->reason.size == 0) {
            planner->reason = rollback_authors_explain(planner->tree, kept.maintainer);
        }
    }
    if (kept.is_incomplete && kept.has_undone && subject->now != NULL) {
        return skip_unmet(planner, subject,
            bytes_of_string("an erased version hides which of its changes should stay"));
    }
    return ERR_OK;
}

static enum err open_both(const struct rollback_planner *planner, struct rollback_subject *subject)
{
    const struct rollback_source *source = planner->source;

    if (subject->then != NULL) {
        TRY(source->open(source->data, subject->kind, subject->then, source->arena, &subject->was));
    }
    return subject->now != NULL ? source->open(source->data, subject->kind, subject->now,
                                      source->arena, &subject->is)
                                : ERR_OK;
}

/* Choose the step, and report what it leaves. */
static enum err plan_difference(struct rollback_planner *planner, struct rollback_subject *subject)
{
    const struct rollback *plan = planner->rollback;
    const uint32_t steps = plan->count, lines = plan->consequences_count;
    const char *exclusion;

    TRY(open_both(planner, subject));
    planner->reason = bytes_of(NULL, 0);
    planner->keep = ROLLBACK_KEEP_BY_RULE;
    planner->is_partial = planner->is_collected = false;
    exclusion = rollback_exclusion(planner, subject);
    subject->replaced = exclusion == NULL ? rollback_replacement_find(planner, subject) : NULL;
    if (exclusion == NULL && (exclusion = rollback_authors_keep_others(planner, subject)) != NULL) {
        planner->keep = ROLLBACK_KEEP_UNMET;
    }
    if (exclusion == NULL) {
        TRY(plan_by_authors(planner, subject));
    } else if (subject->is_named && subject->now == NULL && planner->source->after == NULL) {
        TRY(refuse(planner, subject, bytes_of_string(exclusion)));
    } else {
        planner->keep = subject->is_named ? ROLLBACK_KEEP_UNMET : planner->keep;
        TRY(leave(planner, exclusion));
    }
    if (plan->consequences_count > lines || planner->is_collected) {
        return ERR_OK;
    }
    return rollback_keeps_find(planner, subject, plan->count > steps ? &plan->steps[steps] : NULL);
}

enum err rollback_plan_subject(struct rollback_planner *planner, struct rollback_subject *subject)
{
    struct arena_mark mark = arena_mark(planner->source->arena);
    uint32_t count = planner->rollback->count + planner->rollback->consequences_count;
    const struct object *then = subject->then, *now = subject->now;
    struct bytes obstacle;

    if ((rollback_managers_is_version(then, now) && !has_returning_owner(planner, now)) ||
        rollback_progress_omits(planner->source->focus, now != NULL ? now : then)) {
        return ERR_OK;
    }
    /* Treat a terminating object as deleted, unless the user asks for a claim's data. A claim can
     * be terminating and in use for months. */
    if (then != NULL && rollback_is_terminating(then) &&
        !(subject->is_named && planner->source->after == NULL &&
            has_trashed_data(planner, subject))) {
        if (now == NULL || rollback_is_same_uid(then, now)) {
            return ERR_OK;
        }
        subject->then = then = NULL;
    }
    if (object_key_decode(object_key_encoded(now != NULL ? now : then), &subject->key) != ERR_OK) {
        return ERR_CORRUPT;
    }
    subject->has_replaced_owner = rollback_replacement_has_owner(planner, subject);
    if (subject->after != NULL &&
        (subject->has_replaced_owner || rollback_is_terminating(subject->after) ||
            rollback_is_deleted_with_namespace(planner, subject))) {
        subject->after = NULL;
    }
    if ((planner->source->after != NULL && rollback_managers_is_version(then, subject->after)) ||
        (!planner->options->is_exact && rollback_is_by_product(subject))) {
        return ERR_OK;
    }
    /* An object that is named besides its namespace is planned once, as a named one. */
    if (!subject->is_named && !planner->has_only_owned && !planner->has_definition &&
        rollback_scope_names(planner->scope, &subject->key)) {
        return ERR_OK;
    }
    if (rollback_filter_skips(planner, subject) || rollback_owner_replaces_pod(planner, subject)) {
        return ERR_OK;
    }
    obstacle = subject->kind->custom != NULL ? rollback_custom_prepare(planner, subject)
                                             : bytes_of(NULL, 0);
    if (obstacle.size > 0) {
        if (planner->has_only_owned) {
            return ERR_OK;
        }
        if (subject->is_named) {
            return refuse(planner, subject, obstacle);
        }
        return skip_unmet(planner, subject, obstacle);
    }
    TRY(plan_difference(planner, subject));
    if (planner->rollback->count + planner->rollback->consequences_count == count) {
        arena_release(planner->source->arena, mark);
    }
    return ERR_OK;
}

enum err rollback_plan_object(
    struct rollback_planner *planner, const struct schema_kind *kind, const struct object_key *key)
{
    const struct rollback_source *source = planner->source;
    struct rollback_subject subject = {.kind = kind,
        .key = *key,
        .then = view_get(source->then, key),
        .after = source->after == NULL ? NULL : view_get(source->after, key),
        .now = view_get(source->now, key),
        .is_named = true};

    if (subject.then == NULL && subject.now == NULL) {
        return subject.after == NULL ? ERR_NOT_FOUND : ERR_OK;
    }
    return rollback_plan_subject(planner, &subject);
}
