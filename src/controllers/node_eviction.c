/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reactor that drives pods off nodes with NoExecute taints, at once or when the time is over
 * for which they tolerate them (Kubernetes, "Taints and Tolerations").
 *
 * A key is that of a node. Since when a taint is there its timeAdded says, which node_health sets
 * where nobody else has. A toleration never starts before this server has seen the taint: during an
 * outage of the control plane, the node could not report that it is back.
 */
#include <string.h>

#include "base/pick.h"
#include "base/text.h"
#include "controllers/common/timer_start.h"
#include "controllers/lookup.h"
#include "controllers/node/pod_disruption.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "controllers/scheduler/taint.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum { EVICTED_MAX = 500, MS_PER_S = 1000 };

/* When a pod has to go. */
enum { NEVER = INT32_MAX };

static const struct pod_disruption eviction = {.reason = "DeletionByTaintManager",
    .message = "Taint manager: deleting due to NoExecute taint"};

static void touch_node(struct bytes name, struct reactor_touch *touch)
{
    struct object_key key = {.resource = bytes_of_string("nodes"), .name = name};

    lookup_touch(touch, &key);
}

static bool has_evicting_taint(const struct object *node)
{
    static const char effect[] = "NoExecute";
    struct bytes taints = object_peek_value(node, "spec", "taints");

    return taints.size > 0 && memmem(taints.base, taints.size, effect, strlen(effect)) != NULL;
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *before = change->before, *after = change->after;

    (void)view;
    if (after == NULL) {
        return;
    }
    if (kind->builtin == KIND_NODE && object_peek_has(after, "spec", "taints") &&
        (before == NULL || !bytes_are_equal(object_peek_value(before, "spec", "taints"),
                               object_peek_value(after, "spec", "taints")))) {
        reactor_touch(touch, change_key(change));
        if (before == NULL || !has_evicting_taint(before)) {
            reactor_hear(touch, change_key(change));
        }
    } else if (kind->builtin == KIND_POD &&
               (before == NULL || pod_disruption_is_marked(after, &eviction) ||
                   !bytes_are_equal(object_peek_value(before, "spec", "nodeName"),
                       object_peek_value(after, "spec", "nodeName")) ||
                   !bytes_are_equal(object_peek_value(before, "spec", "tolerations"),
                       object_peek_value(after, "spec", "tolerations")))) {
        touch_node(object_peek_text(after, "spec", "nodeName"), touch);
    }
}

/* How many seconds the first matching toleration allows; NEVER if it has no limit. */
static int64_t endurance(const struct taint *taint, const struct doc *tolerations)
{
    for (uint32_t i = 0; i < tree_count(tolerations); i++) {
        struct doc one = *tolerations;
        const struct doc *seconds;
        one.elements = &tolerations->elements[i];
        one.count = 1;
        if (!taint_is_tolerated(taint, &one)) {
            continue;
        }
        seconds = tree_at(&tolerations->elements[i], "tolerationSeconds");
        if (seconds == NULL || seconds->type != DOC_INT || seconds->integer > NEVER) {
            return NEVER;
        }
        return seconds->integer > 0 ? seconds->integer : 0;
    }
    return 0;
}

/* When the pod was assigned to its node, in seconds since 1970. */
static int64_t arrival_of(const struct doc *pod)
{
    int64_t created = lookup_seconds(tree_text(tree_at(pod, "metadata"), "creationTimestamp"));
    int64_t bound =
        lookup_seconds(tree_text(condition_find(pod, "PodScheduled"), "lastTransitionTime"));

    return bound > created ? bound : created;
}

