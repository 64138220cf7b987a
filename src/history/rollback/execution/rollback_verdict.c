/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_verdict.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "history/rollback/execution/rollback_deadline.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

enum { ARENA_MAX = 64 << 20, UNKNOWN_NAMED = 5 };

struct rollback_verdict_workload {
    struct object_key key;
    struct object *before;  /* The version that the apply found, if it has changed since. */
    struct object *deleted; /* The last version of the applied object, if it was deleted. */
    uint64_t read_until;    /* Changes up to this revision have been read. */
    bool is_lost;           /* The log cannot tell. */
};

/* -- One workload ------------------------------------------------------------------------------ */

struct subject {
    const struct view *view;
    const struct schema_kind *kind;
    const struct object *now;
    const struct rollback_verdict_workload *past;
    uint64_t applied, applied_last; /* The revisions of the apply. */
    struct arena *arena;
    struct bytes why;
    bool needs_log;
};

/* Jobs and pods end, and never recover from a failure. */
static bool can_end(const struct schema_kind *kind)
{
    return kind->builtin == KIND_JOB || kind->builtin == KIND_POD;
}

static bool has_failed_before(struct subject *subject, const struct object *failed)
{
    const struct rollback_verdict_workload *past = subject->past;

    if (object_created_revision(failed) > subject->applied) {
        return false;
    }
    if (object_revision(failed) < subject->applied) {
        return true;
    }
    if (past->before != NULL) {
        return rollback_health_is_same_failure(subject->kind, past->before, failed, subject->arena);
    }
    subject->needs_log = !past->is_lost;
    return !can_end(subject->kind); /* If in doubt, wait for what can recover. */
}

static enum rollback_health judge_version(struct subject *subject, const struct object *version)
{
    enum rollback_health health =
        rollback_health_judge(subject->view, subject->kind, version, subject->arena, &subject->why);

    if (health != ROLLBACK_FAILED || !has_failed_before(subject, version)) {
        return health;
    }
    subject->why =
        text_format(subject->arena, "since before the apply: %.*s", TEXT_OF(subject->why));
    return can_end(subject->kind) ? ROLLBACK_UNKNOWN : ROLLBACK_WAITING;
}

static bool has_succeeded(const struct subject *subject, const struct object *last)
{
    return subject->kind->builtin == KIND_POD
               ? text_is(object_peek_text(last, "status", "phase"), "Succeeded")
               : subject->kind->builtin == KIND_JOB &&
                     object_peek_has(last, "status", "completionTime");
}

static enum rollback_health judge(struct subject *subject)
{
    const struct rollback_verdict_workload *past = subject->past;
    const struct object *now = subject->now;
    bool may_be_gone = now == NULL || (object_created_revision(now) > subject->applied_last &&
                                          object_created_revision(now) > past->read_until);

    if (may_be_gone && past->deleted == NULL && !past->is_lost) {
        subject->needs_log = true;
        return ROLLBACK_WAITING;
    }
    if (past->deleted != NULL && judge_version(subject, past->deleted) == ROLLBACK_FAILED) {
        return ROLLBACK_FAILED;
    }
    if (now != NULL) {
        return judge_version(subject, now);
    }
    subject->why = bytes_of_string(
        past->deleted != NULL ? "it was deleted" : "it was deleted, and the log does not show how");
    return past->deleted != NULL && has_succeeded(subject, past->deleted) ? ROLLBACK_HEALTHY
                                                                          : ROLLBACK_UNKNOWN;
}

/* -- All workloads ----------------------------------------------------------------------------- */

static const char *health_phrase(enum rollback_health health)
{
    switch (health) {
    case ROLLBACK_FAILED:
        return " failed";
    case ROLLBACK_WAITING:
        return " was not healthy in time";
    default:
        return "";
    }
}

static struct bytes describe(
    const struct subject *subject, const struct object_key *key, enum rollback_health health)
{
    const char *verb = health_phrase(health);

    return text_format(subject->arena, "%.*s/%.*s%s%.*s%s (%.*s)",
        TEXT_OF(subject->kind != NULL ? bytes_of_string(subject->kind->singular) : key->resource),
        TEXT_OF(key->name), key->namespace.size > 0 ? " -n " : "", TEXT_OF(key->namespace), verb,
        TEXT_OF(subject->why));
}

