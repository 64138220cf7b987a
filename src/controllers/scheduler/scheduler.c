/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/scheduler/scheduler.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/crash/activity.h"
#include "base/pick.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/device/device_allocator.h"
#include "controllers/device/device_backoff.h"
#include "controllers/lookup.h"
#include "controllers/reaction.h"
#include "controllers/scheduler/preemption.h"
#include "controllers/scheduler/unschedulable_pods.h"
#include "controllers/volume/volume_needs.h"
#include "schema/builtin.h"
#include "schema/pod/pod_condition.h"
#include "schema/removal.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/occupancy.h"

enum { TOLD_MAX = SCHEDULER_BATCH_MAX + 2 * PREEMPTION_VICTIMS_MAX };

_Static_assert(TOLD_MAX <= REACTOR_DECISIONS_MAX, "a batch is one reaction");
_Static_assert(SCHEDULER_BATCH_MAX <= PLACEMENT_PODS_MAX / 2, "a batch has room on the nodes");
_Static_assert(TOLD_MAX <= REACTOR_EVENTS_MAX, "each pod may have an Event");

enum {
    SEARCH_MAX = 64 << 20,
    CHANGE_MAX = 8 << 20,
    PLACEMENT_MAX = 1 << 30, /* Bytes of memory. A pass ends early after a quarter of it, */
    DECIDED_MAX = 64 << 20,  /* or when its decisions take this much. */
    LARGE_SIZE = 128 << 10,  /* Larger pods come after all others. */
    IGNORED_MAX = 16,        /* Events of one pass about ignored affinity. */
    BACKOFF_POLL_MS = 100,   /* For a pod that device_backoff.h left out. */
    RETRY_MS = 10000         /* For a pod that needed too much memory. */
};

static const char *const scheduler_name = "default-scheduler";
const char scheduler_placed[] = "placed", scheduler_refused[] = "refused";

static void touch_pass(struct reactor_touch *touch)
{
    struct object_key key = object_key_of("reckon", "schedulers", "", scheduler_name);
    struct object_key_bytes encoded;
    enum err err = object_key_encode(&key, &encoded);

    CHECK(err == ERR_OK);
    reactor_touch(touch, object_key_bytes_of(&encoded));
}

/* -- What is worth a pass ---------------------------------------------------------------------- */

/* It is not there, or it waits for another scheduler. */
static bool is_irrelevant(const struct object *pod)
{
    return pod == NULL ||
           (!object_peek_has(pod, "spec", "nodeName") &&
               !text_is(object_peek_text(pod, "spec", "schedulerName"), scheduler_name));
}

/* A pod waits, or one with a node makes room, attracts others or keeps them away. */
static bool is_pod_worth_it(const struct change *change)
{
    if (is_irrelevant(change->after) && is_irrelevant(change->before)) {
        return false;
    }
    return change->before == NULL || change->after == NULL ||
           !occupancy_is_same(change->before, change->after);
}

/* Pods may want to be near those of namespaces with some label. */
static bool is_namespace_worth_it(const struct change *change)
{
    return change->before != NULL && change->after != NULL &&
           !bytes_are_equal(object_peek_value(change->before, "metadata", "labels"),
               object_peek_value(change->after, "metadata", "labels"));
}

