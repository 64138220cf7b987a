/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Job controller: counts succeeded and failed pods and removes their tracking finalizers.
 */
#include "controllers/job/job_impl.h"

#include <stdlib.h>

#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/owned_pods.h"
#include "schema/field/field.h"
#include "schema/removal.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

/* -- Reading ----------------------------------------------------------------------------------- */

static int64_t read_number(const struct doc *annotations, const char *name)
{
    uint64_t number;

    return text_read_uint(tree_text(annotations, name), &number) && number < INT32_MAX
               ? (int64_t)number
               : 0;
}

enum err job_count_load(struct job_pass *pass, struct job_pod *pod)
{
    return pod->doc.type != DOC_NULL ? ERR_OK
                                     : object_doc_of(pod->object, builtin_kind(KIND_POD), 0,
                                           pass->input->arena, &pod->doc);
}

struct doc job_count_part(
    struct job_pass *pass, const struct job_pod *pod, const char *first, const char *second)
{
    struct bytes packed = object_peek_value(pod->object, first, second);
    struct doc part = doc_null();
    enum err err =
        packed.size == 0 ? ERR_OK : doc_msgpack_decode(packed, pass->input->arena, &part, NULL);

    if (pass->tree.err == ERR_OK) {
        pass->tree.err = err;
    }
    return err == ERR_OK ? part : doc_null();
}

/* Return when the pod's last container finished. Falls back to its last readiness change, then to
 * its creation. */
static int64_t end_of(struct job_pass *pass, const struct job_pod *pod)
{
    const struct pod_facts *facts = &pod->facts;
    struct doc containers = job_count_part(pass, pod, "status", "containerStatuses");
    int64_t last = 0;

    FOR_EACH (container, &containers) {
        int64_t end =
            lookup_seconds(GET_TEXT(container, ContainerStatus.state.terminated.finishedAt));
        last = end > last ? end : last;
    }
    if (last > 0) {
        return last;
    }
    return facts->ready_since > 0 ? facts->ready_since : facts->created;
}

static int64_t count_restarts(struct job_pass *pass, const struct job_pod *pod)
{
    static const char *const lists[] = {"containerStatuses", "initContainerStatuses"};
    int64_t restarts = 0;

    if (pod->facts.is_finished ||
        !TEXT_IS(pass->spec, JobSpec.template.spec.restartPolicy, "OnFailure")) {
        return 0;
    }
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct doc containers = job_count_part(pass, pod, "status", lists[i]);

        FOR_EACH (container, &containers) {
            restarts += GET_INT(container, ContainerStatus.restartCount);
        }
    }
    return restarts;
}

static void read_pod(struct job_pass *pass, struct job_pod *pod)
{
    struct doc finalizers = job_count_part(pass, pod, "metadata", "finalizers");
    struct doc grace = job_count_part(pass, pod, "metadata", "deletionGracePeriodSeconds");
    struct doc annotations =
        pass->is_indexed ? job_count_part(pass, pod, "metadata", "annotations") : doc_null();
    struct bytes phase = object_peek_text(pod->object, "status", "phase");
    struct doc tracking = doc_text(JOB_FINALIZER);
    uint64_t index = JOB_NO_INDEX;

    pod->is_tracked = finalizers.type == DOC_ARRAY && tree_has(&finalizers, &tracking);
    pod->is_deleted = object_peek_text(pod->object, "metadata", "deletionTimestamp").size > 0;
    /* A pod deleted with no grace period counts as stopped, whatever its phase. */
    pod->is_ending =
        pod->is_deleted && !pod->facts.is_finished && grace.type == DOC_INT && grace.integer > 0;
    pod->is_succeeded = text_is(phase, "Succeeded");
    pod->is_failed =
        text_is(phase, "Failed") ||
        (pod->is_deleted && !pod->is_succeeded && (!pass->awaits_termination || !pod->is_ending));
    pod->failures = read_number(&annotations, JOB_INDEX_FAILURES);
    pod->ignored = read_number(&annotations, JOB_INDEX_IGNORED);
    pod->restarts = count_restarts(pass, pod);
    pod->index = JOB_NO_INDEX;
    if (pass->is_indexed && text_read_uint(tree_text(&annotations, JOB_INDEX), &index) &&
        index < (uint64_t)pass->completions) {
        pod->index = (uint32_t)index;
    }
    if (pod->is_failed || pod->is_succeeded) {
        pod->ended = end_of(pass, pod);
    }
}

static struct job_pod describe_pod(struct job_pass *pass, const struct owned_pod *owned)
{
    struct job_pod pod = {.object = owned->object, .facts = owned->facts};

    read_pod(pass, &pod);
    return pod;
}

