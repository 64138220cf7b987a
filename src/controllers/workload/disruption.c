/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The disruption controller: computes how many pods each PodDisruptionBudget allows to be evicted.
 *
 * An eviction decrements the budget in the log entry that deletes the pod
 * (src/api/admission/eviction.h), so every evicted pod is counted.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/cache/key_cache.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/lookup/selected_pods.h"
#include "controllers/pod_facts.h"
#include "controllers/reaction.h"
#include "controllers/status/status_condition.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "schema/label_selector.h"
#include "state/object_peek.h"
#include "state/registry/type_registry.h"
#include "state/selector_index.h"
#include "state/view_owner.h"

enum { OWNERS_MAX = 256, PERCENT = 100, DISRUPTED_S = 120, MS_PER_S = 1000 };
_Static_assert(OWNERS_MAX == 256, "a message names it");

/* The tables of a budget's cache. They list selected pods by name, grouped by their controller's
 * UID. */
enum { SELECTED = 1, UNHEALTHY };

/* The state of one reconcile of a PodDisruptionBudget. */
struct tally {
    const struct reactor_input *input;
    struct tree tree;
    struct doc doc;
    struct bytes namespace;
    struct label_selector selector;
    struct key_cache *cache;
    uint8_t owners[OWNERS_MAX][OBJECT_UID_SIZE]; /* UIDs of the owners already counted. */
    uint32_t owners_count;
    int64_t pods, healthy;
    int64_t owner_replicas; /* The sum of the owners' desired replicas. */
    bool has_unknown_scale; /* The scale of some pod's controller is unknown. */
    bool has_too_many_owners;
    bool has_unmanaged;   /* A pod has no controller. */
    struct doc disrupted; /* The unexpired entries of status.disruptedPods. */
    uint64_t expires_ms;  /* When the first entry of `disrupted` expires; 0: never. */
};

/* The cache entry of a pod. Its group is `out_uid`, which is zero without a controller. */
static struct key_cache_entry entry_of(const struct object *pod, uint8_t out_uid[OBJECT_UID_SIZE])
{
    struct object_owner owner;

    memset(out_uid, 0, OBJECT_UID_SIZE);
    if (object_peek_controller(pod, &owner)) {
        memcpy(out_uid, owner.uid, OBJECT_UID_SIZE);
    }
    return (struct key_cache_entry){
        .group = bytes_of(out_uid, OBJECT_UID_SIZE), .name = lookup_key(pod).name};
}

static struct bytes labels_of(const struct object *pod)
{
    return object_peek_value(pod, "metadata", "labels");
}

/* -- Change handlers --------------------------------------------------------------------------- */

struct marking {
    const struct object *pod;
    struct reactor_touch *touch;
};

static void mark_in_budget(void *data, const struct object *budget)
{
    const struct marking *marking = data;
    uint8_t uid[OBJECT_UID_SIZE];

    if (selected_pods_may_have(budget, marking->pod)) {
        key_cache_mark(marking->touch, object_key_encoded(budget), entry_of(marking->pod, uid));
    }
}

/* Enqueue the budgets that select the pod, which may be NULL. */
static void mark_pod(const struct view *view, const struct object *pod, struct reactor_touch *touch)
{
    if (pod != NULL) {
        selector_index_find(view, builtin_kind(KIND_POD_DISRUPTION_BUDGET), pod, mark_in_budget,
            &(struct marking){.pod = pod, .touch = touch});
    }
}

/* Enqueue the budgets that select a pod of `owner`. Most of its pods have the same labels. */
static void mark_pods_of(
    const struct view *view, const struct object *owner, struct reactor_touch *touch)
{
    const struct object *pod, *last = NULL;
    struct index_walk walk;

    view_find_dependents(&walk, view, owner);
    while ((pod = index_walk_next(&walk)) != NULL) {
        if (lookup_is_pod(pod) &&
            (last == NULL || !bytes_are_equal(labels_of(pod), labels_of(last)))) {
            mark_pod(view, pod, touch);
            last = pod;
        }
    }
}