/* All of a node but what a heartbeat changes. */
static bool is_node_worth_it(const struct change *change)
{
    AUTO(arena_deinit) struct arena arena = {0};
    static const struct pick labels[] = {{"labels", NULL}, {NULL, NULL}};
    static const struct pick condition[] = {{"type", NULL}, {"status", NULL}, {NULL, NULL}};
    static const struct pick status[] = {
        {"allocatable", NULL}, {"conditions", condition}, {NULL, NULL}};
    static const struct pick wanted[] = {
        {"metadata", labels}, {"spec", NULL}, {"status", status}, {NULL, NULL}};
    struct doc before, after;

    arena_init(&arena, CHANGE_MAX);
    return change->before == NULL || change->after == NULL ||
           pick_read(object_body(change->before), wanted, &arena, &before) != ERR_OK ||
           pick_read(object_body(change->after), wanted, &arena, &after) != ERR_OK ||
           !doc_is_equal(&before, &after);
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if ((kind->builtin == KIND_POD && is_pod_worth_it(change)) ||
        (kind->builtin == KIND_NODE && is_node_worth_it(change)) ||
        (kind->builtin == KIND_NAMESPACE && is_namespace_worth_it(change)) ||
        volume_needs_depend_on(kind) || kind->builtin == KIND_RESOURCE_CLAIM ||
        kind->builtin == KIND_RESOURCE_SLICE || kind->builtin == KIND_DEVICE_CLASS) {
        touch_pass(touch);
    }
}

/* -- A pass ------------------------------------------------------------------------------------ */

/* Of earlier passes. */
struct memory {
    struct device_backoff backoff;
    struct node_cache *cache;
    struct unschedulable_pods unschedulable_pods;
};

/* Why a pod has no node. */
struct refusal {
    const struct object *pod;
    struct bytes message;
    struct bytes nominated; /* The node that it waits for; empty: none. */
    bool is_preempting;     /* Since now. */
};

struct pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct memory *memory;
    struct placement placement;
    struct node_search search;
    struct preemption preemption;
    struct device_inventory devices;
    const struct schema_kind *kind; /* Pod. */
    struct arena reconcile; /* Of the pod that is looked at: most of those that fit nowhere leave
                           nothing behind. */
    /* The last pod that fits nowhere, and what it was told: another that is just the same is told
     * the same. */
    struct arena misfit_arena;
    struct placement_pod unschedulable_pod;
    struct bytes misfit_message;
    bool has_misfit;
    bool is_misfit_wide; /* As unschedulable_pods_add(). */
    /* Told behind all that got a node: so the place of those does not depend on whom the memory
     * kept from being looked at. */
    struct refusal refusals[SCHEDULER_BATCH_MAX];
    uint32_t refusals_count;
    struct arena placement_arena;
    size_t size;       /* Bytes of the pods that it updates. */
    bool is_short;     /* Other pods wait for the next pass. */
    bool has_left_out; /* A pod, for the back-off of its namespace. */
    bool has_placed;   /* The last pod that was examined got a node. */
    bool has_failure;  /* A pod needed too much memory. */
};

/* -- What is decided --------------------------------------------------------------------------- */

/* The time of the input, RFC 3339. */
static struct bytes now_of(const struct pass *pass, struct tree *tree)
{
    struct doc now = lookup_now(pass->input, tree);

    return doc_bytes(&now);
}

/* Whether the pod says of itself already that it has no node, why, and which one it waits for. */
static bool is_told(struct pass *pass, const struct refusal *refusal)
{
    static const struct pick condition[] = {
        {"type", NULL}, {"status", NULL}, {"message", NULL}, {NULL, NULL}};
    static const struct pick conditions[] = {
        {"conditions", condition}, {"nominatedNodeName", NULL}, {NULL, NULL}};
    static const struct pick status[] = {{"status", conditions}, {NULL, NULL}};
    const struct doc *there;
    struct doc doc;

    if (pick_read(object_body(refusal->pod), status, &pass->reconcile, &doc) != ERR_OK) {
        return false;
    }
    there = pod_condition_find(&doc, "PodScheduled");
    return there != NULL && text_is(tree_text(there, "status"), "False") &&
           bytes_are_equal(tree_text(there, "message"), refusal->message) &&
           bytes_are_equal(
               tree_text(tree_at(&doc, "status"), "nominatedNodeName"), refusal->nominated);
}

