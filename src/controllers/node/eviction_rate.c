/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/node/eviction_rate.h"

#include <stdlib.h>

#include "base/pick.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum {
    PERIOD_S = 5,           /* --node-monitor-period */
    INTERVAL_S = 10,        /* --node-eviction-rate */
    SLOW_INTERVAL_S = 100,  /* --secondary-node-eviction-rate */
    LARGE_ZONE = 50,        /* --large-cluster-size-threshold */
    UNHEALTHY_PERCENT = 55, /* --unhealthy-zone-threshold */
    UNHEALTHY_MIN = 3,
    WRITES_MAX = 100 /* Updates, and events, of one reconcile. */
};

struct node {
    const struct object *object;
    struct bytes region, zone;
    bool is_ready, is_unknown, is_tainted;
    bool is_counted;   /* For the health of its zone. */
    int64_t since_s;   /* The last transition of its Ready condition. */
    int64_t tainted_s; /* 0 without a taint. */
};

struct pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    int64_t now_s;
};

/* An unready node soon has a NoSchedule taint, which is cheaper to find than its condition. */
void eviction_rate_on_change(const struct change *change, struct reactor_touch *touch)
{
    if (!lookup_is_unchanged(change, "spec", "taints") &&
        (lookup_mentions(change->after, "spec", "taints", TAINT_NOT_READY) ||
            lookup_mentions(change->after, "spec", "taints", TAINT_UNREACHABLE))) {
        struct object_key key = object_key_of("reckon", "evictions", "", "nodes");

        lookup_touch(touch, &key);
    }
}

static bool is_eviction_taint(const struct doc *taint)
{
    return TEXT_IS(taint, Taint.effect, "NoExecute") &&
           (TEXT_IS(taint, Taint.key, TAINT_NOT_READY) ||
               TEXT_IS(taint, Taint.key, TAINT_UNREACHABLE));
}

const struct doc *eviction_rate_find_taint(const struct doc *node)
{
    FOR_EACH (taint, GET_LIST(node, Node.spec.taints)) {
        if (is_eviction_taint(taint)) {
            return taint;
        }
    }
    return NULL;
}

static struct bytes label_of(const struct object *object, const char *key)
{
    struct bytes value;

    return object_peek_label(object, bytes_of_string(key), &value) ? value : bytes_of(NULL, 0);
}

/* Returns false if the node cannot be read. Its own reconcile reports that. */
static bool read_node(const struct object *object, struct arena *arena, struct node *out_node)
{
    static const struct pick spec[] = {{"taints", NULL}, {NULL, NULL}};
    static const struct pick status[] = {{"conditions", NULL}, {NULL, NULL}};
    static const struct pick fields[] = {{"spec", spec}, {"status", status}, {NULL, NULL}};
    struct arena_mark mark = arena_mark(arena);
    struct doc doc;
    bool is_read = pick_read(object_body(object), fields, arena, &doc) == ERR_OK;

    if (is_read) {
        const struct doc *ready = condition_find(&doc, "Ready");
        const struct doc *taint = eviction_rate_find_taint(&doc);

        *out_node = (struct node){.object = object,
            .region = label_of(object, "topology.kubernetes.io/region"),
            .zone = label_of(object, "topology.kubernetes.io/zone"),
            .is_ready = TEXT_IS(ready, NodeCondition.status, "True"),
            .is_unknown = TEXT_IS(ready, NodeCondition.status, "Unknown"),
            .is_tainted = taint != NULL,
            .is_counted = !object_peek_label(object,
                bytes_of_string("node.kubernetes.io/exclude-disruption"), &(struct bytes){0}),
            .since_s = lookup_seconds(GET_TEXT(ready, NodeCondition.lastTransitionTime)),
            .tainted_s = lookup_seconds(GET_TEXT(taint, Taint.timeAdded))};
    }
    arena_release(arena, mark);
    return is_read;
}

static int compare_zones(const struct node *a, const struct node *b)
{
    int order = bytes_compare(a->region, b->region);

    return order != 0 ? order : bytes_compare(a->zone, b->zone);
}

static int compare_nodes(const void *left, const void *right)
{
    const struct node *a = left, *b = right;
    int order = compare_zones(a, b);

    return order != 0 ? order
                      : bytes_compare(object_key_encoded(a->object), object_key_encoded(b->object));
}

static enum err set_tainted(const struct pass *pass, const struct node *node, bool is_tainted)
{
    struct tree tree = {.arena = pass->input->arena};
    struct doc doc, spec, taints = doc_array(), taint = doc_object();

    if (pass->reaction->decisions_count == WRITES_MAX) {
        return ERR_OK; /* The other updates enqueue the key again. */
    }
    TRY(object_doc_of(node->object, builtin_kind(KIND_NODE), 0, tree.arena, &doc));
    FOR_EACH (old, GET_LIST(&doc, Node.spec.taints)) {
        if (!is_eviction_taint(old)) {
            tree_append(&tree, &taints, *old);
        }
    }
    if (is_tainted) {
        SET_FIELD(&tree, &taint, Taint.key,
            doc_text(node->is_unknown ? TAINT_UNREACHABLE : TAINT_NOT_READY));
        SET_FIELD(&tree, &taint, Taint.effect, doc_text("NoExecute"));
        SET_FIELD(&tree, &taint, Taint.timeAdded, lookup_now(pass->input, &tree));
        tree_append(&tree, &taints, taint);
    }
    spec = tree_shallow(&tree, GET(&doc, Node.spec));
    SET_FIELD(&tree, &spec, NodeSpec.taints, taints);
    SET_FIELD(&tree, &doc, Node.spec, spec);
    return reaction_update(pass->reaction, &tree, KIND_NODE, doc);
}