static void on_scalable_changed(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before, *set;
    struct view_list budgets;
    struct index_walk walk;

    if (lookup_is_unchanged(change, "spec", kind->custom != NULL ? NULL : "replicas") &&
        lookup_is_unchanged(change, "metadata", "ownerReferences")) {
        return;
    }
    lookup_list(&budgets, view, KIND_POD_DISRUPTION_BUDGET, lookup_key(object).namespace);
    if (budgets.left == 0) {
        return;
    }
    mark_pods_of(view, object, touch);
    view_find_dependents(&walk, view, object);
    while (kind->builtin == KIND_DEPLOYMENT && (set = index_walk_next(&walk)) != NULL) {
        mark_pods_of(view, set, touch);
    }
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_POD_DISRUPTION_BUDGET) {
        if (lookup_is_unchanged(change, "spec", "selector")) {
            reactor_touch(touch, change_key(change));
        } else {
            key_cache_drop(touch, change_key(change));
        }
    } else if (kind->builtin == KIND_POD) {
        if (!lookup_is_unchanged(change, "metadata", "labels") ||
            !lookup_is_unchanged(change, "metadata", "ownerReferences")) {
            mark_pod(view, change->before, touch);
        }
        mark_pod(view, change->after, touch);
    } else if (scale_is_served(kind)) {
        on_scalable_changed(change, kind, view, touch);
    }
}

/* -- Counting ---------------------------------------------------------------------------------- */

/* Return the scalable controller of the pod, or the Deployment of its ReplicaSet, or NULL. */
static const struct object *find_scaled(const struct tally *tally, const struct object *pod)
{
    const struct object *found = pod, *next = pod;
    struct object_owner owner;

    for (int i = 0; i < 2 && next != NULL && object_peek_controller(next, &owner); i++) {
        struct object_key key = {.namespace = tally->namespace, .name = owner.name};
        const struct schema_kind *kind =
            registry_kind_referenced(tally->input->view, owner.version, owner.kind);

        if (kind == NULL || (i > 0 && (kind->builtin != KIND_DEPLOYMENT ||
                                          !text_is(lookup_key(next).resource, "replicasets")))) {
            break;
        }
        key.group = bytes_of_string(kind->group);
        key.resource = bytes_of_string(kind->plural);
        next = !scale_is_served(kind) ? NULL : view_get(tally->input->view, &key);
        next =
            next != NULL && memcmp(object_uid(next), owner.uid, OBJECT_UID_SIZE) == 0 ? next : NULL;
        found = next != NULL ? next : found;
    }
    return found == pod ? NULL : found;
}

/* Add the desired replicas of the pod's owner, once per owner. */
static enum err count_owner(struct tally *tally, const struct object *pod)
{
    const struct object *scaled = find_scaled(tally, pod);
    const struct schema_kind *kind;
    struct object_owner owner;
    struct object_key key;
    struct doc doc;

    if (!object_peek_controller(pod, &owner)) {
        tally->has_unmanaged = true;
        return ERR_OK;
    }
    if (scaled == NULL) {
        tally->has_unknown_scale = true;
        return ERR_OK;
    }
    for (uint32_t i = 0; i < tally->owners_count; i++) {
        if (memcmp(tally->owners[i], object_uid(scaled), OBJECT_UID_SIZE) == 0) {
            return ERR_OK;
        }
    }
    if (tally->owners_count == OWNERS_MAX) {
        tally->has_too_many_owners = true;
        return ERR_OK;
    }
    memcpy(tally->owners[tally->owners_count++], object_uid(scaled), OBJECT_UID_SIZE);
    key = lookup_key(scaled);
    kind = registry_kind_of(tally->input->view, &key);
    if (kind != NULL && kind->custom == NULL) {
        tally->owner_replicas += object_peek_int(scaled, "spec", "replicas");
        return ERR_OK;
    }
    TRY(lookup_object(tally->input, &key, &doc, &scaled));
    if (scaled != NULL) {
        tally->owner_replicas += scale_desired(kind, &doc);
    }
    return ERR_OK;
}

/* Return the pod with this name if the budget selects it, or NULL. */
static const struct object *find_selected(const struct tally *tally, struct bytes name)
{
    struct object_key key = lookup_key_in(KIND_POD, tally->namespace, name);
    const struct object *pod = view_get(tally->input->view, &key);

    return pod != NULL && label_selector_matches_packed(&tally->selector, labels_of(pod)) ? pod
                                                                                          : NULL;
}

/* Whether the budget's bounds refer to the desired replicas of its pods' owners. */
static bool needs_owners(const struct tally *tally)
{
    const struct doc *available = GET(&tally->doc, PodDisruptionBudget.spec.minAvailable);

    return HAS(&tally->doc, PodDisruptionBudget.spec.maxUnavailable) ||
           (available != NULL && available->type == DOC_STRING);
}

