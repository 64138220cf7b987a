/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of one reconcile run of a Job, shared by job.c, job_cache.c, job_count.c, job_pods.c
 * and job_status.c.
 *
 * Each pod of a Job has a finalizer until it is counted. One command counts the pod, removes the
 * finalizer and creates the replacement, so a pod is counted exactly once even after a crash.
 *
 * Owner    react()'s stack; documents belong to the arena of the input.
 */
#ifndef CONTROLLERS_JOB_JOB_IMPL_H
#define CONTROLLERS_JOB_JOB_IMPL_H

#include "controllers/cache/key_cache.h"
#include "controllers/job/job.h"
#include "controllers/job/job_failure.h"
#include "controllers/owned_pods.h"
#include "schema/groups/batch/index_set.h"
#include "schema/tree.h"

#define JOB_FINALIZER "batch.kubernetes.io/job-tracking"
#define JOB_INDEX "batch.kubernetes.io/job-completion-index"
#define JOB_INDEX_FAILURES "batch.kubernetes.io/job-index-failure-count"
#define JOB_INDEX_IGNORED "batch.kubernetes.io/job-index-ignored-failure-count"
#define JOB_NO_INDEX UINT32_MAX

enum {
    JOB_CREATE_MAX = 200, /* These three limit the pods handled by one command. */
    JOB_COUNT_MAX = 400,
    JOB_DELETE_MAX = 200,
    JOB_BACK_OFF_S = 10, /* After the first failure; doubled with each further one. */
    JOB_BACK_OFF_MAX_S = 600
};

struct job_pod {
    const struct object *object;
    struct doc doc; /* Null until job_count_load(). */
    struct pod_facts facts;
    enum job_action action; /* The podFailurePolicy action, if the pod failed. */
    uint32_t index;         /* The completion index; JOB_NO_INDEX if missing or out of range. */
    /* Earlier failures of this index. Those that podFailurePolicy ignored are in `ignored`
     * instead. */
    int64_t failures;
    int64_t ignored;
    int64_t restarts; /* Of its containers, if they count towards backoffLimit. */
    int64_t ended;    /* When the pod finished, in Unix seconds. */
    bool is_tracked;  /* Has the tracking finalizer, so is not counted yet. */
    bool is_deleted;  /* It has a deletionTimestamp. */
    bool is_ending;   /* Deleted, and its containers may still run. */
    bool is_failed;   /* Failed, or deleted and treated as failed. */
    bool is_succeeded;
};

struct job_pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    const struct schema_kind *kind;
    struct tree tree;
    struct doc job;
    const struct doc *spec;
    struct doc conditions; /* The new status.conditions. */
    struct doc started;    /* The new status.startTime; null for none. */
    struct doc completed;  /* The new status.completionTime; null for none. */
    struct bytes name, namespace;
    int64_t now; /* Seconds. */
    struct job_pod *pods;
    uint32_t count;
    const struct key_cache *cache; /* Has the pods that `pods` lacks; NULL if there are none. */
    int64_t unlisted;              /* The active ones among those. */
    bool needs_all;                /* The reconcile must start again with all pods. */

    bool is_indexed;
    bool has_index_limit;
    bool awaits_termination; /* Replace pods once they have terminated, not while terminating. */
    int64_t completions;     /* -1 if spec.completions is unset. */
    int64_t parallelism;

    int64_t active, ready, terminating;
    int64_t succeeded, failed;   /* Totals, including this command. */
    int64_t waiting;             /* Failed pods that will be counted when they are replaced. */
    struct index_set done, lost; /* Indexes that succeeded, and that failed permanently. */
    /* The message if podFailurePolicy fails the Job; otherwise empty. */
    struct bytes verdict;
    bool is_more; /* Not all finished pods are counted yet. */
};

/* -- job_cache.c ------------------------------------------------------------------------------- */

/* Record the change of a pod in its Job's cache. */
void job_cache_mark(
    const struct change *change, const struct view *view, struct reactor_touch *touch);

/* Add a pod that the cache does not have. Returns whether it is settled. */
bool job_cache_add(const struct job_pass *pass, struct key_cache *cache, const struct job_pod *pod);

/* Remove the pod with this name, if the cache has it as a settled one. */
void job_cache_remove(struct key_cache *cache, struct bytes name);

/* Turn the pods that are not settled into marks. Returns the number of all marks. */
uint32_t job_cache_mark_unsettled(struct key_cache *cache);

/* Add the settled pods to the totals of the pass, whose `pods` leave them out. */
void job_cache_attach(struct job_pass *pass, const struct key_cache *cache);

/* Of the pods that are left out: when the last one succeeded, or 0. */
int64_t job_cache_last_success(const struct job_pass *pass);

/* How many of them failed at `since` or later, and when the last of those did, or 0. */
int64_t job_cache_count_failures(const struct job_pass *pass, int64_t since, int64_t *out_last);

/* The first completion index from `index` on that no active one of them has. */
uint32_t job_cache_next_free(const struct job_pass *pass, uint32_t index);

/* -- job_count.c ------------------------------------------------------------------------------- */

/* Read the pods of the Job. */
MUST_USE enum err job_count_read(struct job_pass *pass, const struct object *object);

/* The same, but update `cache`, and leave out the settled pods if it was built. */
MUST_USE enum err job_count_read_cached(
    struct job_pass *pass, const struct object *job, struct key_cache *cache);

/* Decode the whole pod. Needed for pods that are updated or inspected in detail. */
MUST_USE enum err job_count_load(struct job_pass *pass, struct job_pod *pod);

/*
 * The pod's field `first`.`second`; null if it is absent. Errors are recorded in the pass's tree.
 */
struct doc job_count_part(
    struct job_pass *pass, const struct job_pod *pod, const char *first, const char *second);

/* Count the finished pods. A failed pod whose index may be retried is counted only when it is
 * replaced, unless the Job is ending (`is_ending`). */
MUST_USE enum err job_count_finished(struct job_pass *pass, bool is_ending);

/* Remove the finalizer from `pod`, which marks it as counted. If `is_deleted`, also delete it. */
MUST_USE enum err job_count_release(struct job_pass *pass, struct job_pod *pod, bool is_deleted);

/* -- job_pods.c -------------------------------------------------------------------------------- */

/* Create and delete pods until the desired number is running. */
MUST_USE enum err job_pods_manage(struct job_pass *pass);

/* Delete the running pods. If `is_counted`, count them as failures. */
MUST_USE enum err job_pods_end(struct job_pass *pass, bool is_counted);

/* Reconcile again at time `at`, in seconds. */
void job_pods_requeue_at(struct job_pass *pass, int64_t at);

/* -- job_status.c ------------------------------------------------------------------------------ */

/* Whether a condition of the Job is True. */
bool job_status_is(const struct job_pass *pass, const char *type);

/* Start, suspend or resume the Job according to spec.suspend. */
void job_status_suspend(struct job_pass *pass);

/* Whether the Job has met a success or failure criterion; sets the matching condition. Call it
 * after counting the pods. */
bool job_status_evaluate(struct job_pass *pass);

/* Mark the Job as finished once no pod is running. */
void job_status_finish(struct job_pass *pass);

/* Add the status update to the reconcile result. */
MUST_USE enum err job_status_write(struct job_pass *pass);

#endif
