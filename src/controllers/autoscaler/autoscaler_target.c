/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the scale target of a HorizontalPodAutoscaler and the target's pods. */
#include "controllers/autoscaler/autoscaler.h"

#include "base/auto.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/lookup/selected_pods.h"
#include "controllers/pod_facts.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/selector_index.h"

static enum err find_target(struct scaling *scaling)
{
    return autoscaler_reference_target(
        scaling->input->view, &scaling->doc, scaling->input->arena, &scaling->target);
}

static bool counts(const struct scaling *scaling, const struct object *pod)
{
    struct pod_facts facts;

    if (!bytes_are_equal(lookup_key(pod).namespace, scaling->namespace) ||
        !label_selector_matches_packed(
            &scaling->target.selector, object_peek_value(pod, "metadata", "labels"))) {
        return false;
    }
    pod_facts_read(pod, &facts);
    return pod_facts_is_active(&facts);
}

/* An empty selector selects no pod. */
static enum err find_pods(struct scaling *scaling)
{
    struct selected_pods pods;
    const struct object *pod;
    uint32_t capacity = 0;

    selected_pods_init(&pods, scaling->input->view, scaling->namespace, &scaling->target.selector);
    while (scaling->target.selector.count > 0 && (pod = selected_pods_next(&pods)) != NULL) {
        if (!counts(scaling, pod)) {
            continue;
        }
        scaling->pods = arena_array_reserve(scaling->input->arena, scaling->pods,
            scaling->pods_count, &capacity, sizeof(struct object *));
        if (scaling->pods == NULL) {
            return ERR_NO_MEMORY;
        }
        scaling->pods[scaling->pods_count++] = pod;
    }
    return ERR_OK;
}

enum err autoscaler_begin(struct scaling *scaling, const struct reactor_input *input)
{
    const struct object *object;
    struct object_key key;

    *scaling = (struct scaling){.input = input, .conditions = doc_array(), .metrics = doc_array()};
    tree_init(&scaling->tree, input->arena);
    TRY(lookup_reconciled(input, &key, &scaling->doc, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    scaling->namespace = key.namespace;
    TRY(find_target(scaling));
    return scaling->target.object != NULL ? find_pods(scaling) : ERR_OK;
}

static bool has_same_pods(const struct scaling *scaling, const struct object *autoscaler)
{
    enum { DOC_MAX = 64 << 20 };
    AUTO(arena_deinit) struct arena arena = {.size_max = DOC_MAX};
    const struct reactor_input input = {.view = scaling->input->view, .arena = &arena};
    struct scaling other = {.input = &input, .namespace = scaling->namespace};

    if (object_doc_of(autoscaler, builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER), 0, &arena,
            &other.doc) != ERR_OK ||
        find_target(&other) != ERR_OK || other.target.object == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < scaling->pods_count && other.target.selector.count > 0; i++) {
        if (counts(&other, scaling->pods[i])) {
            return true;
        }
    }
    return other.target.object == scaling->target.object;
}

/* A search for other autoscalers of the same pods. */
struct duplicates {
    const struct scaling *scaling;
    const struct schema_kind *kind; /* Of the workloads that are being searched. */
    const struct object *first;     /* By name; NULL if there is none so far. */
};

static void check_autoscalers(struct duplicates *duplicates, struct index_walk *walk)
{
    const struct scaling *scaling = duplicates->scaling;
    const struct object *other;

    while ((other = index_walk_next(walk)) != NULL) {
        struct object_key key = lookup_key(other);

        if (bytes_are_equal(key.namespace, scaling->namespace) &&
            !bytes_are_equal(key.name, GET_TEXT(&scaling->doc, Object.metadata.name)) &&
            lookup_first(duplicates->first, other) != duplicates->first &&
            has_same_pods(scaling, other)) {
            duplicates->first = other;
        }
    }
}

static void check_target(struct duplicates *duplicates, struct bytes name)
{
    struct index_walk walk;

    selector_index_walk_autoscalers(&walk, duplicates->scaling->input->view,
        duplicates->scaling->namespace, bytes_of_string(duplicates->kind->kind), name);
    check_autoscalers(duplicates, &walk);
}

static void on_workload_found(void *data, const struct object *workload)
{
    check_target(data, lookup_key(workload).name);
}

static void check_workloads_of(struct duplicates *duplicates, const struct object *pod)
{
    static const enum builtin kinds[] = {
        KIND_DEPLOYMENT, KIND_REPLICA_SET, KIND_STATEFUL_SET, KIND_REPLICATION_CONTROLLER};

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        duplicates->kind = builtin_kind(kinds[i]);
        selector_index_find(
            duplicates->scaling->input->view, duplicates->kind, pod, on_workload_found, duplicates);
    }
}

/* The selectors of custom resources are not indexed, so all of their autoscalers are checked. */
struct bytes autoscaler_find_duplicate(const struct scaling *scaling)
{
    struct duplicates duplicates = {.scaling = scaling, .kind = scaling->target.kind};
    struct bytes last = bytes_of(NULL, 0);
    struct index_walk walk;

    if (scaling->target.kind == NULL) {
        return last;
    }
    check_target(&duplicates, GET_TEXT(&scaling->target.doc, Object.metadata.name));
    for (uint32_t i = 0; i < scaling->pods_count; i++) {
        struct bytes labels = object_peek_value(scaling->pods[i], "metadata", "labels");

        if (i == 0 || !bytes_are_equal(labels, last)) {
            check_workloads_of(&duplicates, scaling->pods[i]);
        }
        last = labels;
    }
    value_index_walk(&walk, scaling->input->view, VALUE_INDEX_CUSTOM_AUTOSCALERS,
        scaling->namespace, VALUE_INDEX_NONE);
    check_autoscalers(&duplicates, &walk);
    return duplicates.first == NULL ? bytes_of(NULL, 0) : lookup_key(duplicates.first).name;
}
