/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/daemonset/daemonset_nodes.h"

#include <stdlib.h>
#include <xxhash.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/scheduler/taint.h"
#include "controllers/workload/template_history.h"
#include "schema/field/field.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

/* The tables of the cache. An entry is a node's name, a pod's name and the pod's template hash. A
 * node that is marked or needs a pod has an entry without one. HASHES counts the pods by hash. */
enum table { UNSETTLED = 1, MISSCHEDULED, UNREADY, AVAILABLE, OUTDATED, HASHES };

enum { AFFINITY_MEMORY_MAX = 64 << 20 };

static enum err decode(const struct object *object, const char *first, const char *second,
    struct arena *arena, struct doc *out_doc)
{
    struct bytes packed = object_peek_value(object, first, second);

    *out_doc = doc_null();
    return packed.size == 0 ? ERR_OK : doc_msgpack_decode(packed, arena, out_doc, NULL);
}

static bool is_selected(const struct node_match *match, struct bytes node, const struct doc *labels)
{
    return node_match_allows(match,
        &(struct placement_node){.name = node, .labels = labels->type == DOC_NULL ? NULL : labels});
}

/* -- The node of a pod ------------------------------------------------------------------------- */

/* Return the node that an unscheduled pod targets with its node affinity. */
static struct bytes target_node(const struct doc *affinity)
{
    const struct doc *terms = GET(affinity,
        Affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms);
    struct bytes node = bytes_of(NULL, 0);

    for (uint32_t i = 0; i < tree_count(terms) && node.size == 0; i++) {
        FOR_EACH (field, GET(&terms->elements[i], NodeSelectorTerm.matchFields)) {
            const struct doc *values = GET(field, NodeSelectorRequirement.values);

            if (TEXT_IS(field, NodeSelectorRequirement.key, "metadata.name") &&
                tree_count(values) == 1) {
                node = doc_bytes(&values->elements[0]);
            }
        }
    }
    return node;
}

/* Find the node that the pod is bound to or targets, as the name of a group in the cache. */
static enum err find_node(const struct object *pod, struct arena *arena, struct bytes *out_node)
{
    struct bytes node = object_peek_text(pod, "spec", "nodeName");
    struct doc affinity;

    if (object_peek_text(pod, "metadata", "deletionTimestamp").size > 0 &&
        lookup_is_finished(pod) && object_peek_has(pod, "metadata", "finalizers")) {
        node = bytes_of(NULL, 0); /* It has stopped, and must not delay its replacement. */
    } else if (node.size == 0) {
        TRY(decode(pod, "spec", "affinity", arena, &affinity));
        node = target_node(&affinity);
    }
    node.size = node.size < KEY_CACHE_TEXT_MAX ? node.size : KEY_CACHE_TEXT_MAX;
    node.size = node.size == 0 ? 0 : strnlen((const char *)node.base, node.size);
    *out_node = node;
    return ERR_OK;
}

/* -- Change handlers --------------------------------------------------------------------------- */

static void mark_pod(
    const struct object *set, const struct object *pod, struct reactor_touch *touch)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = AFFINITY_MEMORY_MAX};
    struct key_cache_entry mark = {.name = lookup_key(pod).name};

    if (find_node(pod, &arena, &mark.group) == ERR_OK) {
        key_cache_mark(touch, object_key_encoded(set), mark);
    } else {
        key_cache_drop(touch, object_key_encoded(set));
    }
}

void daemonset_nodes_mark_pod(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    owned_pods_mark(change, builtin_kind(KIND_DAEMON_SET), view, touch, mark_pod);
}

/* Whether the cache has neither a pod nor a mark for the node, which then needs no pod. */
static bool is_unused(const struct key_cache *cache, struct bytes node)
{
    struct key_cache_entry entry;

    if (cache == NULL || !cache->is_built) {
        return false;
    }
    for (unsigned table = KEY_CACHE_MARKED; table <= OUTDATED; table++) {
        if (key_cache_find(cache, (uint8_t)table, node, &entry)) {
            return false;
        }
    }
    return true;
}