/* One pod stands for all that have the same controller. */
static enum err count_owners(struct tally *tally)
{
    struct key_cache_entry entry;
    bool is_found = key_cache_next_group(tally->cache, SELECTED, NULL, &entry);

    while (is_found && !tally->has_too_many_owners) {
        const struct object *pod = find_selected(tally, entry.name);

        if (pod == NULL) {
            return ERR_CORRUPT;
        }
        TRY(count_owner(tally, pod));
        is_found = key_cache_next_group(tally->cache, SELECTED, &entry.group, &entry);
    }
    return ERR_OK;
}

/* A pod that a client has listed as about to be deleted is unhealthy for DISRUPTED_S. */
static void count_disrupted(struct tally *tally, struct bytes name, const struct doc *since)
{
    int64_t end_s = since->type != DOC_STRING ? 0 : lookup_seconds(doc_bytes(since)) + DISRUPTED_S;
    uint64_t end_ms = end_s > 0 ? (uint64_t)end_s * MS_PER_S : 0;
    const struct object *pod = find_selected(tally, name);
    struct pod_facts facts;

    if (end_ms <= tally->input->now_ms || pod == NULL) {
        return;
    }
    pod_facts_read(pod, &facts);
    if (!pod_facts_is_active(&facts)) {
        return;
    }
    tally->healthy -= facts.is_ready;
    tree_set_bytes(&tally->tree, &tally->disrupted, name, *since);
    if (tally->expires_ms == 0 || end_ms < tally->expires_ms) {
        tally->expires_ms = end_ms;
    }
}

static void file_pod(struct key_cache *cache, const struct object *pod)
{
    uint8_t uid[OBJECT_UID_SIZE];
    struct key_cache_entry entry = entry_of(pod, uid);
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    key_cache_put(cache, SELECTED, entry);
    if (pod_facts_is_active(&facts) && facts.is_ready) {
        key_cache_remove(cache, UNHEALTHY, entry);
    } else {
        key_cache_put(cache, UNHEALTHY, entry);
    }
}

static void refresh_cache(struct tally *tally)
{
    struct key_cache *cache = tally->cache;
    struct key_cache_entry mark;
    struct selected_pods pods;
    const struct object *pod;

    if (!cache->is_built) {
        selected_pods_init(&pods, tally->input->view, tally->namespace, &tally->selector);
        while ((pod = selected_pods_next(&pods)) != NULL) {
            file_pod(cache, pod);
        }
        cache->is_built = true;
    }
    while (key_cache_next_group(cache, KEY_CACHE_MARKED, NULL, &mark)) {
        key_cache_remove(cache, SELECTED, mark);
        key_cache_remove(cache, UNHEALTHY, mark);
        pod = find_selected(tally, mark.name);
        if (pod != NULL) {
            file_pod(cache, pod);
        }
        key_cache_remove(cache, KEY_CACHE_MARKED, mark);
    }
}

static enum err count_pods(struct tally *tally)
{
    const struct doc *disrupted = GET(&tally->doc, PodDisruptionBudget.status.disruptedPods);

    refresh_cache(tally);
    tally->pods = (int64_t)key_cache_count(tally->cache, SELECTED);
    tally->healthy = tally->pods - (int64_t)key_cache_count(tally->cache, UNHEALTHY);
    for (uint32_t i = 0; i < tree_count(disrupted); i++) {
        count_disrupted(tally, doc_key(&disrupted->members[i]), &disrupted->members[i].value);
    }
    return needs_owners(tally) ? count_owners(tally) : ERR_OK;
}

/* -- Status ------------------------------------------------------------------------------------ */

/* A number, or a percentage of `whole` rounded up. */
static int64_t share_of(const struct doc *value, int64_t whole)
{
    uint64_t percent = 0;

    if (value->type == DOC_INT) {
        return value->integer;
    }
    return value->count > 0 && text_read_uint(bytes_of(value->text, value->count - 1), &percent)
               ? ((int64_t)percent * whole + PERCENT - 1) / PERCENT
               : 0;
}

