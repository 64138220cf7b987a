/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Job controller: creates and deletes pods, with back-off after failures and with completion
 * indexes for an Indexed Job.
 */
#include "controllers/job/job_impl.h"

#include <stdlib.h>

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/common/timer_start.h"
#include "controllers/pod_template.h"
#include "controllers/reaction.h"
#include "schema/field/field.h"

void job_pods_requeue_at(struct job_pass *pass, int64_t at)
{
    reaction_requeue_at(pass->reaction, at <= 0 ? 1 : (uint64_t)at * 1000);
}

static void record_event(
    struct job_pass *pass, const char *reason, const char *what, struct bytes name)
{
    struct reactor_event event = {.schema = pass->kind, .about = pass->job, .reason = reason};

    reaction_note(
        pass->reaction, pass->input->arena, &event, false, "%s pod: %.*s", what, TEXT_OF(name));
}

/* -- Deleting ---------------------------------------------------------------------------------- */

static bool is_active(const struct job_pod *pod)
{
    return !pod->is_failed && !pod->is_succeeded && !pod->is_deleted;
}

static enum err delete_pod(struct job_pass *pass, struct job_pod *pod, bool is_counted)
{
    TRY(job_count_load(pass, pod));
    TRY(is_counted || !pod->is_tracked ? reaction_delete(pass->reaction, KIND_POD, pod->doc)
                                       : job_count_release(pass, pod, true));
    record_event(pass, "SuccessfulDelete", "Deleted", pod->facts.name);
    pod->is_deleted = true;
    pod->is_ending = pod->facts.node.size > 0;
    /* Without a node it is not terminating, but the Job must not finish before it is counted. */
    pass->is_more |= is_counted && pod->is_tracked && !pod->is_ending;
    pass->active--;
    pass->ready -= pod->facts.is_ready;
    pass->terminating += pod->is_ending;
    return ERR_OK;
}

enum err job_pods_end(struct job_pass *pass, bool is_counted)
{
    uint32_t deleted = 0;

    if (pass->unlisted > 0) {
        pass->needs_all = true;
        return ERR_OK;
    }
    for (uint32_t i = 0; i < pass->count; i++) {
        if (is_active(&pass->pods[i])) {
            if (deleted++ == JOB_DELETE_MAX) {
                pass->is_more = true;
                break;
            }
            TRY(delete_pod(pass, &pass->pods[i], is_counted));
        }
    }
    return ERR_OK;
}

/* The order of deletion, for qsort_r(). Pods without a valid index come first. */
static int compare_pods(const void *left, const void *right, void *now)
{
    const struct job_pod *a = left, *b = right;

    if ((a->index == JOB_NO_INDEX) != (b->index == JOB_NO_INDEX)) {
        return a->index == JOB_NO_INDEX ? -1 : 1;
    }
    return pod_facts_compare(&a->facts, &b->facts, *(const int64_t *)now);
}

static enum err delete_surplus(struct job_pass *pass, int64_t surplus)
{
    if (surplus > 0 && pass->cache != NULL) {
        pass->needs_all = true;
        return ERR_OK;
    }
    qsort_r(pass->pods, pass->count, sizeof *pass->pods, compare_pods, &pass->now);
    surplus = surplus < JOB_DELETE_MAX ? surplus : JOB_DELETE_MAX;
    for (uint32_t i = 0; i < pass->count; i++) {
        struct job_pod *pod = &pass->pods[i];
        bool is_useless = pass->is_indexed && pod->index == JOB_NO_INDEX;

        if (is_active(pod) && (is_useless || surplus > 0)) {
            surplus--;
            TRY(delete_pod(pass, pod, false));
        }
    }
    return ERR_OK;
}

/* -- Creating ---------------------------------------------------------------------------------- */