/* `pods` must have room for it. */
static void list_pod(struct job_pass *pass, const struct job_pod *pod)
{
    if (!pod->is_failed && !pod->is_succeeded && !pod->is_deleted) {
        pass->active++;
        pass->ready += pod->facts.is_ready;
    }
    pass->terminating += pod->is_ending;
    pass->pods[pass->count++] = *pod;
}

/* Kubernetes counts a pod after it has removed the finalizer, and lists its UID in between. A
 * takeover can come at that time. Returns the number of listed pods that have no finalizer left. */
static int64_t count_released(struct job_pass *pass, const struct doc *uids)
{
    struct doc listed = doc_object();
    int64_t count;

    FOR_EACH (uid, uids) {
        tree_set_bytes(&pass->tree, &listed, doc_bytes(uid), doc_bool(true));
    }
    count = listed.count;
    for (uint32_t i = 0; i < pass->count && count > 0; i++) {
        char uid[UUID_TEXT_SIZE + 1];

        uuid_write(object_uid(pass->pods[i].object), uid);
        count -= pass->pods[i].is_tracked && doc_get(&listed, bytes_of_string(uid)) != NULL;
    }
    return count;
}

enum err job_count_read(struct job_pass *pass, const struct object *job)
{
    struct arena *arena = pass->input->arena;
    struct label_selector selector;
    struct owned_pods_query query = {.input = pass->input,
        .kind = pass->kind,
        .object = job,
        .owner = &pass->job,
        .selector = &selector,
        .finalizer = JOB_FINALIZER};
    struct owned_pods owned = {0};

    TRY(label_selector_read(GET(pass->spec, JobSpec.selector), arena, &selector));
    TRY(owned_pods_find(&owned, &query, &pass->tree, pass->reaction));
    pass->pods = arena_alloc_array(arena, owned.count, sizeof *pass->pods);
    if (pass->pods == NULL && owned.count > 0) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < owned.count && pass->tree.err == ERR_OK; i++) {
        struct job_pod pod = describe_pod(pass, &owned.items[i]);

        list_pod(pass, &pod);
    }
    pass->failed +=
        count_released(pass, GET(&pass->job, Job.status.uncountedTerminatedPods.failed));
    if (!pass->is_indexed) {
        pass->succeeded +=
            count_released(pass, GET(&pass->job, Job.status.uncountedTerminatedPods.succeeded));
    }
    return pass->tree.err;
}

/* -- Reading with a cache ---------------------------------------------------------------------- */

static enum err build_cache(
    struct job_pass *pass, const struct object *job, struct key_cache *cache)
{
    TRY(job_count_read(pass, job));
    if (pass->reaction->decisions_count > 0) {
        return ERR_OK; /* Pods are adopted or released first. */
    }
    for (uint32_t i = 0; i < pass->count; i++) {
        (void)job_cache_add(pass, cache, &pass->pods[i]);
    }
    cache->is_built = true;
    return ERR_OK;
}

static int compare_ages(const void *left, const void *right)
{
    uint64_t a = object_created_revision(((const struct job_pod *)left)->object);
    uint64_t b = object_created_revision(((const struct job_pod *)right)->object);

    return (a > b) - (a < b);
}

/* Read the marked and the unsettled pods. List those that are not settled now, in the order of the
 * owner index. */
static enum err read_changed(
    struct job_pass *pass, const struct object *job, struct key_cache *cache)
{
    struct key_cache_entry mark;

    pass->pods =
        arena_alloc_array(pass->input->arena, job_cache_mark_unsettled(cache), sizeof *pass->pods);
    if (pass->pods == NULL) {
        return ERR_NO_MEMORY;
    }
    while (key_cache_next_group(cache, KEY_CACHE_MARKED, NULL, &mark)) {
        struct owned_pod owned;

        job_cache_remove(cache, mark.group);
        if (owned_pods_get(pass->input->view, job, mark.group, &owned)) {
            struct job_pod pod = describe_pod(pass, &owned);

            if (!job_cache_add(pass, cache, &pod)) {
                list_pod(pass, &pod);
            }
        }
        key_cache_remove(cache, KEY_CACHE_MARKED, mark);
    }
    qsort(pass->pods, pass->count, sizeof *pass->pods, compare_ages);
    return pass->tree.err;
}

/* The deletion order of two pods can depend on the other pods that are sorted with them. It shows
 * in the decisions for active pods without an index, and for failed pods of the same index. */
static enum err check_order(struct job_pass *pass)
{
    struct index_set waiting = {0};

    for (uint32_t i = 0; i < pass->count && pass->is_indexed; i++) {
        const struct job_pod *pod = &pass->pods[i];

        if (pod->index == JOB_NO_INDEX) {
            pass->needs_all |= !pod->is_deleted && !pod->facts.is_finished;
        } else if (pass->has_index_limit && pod->is_failed && pod->is_tracked) {
            pass->needs_all |= index_set_has(&waiting, pod->index);
            TRY(index_set_add(&waiting, pod->index, pass->input->arena));
        }
    }
    return ERR_OK;
}