static enum err decide_binding(struct pass *pass, const struct object *pod, struct bytes node)
{
    struct reactor_event event = {.schema = pass->kind, .reason = "Scheduled"};
    struct object_key key = lookup_key(pod);
    struct doc spec = doc_object();
    struct decision *decision;
    struct tree tree;
    enum err err = object_doc_reference(pod, pass->input->arena, &event.about);

    if (err != ERR_OK) {
        return err;
    }
    tree_init(&tree, pass->input->arena);
    tree_set(&tree, &spec, "nodeName", doc_string(node));
    tree_set(&tree, &event.about, "spec", spec);
    err = tree.err == ERR_OK
              ? reaction_decide(pass->reaction, DECISION_BIND, pass->kind, event.about)
              : tree.err;
    if (err != ERR_OK) {
        return err;
    }
    decision = &pass->reaction->decisions[pass->reaction->decisions_count - 1];
    decision->outcome = scheduler_placed;
    /* A pod that others write to fails at most one batch: after that it is no longer new. */
    decision->can_batch = object_revision(pod) == object_created_revision(pod);
    event.after = pass->reaction->decisions_count;
    reaction_note(pass->reaction, pass->input->arena, &event, false,
        "Successfully assigned %.*s/%.*s to %.*s", TEXT_OF(key.namespace), TEXT_OF(key.name),
        TEXT_OF(node));
    return ERR_OK;
}

/* Write into a pod why it has no node. */
static enum err decide_refusal(struct pass *pass, const struct refusal *told)
{
    struct reactor_event event = {.schema = pass->kind, .reason = "FailedScheduling"};
    struct pod_condition condition = {.type = "PodScheduled",
        .reason = "Unschedulable",
        .message = told->message,
        .has_generation = true};
    struct tree tree;
    struct doc doc, *status;
    enum err err = object_doc_of(told->pod, pass->kind, OBJECT_DOC_TYPED, pass->input->arena, &doc);

    if (err != ERR_OK) {
        return err;
    }
    tree_init(&tree, pass->input->arena);
    condition.now = now_of(pass, &tree);
    pod_condition_set(&tree, &doc, &condition);
    status = tree_object_in(&tree, &doc, "status");
    if (tree.err != ERR_OK) {
        return tree.err;
    }
    (void)doc_object_remove(status, bytes_of_string("nominatedNodeName"));
    tree_set_some(&tree, status, "nominatedNodeName", told->nominated);
    err = tree.err == ERR_OK ? reaction_decide(pass->reaction, DECISION_UPDATE, pass->kind, doc)
                             : tree.err;
    if (err != ERR_OK) {
        return err;
    }
    pass->reaction->decisions[pass->reaction->decisions_count - 1].outcome = scheduler_refused;
    event.about = doc;
    event.after = pass->reaction->decisions_count;
    reaction_note(pass->reaction, pass->input->arena, &event, true, "%.*s", TEXT_OF(told->message));
    return ERR_OK;
}

/* Have a pod end as it would when somebody deletes it, and say why. */
static enum err send_away(struct pass *pass, const struct preemption_victim *victim)
{
    const struct removal_options options = {
        .grace_seconds = REMOVAL_GRACE_DEFAULT, .now = (int64_t)(pass->input->now_ms / 1000)};
    struct pod_condition condition = {.type = "DisruptionTarget",
        .reason = "PreemptionByScheduler",
        .message = text_format(pass->input->arena,
            "%s: preempting to accommodate a higher priority pod", scheduler_name),
        .is_true = true};
    struct reactor_event event = {.schema = pass->kind, .reason = "Preempted"};
    char preemptor[UUID_TEXT_SIZE + 1];
    struct tree tree;
    struct doc doc;
    enum err err =
        object_doc_of(victim->pod, pass->kind, OBJECT_DOC_TYPED, pass->input->arena, &doc);