/* Add JOB_COMPLETION_INDEX to the environment of each container that does not define it. */
static void add_index_variable(struct tree *tree, struct doc *spec, field_id containers)
{
    static const char name[] = "JOB_COMPLETION_INDEX";
    const struct doc *list = field_get(spec, containers);
    struct doc made = doc_array(), variable = doc_object(), source = doc_object();
    struct doc field = doc_object();

    SET_FIELD(
        tree, &field, ObjectFieldSelector.fieldPath, doc_text("metadata.labels['" JOB_INDEX "']"));
    SET_FIELD(tree, &source, EnvVarSource.fieldRef, field);
    SET_FIELD(tree, &variable, EnvVar.name, doc_text(name));
    SET_FIELD(tree, &variable, EnvVar.valueFrom, source);
    FOR_EACH (item, list) {
        struct doc container = tree_shallow(tree, item);
        const struct doc *there = GET(&container, Container.env);
        struct doc env = there == NULL ? doc_array() : tree_shallow(tree, there);
        bool has_name = false;

        FOR_EACH (element, there) {
            has_name = has_name || text_is(GET_TEXT(element, EnvVar.name), name);
        }
        if (!has_name) {
            tree_append(tree, &env, variable);
            SET_FIELD(tree, &container, Container.env, env);
        }
        tree_append(tree, &made, container);
    }
    if (list != NULL) {
        field_put(tree, spec, containers, made);
    }
}

static void set_number(
    struct tree *tree, struct doc *metadata, field_id map, const char *key, long long number)
{
    object_edit_set_entry(tree, metadata, map, key, tree_format(tree, "%lld", number));
}

/* Assign the completion index to a new pod. `before` is the failed pod that it replaces, or
 * NULL. */
static void set_index(
    struct job_pass *pass, struct doc *pod, uint32_t index, const struct job_pod *before)
{
    struct tree *tree = &pass->tree;
    struct doc metadata = tree_shallow(tree, GET(pod, Pod.metadata));
    struct doc spec = tree_shallow(tree, GET(pod, Pod.spec));
    bool is_ignored = before != NULL && before->action == JOB_ACTION_IGNORE;

    set_number(tree, &metadata, FIELD(ObjectMeta.labels), JOB_INDEX, index);
    set_number(tree, &metadata, FIELD(ObjectMeta.annotations), JOB_INDEX, index);
    if (pass->has_index_limit) {
        set_number(tree, &metadata, FIELD(ObjectMeta.annotations), JOB_INDEX_FAILURES,
            before == NULL ? 0 : before->failures + !is_ignored);
        if (is_ignored || (before != NULL && before->ignored > 0)) {
            set_number(tree, &metadata, FIELD(ObjectMeta.annotations), JOB_INDEX_IGNORED,
                before->ignored + is_ignored);
        }
    }
    add_index_variable(tree, &spec, FIELD(PodSpec.initContainers));
    add_index_variable(tree, &spec, FIELD(PodSpec.containers));
    if (!HAS(&spec, PodSpec.hostname)) {
        SET_FIELD(tree, &spec, PodSpec.hostname,
            tree_format(tree, "%.*s-%u", TEXT_OF(pass->name), index));
    }
    SET_FIELD(tree, pod, Pod.metadata, metadata);
    SET_FIELD(tree, pod, Pod.spec, spec);
}

static struct doc make_pod(struct job_pass *pass, uint32_t index, const struct job_pod *before,
    struct bytes prefix, struct bytes name)
{
    struct tree *tree = &pass->tree;
    struct doc pod = pod_template_make(
        tree, pass->kind, &pass->job, GET(pass->spec, JobSpec.template), prefix, name);

    object_edit_add_finalizer(tree, &pod, JOB_FINALIZER);
    if (index != JOB_NO_INDEX) {
        set_index(pass, &pod, index, before);
    }
    return pod;
}

static enum err create_pod(
    struct job_pass *pass, struct name_suffix *suffix, uint32_t index, const struct job_pod *before)
{
    struct arena *arena = pass->input->arena;
    struct bytes prefix = index == JOB_NO_INDEX
                              ? text_format(arena, "%.*s-", TEXT_OF(pass->name))
                              : text_format(arena, "%.*s-%u-", TEXT_OF(pass->name), index);
    struct bytes name = pod_template_name(pass->input, suffix, pass->namespace, prefix);
    struct doc pod;