/* Whether the DaemonSet's node selector or affinity rules out `node`. False after an error. */
static bool is_excluded(const struct object *set, const struct object *node)
{
    static const struct pick spec[] = {{"nodeSelector", NULL}, {"affinity", NULL}, {NULL, NULL}};
    static const struct pick fields[] = {{"spec", spec}, {NULL, NULL}};
    AUTO(arena_deinit) struct arena arena = {.size_max = AFFINITY_MEMORY_MAX};
    struct doc template, labels;
    struct node_match match;

    return pick_read(object_peek_value(set, "spec", "template"), fields, &arena, &template) ==
               ERR_OK &&
           node_match_read(&match, GET(&template, PodTemplateSpec.spec), &arena) == ERR_OK &&
           decode(node, "metadata", "labels", &arena, &labels) == ERR_OK &&
           !is_selected(&match, lookup_key(node).name, &labels);
}

void daemonset_nodes_mark_node(
    const struct change *change, const struct view *view, struct reactor_touch *touch)
{
    const struct object *node = change->after != NULL ? change->after : change->before, *set;
    const struct key_cache_entry mark = {.group = lookup_key(node).name};
    struct view_list sets;

    if (lookup_is_unchanged(change, "metadata", "labels") &&
        lookup_is_unchanged(change, "spec", "taints")) {
        return;
    }
    lookup_list_all(&sets, view, KIND_DAEMON_SET);
    while ((set = view_list_next(&sets)) != NULL) {
        struct bytes key = object_key_encoded(set);

        if (!is_unused(key_cache_get(reactor_touch_memory(touch), key), mark.group) ||
            (change->after != NULL && !is_excluded(set, node))) {
            key_cache_mark(touch, key, mark);
        }
    }
}

/* -- Reading one node -------------------------------------------------------------------------- */

/* Decide from selectors and taints whether the node should get a pod, and whether it may keep
 * one. */
static enum err check_node(const struct daemonset_nodes *nodes, struct daemon_node *node)
{
    struct bytes desired = GET_TEXT(nodes->spec, DaemonSetSpec.template.spec.nodeName);
    const struct object_key key = lookup_cluster_key(KIND_NODE, node->name);
    const struct object *object = view_get(nodes->input->view, &key);
    struct doc labels, taints;

    node->exists = object != NULL;
    if (object == NULL) {
        return ERR_OK;
    }
    TRY(decode(object, "metadata", "labels", nodes->input->arena, &labels));
    TRY(decode(object, "spec", "taints", nodes->input->arena, &taints));
    node->should_run = node->may_stay =
        (desired.size == 0 || bytes_are_equal(desired, node->name)) &&
        is_selected(&nodes->match, node->name, &labels);
    FOR_EACH (item, &taints) {
        struct taint taint = taint_of(item);

        if ((taint.effect == TAINT_NO_SCHEDULE || taint.effect == TAINT_NO_EXECUTE) &&
            !taint_is_tolerated(&taint, nodes->tolerations)) {
            node->should_run = false;
            node->may_stay = node->may_stay && taint.effect == TAINT_NO_SCHEDULE;
        }
    }
    return ERR_OK;
}

/* Begin a node that has room for `pods_max` pods. */
static enum err begin_node(const struct daemonset_nodes *nodes, struct bytes name, size_t pods_max,
    struct daemon_node *out_node)
{
    struct arena *arena = nodes->input->arena;
    uint8_t *copy = arena_copy(arena, name);

    *out_node = (struct daemon_node){.name = bytes_of(copy, name.size),
        .pods = arena_alloc_array(arena, pods_max, sizeof *out_node->pods)};
    if (copy == NULL || out_node->pods == NULL) {
        return ERR_NO_MEMORY;
    }
    return check_node(nodes, out_node);
}

static struct bytes hash_of(const struct daemon_pod *pod)
{
    return owned_pods_label(&pod->owned, TEMPLATE_HISTORY_LABEL);
}

/* Add the pod with this name, if it belongs to the DaemonSet and the node. */
static enum err add_pod(
    const struct daemonset_nodes *nodes, struct daemon_node *node, struct bytes name)
{
    const struct object_key key = lookup_key_in(KIND_POD, lookup_key(nodes->set).namespace, name);
    const struct object *object = view_get(nodes->input->view, &key);
    struct daemon_pod *pod = &node->pods[node->count];
    struct bytes target;

    if (object == NULL || !lookup_is_controlled_by(object, nodes->set)) {
        return ERR_OK;
    }
    TRY(find_node(object, nodes->input->arena, &target));
    if (!bytes_are_equal(target, node->name)) {
        return ERR_OK;
    }
    pod->owned.object = object;
    pod_facts_read(object, &pod->owned.facts);
    pod->is_new = bytes_are_equal(hash_of(pod), nodes->hash);
    pod->available_at = pod_facts_available_at(
        &pod->owned.facts, GET_INT(nodes->spec, DaemonSetSpec.minReadySeconds));
    pod->is_available = pod->available_at <= nodes->now;
    node->count++;
    return ERR_OK;
}