    if (err != ERR_OK) {
        return err;
    }
    tree_init(&tree, pass->input->arena);
    condition.now = now_of(pass, &tree);
    condition.has_generation = true;
    pod_condition_set(&tree, &doc, &condition);
    (void)removal_begin(&tree, pass->kind, &options, &doc);
    err = tree.err == ERR_OK ? reaction_decide(pass->reaction, DECISION_UPDATE, pass->kind, doc)
                             : tree.err;
    if (err == ERR_OK) {
        event.about = doc;
        event.after = pass->reaction->decisions_count;
        uuid_write(victim->preemptor, preemptor);
        reaction_note(pass->reaction, pass->input->arena, &event, false,
            "Preempted by pod %s on node %.*s", preemptor, TEXT_OF(victim->node));
    }
    return err;
}

static void refuse(struct pass *pass, struct refusal refusal)
{
    if (!is_told(pass, &refusal)) {
        pass->refusals[pass->refusals_count++] = refusal;
        pass->size += object_body(refusal.pod).size;
    }
}

/* What the reaction has no room for is left to the next pass. */
static bool has_room(struct pass *pass, size_t size)
{
    bool is_full =
        pass->reaction->decisions_count == REACTOR_DECISIONS_MAX || size > REACTION_BATCH_SIZE_MAX;

    pass->is_short = pass->is_short || is_full;
    return !is_full;
}

static enum err tell_refused(struct pass *pass)
{
    const struct preemption *preemption = &pass->preemption;
    size_t size = 0; /* Of the victims. */
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < pass->refusals_count && err == ERR_OK && has_room(pass, 0); i++) {
        err = decide_refusal(pass, &pass->refusals[i]);
    }
    for (uint32_t i = 0; i < preemption->victims_count && err == ERR_OK && has_room(pass, size);
         i++) {
        size += object_body(preemption->victims[i].pod).size;
        err = send_away(pass, &preemption->victims[i]);
    }
    return err;
}

/* A pod of the kin's namespace and first node that has pod affinity; NULL: there is none. */
static const struct object *find_pod_of(struct placement *placement, struct placement_kin *kin)
{
    const struct object *pod, *found = NULL;
    struct index_walk walk;

    if (placement_find_places(placement, kin) != ERR_OK || kin->places_count == 0) {
        return NULL;
    }
    view_find(&walk, placement->view, INDEX_BY_NODE, placement->nodes[kin->places->node].name);
    while ((pod = index_walk_next(&walk)) != NULL) {
        if (bytes_are_equal(lookup_key(pod).namespace, kin->namespace) &&
            object_peek_has(pod, "spec", "affinity") &&
            (found == NULL || object_body(pod).size > object_body(found).size)) {
            found = pod;
        }
    }
    return found;
}

/* Tell each namespace, at its largest such pod on one node, that affinity is beyond the limits. */
static void tell_ignored(struct pass *pass)
{
    const struct placement_kins *kins = &pass->placement.picky;
    struct bytes told = bytes_of(NULL, 0);

    for (uint32_t i = 0, count = 0; i < kins->count && count < IGNORED_MAX; i++) {
        const struct object *pod;

        if (!kins->items[i].is_cut || bytes_are_equal(kins->items[i].namespace, told)) {
            continue;
        }
        told = kins->items[i].namespace;
        count++;
        pod = find_pod_of(&pass->placement, &kins->items[i]);
        if (pod != NULL) {
            reaction_warn(pass->reaction, pass->input->arena, pod, "AffinityIgnored",
                "pod affinity is ignored for pods of this namespace: labels and pod affinity may "
                "take 64 KiB per pod and 4 MiB per namespace");
        }
    }
}

/* -- One pod after the other ------------------------------------------------------------------- */

/* Keep the room for a pod that waits until others have left `node`. */
static enum err expect(struct pass *pass, const struct object *object, struct bytes node)
{
    struct placement *placement = &pass->placement;
    uint32_t place = node.size == 0 ? PLACEMENT_NOWHERE : node_cache_find(placement->cache, node);
    struct placement_pod pod;
    enum err err;