/* How many pods there should be, and how many of them have to be ready. */
static void resolve(const struct tally *tally, int64_t *out_expected, int64_t *out_desired)
{
    const struct doc *available = GET(&tally->doc, PodDisruptionBudget.spec.minAvailable);
    const struct doc *missing = GET(&tally->doc, PodDisruptionBudget.spec.maxUnavailable);

    if (missing != NULL || (available != NULL && available->type == DOC_STRING)) {
        *out_expected = tally->owner_replicas;
    } else if (available != NULL) {
        *out_expected = tally->pods;
    } else {
        *out_expected = 0;
    }
    if (missing != NULL) {
        *out_desired = *out_expected - share_of(missing, *out_expected);
    } else if (available != NULL) {
        *out_desired = share_of(available, *out_expected);
    } else {
        *out_desired = 0;
    }
    *out_desired = *out_desired < 0 ? 0 : *out_desired;
}

static struct doc make_condition(struct tally *tally, bool is_allowed, bool is_failure)
{
    struct tree *tree = &tally->tree;
    struct doc generation = doc_int(GET_INT(&tally->doc, Object.metadata.generation));
    const char *reason = is_allowed ? "SufficientPods" : "InsufficientPods";
    const char *failure = tally->has_too_many_owners
                              ? "the budget covers more than the limit of 256 workloads"
                              : "found no controllers with a scale for some of the pods";
    const struct condition_fields fields = {.type = "DisruptionAllowed",
        .is_true = is_allowed,
        .observed_generation = &generation,
        .now = lookup_now(tally->input, tree),
        .reason = doc_text(is_failure ? "SyncFailed" : reason),
        .message = doc_text(is_failure ? failure : "")};

    return condition_build(tree, condition_find(&tally->doc, fields.type), &fields);
}

static void record_pod_events(const struct tally *tally, struct reaction *reaction)
{
    struct reactor_event event = {
        .schema = builtin_kind(KIND_POD_DISRUPTION_BUDGET), .about = tally->doc};

    if (tally->pods == 0) {
        event.reason = "NoPods";
        reaction_note(reaction, tally->input->arena, &event, false, "No matching pods found");
    } else if (tally->has_unmanaged) {
        event.reason = "UnmanagedPods";
        reaction_note(reaction, tally->input->arena, &event, true,
            "The budget selects pods without a controller, so the expected number of pods is "
            "unknown. Set spec.minAvailable to an integer to cover them.");
    }
}

static enum err write_status(struct tally *tally, struct reaction *reaction)
{
    struct tree *tree = &tally->tree;
    bool is_failure = tally->has_unknown_scale || tally->has_too_many_owners;
    int64_t expected, desired, allowed;
    struct doc status = doc_object(), conditions = doc_array();

    resolve(tally, &expected, &desired);
    allowed = tally->healthy - desired;
    allowed = is_failure || expected == 0 || allowed < 0 ? 0 : allowed;
    tree_append(tree, &conditions, make_condition(tally, allowed > 0, is_failure));
    status_condition_keep_others(
        tree, &tally->doc, (const char *const[]){"DisruptionAllowed", NULL}, &conditions);
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.observedGeneration,
        doc_int(GET_INT(&tally->doc, PodDisruptionBudget.metadata.generation)));
    if (tally->disrupted.count > 0) {
        SET_FIELD(tree, &status, PodDisruptionBudgetStatus.disruptedPods, tally->disrupted);
    }
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.disruptionsAllowed, doc_int(allowed));
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.currentHealthy, doc_int(tally->healthy));
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.desiredHealthy, doc_int(desired));
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.expectedPods, doc_int(expected));
    SET_FIELD(tree, &status, PodDisruptionBudgetStatus.conditions, conditions);
    if (!doc_is_equal(&status, GET(&tally->doc, PodDisruptionBudget.status))) {
        record_pod_events(tally, reaction);
    }
    reaction->again_ms = tally->expires_ms;
    return reaction_update_status(reaction, tree, KIND_POD_DISRUPTION_BUDGET, &tally->doc, status);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct tally tally = {.input = input, .disrupted = doc_object()};
    const struct object *object;
    struct object_key key;

    TRY(lookup_reconciled(input, &key, &tally.doc, &object));
    tree_init(&tally.tree, input->arena);
    if (object == NULL) {
        return ERR_OK;
    }
    tally.namespace = key.namespace;
    TRY(label_selector_read(
        GET(&tally.doc, PodDisruptionBudget.spec.selector), input->arena, &tally.selector));
    tally.cache = key_cache_open(input);
    if (tally.cache == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(key_cache_close(input, tally.cache, count_pods(&tally)));
    return write_status(&tally, out_reaction);
}

const struct reactor disruption_reactor = {.name = "disruption-controller",
    .version = 7,
    .component = "controllermanager",
    .on_change = on_change,
    .react = react,
    .forget = key_cache_forget};
