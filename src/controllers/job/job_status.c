/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Job controller: decides whether a Job is suspended, complete or failed, and writes its status and
 * conditions.
 */
#include "controllers/job/job_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"

enum { INDEXES_TEXT_MAX = 1 << 20 };

/* -- Conditions -------------------------------------------------------------------------------- */

bool job_status_is(const struct job_pass *pass, const char *type)
{
    return TEXT_IS(condition_find_in(&pass->conditions, type), JobCondition.status, "True");
}

static void set(struct job_pass *pass, const char *type, bool is_true, struct bytes reason,
    struct bytes message)
{
    struct tree *tree = &pass->tree;
    struct doc conditions = doc_array(), now = lookup_now(pass->input, tree);
    const struct condition_fields fields = {.type = type,
        .is_true = is_true,
        .last_probe_time = &now,
        .now = now,
        .reason = doc_string(reason),
        .message = doc_string(message)};

    FOR_EACH (other, &pass->conditions) {
        if (!TEXT_IS(other, JobCondition.type, type)) {
            tree_append(tree, &conditions, *other);
        }
    }
    tree_append(tree, &conditions, condition_build(tree, NULL, &fields));
    pass->conditions = conditions;
}

static void record_event(
    struct job_pass *pass, struct bytes reason, struct bytes message, bool is_warning)
{
    struct doc text = tree_format(&pass->tree, "%.*s", TEXT_OF(reason));
    struct reactor_event event = {.schema = pass->kind, .about = pass->job};

    if (text.type == DOC_STRING) {
        event.reason = (const char *)text.text;
        reaction_note(
            pass->reaction, pass->input->arena, &event, is_warning, "%.*s", TEXT_OF(message));
    }
}

/* -- Suspending -------------------------------------------------------------------------------- */

void job_status_suspend(struct job_pass *pass)
{
    bool is_suspended = GET_BOOL(pass->spec, JobSpec.suspend);
    struct bytes reason = bytes_of_string(is_suspended ? "JobSuspended" : "JobResumed");
    struct bytes message = bytes_of_string(is_suspended ? "Job suspended" : "Job resumed");

    if (is_suspended != job_status_is(pass, "Suspended")) {
        set(pass, "Suspended", is_suspended, reason, message);
        record_event(pass, bytes_of_string(is_suspended ? "Suspended" : "Resumed"), message, false);
        pass->started = doc_null();
    }
    if (!is_suspended && pass->started.type == DOC_NULL) {
        pass->started = lookup_now(pass->input, &pass->tree);
    }
}

/* -- Success and failure ----------------------------------------------------------------------- */

static bool fail(struct job_pass *pass, const char *reason, struct bytes message)
{
    set(pass, "FailureTarget", true, bytes_of_string(reason), message);
    return true;
}

static bool succeed(struct job_pass *pass, const char *reason, struct bytes message)
{
    set(pass, "SuccessCriteriaMet", true, bytes_of_string(reason), message);
    return true;
}

/* With restartPolicy OnFailure, container restarts count towards backoffLimit. */
static bool is_restarted_too_often(const struct job_pass *pass, int64_t limit)
{
    int64_t restarts = 0;

    if (!TEXT_IS(pass->spec, JobSpec.template.spec.restartPolicy, "OnFailure")) {
        return false;
    }
    for (uint32_t i = 0; i < pass->count; i++) {
        restarts += pass->pods[i].restarts;
    }
    return limit == 0 ? restarts > 0 : restarts >= limit;
}

static bool is_too_late(struct job_pass *pass)
{
    const struct doc *limit = GET(pass->spec, JobSpec.activeDeadlineSeconds);
    int64_t start =
        pass->started.type == DOC_STRING ? lookup_seconds(doc_bytes(&pass->started)) : 0;

    if (limit == NULL || start == 0 || GET_BOOL(pass->spec, JobSpec.suspend)) {
        return false;
    }
    if (limit->integer > pass->now - start) {
        if (limit->integer < INT32_MAX) {
            job_pods_requeue_at(pass, start + limit->integer);
        }
        return false;
    }
    return true;
}

static bool check_failed_indexes(struct job_pass *pass)
{
    const struct doc *limit = GET(pass->spec, JobSpec.maxFailedIndexes);
    int64_t lost = (int64_t)pass->lost.total;

    if (limit != NULL && lost > limit->integer) {
        return fail(pass, "MaxFailedIndexesExceeded",
            bytes_of_string("Job has exceeded the specified maximal number of failed indexes"));
    }
    return lost > 0 && lost + (int64_t)pass->done.total >= pass->completions &&
           fail(pass, "FailedIndexes", bytes_of_string("Job has failed indexes"));
}