    if (place == PLACEMENT_NOWHERE) {
        return ERR_OK;
    }
    err = placement_read_pod(placement, object, placement->arena, &pod);
    if (err == ERR_OK) {
        placement_expect(placement, &pod, place);
        node_search_forget(&pass->search);
    }
    return err;
}

/* Whether a more important pod waits for the same node since this pass. */
static bool is_displaced(const struct pass *pass, struct bytes node)
{
    for (uint32_t i = 0; i < pass->refusals_count && node.size > 0; i++) {
        if (pass->refusals[i].is_preempting && bytes_are_equal(pass->refusals[i].nominated, node)) {
            return true;
        }
    }
    return false;
}

/* Tell a pod that it fits nowhere, and remember that for those like it. */
static enum err turn_away(struct pass *pass, const struct object *object, struct refusal refusal)
{
    enum err err;

    arena_reset(&pass->misfit_arena);
    pass->misfit_message = refusal.message;
    err =
        placement_read_pod(&pass->placement, object, &pass->misfit_arena, &pass->unschedulable_pod);
    pass->has_misfit = err == ERR_OK;
    if (err == ERR_OK) {
        refuse(pass, refusal);
    }
    return err;
}

/* No node suits the pod: it takes the place of others, or is told why it cannot. */
static enum err take_place(
    struct pass *pass, struct object *object, const struct placement_pod *pod)
{
    struct placement *placement = &pass->placement;
    struct refusal refusal = {
        .pod = object, .message = bytes_of_string("no nodes available to schedule pods")};
    struct preemption_outcome outcome = {.node = PLACEMENT_NOWHERE};
    enum err err = ERR_OK;

    if (placement->nodes_count > 0) {
        refusal.message =
            node_reasons_text(&pass->search.reasons, placement->nodes_count, pass->input->arena);
        err = preemption_find(&pass->preemption, pod, &outcome);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (outcome.node != PLACEMENT_NOWHERE) {
        refusal.nominated = placement->nodes[outcome.node].name;
        refusal.is_preempting = true;
        refuse(pass, refusal);
        return expect(pass, object, refusal.nominated);
    }
    if (outcome.message.size > 0) {
        refusal.message = text_format(
            pass->input->arena, "%.*s %.*s", TEXT_OF(refusal.message), TEXT_OF(outcome.message));
    }
    /* Who takes ports may find them free with as many pods as before. */
    pass->is_misfit_wide = !node_search_is_narrow(&pass->search) || pod->kin.ports_count > 0;
    if (!pod->has_claims && !pod->has_devices) { /* Else it depends on more than nodes. */
        unschedulable_pods_add(
            &pass->memory->unschedulable_pods, object, pass->memory->cache, pass->is_misfit_wide);
    }
    if (outcome.is_waiting) {
        refusal.nominated = object_peek_text(object, "status", "nominatedNodeName");
        refuse(pass, refusal);
        return expect(pass, object, refusal.nominated);
    }
    return turn_away(pass, object, refusal);
}

/* `kept` is the pod if it was read into the arena of the placement, else NULL. */
static enum err settle(
    struct pass *pass, const struct object *object, const struct placement_pod *kept, uint32_t node)
{
    struct placement *placement = &pass->placement;
    struct placement_pod pod;
    struct device_allocator *allocator = NULL;
    bool is_waiting = false; /* For a volume that others make, or a claim that this pass writes. */
    enum err err = ERR_OK;