struct rollback_verdict rollback_verdict_find(const struct view *view, const struct doc *spec,
    uint64_t applied, const struct rollback_verdict_log *log, struct arena *arena)
{
    static const struct rollback_verdict_workload unread;
    struct rollback_verdict verdict = {.text = bytes_of_string("all workloads are healthy")};
    unsigned unknown = 0;

    FOR_EACH (item, GET(spec, RollbackDeadlineSpec.workloads)) {
        const struct object_key key = rollback_deadline_read_key(item);
        const struct arena_mark mark = arena_mark(arena);
        struct subject subject = {.view = view,
            .kind = registry_kind_of(view, &key),
            .now = view_get(view, &key),
            .past = log != NULL && INDEX_OF(item) < log->count ? &log->workloads[INDEX_OF(item)]
                                                               : &unread,
            .applied = applied,
            .applied_last = applied + GET_COUNT(spec, RollbackDeadlineSpec.objects),
            .arena = arena,
            .why = bytes_of_string("its kind was deleted")};
        const enum rollback_health health =
            subject.kind != NULL ? judge(&subject) : ROLLBACK_UNKNOWN;

        if (subject.needs_log) {
            return (struct rollback_verdict){.needs_log = true, .wanted = key};
        }
        unknown += health == ROLLBACK_UNKNOWN;
        if (health > verdict.health) {
            verdict.health = health;
            verdict.text = text_format(arena, "%s%.*s",
                health == ROLLBACK_UNKNOWN ? ROLLBACK_VERDICT_UNKNOWN : "",
                TEXT_OF(describe(&subject, &key, health)));
        } else if (health == ROLLBACK_UNKNOWN && health == verdict.health &&
                   unknown <= UNKNOWN_NAMED) {
            verdict.text = text_format(arena, "%.*s, %.*s", TEXT_OF(verdict.text),
                TEXT_OF(describe(&subject, &key, health)));
        } else {
            arena_release(arena, mark);
        }
    }
    if (verdict.health == ROLLBACK_UNKNOWN && unknown > UNKNOWN_NAMED) {
        verdict.text =
            text_format(arena, "%.*s, and %u more", TEXT_OF(verdict.text), unknown - UNKNOWN_NAMED);
    }
    return verdict;
}

/* -- Reading the log --------------------------------------------------------------------------- */

enum err rollback_verdict_log_init(
    struct rollback_verdict_log *log, const struct doc *spec, uint64_t applied)
{
    const uint32_t count = GET_COUNT(spec, RollbackDeadlineSpec.workloads);
    struct doc references;

    if (log->count > 0 || count == 0) {
        return ERR_OK;
    }
    rollback_verdict_log_deinit(log);
    arena_init(&log->arena, ARENA_MAX);
    log->workloads = arena_alloc_array(&log->arena, count, sizeof *log->workloads);
    if (log->workloads == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(doc_copy(GET(spec, RollbackDeadlineSpec.workloads), &log->arena, &references));
    FOR_EACH (reference, &references) {
        log->workloads[log->count++] =
            (struct rollback_verdict_workload){.key = rollback_deadline_read_key(reference)};
    }
    log->applied = applied;
    return ERR_OK;
}

void rollback_verdict_log_deinit(struct rollback_verdict_log *log)
{
    for (uint32_t i = 0; i < log->count; i++) {
        object_release(&log->workloads[i].before);
        object_release(&log->workloads[i].deleted);
    }
    arena_deinit(&log->arena);
    *log = (struct rollback_verdict_log){0};
}

static bool is_in_same_range(const struct object_key *a, const struct object_key *b)
{
    return bytes_are_equal(a->namespace, b->namespace) &&
           bytes_are_equal(a->resource, b->resource) && bytes_are_equal(a->group, b->group);
}

void rollback_verdict_log_add(struct rollback_verdict_log *log, const struct change *change)
{
    struct object_key key;

    if (change->before == NULL ||
        (change->after != NULL && object_revision(change->before) > log->applied)) {
        return;
    }
    key = lookup_key(change->before);
    for (uint32_t i = 0; i < log->count; i++) {
        struct rollback_verdict_workload *workload = &log->workloads[i];

        if (!bytes_are_equal(workload->key.name, key.name) ||
            !is_in_same_range(&workload->key, &key)) {
            continue;
        }
        if (workload->before == NULL && object_revision(change->before) < log->applied) {
            workload->before = object_ref(change->before);
        }
        if (workload->deleted == NULL && change->after == NULL) {
            workload->deleted = object_ref(change->before);
        }
    }
}

/* Whether the state shows a change of the workload that the log did not have. */
static bool lacks_change(const struct rollback_verdict_log *log,
    const struct rollback_verdict_workload *workload, const struct object *now)
{
    const struct object *last = workload->deleted != NULL ? workload->deleted : now;

    return last == NULL || (workload->before == NULL && object_revision(last) > log->applied &&
                               object_created_revision(last) < log->applied);
}

void rollback_verdict_log_end(struct rollback_verdict_log *log, const struct object_key *wanted,
    const struct view *view, bool is_complete)
{
    for (uint32_t i = 0; i < log->count; i++) {
        struct rollback_verdict_workload *workload = &log->workloads[i];

        if (is_in_same_range(&workload->key, wanted)) {
            workload->read_until = view_stat(view)->revision;
            workload->is_lost =
                !is_complete || lacks_change(log, workload, view_get(view, &workload->key));
        }
    }
}
