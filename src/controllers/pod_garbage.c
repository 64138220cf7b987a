/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactor that removes the pods of nodes that are gone: no agent will ever end them.
 *
 * A key is that of the missing node. Its pods stay for the quarantine, from when it was missed: the
 * node may be about to come, or its agent lives and registers it again while containers run on. A
 * node that is there counts as gone, for pods that are to end, where it is not ready and somebody
 * vouches by the out-of-service taint that it is off (Kubernetes, "Node Shutdowns").
 *
 * A key can also be that of a deleted pod that never had a node, and that a finalizer keeps. It
 * fails after a delay, in which most finalizers are removed. Or it is that of a pod whose
 * DisruptionTarget no deletion has followed.
 */
#include <string.h>

#include "base/text.h"
#include "controllers/lookup.h"
#include "controllers/node/pod_disruption.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "controllers/scheduler/taint.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum { REMOVED_MAX = 500, QUARANTINE_MS = 40000, UNSCHEDULED_MS = 5000, MS_PER_S = 1000 };

static const struct pod_disruption node_deleted = {
    .reason = "DeletionByPodGC", .message = "PodGC: node no longer exists", .is_failure = true};
static const struct pod_disruption failed = {.is_failure = true};

/* A finalizer keeps the pod, and its controller waits for a final phase that no node will set. */
static bool needs_final_phase(const struct object *pod)
{
    struct bytes phase = object_peek_text(pod, "status", "phase");

    return object_peek_has(pod, "metadata", "finalizers") && !text_is(phase, "Failed") &&
           !text_is(phase, "Succeeded");
}

static bool is_deleted_unscheduled(const struct object *pod)
{
    return pod != NULL && object_peek_has(pod, "metadata", "deletionTimestamp") &&
           object_peek_text(pod, "spec", "nodeName").size == 0 && needs_final_phase(pod);
}

static bool may_be_out_of_service(const struct object *node)
{
    static const char key[] = TAINT_OUT_OF_SERVICE;
    struct bytes taints = object_peek_value(node, "spec", "taints");

    return taints.size > 0 && memmem(taints.base, taints.size, key, sizeof key - 1) != NULL;
}

/* The time runs from the first who misses the node. */
static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_key key = {.resource = bytes_of_string("nodes")};
    struct object_key_bytes encoded;

    if (kind->builtin == KIND_POD && pod_disruption_may_be_stale(change->after)) {
        reactor_touch(touch, change_key(change));
    }
    if (kind->builtin == KIND_NODE && change->after == NULL) {
        reactor_hear(touch, change_key(change));
    } else if ((kind->builtin == KIND_NODE && may_be_out_of_service(change->after)) ||
               (kind->builtin == KIND_POD && is_deleted_unscheduled(change->after))) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_POD && change->after != NULL && change->before != NULL &&
               needs_final_phase(change->before) &&
               pod_disruption_is_marked(change->after, &node_deleted)) {
        key.name = object_peek_text(change->after, "spec", "nodeName");
        lookup_touch(touch, &key);
    } else if (kind->builtin == KIND_POD && change->after != NULL &&
               object_peek_has(change->after, "metadata", "deletionTimestamp")) {
        const struct object *node;

        key.name = object_peek_text(change->after, "spec", "nodeName");
        node = key.name.size == 0 ? NULL : view_get(view, &key);
        if (node != NULL && may_be_out_of_service(node)) {
            lookup_touch(touch, &key);
        } else if (node == NULL && key.name.size > 0 && change->before == NULL &&
                   object_key_encode(&key, &encoded) == ERR_OK) {
            reactor_hear(touch, object_key_bytes_of(&encoded));
        }
    } else if (kind->builtin == KIND_POD && change->after != NULL &&
               (change->before == NULL ||
                   object_peek_text(change->before, "spec", "nodeName").size == 0)) {
        key.name = object_peek_text(change->after, "spec", "nodeName");
        if (key.name.size > 0 && view_get(view, &key) == NULL &&
            object_key_encode(&key, &encoded) == ERR_OK) {
            reactor_hear(touch, object_key_bytes_of(&encoded));
        }
    }
}