    if (kept != NULL) {
        pod = *kept;
    } else {
        err = placement_read_pod(placement, object, placement->arena, &pod);
    }
    if (err == ERR_OK && pod.has_devices) {
        err = device_allocator_create(&pass->devices, object, pass->input->arena, &allocator);
        is_waiting = err == ERR_OK && device_allocator_must_wait(allocator);
    }
    if (err == ERR_OK && pod.has_claims && !is_waiting) {
        err = volume_needs_settle(
            pass->input, pass->reaction, object, &placement->nodes[node], &is_waiting);
    }
    if (err == ERR_OK && pod.has_devices && !is_waiting) {
        err = device_allocator_settle(allocator, &placement->nodes[node], pass->reaction);
    }
    if (err != ERR_OK || is_waiting) {
        return err;
    }
    placement_assign(placement, &pod, node);
    node_search_placed(&pass->search, node);
    pass->has_placed = true;
    pass->size += object_body(object).size;
    return decide_binding(pass, object, placement->nodes[node].name);
}

/* The best node for the pod; the one that it waits for, where that suits it now. */
static enum err find(struct pass *pass, const struct placement_pod *pod, uint32_t *out_node)
{
    uint32_t nominated = pod->nominated.size == 0
                             ? PLACEMENT_NOWHERE
                             : node_cache_find(pass->placement.cache, pod->nominated);
    bool is_suitable = false;
    enum err err = ERR_OK;

    if (nominated != PLACEMENT_NOWHERE) {
        err = node_search_try(&pass->search, pod, nominated, &is_suitable);
    }
    if (is_suitable) {
        *out_node = nominated;
        return ERR_OK;
    }
    return err == ERR_OK ? node_search_find(&pass->search, pod, out_node) : err;
}

static bool is_backing_off(const struct pass *pass, const struct object *pod)
{
    struct object_key key;

    return pass->input->measured.size > 0 && object_peek_has(pod, "spec", "resourceClaims") &&
           object_key_decode(object_key_encoded(pod), &key) == ERR_OK &&
           device_backoff_is_listed(pass->input->measured, key.namespace);
}

static enum err schedule(struct pass *pass, struct object *object)
{
    struct unschedulable_pods *unschedulable_pods = &pass->memory->unschedulable_pods;
    const struct node_cache *cache = pass->memory->cache;
    struct bytes nominated = object_peek_text(object, "status", "nominatedNodeName");
    bool has_lost = is_displaced(pass, nominated);
    /* After a pod that got a node the next is likely to get one too, so it is read to stay. */
    bool is_kept = pass->has_placed && !has_lost && object_body(object).size <= LARGE_SIZE;
    struct placement_pod pod;
    uint32_t node = PLACEMENT_NOWHERE;
    enum err err;

    if (unschedulable_pods_has(unschedulable_pods, object, cache) && !has_lost) {
        return expect(pass, object, nominated);
    }
    if (is_backing_off(pass, object)) {
        pass->has_left_out = true;
        return expect(pass, object, nominated);
    }
    arena_reset(&pass->reconcile);
    pass->has_placed = false;
    err = placement_read_pod(
        &pass->placement, object, is_kept ? pass->placement.arena : &pass->reconcile, &pod);
    if (has_lost) {
        pod.nominated = bytes_of(NULL, 0); /* It looks for another one. */
    }
    if (err == ERR_OK && nominated.size == 0 && pass->has_misfit &&
        placement_is_alike(&pass->unschedulable_pod, &pod)) {
        unschedulable_pods_add(unschedulable_pods, object, cache, pass->is_misfit_wide);
        refuse(pass, (struct refusal){.pod = object, .message = pass->misfit_message});
        return ERR_OK;
    }
    if (err == ERR_OK) {
        err = find(pass, &pod, &node);
    }
    if (err == ERR_INVALID) {
        /* Its affinity says what no rule understands: it keeps nobody else waiting. */
        refuse(
            pass, (struct refusal){.pod = object, .message = bytes_of_string("invalid affinity")});
        return ERR_OK;
    }
    if (err != ERR_OK) {
        return err;
    }
    return node != PLACEMENT_NOWHERE ? settle(pass, object, is_kept ? &pod : NULL, node)
                                     : take_place(pass, object, &pod);
}

/* A pod that is beyond a limit is told so, and keeps no other pod waiting. */
static enum err schedule_or_skip(struct pass *pass, struct object *pod)
{
    AUTO(activity_end) struct activity activity;
    struct reaction *reaction = pass->reaction;
    uint32_t decisions = reaction->decisions_count, events = reaction->events_count;
    uint32_t refusals = pass->refusals_count;
    uint64_t work = pass->search.work;
    struct refusal refusal = {.pod = pod};
    enum err err;

