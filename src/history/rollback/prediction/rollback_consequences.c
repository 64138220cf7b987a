/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/prediction/rollback_consequences_impl.h"

#include "base/map.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

/* The plan's effect on the pods of one workload, or on one pod without a controller. */
struct workload {
    const struct object *object;
    uint32_t deleted;
    bool has_new_pods;
};

struct search {
    struct rollback *plan;
    const struct rollback_outcome *outcome;
    struct map workloads; /* struct workload, by encoded key. */
};

const char *rollback_effect_name(enum rollback_effect effect)
{
    static const char *const names[] = {
        [ROLLBACK_DELETES_DATA] = "deleteData",
        [ROLLBACK_REUSES_VOLUME] = "reuseVolume",
        [ROLLBACK_RESTARTS_PODS] = "restartPods",
        [ROLLBACK_DELETES_PODS] = "deletePods",
        [ROLLBACK_RUNS_JOB] = "runJob",
        [ROLLBACK_COLLECTS] = "delete",
        [ROLLBACK_KEEPS] = "keep",
        [ROLLBACK_HAS_OPERATOR] = "unknown",
        [ROLLBACK_WARNS] = "warning",
        [ROLLBACK_LACKS_NODES] = "unschedulablePods",
        [ROLLBACK_REFUSES_PODS] = "refusedPods",
        [ROLLBACK_DIFFERS] = "differs",
    };

    return names[effect];
}

/* -- Pods -------------------------------------------------------------------------------------- */

static enum err count_pod(struct search *search, const struct object *owner, bool is_new)
{
    struct workload *workload = map_get(&search->workloads, object_key_encoded(owner));

    if (workload == NULL) {
        workload = arena_alloc(search->plan->tree.arena, sizeof *workload);
        if (workload == NULL) {
            return ERR_NO_MEMORY;
        }
        *workload = (struct workload){.object = owner};
    }
    workload->has_new_pods |= is_new;
    workload->deleted += is_new ? 0 : 1;
    return map_set(&search->workloads, object_key_encoded(owner), workload);
}

static bool has_other_containers(const struct object *a, const struct object *b)
{
    return !bytes_are_equal(object_peek_value(a, "spec", "containers"),
               object_peek_value(b, "spec", "containers")) ||
           !bytes_are_equal(object_peek_value(a, "spec", "initContainers"),
               object_peek_value(b, "spec", "initContainers"));
}

static enum err examine_pod(
    struct search *search, const struct object *before, const struct object *after)
{
    const struct rollback_outcome *outcome = search->outcome;

    if (after != NULL && !rollback_is_same_uid(before, after)) {
        TRY(count_pod(search, rollback_owner_top(outcome->settled, after), true));
    }
    if (before == NULL || rollback_is_terminating(before) ||
        rollback_is_deleted_in(outcome->planned, before)) {
        return ERR_OK;
    }
    if (rollback_is_deleted_in(outcome->settled, before)) {
        return count_pod(search, rollback_owner_top(outcome->before, before), false);
    }
    if (!has_other_containers(before, after)) {
        return ERR_OK;
    }
    return rollback_consequences_add(search->plan, before,
        (struct rollback_consequence){.effect = ROLLBACK_RESTARTS_PODS, .pods = 1});
}

static enum err add_workloads(struct search *search)
{
    uint32_t cursor = 0;
    struct bytes key;
    void *value;

    while (map_next(&search->workloads, &cursor, &key, &value)) {
        const struct workload *workload = value;
        const struct rollback_consequence consequence = {
            .effect = workload->has_new_pods ? ROLLBACK_RESTARTS_PODS : ROLLBACK_DELETES_PODS,
            .pods = workload->deleted};

        if (workload->deleted > 0) {
            TRY(rollback_consequences_add(search->plan, workload->object, consequence));
        }
    }
    return ERR_OK;
}

/* -- Jobs -------------------------------------------------------------------------------------- */