static enum err remove_pod(
    const struct reactor_input *input, const struct object *object, struct reaction *reaction)
{
    const struct schema_kind *kind = builtin_kind(KIND_POD);
    struct doc pod;
    enum err err = object_doc_reference(object, input->arena, &pod);

    if (err != ERR_OK) {
        return err;
    }
    err = reaction_decide(reaction, DECISION_DELETE, kind, pod);
    if (err == ERR_OK) {
        reaction->decisions[reaction->decisions_count - 1].grace_seconds = 0;
    }
    return err;
}

/* Whether the node is there, and does not run what it has. */
static enum err find_off(const struct reactor_input *input, const struct object *node, bool *out_is)
{
    const struct doc *conditions;
    struct doc doc;
    enum err err = may_be_out_of_service(node)
                       ? object_doc_of(node, builtin_kind(KIND_NODE), 0, input->arena, &doc)
                       : ERR_NOT_FOUND;

    *out_is = err == ERR_OK && taint_is_out_of_service(&doc);
    conditions = err == ERR_OK ? tree_at(&doc, "status.conditions") : NULL;
    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        *out_is = *out_is && !(text_is(tree_text(&conditions->elements[i], "type"), "Ready") &&
                                 text_is(tree_text(&conditions->elements[i], "status"), "True"));
    }
    return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err fail_unscheduled(
    const struct reactor_input *input, const struct object *pod, struct reaction *reaction)
{
    int64_t deleted_s;
    uint64_t due_ms;

    if (!is_deleted_unscheduled(pod)) {
        return ERR_OK;
    }
    deleted_s = lookup_seconds(object_peek_text(pod, "metadata", "deletionTimestamp"));
    due_ms = (uint64_t)(deleted_s > 0 ? deleted_s : 0) * MS_PER_S + UNSCHEDULED_MS;
    if (input->now_ms < due_ms) {
        reaction->again_ms = due_ms;
        return ERR_OK;
    }
    return pod_disruption_mark(input, pod, &failed, reaction);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key;
    const struct object *node, *pod;
    struct index_walk walk;
    bool is_off = false;
    enum err err = object_key_decode(input->key, &key);

    if (err == ERR_OK && text_is(key.resource, "pods")) {
        pod = view_get(input->view, &key);
        return pod_disruption_may_be_stale(pod)
                   ? pod_disruption_reset_stale(input, pod, out_reaction)
                   : fail_unscheduled(input, pod, out_reaction);
    }
    node = err == ERR_OK ? view_get(input->view, &key) : NULL;
    if (node != NULL) {
        err = find_off(input, node, &is_off);
    }
    if (err != ERR_OK || (node != NULL && !is_off)) {
        return err;
    }
    if (node == NULL && input->silent_ms < QUARANTINE_MS) {
        out_reaction->again_ms = input->now_ms + QUARANTINE_MS - input->silent_ms;
        return ERR_OK;
    }
    out_reaction->is_separate = true;
    view_find(&walk, input->view, INDEX_BY_NODE, key.name);
    while (err == ERR_OK && (pod = index_walk_next(&walk)) != NULL) {
        if (out_reaction->decisions_count == REMOVED_MAX) {
            out_reaction->again_ms = input->now_ms + 1;
            break;
        }
        if (is_off && !object_peek_has(pod, "metadata", "deletionTimestamp")) {
            continue;
        }
        err = needs_final_phase(pod)
                  ? pod_disruption_mark(input, pod, is_off ? &failed : &node_deleted, out_reaction)
                  : remove_pod(input, pod, out_reaction);
    }
    return err;
}

const struct reactor pod_garbage_reactor = {
    .name = "pod-garbage-collector", .version = 8, .on_change = on_change, .react = react};