/* When the pod has to go, in seconds since 1970; INT64_MAX: it may stay. */
static int64_t end_of(const struct doc *taints, const struct doc *pod, int64_t first_seen)
{
    const struct doc *tolerations = tree_at(pod, "spec.tolerations");
    int64_t end = INT64_MAX;

    for (uint32_t i = 0; i < tree_count(taints); i++) {
        struct taint taint = taint_of(&taints->elements[i]);
        int64_t since = lookup_seconds(tree_text(&taints->elements[i], "timeAdded"));
        int64_t seconds;
        if (taint.effect != TAINT_NO_EXECUTE || since == 0) {
            continue;
        }
        seconds = endurance(&taint, tolerations);
        if (seconds > 0) {
            since = first_seen > since ? first_seen : since;
            since = arrival_of(pod) > since ? arrival_of(pod) : since;
        }
        if (seconds != NEVER && since + seconds < end) {
            end = since + seconds;
        }
    }
    return end;
}

static enum err evict(const struct reactor_input *input, const struct object_key *key,
    struct doc pod, struct reaction *reaction)
{
    const struct schema_kind *kind = builtin_kind(KIND_POD);
    struct reactor_event event = {.schema = kind, .about = pod, .reason = "TaintManagerEviction"};
    enum err err = reaction_decide(reaction, DECISION_DELETE, kind, pod);

    if (err == ERR_OK) {
        event.after = reaction->decisions_count;
        reaction_note(reaction, input->arena, &event, false, "Marking for deletion Pod %.*s/%.*s",
            TEXT_OF(key->namespace), TEXT_OF(key->name));
    }
    return err;
}

static enum err judge(const struct reactor_input *input, const struct doc *taints,
    const struct object *object, struct reaction *reaction)
{
    static const struct pick spec[] = {{"tolerations", NULL}, {NULL, NULL}};
    static const struct pick metadata[] = {{"creationTimestamp", NULL}, {NULL, NULL}};
    static const struct pick status[] = {{"conditions", NULL}, {NULL, NULL}};
    static const struct pick wanted[] = {
        {"metadata", metadata}, {"spec", spec}, {"status", status}, {NULL, NULL}};
    struct arena_mark mark = arena_mark(input->arena);
    struct object_key key = lookup_key(object);
    struct doc pod;
    int64_t end;
    enum err err;

    if (object_peek_has(object, "metadata", "deletionTimestamp")) {
        return ERR_OK;
    }
    err = pick_read(object_body(object), wanted, input->arena, &pod);
    if (err != ERR_OK) {
        return err;
    }
    end = end_of(
        taints, &pod, pod_disruption_is_marked(object, &eviction) ? 0 : timer_start_s(input));
    arena_release(input->arena, mark);
    if (end == INT64_MAX) {
        return ERR_OK;
    }
    if (end > (int64_t)(input->now_ms / MS_PER_S)) {
        uint64_t end_ms = (uint64_t)end * MS_PER_S;
        if (reaction->again_ms == 0 || end_ms < reaction->again_ms) {
            reaction->again_ms = end_ms;
        }
        return ERR_OK;
    }
    if (!pod_disruption_is_marked(object, &eviction)) {
        return pod_disruption_mark(input, object, &eviction, reaction);
    }
    err = object_doc_reference(object, input->arena, &pod);
    return err == ERR_OK ? evict(input, &key, pod, reaction) : err;
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key;
    const struct object *object;
    const struct doc *taints;
    struct index_walk walk;
    struct doc node;
    enum err err = object_key_decode(input->key, &key);

    if (err == ERR_OK) {
        err = lookup_object(input, &key, &node, &object);
    }
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    out_reaction->is_separate = true;
    taints = tree_at(&node, "spec.taints");
    view_find(&walk, input->view, INDEX_BY_NODE, key.name);
    while (err == ERR_OK && tree_count(taints) > 0 && (object = index_walk_next(&walk)) != NULL) {
        if (out_reaction->decisions_count == EVICTED_MAX) {
            out_reaction->again_ms = input->now_ms + 1;
            break;
        }
        err = judge(input, taints, object, out_reaction);
    }
    return err;
}

const struct reactor node_eviction_reactor = {
    .name = "taint-eviction-controller", .version = 5, .on_change = on_change, .react = react};