    if (name.size == 0) {
        return ERR_NO_MEMORY;
    }
    pod = make_pod(pass, index, before, prefix, name);
    record_event(pass, "SuccessfulCreate", "Created", name);
    pass->active++;
    return reaction_create(pass->reaction, &pass->tree, KIND_POD, pod);
}

/* -- Waiting after failures -------------------------------------------------------------------- */

static int64_t back_off(int64_t failures)
{
    int64_t seconds = JOB_BACK_OFF_S;

    for (; failures > 1 && seconds < JOB_BACK_OFF_MAX_S; failures--) {
        seconds *= 2;
    }
    return seconds < JOB_BACK_OFF_MAX_S ? seconds : JOB_BACK_OFF_MAX_S;
}

/* Whether the failure back-off has elapsed. If not, schedules a reconcile for its end. */
static bool is_back_off_over(struct job_pass *pass, int64_t failures, int64_t last)
{
    int64_t from = failures == 0 ? 0 : last + back_off(failures);

    if (from > pass->now) {
        job_pods_requeue_at(pass, from);
    }
    return from <= pass->now;
}

/* Check the back-off of a Job without backoffLimitPerIndex, using the failures since the last
 * success. */
static bool is_job_back_off_over(struct job_pass *pass)
{
    int64_t success = job_cache_last_success(pass), deleted = timer_start_s(pass->input);
    int64_t last, failures;

    for (uint32_t i = 0; i < pass->count; i++) {
        if (pass->pods[i].is_succeeded && pass->pods[i].ended > success) {
            success = pass->pods[i].ended;
        }
    }
    failures = job_cache_count_failures(pass, success, &last);
    for (uint32_t i = 0; i < pass->count; i++) {
        const struct job_pod *pod = &pass->pods[i];

        if (pod->is_failed && !pod->is_deleted && pod->ended >= success) {
            failures++;
            last = pod->ended > last ? pod->ended : last;
        }
    }
    if (deleted > success) {
        /* Deleted pods leave only their total. Count as many as fit in since the last success. */
        failures++;
        while (failures < pass->failed && back_off(failures) < JOB_BACK_OFF_MAX_S &&
               back_off(failures + 1) - JOB_BACK_OFF_S <= deleted - success) {
            failures++;
        }
        last = deleted > last ? deleted : last;
    }
    return is_back_off_over(pass, failures, last);
}

/* -- Indexes ----------------------------------------------------------------------------------- */

/* Collect the indexes that already have a pod. */
static enum err find_taken(const struct job_pass *pass, struct index_set *out_taken)
{
    *out_taken = (struct index_set){0};
    for (uint32_t i = 0; i < pass->count; i++) {
        const struct job_pod *pod = &pass->pods[i];
        bool is_there = is_active(pod) || (pass->awaits_termination && pod->is_ending);

        if (pod->index != JOB_NO_INDEX && is_there) {
            TRY(index_set_add(out_taken, pod->index, pass->input->arena));
        }
    }
    return ERR_OK;
}

/* Return the first pod with this index, or NULL. The pods are sorted by compare_waiting(), so that
 * is the latest failed pod that awaits replacement, if there is one. */
static struct job_pod *find_failed(struct job_pod *waiting, uint32_t count, uint32_t index)
{
    uint32_t low = 0, high = count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (waiting[middle].index < index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < count && waiting[low].index == index ? &waiting[low] : NULL;
}

static bool is_waiting(const struct job_pod *pod)
{
    return pod->is_failed && pod->is_tracked;
}

/* Sort by index. Within an index, pods that await replacement come first, then those with more
 * failures. */
static int compare_waiting(const void *left, const void *right)
{
    const struct job_pod *a = left, *b = right;
    int64_t failures = b->failures + b->ignored - a->failures - a->ignored;

    if (a->index != b->index) {
        return a->index < b->index ? -1 : 1;
    }
    if (is_waiting(a) != is_waiting(b)) {
        return is_waiting(a) ? -1 : 1;
    }
    return failures < 0 ? -1 : failures > 0;
}

/* Create a pod for the index, and count the failed pods that it replaces. */
static enum err fill_index(
    struct job_pass *pass, struct name_suffix *suffix, uint32_t index, int64_t *missing)
{
    struct job_pod *before =
        pass->has_index_limit ? find_failed(pass->pods, pass->count, index) : NULL;
    struct job_pod *end = pass->pods + pass->count;
    enum err err;