static int compare_pods(const void *left, const void *right)
{
    const struct pod_facts *a = &((const struct daemon_pod *)left)->owned.facts;
    const struct pod_facts *b = &((const struct daemon_pod *)right)->owned.facts;

    if (a->created != b->created) {
        return a->created < b->created ? -1 : 1;
    }
    return bytes_compare(a->uid, b->uid);
}

/* Turn the node's entries into marks. Returns how many marks it has then. */
static size_t unfile_node(struct key_cache *cache, struct bytes name)
{
    struct key_cache_entry entry;

    for (unsigned table = UNSETTLED; table <= OUTDATED; table++) {
        while (key_cache_find(cache, (uint8_t)table, name, &entry)) {
            if (entry.name.size > 0) {
                key_cache_add(cache, HASHES, entry.value, -1);
            }
            key_cache_put(cache, KEY_CACHE_MARKED, entry);
            key_cache_remove(cache, (uint8_t)table, entry);
        }
    }
    return key_cache_count_group(cache, KEY_CACHE_MARKED, name);
}

/* Read a node and its pods, and remove them from the cache. */
static enum err take_node(
    const struct daemonset_nodes *nodes, struct bytes name, struct daemon_node *out_node)
{
    struct key_cache_entry mark;
    enum err err = begin_node(nodes, name, unfile_node(nodes->cache, name), out_node);

    while (err == ERR_OK && key_cache_find(nodes->cache, KEY_CACHE_MARKED, name, &mark)) {
        err = add_pod(nodes, out_node, mark.name);
        key_cache_remove(nodes->cache, KEY_CACHE_MARKED, mark);
    }
    if (out_node->count > 1) {
        qsort(out_node->pods, out_node->count, sizeof *out_node->pods, compare_pods);
    }
    return err;
}

/* -- The cache --------------------------------------------------------------------------------- */

static enum table table_of(const struct daemon_node *node)
{
    const struct daemon_pod *pod = node->pods;

    if (node->count != 1 || !node->may_stay || !pod_facts_is_active(&pod->owned.facts) ||
        pod->owned.facts.is_ready != pod->is_available) {
        return UNSETTLED;
    }
    if (!node->should_run) {
        return MISSCHEDULED;
    }
    if (pod->is_new) {
        return pod->is_available ? AVAILABLE : UNREADY;
    }
    return pod->is_available ? OUTDATED : UNSETTLED;
}

/* Returns whether the node is settled. */
static bool file_node(struct key_cache *cache, const struct daemon_node *node)
{
    enum table table = table_of(node);

    if (node->count == 0 && !node->should_run) {
        return true;
    }
    if (node->count == 0) {
        key_cache_put(cache, UNSETTLED, (struct key_cache_entry){.group = node->name});
    }
    for (uint32_t i = 0; i < node->count; i++) {
        const struct key_cache_entry entry = {.group = node->name,
            .name = node->pods[i].owned.facts.name,
            .value = hash_of(&node->pods[i])};

        key_cache_put(cache, (uint8_t)table, entry);
        key_cache_add(cache, HASHES, entry.value, 1);
    }
    return table != UNSETTLED;
}

static enum err append(struct daemonset_nodes *nodes, const struct daemon_node *node)
{
    struct daemon_node *items = arena_array_reserve(
        nodes->input->arena, nodes->items, nodes->count, &nodes->capacity, sizeof *items);

    if (items == NULL) {
        return ERR_NO_MEMORY;
    }
    nodes->items = items;
    nodes->items[nodes->count++] = *node;
    return ERR_OK;
}

static enum err mark_all(const struct daemonset_nodes *nodes)
{
    struct arena *arena = nodes->input->arena;
    const struct object *object;
    struct index_walk walk;
    struct view_list list;

