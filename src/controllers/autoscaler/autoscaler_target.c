/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the scale target of a HorizontalPodAutoscaler and the target's pods. */
#include "controllers/autoscaler/autoscaler.h"

#include "base/auto.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/pod_facts.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"

static enum err find_target(struct scaling *scaling)
{
    const struct doc *reference = GET(&scaling->doc, HorizontalPodAutoscaler.spec.scaleTargetRef);
    const struct schema_kind *kind = registry_kind_referenced(scaling->input->view,
        GET_TEXT(reference, CrossVersionObjectReference.apiVersion),
        GET_TEXT(reference, CrossVersionObjectReference.kind));
    const struct object *object;
    struct object_key key;
    enum err err;

    scaling->target = doc_null();
    if (kind == NULL) {
        return ERR_OK;
    }
    key = (struct object_key){.group = bytes_of_string(kind->group),
        .resource = bytes_of_string(kind->plural),
        .namespace = scaling->namespace,
        .name = GET_TEXT(reference, CrossVersionObjectReference.name)};
    kind = kind->custom != NULL ? registry_kind_of(scaling->input->view, &key) : kind;
    if (kind == NULL || !scale_is_served(kind)) {
        return ERR_OK;
    }
    err = lookup_object(scaling->input, &key, &scaling->target, &object);
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    scaling->target_kind = kind;
    scaling->current = scale_desired(kind, &scaling->target);
    return scale_selector(kind, &scaling->target, scaling->input->arena, &scaling->selector);
}

static bool counts(const struct scaling *scaling, const struct object *pod)
{
    struct pod_facts facts;

    if (!bytes_are_equal(lookup_key(pod).namespace, scaling->namespace) ||
        !label_selector_matches_packed(
            &scaling->selector, object_peek_value(pod, "metadata", "labels"))) {
        return false;
    }
    pod_facts_read(pod, &facts);
    return pod_facts_is_active(&facts);
}

static void add_candidate(struct scaling *scaling, const struct object *pod)
{
    if (scaling->pods == NULL) {
        scaling->pods_count++;
    } else if (counts(scaling, pod)) {
        scaling->pods[scaling->pods_count++] = pod;
    }
}

/* A label that all selected pods have; NULL if the selector names none. */
static const struct label_requirement *find_label(const struct label_selector *selector)
{
    for (uint32_t i = 0; i < selector->count; i++) {
        if (selector->items[i].op == LABEL_IN && selector->items[i].value_count == 1) {
            return &selector->items[i];
        }
    }
    return NULL;
}

static void walk_namespace(struct scaling *scaling)
{
    struct view_list list;
    const struct object *pod;

    lookup_list(&list, scaling->input->view, KIND_POD, scaling->namespace);
    while ((pod = view_list_next(&list)) != NULL) {
        add_candidate(scaling, pod);
    }
}

static void walk_pods(struct scaling *scaling)
{
    const struct label_requirement *label = find_label(&scaling->selector);
    uint8_t text[INDEX_LABEL_SIZE];
    struct index_walk walk;
    const struct object *pod;

    scaling->pods_count = 0;
    if (label == NULL && scaling->selector.count > 0) {
        walk_namespace(scaling);
    }
    for (int i = 0; i < 2 && label != NULL; i++) {
        view_find(&walk, scaling->input->view, INDEX_BY_LABEL,
            i == 0 ? index_label(scaling->namespace, label->key, label->values[0], text)
                   : index_labels_all(scaling->namespace, text));
        while ((pod = index_walk_next(&walk)) != NULL) {
            add_candidate(scaling, pod);
        }
    }
}

/* Collect the target's pods in two walks: the first sizes the array, and the second fills it. */
static enum err find_pods(struct scaling *scaling)
{
    scaling->pods = NULL;
    walk_pods(scaling);
    scaling->pods =
        arena_alloc_array(scaling->input->arena, scaling->pods_count, sizeof(struct object *));
    walk_pods(scaling);
    return scaling->pods == NULL ? ERR_NO_MEMORY : ERR_OK;
}

enum err autoscaler_begin(struct scaling *scaling, const struct reactor_input *input)
{
    const struct object *object;
    struct object_key key;
    enum err err;

    *scaling = (struct scaling){.input = input, .conditions = doc_array(), .metrics = doc_array()};
    tree_init(&scaling->tree, input->arena);
    err = lookup_reconciled(input, &key, &scaling->doc, &object);
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    scaling->namespace = key.namespace;
    err = find_target(scaling);
    return err == ERR_OK && scaling->target.type == DOC_OBJECT ? find_pods(scaling) : err;
}

static bool has_same_pods(const struct scaling *scaling, const struct object *autoscaler)
{
    enum { DOC_MAX = 64 << 20 };
    AUTO(arena_deinit) struct arena arena = {.size_max = DOC_MAX};
    const struct reactor_input input = {.view = scaling->input->view, .arena = &arena};
    struct scaling other = {.input = &input, .namespace = scaling->namespace};

    if (object_doc_of(autoscaler, builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER), 0, &arena,
            &other.doc) != ERR_OK ||
        find_target(&other) != ERR_OK || other.target.type != DOC_OBJECT) {
        return false;
    }
    for (uint32_t i = 0; i < scaling->pods_count && other.selector.count > 0; i++) {
        if (counts(&other, scaling->pods[i])) {
            return true;
        }
    }
    return bytes_are_equal(GET_TEXT(&other.target, Object.metadata.uid),
        GET_TEXT(&scaling->target, Object.metadata.uid));
}

struct bytes autoscaler_find_duplicate(const struct scaling *scaling)
{
    const struct object *other;
    struct view_list list;

    lookup_list(&list, scaling->input->view, KIND_HORIZONTAL_POD_AUTOSCALER, scaling->namespace);
    while ((other = view_list_next(&list)) != NULL) {
        struct bytes name = lookup_key(other).name;

        if (!bytes_are_equal(name, GET_TEXT(&scaling->doc, Object.metadata.name)) &&
            has_same_pods(scaling, other)) {
            return name;
        }
    }
    return bytes_of(NULL, 0);
}