static bool is_running(struct tree *tree, const struct object *job)
{
    const struct schema_kind *kind = builtin_kind(KIND_JOB);
    struct arena_mark mark = arena_mark(tree->arena);
    struct doc doc = doc_null();
    bool is_active;

    if (job == NULL || rollback_is_terminating(job) || tree->err != ERR_OK) {
        return false;
    }
    tree->err = object_doc_of(job, kind, 0, tree->arena, &doc);
    is_active = !rollback_is_finished(kind, &doc) && !GET_BOOL(&doc, Job.spec.suspend) &&
                GET_INT(&doc, Job.spec.parallelism) > 0;
    arena_release(tree->arena, mark);
    return is_active;
}

static bool starts_job(struct tree *tree, const struct object *before, const struct object *after)
{
    return is_running(tree, after) &&
           !(rollback_is_same_uid(before, after) && is_running(tree, before));
}

/* -- Deleted objects --------------------------------------------------------------------------- */

/* Whether the object is bookkeeping that controllers create and delete along with other objects. */
static bool is_derived(const struct schema_kind *kind, const struct object *object)
{
    const struct rollback_subject subject = {
        .kind = kind, .key = lookup_key(object), .now = object};

    return kind->builtin != KIND_PERSISTENT_VOLUME && rollback_excludes_object(&subject);
}

/* Whether a controller deletes an object that exists now or that the plan creates. */
static bool is_collected(const struct rollback_outcome *outcome, const struct object *object)
{
    const struct object *planned = rollback_version_in(outcome->planned, object);

    return planned != NULL && !rollback_is_terminating(planned) &&
           rollback_is_deleted_in(outcome->settled, planned);
}

/* The consequence for its claim already describes a volume that goes to the trash. */
static bool is_trashed(const struct rollback_outcome *outcome, struct bytes volume)
{
    const struct object_key key = lookup_cluster_key(KIND_TRASHED_VOLUME, volume);

    return view_get(outcome->settled, &key) != NULL;
}

static enum err examine(struct search *search, const struct object *object)
{
    const struct rollback_outcome *outcome = search->outcome;
    const struct object_key key = lookup_key(object);
    const struct schema_kind *kind = registry_kind_of(outcome->before, &key);
    const struct object *before = rollback_version_in(outcome->before, object);
    const struct object *after = rollback_version_in(outcome->settled, object);
    struct rollback_consequence consequence = {.effect = ROLLBACK_COLLECTS, .kind = kind};

    if (kind == NULL || kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM ||
        (kind->builtin == KIND_PERSISTENT_VOLUME && is_trashed(outcome, key.name))) {
        return ERR_OK;
    }
    if (kind->builtin == KIND_POD && (before != NULL || after != NULL)) {
        return examine_pod(search, before, after);
    }
    if (kind->builtin == KIND_JOB && starts_job(&search->plan->tree, before, after)) {
        consequence.effect = ROLLBACK_RUNS_JOB;
    } else if (!is_collected(outcome, object) || is_derived(kind, object)) {
        return search->plan->tree.err;
    }
    return rollback_consequences_add(search->plan, object, consequence);
}

enum err rollback_consequences_find(
    struct rollback *plan, const struct view *then, const struct rollback_outcome *outcome)
{
    struct search search = {.plan = plan, .outcome = outcome};
    struct object_map_cursor cursor;
    const struct object *object;
    uint8_t seed[SIPHASH_KEY_SIZE];
    enum err err = rollback_consequences_of_claims(plan, then, outcome);

    /* The state digest is a safe hash seed: it covers random UIDs, so users cannot predict it. */
    memcpy(seed, &view_stat(outcome->settled)->digest, sizeof seed);
    map_init(&search.workloads, seed, MAP_COUNT_MAX);
    plan->is_incomplete = !outcome->is_complete;
    object_map_seek(&cursor, &outcome->changed, bytes_of(NULL, 0));
    while (err == ERR_OK && (object = object_map_next(&cursor)) != NULL) {
        err = examine(&search, object);
    }
    if (err == ERR_OK) {
        err = add_workloads(&search);
    }
    map_deinit(&search.workloads);
    TRY(err);
    TRY(rollback_consequences_of_operators(plan, outcome));
    /* `reckon apply` and a fork's plan do not go back in time. */
    if (plan->fork_changes != NULL ||
        view_stat(then)->revision >= view_stat(outcome->before)->revision) {
        return ERR_OK;
    }
    return rollback_consequences_of_rollouts(plan, then, outcome);
}