    if (before != NULL && !is_waiting(before)) {
        before = NULL;
    }
    if (before != NULL &&
        !is_back_off_over(pass, before->failures + before->ignored + 1, before->ended)) {
        return ERR_OK;
    }
    err = create_pod(pass, suffix, index, before);
    (*missing)--;
    TRY(err);
    for (; before != NULL && before < end && before->index == index; before++) {
        if (is_waiting(before)) {
            int is_counted = before->action != JOB_ACTION_IGNORE;

            pass->failed += is_counted;
            pass->waiting -= is_counted;
            TRY(job_count_release(pass, before, false));
        }
    }
    return ERR_OK;
}

/* The first index from `index` on that has neither finished nor a pod. */
static uint32_t next_open(
    const struct job_pass *pass, const struct index_set *taken, uint32_t index)
{
    uint32_t before;

    do {
        before = index;
        index = index_set_next_free(&pass->done, index);
        index = index_set_next_free(&pass->lost, index);
        index = job_cache_next_free(pass, index_set_next_free(taken, index));
    } while (index != before);
    return index;
}

static enum err create_indexed(struct job_pass *pass, struct name_suffix *suffix, int64_t missing)
{
    struct index_set taken;
    enum err err = find_taken(pass, &taken);

    if (pass->count > 1) {
        qsort(pass->pods, pass->count, sizeof *pass->pods, compare_waiting);
    }
    TRY(err);
    for (uint32_t i = 0; missing > 0; i++) {
        i = next_open(pass, &taken, i);
        if (i >= pass->completions) {
            break;
        }
        TRY(fill_index(pass, suffix, i, &missing));
    }
    return ERR_OK;
}

/* -- Desired pod count ------------------------------------------------------------------------- */

static int64_t desired_pods(const struct job_pass *pass)
{
    int64_t left = pass->completions - pass->succeeded - (int64_t)pass->lost.total;

    if (pass->completions < 0) {
        return pass->succeeded > 0 ? pass->active : pass->parallelism;
    }
    left = left < 0 ? 0 : left;
    return left < pass->parallelism ? left : pass->parallelism;
}

enum err job_pods_manage(struct job_pass *pass)
{
    int64_t desired = desired_pods(pass);
    int64_t missing = desired - pass->active - (pass->awaits_termination ? pass->terminating : 0);
    uint32_t count = JOB_CREATE_MAX;
    struct name_suffix suffix;
    struct doc sample;
    enum err err;

    TRY(delete_surplus(pass, pass->active - desired));
    if (missing <= 0 || (!pass->has_index_limit && !is_job_back_off_over(pass))) {
        return ERR_OK;
    }
    if (pass->input->refusal.size > 0) {
        pod_template_note_refusal(pass->input, pass->kind, &pass->job, pass->reaction);
        missing = pod_template_admitted(pass->input, missing);
    }
    if (missing == 0) {
        return ERR_OK;
    }
    sample = make_pod(
        pass, pass->is_indexed ? 0 : JOB_NO_INDEX, NULL, pass->name, bytes_of_string("sample"));
    err = pass->tree.err;
    if (err == ERR_OK) {
        err = pod_template_bound(pass->input, &sample, &count);
    }
    if (missing > count) {
        missing = count;
        pass->is_more = true;
    }
    name_suffix_init(&suffix, pass->input->chance);
    TRY(err);
    if (pass->is_indexed) {
        return create_indexed(pass, &suffix, missing);
    }
    for (; missing > 0; missing--) {
        TRY(create_pod(pass, &suffix, JOB_NO_INDEX, NULL));
    }
    return ERR_OK;
}