    key_cache_clear(nodes->cache);
    lookup_list_all(&list, nodes->input->view, KIND_NODE);
    while ((object = view_list_next(&list)) != NULL) {
        key_cache_put(nodes->cache, KEY_CACHE_MARKED,
            (struct key_cache_entry){.group = lookup_key(object).name});
    }
    view_find_dependents(&walk, nodes->input->view, nodes->set);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct key_cache_entry mark = {.name = lookup_key(object).name};
        struct arena_mark begin = arena_mark(arena);

        if (!lookup_is_pod(object)) {
            continue;
        }
        TRY(find_node(object, arena, &mark.group));
        key_cache_put(nodes->cache, KEY_CACHE_MARKED, mark);
        arena_release(arena, begin);
    }
    return ERR_OK;
}

/* Find the first marked or unsettled node after `last`, or the first of all if that is NULL. */
static bool find_next(
    const struct key_cache *cache, const struct bytes *last, struct bytes *out_name)
{
    struct key_cache_entry marked, unsettled;
    bool has_marked = key_cache_next_group(cache, KEY_CACHE_MARKED, last, &marked);
    bool has_unsettled = key_cache_next_group(cache, UNSETTLED, last, &unsettled);

    if (has_marked && (!has_unsettled || bytes_compare(marked.group, unsettled.group) < 0)) {
        *out_name = marked.group;
    } else if (has_unsettled) {
        *out_name = unsettled.group;
    }
    return has_marked || has_unsettled;
}

static enum err refresh(struct daemonset_nodes *nodes)
{
    uint8_t copy[KEY_CACHE_TEXT_MAX];
    struct bytes name;

    for (bool is_found = find_next(nodes->cache, NULL, &name); is_found;
         is_found = find_next(nodes->cache, &name, &name)) {
        struct arena_mark begin = arena_mark(nodes->input->arena);
        struct daemon_node node;

        name.base = memcpy(copy, name.base, name.size); /* Its entry will be removed. */
        TRY(take_node(nodes, name, &node));
        if (file_node(nodes->cache, &node)) {
            arena_release(nodes->input->arena, begin);
            continue;
        }
        TRY(append(nodes, &node));
    }
    return ERR_OK;
}

enum err daemonset_nodes_read(struct daemonset_nodes *nodes)
{
    struct key_cache *cache = nodes->cache;
    uint64_t version = XXH3_64bits(nodes->hash.base, nodes->hash.size);
    enum err err;

    TRY(node_match_read(
        &nodes->match, GET(nodes->spec, DaemonSetSpec.template.spec), nodes->input->arena));
    /* If the clock is set back, an available pod may have to wait for minReadySeconds again. */
    if (!cache->is_built || cache->version != version || nodes->now < cache->time_s) {
        TRY(mark_all(nodes));
    }
    cache->is_built = true;
    cache->version = version;
    cache->time_s = nodes->now;
    err = refresh(nodes);
    nodes->misscheduled = (int64_t)key_cache_count(cache, MISSCHEDULED);
    nodes->unready = (int64_t)key_cache_count(cache, UNREADY);
    nodes->available = (int64_t)key_cache_count(cache, AVAILABLE);
    nodes->outdated = (int64_t)key_cache_count(cache, OUTDATED);
    return err;
}

static int compare_nodes(const void *a, const void *b)
{
    return bytes_compare(
        ((const struct daemon_node *)a)->name, ((const struct daemon_node *)b)->name);
}

static enum err add_outdated(struct daemonset_nodes *nodes, const struct key_cache_entry *entry)
{
    struct daemon_node node;

    TRY(begin_node(nodes, entry->group, 1, &node));
    TRY(add_pod(nodes, &node, entry->name));
    if (node.count == 0) {
        return ERR_CORRUPT;
    }
    node.old = node.pods;
    nodes->outdated--;
    return append(nodes, &node);
}

enum err daemonset_nodes_add_outdated(struct daemonset_nodes *nodes, int64_t count)
{
    struct key_cache_entry entry;
    int64_t added = 0;

    for (; added < count &&
           key_cache_next_group(nodes->cache, OUTDATED, added == 0 ? NULL : &entry.group, &entry);
         added++) {
        TRY(add_outdated(nodes, &entry));
    }
    if (added > 0) {
        qsort(nodes->items, nodes->count, sizeof *nodes->items, compare_nodes);
    }
    return ERR_OK;
}

bool daemonset_nodes_have_hash(const struct daemonset_nodes *nodes, struct bytes hash)
{
    struct key_cache_entry entry;

    return key_cache_find(nodes->cache, HASHES, hash, &entry);
}