    /* All pods share one key, which a single pod must not get skipped. */
    activity_begin(&activity, ACTIVITY_RECONCILE, scheduler_name, object_key_encoded(pod));
    if (activity_is_skipped(&activity) || reaction_skips_full(reaction, pass->input->arena, pod)) {
        return ERR_OK;
    }
    if (placement_is_oversized(object_body(pod))) {
        arena_reset(&pass->reconcile);
        refusal.message = bytes_of_string("the pod's labels and pod affinity exceed 64 KiB");
        refuse(pass, refusal);
        return ERR_OK;
    }
    err = schedule(pass, pod);
    if (err == ERR_TOO_BIG || err == ERR_TOO_MANY || err == ERR_NO_MEMORY) {
        reaction->decisions_count = decisions;
        reaction->events_count = events;
        pass->refusals_count = refusals;
        pass->has_failure = true;
        node_search_forget(&pass->search);
        arena_reset(&pass->reconcile);
        refusal.message = bytes_of_string("the pod, its claims or the pods that it refers to "
                                          "exceed the scheduler's 64 MiB of memory for one pod");
        refuse(pass, refusal);
        err = ERR_OK;
    }
    /* Every pass looks at such a pod again. Were that counted, enough of them would end each pass
     * before the pods that come after them. */
    if (reaction->decisions_count == decisions && pass->refusals_count == refusals &&
        !unschedulable_pods_has(&pass->memory->unschedulable_pods, pod, pass->memory->cache)) {
        pass->search.work = work;
    }
    return err;
}

/* The next pod that waits for this scheduler; NULL where none does. */
static struct object *next_waiting(struct index_walk *walk)
{
    struct object *pod;

    do {
        pod = index_walk_next(walk);
    } while (
        pod != NULL && !text_is(object_peek_text(pod, "spec", "schedulerName"), scheduler_name));
    return pod;
}

static bool is_full(const struct pass *pass)
{
    uint32_t count = pass->reaction->decisions_count + pass->refusals_count;

    return count >= SCHEDULER_BATCH_MAX ||
           pass->preemption.victims_count >= PREEMPTION_VICTIMS_MAX ||
           pass->search.work > SCHEDULER_WORK_MAX || pass->size > REACTION_BATCH_SIZE_MAX ||
           (count > 0 && (pass->placement_arena.size > PLACEMENT_MAX / 4 ||
                             pass->input->arena->size > DECIDED_MAX));
}

/* The small pods or the large ones, by priority and age. `out_has_others`: there are others. */
static enum err schedule_some(struct pass *pass, bool is_large, bool *out_has_others)
{
    struct index_walk walk;
    struct object *pod;
    enum err err = ERR_OK;

    view_find(&walk, pass->input->view, INDEX_WAITING, bytes_of(NULL, 0));
    while (err == ERR_OK && !pass->is_short && (pod = next_waiting(&walk)) != NULL) {
        if ((object_body(pod).size > LARGE_SIZE) != is_large) {
            *out_has_others = true;
        } else if (is_full(pass)) {
            pass->is_short = true;
        } else {
            err = schedule_or_skip(pass, pod);
        }
    }
    return err;
}

/* A few large pods fill a pass, so they come last. */
static enum err schedule_all(struct pass *pass)
{
    bool has_large = false;
    enum err err;