/* Whether the succeeded indexes satisfy a rule of spec.successPolicy. */
static bool check_success_policy(struct job_pass *pass)
{
    const struct doc *rules = GET(pass->spec, JobSpec.successPolicy.rules);

    for (uint32_t i = 0; i < tree_count(rules); i++) {
        const struct doc *rule = &rules->elements[i],
                         *count = GET(rule, SuccessPolicyRule.succeededCount);
        const struct doc *indexes = GET(rule, SuccessPolicyRule.succeededIndexes);
        uint64_t found = pass->done.total, required = count == NULL ? 0 : (uint64_t)count->integer;
        struct index_set set = {0};

        if (indexes != NULL) {
            if (index_set_read(doc_bytes(indexes), (uint32_t)pass->completions, pass->input->arena,
                    &set, NULL) != ERR_OK) {
                continue;
            }
            found = index_set_common(&set, &pass->done);
            required = count == NULL ? set.total : required;
        }
        if ((count != NULL || indexes != NULL) && found >= required) {
            struct doc message = tree_format(&pass->tree, "Matched rules at index %u", i);

            return pass->tree.err == ERR_OK && succeed(pass, "SuccessPolicy", doc_bytes(&message));
        }
    }
    return false;
}

static bool is_complete(const struct job_pass *pass)
{
    return pass->active == 0 &&
           (pass->completions < 0 ? pass->succeeded > 0 : pass->succeeded >= pass->completions);
}

bool job_status_evaluate(struct job_pass *pass)
{
    int64_t limit = GET_INT(pass->spec, JobSpec.backoffLimit);

    if (job_status_is(pass, "FailureTarget") || job_status_is(pass, "SuccessCriteriaMet")) {
        return true;
    }
    if (pass->verdict.size > 0) {
        return fail(pass, "PodFailurePolicy", pass->verdict);
    }
    if (pass->failed + pass->waiting > limit || is_restarted_too_often(pass, limit)) {
        return fail(pass, "BackoffLimitExceeded",
            bytes_of_string("Job has reached the specified backoff limit"));
    }
    if (is_too_late(pass)) {
        return fail(pass, "DeadlineExceeded",
            bytes_of_string("Job was active longer than specified deadline"));
    }
    if ((pass->has_index_limit && check_failed_indexes(pass)) || check_success_policy(pass)) {
        return true;
    }
    return is_complete(pass) && succeed(pass, "CompletionsReached",
                                    bytes_of_string("Reached expected number of succeeded pods"));
}

void job_status_finish(struct job_pass *pass)
{
    bool is_good = job_status_is(pass, "SuccessCriteriaMet");
    const struct doc *why =
        condition_find_in(&pass->conditions, is_good ? "SuccessCriteriaMet" : "FailureTarget");
    struct bytes reason = GET_TEXT(why, JobCondition.reason),
                 message = GET_TEXT(why, JobCondition.message);

    set(pass, is_good ? "Complete" : "Failed", true, reason, message);
    if (is_good) {
        pass->completed = lookup_now(pass->input, &pass->tree);
        record_event(pass, bytes_of_string("Completed"), bytes_of_string("Job completed"), false);
    } else {
        record_event(pass, reason, message, true);
    }
}

/* -- Writing ----------------------------------------------------------------------------------- */

static void set_count(struct job_pass *pass, struct doc *status, field_id field, int64_t count)
{
    if (count > 0) {
        field_put(&pass->tree, status, field, doc_int(count));
    }
}

static void set_indexes(
    struct job_pass *pass, struct doc *status, field_id field, const struct index_set *set)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = INDEXES_TEXT_MAX};
    enum err err = index_set_write(set, &text);

    if (err != ERR_OK && pass->tree.err == ERR_OK) {
        pass->tree.err = err;
    }
    field_put(&pass->tree, status, field, tree_copy_text(&pass->tree, buffer_bytes(&text)));
}

enum err job_status_write(struct job_pass *pass)
{
    struct tree *tree = &pass->tree;
    struct doc status = doc_object();

    if (pass->conditions.count > 0) {
        SET_FIELD(tree, &status, JobStatus.conditions, pass->conditions);
    }
    if (pass->started.type == DOC_STRING) {
        SET_FIELD(tree, &status, JobStatus.startTime, pass->started);
    }
    if (pass->completed.type == DOC_STRING) {
        SET_FIELD(tree, &status, JobStatus.completionTime, pass->completed);
    }
    set_count(pass, &status, FIELD(JobStatus.active), pass->active);
    set_count(pass, &status, FIELD(JobStatus.succeeded), pass->succeeded);
    set_count(pass, &status, FIELD(JobStatus.failed), pass->failed);
    SET_FIELD(tree, &status, JobStatus.terminating, doc_int(pass->terminating));
    if (pass->is_indexed && pass->done.total > 0) {
        set_indexes(pass, &status, FIELD(JobStatus.completedIndexes), &pass->done);
    }
    if (pass->has_index_limit) {
        set_indexes(pass, &status, FIELD(JobStatus.failedIndexes), &pass->lost);
    }
    SET_FIELD(tree, &status, JobStatus.uncountedTerminatedPods, doc_object());
    SET_FIELD(tree, &status, JobStatus.ready, doc_int(pass->ready));
    return reaction_update_status(pass->reaction, tree, KIND_JOB, &pass->job, status);
}
