/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/job/job_impl.h"

#include <string.h>

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/lookup.h"
#include "controllers/owned_pods.h"
#include "controllers/reaction.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

#define OWN_NAME "kubernetes.io/job-controller"

enum { MS_PER_S = 1000 };

/* -- Change handlers --------------------------------------------------------------------------- */

static bool is_job(const struct object_owner *owner)
{
    return text_is(owner->kind, "Job") && text_begins(owner->version, "batch/");
}

/* Return the Job that controls the pod, or NULL if no such Job exists. */
static const struct object *find_job(const struct object *pod, const struct view *view)
{
    const struct object *job;
    struct object_owner owner;
    struct object_key key;

    if (!object_peek_controller(pod, &owner) || !is_job(&owner)) {
        return NULL;
    }
    key = lookup_key(pod);
    key.resource = bytes_of_string("jobs");
    key.group = bytes_of_string("batch");
    key.name = owner.name;
    job = view_get(view, &key);
    return job != NULL && memcmp(object_uid(job), owner.uid, OBJECT_UID_SIZE) == 0 ? job : NULL;
}

/* Enqueue the pods of a deleted Job, so that their tracking finalizers are removed. */
static void enqueue_orphans(
    const struct object *job, const struct view *view, struct reactor_touch *touch)
{
    struct index_walk walk;
    const struct object *object;

    view_find_dependents(&walk, view, job);
    while ((object = index_walk_next(&walk)) != NULL) {
        if (text_is(lookup_key(object).resource, "pods")) {
            reactor_touch(touch, object_key_encoded(object));
        }
    }
}

/* A deleted pod is gone once it is counted, so a timer has to remember when it failed. */
static void start_back_off(
    const struct object *pod, const struct object *job, struct reactor_touch *touch)
{
    struct bytes finalizers = object_peek_value(pod, "metadata", "finalizers");

    if (object_peek_has(pod, "metadata", "deletionTimestamp") &&
        !text_is(object_peek_text(pod, "status", "phase"), "Succeeded") &&
        memmem(finalizers.base, finalizers.size, JOB_FINALIZER, strlen(JOB_FINALIZER)) != NULL) {
        reactor_hear(touch, object_key_encoded(job));
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_JOB) {
        owned_pods_enqueue_owner(change, touch);
        if (change->after == NULL) {
            enqueue_orphans(change->before, view, touch);
        }
    } else if (kind->builtin == KIND_POD) {
        claims_touch(change, builtin_kind(KIND_JOB), view, touch);
        job_cache_mark(change, view, touch);
        if (change->after != NULL && object_peek_has(change->after, "metadata", "finalizers")) {
            const struct object *job = find_job(change->after, view);

            if (job == NULL) {
                reactor_touch(touch, change_key(change));
            } else {
                start_back_off(change->after, job, touch);
            }
        }
    }
}

/* -- Pods without a Job ------------------------------------------------------------------------ */

static enum err release_orphan(struct job_pass *pass, const struct object *object)
{
    struct job_pod pod = {.object = object};

    if (object == NULL || find_job(object, pass->input->view) != NULL) {
        return ERR_OK;
    }
    TRY(job_count_load(pass, &pod));
    if (!object_edit_has_finalizer(&pod.doc, JOB_FINALIZER)) {
        return ERR_OK;
    }
    return job_count_release(pass, &pod, false);
}

static enum err release_all(struct job_pass *pass)
{
    for (uint32_t i = 0; i < pass->count; i++) {
        if (pass->pods[i].is_tracked && pass->reaction->decisions_count < JOB_COUNT_MAX) {
            TRY(job_count_release(pass, &pass->pods[i], false));
        }
    }
    return ERR_OK;
}

/* -- Finished Jobs ----------------------------------------------------------------------------- */

static int64_t end_of(const struct job_pass *pass)
{
    FOR_EACH (condition, &pass->conditions) {
        struct bytes type = GET_TEXT(condition, Condition.type);

        if ((text_is(type, "Complete") || text_is(type, "Failed")) &&
            TEXT_IS(condition, Condition.status, "True")) {
            return lookup_seconds(GET_TEXT(condition, Condition.lastTransitionTime));
        }
    }
    return 0;
}

/* Delete a finished Job and its pods after ttlSecondsAfterFinished. */
static enum err expire(struct job_pass *pass)
{
    const struct doc *left = GET(pass->spec, JobSpec.ttlSecondsAfterFinished);
    int64_t end = left == NULL ? 0 : end_of(pass) + left->integer;

    TRY(release_all(pass));
    if (left == NULL || pass->reaction->decisions_count > 0) {
        return ERR_OK;
    }
    if (end > pass->now) {
        pass->reaction->again_ms = (uint64_t)end * MS_PER_S;
        return ERR_OK;
    }
    TRY(reaction_decide(pass->reaction, DECISION_DELETE, pass->kind, pass->job));
    pass->reaction->decisions[0].is_foreground = true;
    return ERR_OK;
}

/* The TTL also applies to a Job that another controller manages. */
static enum err expire_foreign(struct job_pass *pass)
{
    const struct doc *conditions = GET(&pass->job, Job.status.conditions);

    pass->spec = GET(&pass->job, Job.spec);
    pass->conditions = conditions == NULL ? doc_array() : *conditions;
    return end_of(pass) == 0 || HAS(&pass->job, Job.metadata.deletionTimestamp) ? ERR_OK
                                                                                : expire(pass);
}

/* -- Reconcile --------------------------------------------------------------------------------- */

static enum err read_indexes(struct job_pass *pass, struct bytes text, struct index_set *out_set)
{
    enum err err = index_set_read(text, INT32_MAX, pass->input->arena, out_set, NULL);