    unschedulable_pods_begin(&pass->memory->unschedulable_pods);
    err = schedule_some(pass, false, &has_large);
    if (err == ERR_OK && has_large) {
        err = schedule_some(pass, true, &has_large);
    }
    if (err == ERR_OK && !pass->is_short) {
        pass->is_short = unschedulable_pods_end(&pass->memory->unschedulable_pods);
    }
    if (err == ERR_OK) {
        err = tell_refused(pass);
        tell_ignored(pass);
    }
    if (pass->is_short || pass->has_left_out || pass->has_failure) {
        pass->reaction->again_ms = pass->input->now_ms + (pass->is_short          ? 1
                                                             : pass->has_left_out ? BACKOFF_POLL_MS
                                                                                  : RETRY_MS);
    }
    return err;
}

static enum err run(struct pass *pass)
{
    struct placement *placement = &pass->placement;
    struct index_walk walk;
    enum err err;

    view_find(&walk, pass->input->view, INDEX_WAITING, bytes_of(NULL, 0));
    if (next_waiting(&walk) == NULL) {
        unschedulable_pods_begin(&pass->memory->unschedulable_pods);
        (void)unschedulable_pods_end(&pass->memory->unschedulable_pods);
        return ERR_OK;
    }
    err = placement_init(placement, pass->memory->cache, pass->input->view, &pass->placement_arena);
    if (err == ERR_OK) {
        err = node_search_init(&pass->search, placement, pass->input->chance);
    }
    device_inventory_init(&pass->devices, pass->input->view, &pass->placement_arena);
    placement->devices = &pass->devices;
    preemption_init(&pass->preemption, &pass->search);
    if (err == ERR_OK) {
        err = schedule_all(pass);
    }
    preemption_deinit(&pass->preemption);
    node_search_deinit(&pass->search);
    device_backoff_note(&pass->memory->backoff, &pass->devices, pass->input->now_ms);
    device_inventory_deinit(&pass->devices);
    return err;
}

/* What is kept between passes; NULL without memory. */
static struct memory *remember(const struct reactor_input *input)
{
    struct memory *memory = *input->memory;

    if (memory == NULL) {
        memory = calloc(1, sizeof *memory);
        if (memory == NULL) {
            return NULL;
        }
        memory->cache = node_cache_create();
        if (memory->cache == NULL) {
            free(memory);
            return NULL;
        }
        unschedulable_pods_init(&memory->unschedulable_pods, input->chance);
        *input->memory = memory;
    }
    return memory;
}

static void forget(void *data)
{
    struct memory *memory = data;

    node_cache_destroy(&memory->cache);
    unschedulable_pods_deinit(&memory->unschedulable_pods);
    free(memory);
}

static enum err measure(const struct reactor_input *input, struct buffer *out_measured)
{
    const struct memory *memory = *input->memory;

    return memory == NULL ? ERR_OK
                          : device_backoff_write(&memory->backoff, input->now_ms, out_measured);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct pass *pass = arena_alloc(input->arena, sizeof *pass);
    enum err err;

    if (pass == NULL) {
        return arena_refusal(input->arena, sizeof *pass);
    }
    *pass = (struct pass){
        .input = input,
        .reaction = out_reaction,
        .memory = remember(input),
        .kind = builtin_kind(KIND_POD),
    };
    if (pass->memory == NULL) {
        return ERR_NO_MEMORY;
    }
    arena_init(&pass->placement_arena, PLACEMENT_MAX);
    arena_init(&pass->reconcile, SEARCH_MAX);
    arena_init(&pass->misfit_arena, SEARCH_MAX);
    out_reaction->is_separate = true;
    err = run(pass);
    arena_deinit(&pass->placement_arena);
    arena_deinit(&pass->reconcile);
    arena_deinit(&pass->misfit_arena);
    return err;
}

const struct reactor scheduler_reactor = {
    .name = "default-scheduler",
    .version = 14,
    .user = "system:kube-scheduler",
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .measure = measure,
    .react = react,
    .forget = forget,
};
