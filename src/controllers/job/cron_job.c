/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CronJob controller: creates a Job at each scheduled time.
 *
 * The name of a Job encodes its scheduled time, and one command both creates the Job and updates
 * the CronJob's lastScheduleTime. There is at most one Job for each scheduled time.
 */
#include <stdlib.h>

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/ownership.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/batch/cron.h"
#include "schema/moment.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

#define SCHEDULED_FOR "batch.kubernetes.io/cronjob-scheduled-timestamp"

enum { MS_PER_S = 1000, MINUTE_S = 60, HOUR_S = 3600, MISSED_MAX = 100, DELETE_MAX = 200 };

enum end { END_NONE, END_COMPLETE, END_FAILED };

/* A Job of the CronJob. */
struct child {
    struct doc doc;
    struct bytes name;
    int64_t started;
    enum end end;
    bool is_manual; /* Created by `kubectl create job --from`. */
    bool is_deleting;
    const struct doc *listed; /* Its entry in status.active, unless this reconcile deletes it. */
};

/* The state of one reconcile of a CronJob. */
struct visit {
    const struct reactor_input *input;
    struct reaction *reaction;
    const struct schema_kind *kind;
    struct tree tree;
    struct doc doc;
    const struct doc *spec;
    struct bytes name, namespace;
    struct child *children; /* Sorted by start time. */
    uint32_t count;
    uint32_t active;
    int64_t now;         /* Seconds. */
    struct doc schedule; /* The new status.lastScheduleTime, or null. */
};

/* -- Change handlers --------------------------------------------------------------------------- */

static void enqueue_owner(const struct object *job, struct reactor_touch *touch)
{
    struct object_owner owner;

    if (job != NULL && object_peek_controller(job, &owner) && text_is(owner.kind, "CronJob") &&
        text_begins(owner.version, "batch/")) {
        struct object_key key = lookup_key(job);

        key.resource = bytes_of_string("cronjobs");
        key.name = owner.name;
        lookup_touch(touch, &key);
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_CRON_JOB) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_JOB) {
        enqueue_owner(change->before, touch);
        enqueue_owner(change->after, touch);
    }
}

/* -- Owned Jobs -------------------------------------------------------------------------------- */

static void read_child(struct child *child)
{
    const struct doc *metadata = GET(&child->doc, Job.metadata);
    const struct doc *conditions = GET(&child->doc, Job.status.conditions);

    child->name = GET_TEXT(metadata, ObjectMeta.name);
    child->started = lookup_seconds(GET_TEXT(&child->doc, Job.status.startTime));
    if (child->started == 0) {
        child->started = lookup_seconds(GET_TEXT(metadata, ObjectMeta.creationTimestamp));
    }
    child->is_deleting = GET_TEXT(metadata, ObjectMeta.deletionTimestamp).size > 0;
    child->is_manual = text_is(
        tree_text(GET(metadata, ObjectMeta.annotations), "cronjob.kubernetes.io/instantiate"),
        "manual");
    FOR_EACH (condition, conditions) {
        struct bytes type = GET_TEXT(condition, Condition.type);

        if (TEXT_IS(condition, Condition.status, "True") &&
            (text_is(type, "Complete") || text_is(type, "Failed"))) {
            child->end = text_is(type, "Complete") ? END_COMPLETE : END_FAILED;
        }
    }
}

static int compare_children(const void *left, const void *right)
{
    const struct child *a = left, *b = right;

    if (a->started != b->started) {
        return a->started < b->started ? -1 : 1;
    }
    return bytes_compare(a->name, b->name);
}

static enum err find_children(struct visit *visit, const struct object *object)
{
    struct index_walk walk;
    const struct object *job;
    uint32_t capacity = 0;
    enum err err = ERR_OK;

    view_find_dependents(&walk, visit->input->view, object);
    while (index_walk_next(&walk) != NULL) {
        capacity++;
    }
    visit->children = arena_alloc_array(visit->input->arena, capacity, sizeof *visit->children);
    if (visit->children == NULL && capacity > 0) {
        return ERR_NO_MEMORY;
    }
    view_find_dependents(&walk, visit->input->view, object);
    while (err == ERR_OK && visit->count < capacity && (job = index_walk_next(&walk)) != NULL) {
        struct child *child = &visit->children[visit->count];

        if (!text_is(lookup_key(job).resource, "jobs") || !lookup_is_controlled_by(job, object)) {
            continue;
        }
        *child = (struct child){0};
        err = object_doc_of(job, builtin_kind(KIND_JOB), 0, visit->input->arena, &child->doc);
        if (err == ERR_OK) {
            read_child(child);
            visit->count++;
        }
    }
    if (visit->children != NULL && visit->count > 1) {
        qsort(visit->children, visit->count, sizeof *visit->children, compare_children);
    }
    return err;
}