    if (err == ERR_OK) {
        index_set_truncate(out_set, (uint32_t)pass->completions);
    }
    return err == ERR_MALFORMED ? ERR_CORRUPT : err;
}

static enum err begin(struct job_pass *pass)
{
    const struct doc *status = GET(&pass->job, Job.status);
    const struct doc *conditions = GET(status, JobStatus.conditions);
    const struct doc *completions;
    enum err err = ERR_OK;

    pass->spec = GET(&pass->job, Job.spec);
    completions = GET(pass->spec, JobSpec.completions);
    pass->conditions = conditions == NULL ? doc_array() : *conditions;
    pass->started = GET_TEXT(status, JobStatus.startTime).size > 0
                        ? *GET(status, JobStatus.startTime)
                        : doc_null();
    pass->completed = doc_null();
    pass->is_indexed = TEXT_IS(pass->spec, JobSpec.completionMode, "Indexed");
    pass->has_index_limit = pass->is_indexed && HAS(pass->spec, JobSpec.backoffLimitPerIndex);
    pass->awaits_termination = TEXT_IS(pass->spec, JobSpec.podReplacementPolicy, "Failed");
    pass->completions = completions == NULL ? -1 : completions->integer;
    pass->parallelism = GET_INT(pass->spec, JobSpec.parallelism);
    pass->succeeded = GET_INT(status, JobStatus.succeeded);
    pass->failed = GET_INT(status, JobStatus.failed);
    if (pass->is_indexed) {
        err = read_indexes(pass, GET_TEXT(status, JobStatus.completedIndexes), &pass->done);
        pass->succeeded = (int64_t)pass->done.total;
    }
    TRY(err);
    return pass->has_index_limit
               ? read_indexes(pass, GET_TEXT(status, JobStatus.failedIndexes), &pass->lost)
               : ERR_OK;
}

/* Delete the active pods. The Job is finished once all pods have terminated and are counted. */
static enum err end(struct job_pass *pass)
{
    bool is_failing = job_status_is(pass, "FailureTarget");

    TRY(job_count_finished(pass, true));
    TRY(job_pods_end(pass, is_failing));
    if (pass->active == 0 && pass->terminating == 0 && !pass->is_more) {
        job_status_finish(pass);
    }
    return ERR_OK;
}

static enum err manage(struct job_pass *pass)
{
    TRY(job_count_finished(pass, false));
    job_status_suspend(pass);
    if (job_status_evaluate(pass)) {
        TRY(end(pass));
    } else if (GET_BOOL(pass->spec, JobSpec.suspend)) {
        TRY(job_pods_end(pass, false));
    } else if (!pass->is_more) {
        TRY(job_pods_manage(pass));
    }
    return job_status_write(pass);
}

/* `cache` may be NULL. */
static enum err reconcile(struct job_pass *pass, const struct object *job, struct key_cache *cache)
{
    TRY(begin(pass));
    TRY(cache == NULL ? job_count_read(pass, job) : job_count_read_cached(pass, job, cache));
    /* Apply adoptions and releases first. They trigger another reconcile. */
    if (pass->reaction->decisions_count > 0 || pass->needs_all) {
        return ERR_OK;
    }
    if (HAS(&pass->job, Job.metadata.deletionTimestamp)) {
        return release_all(pass);
    }
    return job_status_is(pass, "Complete") || job_status_is(pass, "Failed") ? expire(pass)
                                                                            : manage(pass);
}

/* The cache does not know which active pods have the tracking finalizer. */
static bool can_cache(const struct job_pass *pass, const struct object *job)
{
    return owned_pods_is_large(pass->input->view, job) &&
           !HAS(&pass->job, Job.metadata.deletionTimestamp) &&
           !condition_is_true(&pass->job, "Complete") && !condition_is_true(&pass->job, "Failed") &&
           GET_COUNT(&pass->job, Job.status.uncountedTerminatedPods.failed) == 0 &&
           GET_COUNT(&pass->job, Job.status.uncountedTerminatedPods.succeeded) == 0;
}

static enum err reconcile_with_cache(struct job_pass *pass, const struct object *job)
{
    struct key_cache *cache = key_cache_open(pass->input);
    struct job_pass attempt = *pass;

    if (cache == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(key_cache_close(pass->input, cache, reconcile(&attempt, job, cache)));
    if (!attempt.needs_all) {
        return ERR_OK;
    }
    pass->reaction->decisions_count = pass->reaction->events_count = 0;
    pass->reaction->again_ms = 0;
    return reconcile(pass, job, NULL);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct job_pass pass = {.input = input,
        .reaction = out_reaction,
        .kind = builtin_kind(KIND_JOB),
        .now = (int64_t)(input->now_ms / MS_PER_S)};
    struct bytes manager;
    const struct object *object;
    struct object_key key;

    TRY(object_key_decode(input->key, &key));
    tree_init(&pass.tree, input->arena);
    object = view_get(input->view, &key);
    if (text_is(key.resource, "pods")) {
        return release_orphan(&pass, object);
    }
    if (object == NULL) {
        return ERR_OK;
    }
    pass.name = key.name;
    pass.namespace = key.namespace;
    TRY(object_doc_of(object, pass.kind, 0, input->arena, &pass.job));
    manager = GET_TEXT(&pass.job, Job.spec.managedBy);
    if (manager.size > 0 && !text_is(manager, OWN_NAME)) {
        return expire_foreign(&pass);
    }
    if (can_cache(&pass, object)) {
        return reconcile_with_cache(&pass, object);
    }
    key_cache_invalidate(*input->memory, input->key, NULL);
    return reconcile(&pass, object, NULL);
}

const struct reactor job_reactor = {.name = "job-controller",
    .version = 8,
    .on_change = on_change,
    .react = react,
    .forget = key_cache_forget};
