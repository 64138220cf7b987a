/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The disruption controller: computes how many pods each PodDisruptionBudget allows to be evicted.
 *
 * An eviction decrements the budget in the log entry that deletes the pod
 * (src/api/admission/eviction.h), so every evicted pod is counted.
 */
#include "base/text.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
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

enum { OWNERS_MAX = 256, PERCENT = 100, DISRUPTED_S = 120, MS_PER_S = 1000 };
_Static_assert(OWNERS_MAX == 256, "a message names it");

/* The state of one reconcile of a PodDisruptionBudget. */
struct tally {
    const struct reactor_input *input;
    struct tree tree;
    struct doc doc;
    struct bytes namespace;
    struct label_selector selector;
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

/* -- Change handlers --------------------------------------------------------------------------- */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *object = change->after != NULL ? change->after : change->before;

    if (kind->builtin == KIND_POD_DISRUPTION_BUDGET) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_POD || scale_is_served(kind)) {
        lookup_enqueue_list(touch, view, KIND_POD_DISRUPTION_BUDGET, lookup_key(object).namespace);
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
    struct object_owner owner;
    struct object_key key;
    struct doc doc;
    enum err err;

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
    err = lookup_object(tally->input, &key, &doc, &scaled);
    if (err == ERR_OK && scaled != NULL) {
        tally->owner_replicas += scale_desired(registry_kind_of(tally->input->view, &key), &doc);
    }
    return err;
}

/* Whether a client has listed the pod as about to be deleted. Such an entry is kept for
 * DISRUPTED_S. */
static bool keep_disrupted(struct tally *tally, struct bytes name)
{
    const struct doc *since =
        doc_get(GET(&tally->doc, PodDisruptionBudget.status.disruptedPods), name);
    int64_t end_s = since == NULL || since->type != DOC_STRING
                        ? 0
                        : lookup_seconds(doc_bytes(since)) + DISRUPTED_S;
    uint64_t end_ms = end_s > 0 ? (uint64_t)end_s * MS_PER_S : 0;

    if (end_ms <= tally->input->now_ms) {
        return false;
    }
    tree_set_bytes(&tally->tree, &tally->disrupted, name, *since);
    if (tally->expires_ms == 0 || end_ms < tally->expires_ms) {
        tally->expires_ms = end_ms;
    }
    return true;
}

static enum err count_pod(struct tally *tally, const struct object *object)
{
    struct pod_facts facts;

    if (!label_selector_matches_packed(
            &tally->selector, object_peek_value(object, "metadata", "labels"))) {
        return ERR_OK;
    }
    pod_facts_read(object, &facts);
    tally->pods++;
    if (pod_facts_is_active(&facts) && !keep_disrupted(tally, facts.name)) {
        tally->healthy += facts.is_ready;
    }
    return count_owner(tally, object);
}

/* Count the selected pods. Use the label index if the selector has matchLabels, and otherwise scan
 * the namespace. */
static enum err count_pods(struct tally *tally)
{
    const struct doc *labels = GET(&tally->doc, PodDisruptionBudget.spec.selector.matchLabels);
    uint8_t text[INDEX_LABEL_SIZE];
    struct index_walk walk;
    struct view_list list;
    struct object *object;
    enum err err = ERR_OK;

    for (int i = 0; i < 2 && tree_count(labels) > 0; i++) {
        view_find(&walk, tally->input->view, INDEX_BY_LABEL,
            i == 0 ? index_label(tally->namespace, doc_key(&labels->members[0]),
                         doc_bytes(&labels->members[0].value), text)
                   : index_labels_all(tally->namespace, text));
        while (err == ERR_OK && (object = index_walk_next(&walk)) != NULL) {
            err = bytes_are_equal(lookup_key(object).namespace, tally->namespace)
                      ? count_pod(tally, object)
                      : ERR_OK;
        }
    }
    if (tree_count(labels) > 0) {
        return err;
    }
    lookup_list(&list, tally->input->view, KIND_POD, tally->namespace);
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        err = count_pod(tally, object);
    }
    return err;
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

    *out_expected = missing != NULL || (available != NULL && available->type == DOC_STRING)
                        ? tally->owner_replicas
                    : available != NULL ? tally->pods
                                        : 0;
    *out_desired = missing != NULL     ? *out_expected - share_of(missing, *out_expected)
                   : available != NULL ? share_of(available, *out_expected)
                                       : 0;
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

static void record_pod_events(
    const struct tally *tally, bool needs_owners, struct reaction *reaction)
{
    struct reactor_event event = {
        .schema = builtin_kind(KIND_POD_DISRUPTION_BUDGET), .about = tally->doc};

    if (tally->pods == 0) {
        event.reason = "NoPods";
        reaction_note(reaction, tally->input->arena, &event, false, "No matching pods found");
    } else if (needs_owners && tally->has_unmanaged) {
        event.reason = "UnmanagedPods";
        reaction_note(reaction, tally->input->arena, &event, true,
            "The budget selects pods without a controller, so the expected number of pods is "
            "unknown. Set spec.minAvailable to an integer to cover them.");
    }
}

static enum err write_status(struct tally *tally, struct reaction *reaction)
{
    struct tree *tree = &tally->tree;
    const struct doc *available = GET(&tally->doc, PodDisruptionBudget.spec.minAvailable);
    bool needs_owners = HAS(&tally->doc, PodDisruptionBudget.spec.maxUnavailable) ||
                        (available != NULL && available->type == DOC_STRING);
    bool is_failure = needs_owners && (tally->has_unknown_scale || tally->has_too_many_owners);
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
        record_pod_events(tally, needs_owners, reaction);
    }
    reaction->again_ms = tally->expires_ms;
    return reaction_update_status(reaction, tree, KIND_POD_DISRUPTION_BUDGET, &tally->doc, status);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct tally tally = {.input = input, .disrupted = doc_object()};
    const struct object *object;
    struct object_key key;
    enum err err = lookup_reconciled(input, &key, &tally.doc, &object);

    tree_init(&tally.tree, input->arena);
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    tally.namespace = key.namespace;
    err = label_selector_read(
        GET(&tally.doc, PodDisruptionBudget.spec.selector), input->arena, &tally.selector);
    if (err != ERR_OK) {
        return err;
    }
    err = count_pods(&tally);
    if (err != ERR_OK) {
        return err;
    }
    return write_status(&tally, out_reaction);
}

const struct reactor disruption_reactor = {.name = "disruption-controller",
    .version = 6,
    .component = "controllermanager",
    .on_change = on_change,
    .react = react};