/* A terminating Job stays active, because its pods may still run, unless the CronJob replaced it.
 */
static bool is_active(const struct child *child)
{
    return child->end == END_NONE && !child->is_manual &&
           (!child->is_deleting || child->listed != NULL);
}

/* -- Schedule times ---------------------------------------------------------------------------- */

/* Return the latest scheduled time in (`from`, now], or 0 if there is none. */
static int64_t last_time(
    const struct visit *visit, const struct cron *cron, const struct time_zone *zone, int64_t from)
{
    if (cron->every_s > 0) {
        int64_t times = (visit->now - from) / cron->every_s;

        return times <= 0 ? 0 : from + times * cron->every_s;
    }
    for (int64_t span = HOUR_S;; span *= 4) {
        int64_t begin = visit->now - span > from ? visit->now - span : from, last = 0;
        int64_t at = cron_next(cron, zone, begin);

        for (; at <= visit->now; at = cron_next(cron, zone, at)) {
            last = at;
        }
        if (last > 0 || begin == from) {
            return last;
        }
    }
}

static bool has_missed_too_many(
    const struct visit *visit, const struct cron *cron, const struct time_zone *zone, int64_t from)
{
    int missed = 0;

    while (missed <= MISSED_MAX && (from = cron_next(cron, zone, from)) <= visit->now) {
        missed++;
    }
    return missed > MISSED_MAX;
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void record_event(
    struct visit *visit, const char *reason, bool is_warning, const char *what, struct bytes detail)
{
    struct reactor_event event = {.schema = visit->kind, .about = visit->doc, .reason = reason};

    reaction_note(
        visit->reaction, visit->input->arena, &event, is_warning, "%s%.*s", what, TEXT_OF(detail));
}

static enum err delete_child(struct visit *visit, struct child *child)
{
    child->listed = NULL;
    if (child->is_deleting) {
        return ERR_OK;
    }
    child->is_deleting = true;
    record_event(visit, "SuccessfulDelete", false, "Deleted job ", child->name);
    return reaction_delete(visit->reaction, KIND_JOB, child->doc);
}

/* Format `at` in the time zone, such as "2026-01-02T03:04:05+01:00". */
static struct doc time_of_zone(struct visit *visit, const struct time_zone *zone, int64_t at)
{
    int64_t until;
    int32_t offset = time_zone_offset(zone, at, &until), size = offset < 0 ? -offset : offset;
    struct moment moment = {.seconds = at + offset};
    char text[MOMENT_TEXT_MAX];
    size_t length = moment_write(&moment, false, text);

    if (offset == 0) {
        return tree_copy_text(&visit->tree, bytes_of(text, length));
    }
    return tree_format(&visit->tree, "%.*s%c%02d:%02d", (int)length - 1, text,
        offset < 0 ? '-' : '+', size / HOUR_S, size % HOUR_S / MINUTE_S);
}

static struct doc make_job(
    struct visit *visit, const struct time_zone *zone, int64_t at, struct doc name)
{
    struct tree *tree = &visit->tree;
    const struct doc *template = GET(visit->spec, CronJobSpec.jobTemplate);
    const struct doc *labels = GET(template, JobTemplateSpec.metadata.labels);
    const struct doc *given = GET(template, JobTemplateSpec.metadata.annotations);
    const struct doc *spec = GET(template, JobTemplateSpec.spec);
    struct doc annotations = tree_shallow(tree, given);
    struct doc job = doc_object(), metadata = doc_object();

    tree_set(tree, &annotations, SCHEDULED_FOR, time_of_zone(visit, zone, at));
    SET_FIELD(tree, &metadata, ObjectMeta.name, name);
    SET_FIELD(tree, &metadata, ObjectMeta.namespace, doc_string(visit->namespace));
    SET_OPTIONAL(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &metadata, ObjectMeta.annotations, annotations);
    SET_FIELD(tree, &job, Job.metadata, metadata);
    ownership_add_controller(tree, &job, visit->kind, &visit->doc);
    SET_FIELD(tree, &job, Job.spec, spec == NULL ? doc_object() : *spec);
    return job;
}

static enum err start_job(struct visit *visit, const struct time_zone *zone, int64_t at)
{
    struct doc name =
        tree_format(&visit->tree, "%.*s-%lld", TEXT_OF(visit->name), (long long)(at / MINUTE_S));
    struct moment moment = {.seconds = at};
    char text[MOMENT_TEXT_MAX];
    struct doc job = make_job(visit, zone, at, name);
    struct object_key key = {.group = bytes_of_string("batch"),
        .resource = bytes_of_string("jobs"),
        .namespace = visit->namespace};

    TRY(visit->tree.err);
    if (visit->input->refusal.size > 0) {
        record_event(visit, "FailedCreate", true, "Error creating job: ", visit->input->refusal);
        return ERR_OK;
    }
    visit->schedule =
        tree_copy_text(&visit->tree, bytes_of(text, moment_write(&moment, false, text)));
    key.name = doc_bytes(&name);
    if (view_get(visit->input->view, &key) != NULL) {
        return visit->tree.err; /* The Job for this time already exists. */
    }
    record_event(visit, "SuccessfulCreate", false, "Created job ", key.name);
    return reaction_create(visit->reaction, &visit->tree, KIND_JOB, job);
}

/* Create the Job for time `at`, unless the starting deadline or the concurrency policy forbids
 * it. */
static enum err try_start(struct visit *visit, const struct time_zone *zone, int64_t at)
{
    const struct doc *deadline = GET(visit->spec, CronJobSpec.startingDeadlineSeconds);
    struct bytes policy = GET_TEXT(visit->spec, CronJobSpec.concurrencyPolicy);
    struct doc time = time_of_zone(visit, zone, at);

    TRY(visit->tree.err);
    if (deadline != NULL && visit->now - at > deadline->integer) {
        record_event(visit, "MissSchedule", true,
            "Missed scheduled time to start a job: ", doc_bytes(&time));
        return ERR_OK;
    }
    if (visit->active > 0 && text_is(policy, "Forbid")) {
        record_event(visit, "JobAlreadyActive", false,
            "Not starting job because prior execution is running and concurrency policy is Forbid",
            bytes_of_string(""));
        return ERR_OK;
    }
    for (uint32_t i = 0; text_is(policy, "Replace") && i < visit->count; i++) {
        if (is_active(&visit->children[i])) {
            TRY(delete_child(visit, &visit->children[i]));
        }
    }
    return start_job(visit, zone, at);
}

static enum err follow_schedule(struct visit *visit)
{
    const struct doc *zone_name = GET(visit->spec, CronJobSpec.timeZone);
    const struct doc *deadline = GET(visit->spec, CronJobSpec.startingDeadlineSeconds);
    const struct time_zone *zone = zone_name == NULL ? NULL : time_zone_find(doc_bytes(zone_name));
    int64_t from = lookup_seconds(GET_TEXT(&visit->doc, CronJob.status.lastScheduleTime));
    struct error error = {0};
    struct cron cron;
    int64_t last, next;
    enum err err = ERR_OK;

    if (zone_name != NULL && zone == NULL) {
        record_event(visit, "UnknownTimeZone", true, "invalid timeZone: ", doc_bytes(zone_name));
        return ERR_OK;
    }
    if (cron_parse(GET_TEXT(visit->spec, CronJobSpec.schedule), &cron, &error) != ERR_OK) {
        record_event(visit, "UnparseableSchedule", true,
            "unparseable schedule: ", GET_TEXT(visit->spec, CronJobSpec.schedule));
        return ERR_OK;
    }
    if (from == 0) {
        from = lookup_seconds(GET_TEXT(&visit->doc, CronJob.metadata.creationTimestamp));
    }
    if (deadline != NULL && cron.every_s == 0 && visit->now - deadline->integer > from) {
        from = visit->now - deadline->integer - 1;
    }
    last = last_time(visit, &cron, zone, from);
    if (last > 0) {
        if (has_missed_too_many(visit, &cron, zone, from)) {
            record_event(visit, "TooManyMissedTimes", true,
                "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or "
                "check clock skew",
                bytes_of_string(""));
        }
        err = try_start(visit, zone, last);
    }
    next = cron_next(&cron, zone, cron.every_s > 0 && last == 0 ? from : visit->now);
    if (next == INT64_MAX && last == 0) {
        record_event(visit, "InvalidSchedule", true,
            "invalid schedule: no date in the next five years matches ",
            GET_TEXT(visit->spec, CronJobSpec.schedule));
    }
    visit->reaction->again_ms = next == INT64_MAX ? 0 : (uint64_t)next * MS_PER_S;
    return err;
}

/* Delete the oldest Jobs with the outcome `end` that exceed the history limit. */
static enum err clean_up(struct visit *visit, enum end end, const struct doc *limit)
{
    int64_t surplus = limit == NULL ? 0 : -limit->integer;

    for (uint32_t i = 0; limit != NULL && i < visit->count; i++) {
        surplus += visit->children[i].end == end && !visit->children[i].is_deleting;
    }
    surplus = surplus < DELETE_MAX ? surplus : DELETE_MAX;
    for (uint32_t i = 0; i < visit->count && surplus > 0; i++) {
        if (visit->children[i].end == end && !visit->children[i].is_deleting) {
            TRY(delete_child(visit, &visit->children[i]));
            surplus--;
        }
    }
    return ERR_OK;
}

/* Count the active Jobs, and report those that have finished or disappeared since the status listed
 * them as active. */
static void read_active(struct visit *visit)
{
    struct doc names = doc_object();

    FOR_EACH (item, GET_LIST(&visit->doc, CronJob.status.active)) {
        struct object_key key =
            lookup_key_in(KIND_JOB, visit->namespace, GET_TEXT(item, ObjectReference.name));

        tree_set_bytes(&visit->tree, &names, key.name, *item);
        if (view_get(visit->input->view, &key) == NULL) {
            record_event(visit, "MissingJob", false, "Active job went missing: ", key.name);
        }
    }
    for (uint32_t i = 0; i < visit->count; i++) {
        struct child *child = &visit->children[i];

        child->listed = doc_get(&names, child->name);
        visit->active += is_active(child);
        if (child->end != END_NONE && child->listed != NULL) {
            record_event(visit, "SawCompletedJob", false, "Saw completed job: ",
                text_format(visit->input->arena, "%.*s, condition: %s", TEXT_OF(child->name),
                    child->end == END_COMPLETE ? "Complete" : "Failed"));
        }
    }
}

static enum err write_status(struct visit *visit)
{
    static const char *const named[] = {"namespace", "name", "uid"};
    struct tree *tree = &visit->tree;
    const struct doc *success = GET(&visit->doc, CronJob.status.lastSuccessfulTime);
    struct doc status = doc_object(), active = doc_array();

    for (uint32_t i = 0; i < visit->count; i++) {
        const struct child *child = &visit->children[i];
        const struct doc *end = GET(&child->doc, Job.status.completionTime);
        struct doc reference = doc_object();

        if (child->end == END_COMPLETE && end != NULL &&
            (success == NULL ||
                lookup_seconds(doc_bytes(end)) > lookup_seconds(doc_bytes(success)))) {
            success = end;
        }
        if (!is_active(child)) {
            continue;
        }
        SET_FIELD(tree, &reference, ObjectReference.kind, doc_text("Job"));
        for (size_t j = 0; j < sizeof named / sizeof named[0]; j++) {
            tree_set(tree, &reference, named[j],
                doc_string(tree_text(GET(&child->doc, Job.metadata), named[j])));
        }
        SET_FIELD(tree, &reference, ObjectReference.apiVersion, doc_text("batch/v1"));
        SET_OPTIONAL(tree, &reference, ObjectReference.resourceVersion,
            child->listed != NULL ? GET(child->listed, ObjectReference.resourceVersion)
                                  : GET(&child->doc, Job.metadata.resourceVersion));
        tree_append(tree, &active, reference);
    }
    if (active.count > 0) {
        SET_FIELD(tree, &status, CronJobStatus.active, active);
    }
    if (visit->schedule.type == DOC_STRING) {
        SET_FIELD(tree, &status, CronJobStatus.lastScheduleTime, visit->schedule);
    }
    SET_OPTIONAL(tree, &status, CronJobStatus.lastSuccessfulTime, success);
    return reaction_update_status(visit->reaction, tree, KIND_CRON_JOB, &visit->doc, status);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct visit visit = {.input = input,
        .reaction = out_reaction,
        .kind = builtin_kind(KIND_CRON_JOB),
        .now = (int64_t)(input->now_ms / MS_PER_S)};
    const struct object *object;
    struct object_key key;
    enum err err;

    TRY(lookup_reconciled(input, &key, &visit.doc, &object));
    tree_init(&visit.tree, input->arena);
    if (object == NULL || HAS(&visit.doc, CronJob.metadata.deletionTimestamp)) {
        return ERR_OK;
    }
    visit.name = key.name;
    visit.namespace = key.namespace;
    visit.spec = GET(&visit.doc, CronJob.spec);
    visit.schedule = doc_string(GET_TEXT(&visit.doc, CronJob.status.lastScheduleTime));
    if (visit.schedule.count == 0) {
        visit.schedule = doc_null();
    }
    err = find_children(&visit, object);
    read_active(&visit);
    TRY(err);
    if (!GET_BOOL(visit.spec, CronJobSpec.suspend)) {
        TRY(follow_schedule(&visit));
    }
    TRY(clean_up(&visit, END_COMPLETE, GET(visit.spec, CronJobSpec.successfulJobsHistoryLimit)));
    TRY(clean_up(&visit, END_FAILED, GET(visit.spec, CronJobSpec.failedJobsHistoryLimit)));
    return write_status(&visit);
}

const struct reactor cron_job_reactor = {
    .name = "cronjob-controller", .version = 5, .on_change = on_change, .react = react};