static bool is_recent(const struct pass *pass, int64_t time_s, int64_t interval_s)
{
    return time_s > pass->now_s - interval_s && time_s <= pass->now_s;
}

/* Only a node that was just lost gets the event, so that a long outage does not repeat it. */
static void report_pause(const struct pass *pass, const struct node *node, const char *cause)
{
    struct reactor_event event = {.schema = builtin_kind(KIND_NODE), .reason = "EvictionPaused"};

    if (node->is_unknown && is_recent(pass, node->since_s, INTERVAL_S) &&
        pass->reaction->events_count < WRITES_MAX &&
        object_doc_reference(node->object, pass->input->arena, &event.about) == ERR_OK) {
        reaction_note(pass->reaction, pass->input->arena, &event, true,
            "The node's pods are not evicted while %s", cause);
    }
}

static enum err reconcile_zone(const struct pass *pass, const struct node *nodes, size_t count)
{
    size_t counted = 0, unready = 0, waiting = 0, skipped;
    bool is_unhealthy, is_due = true;

    for (size_t i = 0; i < count; i++) {
        counted += nodes[i].is_counted;
        unready += nodes[i].is_counted && !nodes[i].is_ready;
        waiting += !nodes[i].is_ready && !nodes[i].is_tainted;
    }
    /* The choice is random, so that a node whose update is refused cannot hold up the others. */
    skipped = waiting == 0 ? 0 : pass->input->chance % waiting;
    /* A zone that has failed completely is evicted to the other zones. */
    is_unhealthy = unready >= UNHEALTHY_MIN && unready < counted &&
                   unready * 100 >= counted * UNHEALTHY_PERCENT;
    for (size_t i = 0; i < count; i++) {
        is_due = is_due &&
                 !is_recent(pass, nodes[i].tainted_s, is_unhealthy ? SLOW_INTERVAL_S : INTERVAL_S);
    }
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].is_ready || nodes[i].is_tainted) {
            continue;
        }
        if (is_unhealthy && counted <= LARGE_ZONE) {
            report_pause(pass, &nodes[i], "most nodes of its zone are not ready");
        } else if (is_due && skipped-- == 0) {
            return set_tainted(pass, &nodes[i], true);
        }
    }
    return ERR_OK;
}

static enum err cancel_evictions(const struct pass *pass, const struct node *nodes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        report_pause(pass, &nodes[i], "no node is ready");
        if (nodes[i].is_tainted) {
            TRY(set_tainted(pass, &nodes[i], false));
        }
    }
    return ERR_OK;
}

struct nodes {
    struct node *items;
    uint32_t count, capacity;
    uint32_t unready, counted_unready;
};

static enum err add_node(struct nodes *nodes, const struct object *object, struct arena *arena)
{
    struct node *items =
        arena_array_reserve(arena, nodes->items, nodes->count, &nodes->capacity, sizeof *items);

    if (items == NULL) {
        return arena_refusal(arena, arena_array_next_capacity(nodes->count) * sizeof *items);
    }
    nodes->items = items;
    if (read_node(object, arena, &items[nodes->count])) {
        nodes->unready += !items[nodes->count].is_ready;
        nodes->counted_unready += !items[nodes->count].is_ready && items[nodes->count].is_counted;
        nodes->count++;
    }
    return ERR_OK;
}

static bool is_any_ready(const struct reactor_input *input)
{
    const struct object *object;
    struct view_list list;
    struct node node;

    lookup_list_all(&list, input->view, KIND_NODE);
    while ((object = view_list_next(&list)) != NULL) {
        if (read_node(object, input->arena, &node) && node.is_ready && node.is_counted) {
            return true;
        }
    }
    return false;
}

/* Healthy nodes matter only for the size of a zone that may be unhealthy. */
static enum err read_nodes(const struct reactor_input *input, struct nodes *nodes)
{
    const struct object *object;
    struct index_walk walk;
    struct view_list list;

    lookup_walk(&walk, input->view, VALUE_INDEX_UNREADY_NODES);
    while (nodes->counted_unready < UNHEALTHY_MIN && (object = index_walk_next(&walk)) != NULL) {
        TRY(add_node(nodes, object, input->arena));
    }
    if (nodes->unready == 0 || (nodes->counted_unready < UNHEALTHY_MIN && is_any_ready(input))) {
        return ERR_OK;
    }
    *nodes = (struct nodes){0};
    lookup_list_all(&list, input->view, KIND_NODE);
    while ((object = view_list_next(&list)) != NULL) {
        TRY(add_node(nodes, object, input->arena));
    }
    return ERR_OK;
}

enum err eviction_rate_reconcile(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct pass pass = {input, out_reaction, (int64_t)(input->now_ms / 1000)};
    struct nodes found = {0};
    struct node *nodes;
    size_t count;

    TRY(read_nodes(input, &found));
    nodes = found.items;
    count = found.count;
    if (found.unready == 0) {
        return ERR_OK;
    }
    out_reaction->is_separate = true;
    out_reaction->again_ms = input->now_ms + PERIOD_S * UINT64_C(1000);
    if (!is_any_ready(input)) {
        return cancel_evictions(&pass, nodes, count);
    }
    qsort(nodes, count, sizeof *nodes, compare_nodes);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && compare_zones(&nodes[first], &nodes[end]) == 0) {
            end++;
        }
        TRY(reconcile_zone(&pass, &nodes[first], end - first));
    }
    return ERR_OK;
}
