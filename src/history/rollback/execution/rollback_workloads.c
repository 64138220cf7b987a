/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/execution/rollback_workloads.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/execution/rollback_health.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/pod_references.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

enum { POD_ARENA_MAX = 64 << 20 };

struct search {
    struct object_map inputs; /* The ConfigMaps and Secrets that the plan writes. */
    struct bytes namespace;   /* Of the pod that is examined. */
    bool is_user;
};

static void search_deinit(struct search *search)
{
    object_map_deinit(&search->inputs);
}

static void put(struct object_map *set, const struct object *object)
{
    object_unref(object_map_put(set, object_ref((void *)(uintptr_t)object)));
}

const struct schema_kind *rollback_workloads_kind(
    const struct rollback_source *source, const struct object_key *key)
{
    const struct schema_kind *kind = registry_kind_of(source->now, key);

    return kind != NULL ? kind : registry_kind_of(source->then, key);
}

/* `wanted` is the planned document of `member`, or NULL. */
static void add(struct object_map *workloads, const struct rollback_source *source,
    const struct object *member, const struct doc *wanted)
{
    const struct object *object = rollback_owner_top(source->now, member);
    const struct object_key key = lookup_key(object);
    const struct schema_kind *kind = rollback_workloads_kind(source, &key);
    struct object_owner owner;

    /* Pods and ReplicaSets come and go with their controller. */
    if (kind != NULL && rollback_health_is_awaited(kind, wanted) && kind->builtin != KIND_JOB &&
        !((kind->builtin == KIND_POD || kind->builtin == KIND_REPLICA_SET) &&
            object_peek_controller(object, &owner))) {
        put(workloads, object);
    }
}

static void on_reference_found(void *data, const struct pod_reference *reference)
{
    struct search *search = data;
    const struct object_key key = {.resource = bytes_of_string(reference->resource),
        .namespace = search->namespace,
        .name = reference->name};
    struct object_key_bytes encoded;

    search->is_user |= object_key_encode(&key, &encoded) == ERR_OK &&
                       object_map_get(&search->inputs, object_key_bytes_of(&encoded)) != NULL;
}

static enum err examine_pod(struct search *search, const struct object *object)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = POD_ARENA_MAX};
    const struct schema_kind *kind = builtin_kind(KIND_POD);
    struct bytes why;
    struct doc pod;

    search->is_user = false;
    search->namespace = lookup_key(object).namespace;
    TRY(object_doc_of(object, kind, 0, &arena, &pod));
    if (rollback_health_of_doc(kind, &pod, &arena, &why) == ROLLBACK_WAITING) {
        pod_references_of_volumes(GET(&pod, Pod.spec), on_reference_found, search);
        FOR_EACH (container, GET_LIST(&pod, Pod.spec.containers)) {
            pod_references_of_env(container, on_reference_found, search);
        }
        FOR_EACH (container, GET_LIST(&pod, Pod.spec.initContainers)) {
            pod_references_of_env(container, on_reference_found, search);
        }
    }
    return ERR_OK;
}

static enum err add_users(
    struct search *search, const struct rollback_source *source, struct object_map *workloads)
{
    struct object_map_cursor cursor;
    const struct object *input, *pod;
    struct bytes namespace = {0};
    struct view_list pods;

    object_map_seek(&cursor, &search->inputs, bytes_of(NULL, 0));
    for (bool is_first = true; (input = object_map_next(&cursor)) != NULL; is_first = false) {
        const struct bytes own = lookup_key(input).namespace;

        namespace = is_first || bytes_are_equal(own, namespace) ? own : bytes_of(NULL, 0);
    }
    lookup_list(&pods, source->now, KIND_POD, namespace);
    while (search->inputs.count > 0 && (pod = view_list_next(&pods)) != NULL) {
        TRY(examine_pod(search, pod));
        if (search->is_user && !rollback_is_terminating(pod)) {
            add(workloads, source, pod, NULL);
        }
    }
    return ERR_OK;
}

/* A command that is repeated after an interruption has no steps, but the same wait. */
static void add_unready(const struct rollback_source *source, const struct rollback_scope *scope,
    struct object_map *workloads)
{
    struct object_map_cursor cursor;
    const struct object *object;

    object_map_seek(&cursor, view_map(source->now), bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        AUTO(arena_deinit) struct arena arena = {.size_max = POD_ARENA_MAX};
        const struct object_key key = lookup_key(object);
        const struct schema_kind *kind =
            rollback_scope_covers(scope, &key) ? registry_kind_of(source->now, &key) : NULL;
        struct bytes why;

        if (kind != NULL && kind->builtin != KIND_POD && kind->builtin != KIND_REPLICA_SET &&
            rollback_health_is_awaited(kind, NULL) && !rollback_is_terminating(object) &&
            !rollback_filter_excludes(source, scope, &key) &&
            rollback_health_judge(source->now, kind, object, &arena, &why) >= ROLLBACK_WAITING) {
            add(workloads, source, object, NULL);
        }
    }
}

static bool is_removal(const struct rollback_step *step)
{
    return step->verb == ROLLBACK_DELETE || step->verb == ROLLBACK_REPLACE;
}

enum err rollback_workloads_find(const struct rollback *plan, const struct rollback_source *source,
    const struct rollback_scope *scope, struct object_map *workloads)
{
    AUTO(search_deinit) struct search search = {0};
    const struct view *now = source->now;

    if (plan->count == 0) {
        add_unready(source, scope, workloads);
    }
    for (; scope != NULL && scope->kind != NULL; scope = scope->also) {
        const struct object_key key = rollback_scope_key(scope);

        if (view_get(now, &key) != NULL) {
            add(workloads, source, view_get(now, &key), NULL);
        }
    }
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct rollback_step *step = &plan->steps[i];
        const struct object *object = step->now != NULL ? step->now : step->then;
        const enum builtin kind = step->kind->builtin;

        if (object == NULL) {
            continue;
        }
        add(workloads, source, object, &step->wanted);
        if (!is_removal(step) && (kind == KIND_CONFIG_MAP || kind == KIND_SECRET)) {
            put(&search.inputs, object);
        }
    }
    /* A rollout that began before the plan has only a warning. */
    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        const struct rollback_consequence *line = &plan->consequences[i];

        if (line->effect == ROLLBACK_WARNS && text_is(line->key.group, "apps") &&
            view_get(now, &line->key) != NULL) {
            add(workloads, source, view_get(now, &line->key), NULL);
        } else if (line->effect == ROLLBACK_RUNS_JOB &&
                   view_get(source->then, &line->key) != NULL) {
            put(workloads, view_get(source->then, &line->key));
        }
    }
    TRY(add_users(&search, source, workloads));
    for (uint32_t i = 0; i < plan->count; i++) {
        if (is_removal(&plan->steps[i])) {
            object_unref(object_map_delete(workloads, object_key_encoded(plan->steps[i].now)));
        }
    }
    for (uint32_t i = 0; i < plan->consequences_count; i++) {
        struct object_key_bytes key;

        if ((plan->consequences[i].effect == ROLLBACK_COLLECTS ||
                plan->consequences[i].effect == ROLLBACK_DELETES_DATA) &&
            object_key_encode(&plan->consequences[i].key, &key) == ERR_OK) {
            object_unref(object_map_delete(workloads, object_key_bytes_of(&key)));
        }
    }
    return ERR_OK;
}