enum err job_count_read_cached(
    struct job_pass *pass, const struct object *job, struct key_cache *cache)
{
    if (!cache->is_built) {
        return build_cache(pass, job, cache);
    }
    TRY(read_changed(pass, job, cache));
    job_cache_attach(pass, cache);
    return check_order(pass);
}

/* -- Counting ---------------------------------------------------------------------------------- */

enum err job_count_release(struct job_pass *pass, struct job_pod *pod, bool is_deleted)
{
    const struct removal_options now = {
        .grace_seconds = REMOVAL_GRACE_DEFAULT, .propagation = REMOVAL_AS_SET, .now = pass->now};
    struct tree *tree = &pass->tree;
    struct doc doc, metadata, left;

    TRY(job_count_load(pass, pod));
    doc = tree_shallow(tree, &pod->doc);
    metadata = tree_shallow(tree, GET(&doc, Pod.metadata));
    left = object_edit_other_finalizers(tree, &doc, JOB_FINALIZER);
    (void)doc_object_remove(&metadata, bytes_of_string("finalizers"));
    if (left.count > 0) {
        SET_FIELD(tree, &metadata, ObjectMeta.finalizers, left);
    }
    SET_FIELD(tree, &doc, Object.metadata, metadata);
    if (is_deleted) {
        (void)removal_begin(tree, builtin_kind(KIND_POD), &now, &doc);
    }
    pod->is_tracked = false;
    return reaction_update(pass->reaction, tree, KIND_POD, doc);
}

static enum err count_success(struct job_pass *pass, struct job_pod *pod)
{
    enum err err = ERR_OK;

    if (!pass->is_indexed) {
        pass->succeeded++;
    } else if (pod->index != JOB_NO_INDEX && !index_set_has(&pass->lost, pod->index)) {
        err = index_set_add(&pass->done, pod->index, pass->input->arena);
        pass->succeeded = (int64_t)pass->done.total;
    }
    TRY(err);
    return job_count_release(pass, pod, false);
}

/* Decide whether the failed pod's index may be retried. If it has run out of retries, mark it as
 * failed. */
static enum err check_index_retry(
    struct job_pass *pass, const struct job_pod *pod, bool *out_may_retry)
{
    int64_t limit = GET_INT(pass->spec, JobSpec.backoffLimitPerIndex);
    bool is_lost = pod->action == JOB_ACTION_FAIL_INDEX ||
                   (pod->action != JOB_ACTION_IGNORE && pod->failures >= limit);

    *out_may_retry = false;
    if (pod->index == JOB_NO_INDEX || index_set_has(&pass->done, pod->index) ||
        index_set_has(&pass->lost, pod->index)) {
        return ERR_OK;
    }
    *out_may_retry = !is_lost;
    return is_lost ? index_set_add(&pass->lost, pod->index, pass->input->arena) : ERR_OK;
}

static enum err count_failure(struct job_pass *pass, struct job_pod *pod, bool is_ending)
{
    bool is_counted = pod->action != JOB_ACTION_IGNORE &&
                      (!pass->is_indexed || pod->index != JOB_NO_INDEX) &&
                      !job_status_is(pass, "SuccessCriteriaMet");
    bool may_retry = false;

    if (pass->has_index_limit && !is_ending) {
        TRY(check_index_retry(pass, pod, &may_retry));
    }
    if (may_retry) {
        pass->waiting += is_counted;
        return ERR_OK;
    }
    pass->failed += is_counted;
    return job_count_release(pass, pod, false);
}

enum err job_count_finished(struct job_pass *pass, bool is_ending)
{
    const struct doc *policy = GET(pass->spec, JobSpec.podFailurePolicy);
    uint32_t counted = 0;

    /* Count successes first, because an index that has succeeded needs no retry. */
    for (int pass_number = 0; pass_number < 2; pass_number++) {
        for (uint32_t i = 0; i < pass->count; i++) {
            struct job_pod *pod = &pass->pods[i];

            if (!pod->is_tracked || (pass_number == 0 ? !pod->is_succeeded : !pod->is_failed)) {
                continue;
            }
            if (counted++ == JOB_COUNT_MAX) {
                pass->is_more = true;
                return ERR_OK;
            }
            TRY(job_count_load(pass, pod));
            if (pod->is_failed) {
                pod->action = job_failure_evaluate(&pass->tree, policy, &pod->doc, &pass->verdict);
            }
            TRY(pod->is_succeeded ? count_success(pass, pod) : count_failure(pass, pod, is_ending));
        }
    }
    return ERR_OK;
}
