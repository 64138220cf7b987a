/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/replicaset.h"

#include <stdlib.h>

#include "base/text.h"
#include "controllers/cache/key_cache.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/owned_pods.h"
#include "controllers/pod_template.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/label_selector.h"
#include "schema/tree.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_owner.h"

enum {
    CREATE_MAX = 200, /* Of one command; the next follows at once. */
    DELETE_MAX = 200, /* Of one command: each may be out of date. */
    /* For this long after the creation of a pod that has failed, pods are created no faster than
     * Kubernetes' controller can. Nodes reject pods as fast as they get them. */
    THROTTLED_S = 60,
    THROTTLED_PER_S = 20,
    MS_PER_S = 1000
};

/* The tables of a large ReplicaSet's cache, with a group for each pod. A settled pod is active, has
 * the labels of the template, and does not wait for minReadySeconds. */
enum table { UNSETTLED = 1, UNREADY, AVAILABLE };

/* One look at a set. */
struct sync {
    const struct reactor_input *input;
    struct reaction *reaction;
    const struct schema_kind *set_kind;
    const struct schema_kind *pod_kind;
    struct tree tree;
    struct object_key key;
    const struct object *object;
    struct doc set;
    struct doc after; /* What it becomes. */
    struct label_selector selector;
    struct label_selector template_labels;
    struct owned_pod *pods; /* Its active ones, except those that only the cache counts. */
    uint32_t count;
    int64_t unready, available; /* Those. */
    uint32_t terminating;
    uint32_t just_created; /* In this second. */
    bool is_throttled;
    bool is_deleting;
    int64_t now; /* Seconds. */
};

/* -- What is worth looking at ------------------------------------------------------------------ */

/* Whether a new pod got its node, and nothing changed that a ReplicaSet counts or selects by. */
static bool is_binding(const struct change *change)
{
    const struct object *before = change->before, *after = change->after;
    struct pod_facts facts;

    if (before == NULL || after == NULL || object_peek_has(before, "spec", "nodeName") ||
        !object_peek_has(after, "spec", "nodeName") ||
        object_peek_has(before, "status", "conditions") ||
        !bytes_are_equal(object_peek_value(before, "metadata", NULL),
            object_peek_value(after, "metadata", NULL)) ||
        !bytes_are_equal(object_peek_text(before, "status", "phase"),
            object_peek_text(after, "status", "phase"))) {
        return false;
    }
    pod_facts_read(after, &facts);
    return !facts.is_ready;
}

static bool is_large(const struct object *set)
{
    return set != NULL && object_peek_int(set, "spec", "replicas") >= VALUE_INDEX_REPLICAS_MIN;
}

static bool keeps_cache(const struct change *change)
{
    return is_large(change->after) &&
           bytes_are_equal(lookup_uid(change->before), lookup_uid(change->after)) &&
           lookup_is_unchanged(change, "metadata", "deletionTimestamp") &&
           lookup_is_unchanged(change, "spec", "selector") &&
           lookup_is_unchanged(change, "spec", "template") &&
           lookup_is_unchanged(change, "spec", "minReadySeconds");
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_REPLICA_SET && is_large(change->before) && !keeps_cache(change)) {
        key_cache_drop(touch, change_key(change));
    } else if (kind->builtin == KIND_REPLICA_SET) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_POD && !is_binding(change)) {
        claims_touch(change, builtin_kind(KIND_REPLICA_SET), view, touch);
        if (key_cache_is_used(reactor_touch_memory(touch))) {
            owned_pods_mark(
                change, builtin_kind(KIND_REPLICA_SET), view, touch, owned_pods_mark_name);
        }
    }
}

/* -- Its pods ---------------------------------------------------------------------------------- */

static bool is_pod_here(const struct sync *sync, const struct object *object)
{
    struct object_key key;

    return object_key_decode(object_key_encoded(object), &key) == ERR_OK && key.group.size == 0 &&
           text_is(key.resource, "pods") && bytes_are_equal(key.namespace, sync->key.namespace);
}

/* Count `owned`, and move its active pods to the front. */
static void count_pods(struct sync *sync, struct owned_pods owned)
{
    sync->pods = owned.items;
    sync->count = sync->terminating = sync->just_created = 0;
    sync->unready = sync->available = 0;
    for (uint32_t i = 0; i < owned.count; i++) {
        const struct pod_facts *facts = &owned.items[i].facts;

        sync->just_created += facts->created == sync->now;
        sync->is_throttled |=
            facts->is_finished && !facts->is_deleted && facts->created > sync->now - THROTTLED_S;
        sync->terminating += facts->is_terminating;
        if (pod_facts_is_active(facts)) {
            sync->pods[sync->count++] = owned.items[i];
        }
    }
}

static int64_t count_missing(const struct sync *sync)
{
    return tree_int(doc_get(&sync->set, bytes_of_string("spec")), "replicas") - sync->count -
           sync->unready - sync->available;
}

static bool has_template_labels(const struct sync *sync, const struct owned_pod *pod)
{
    return label_selector_matches_packed(
        &sync->template_labels, object_peek_value(pod->object, "metadata", "labels"));
}

static enum table file_pod(
    const struct sync *sync, struct key_cache *cache, const struct owned_pod *pod)
{
    int64_t min_ready = tree_int(doc_get(&sync->set, bytes_of_string("spec")), "minReadySeconds");
    bool is_available = pod_facts_available_at(&pod->facts, min_ready) <= sync->now;
    enum table table = is_available ? AVAILABLE : UNREADY;

    if (!pod_facts_is_active(&pod->facts) || is_available != pod->facts.is_ready ||
        !has_template_labels(sync, pod)) {
        table = UNSETTLED;
    }
    key_cache_put(cache, (uint8_t)table, (struct key_cache_entry){.group = pod->facts.name});
    return table;
}

/* Read the marked and the unsettled pods, and file those that are settled now. */
static enum err read_changed(struct sync *sync, struct key_cache *cache)
{
    size_t room = key_cache_count(cache, KEY_CACHE_MARKED) + key_cache_count(cache, UNSETTLED);
    struct owned_pods owned = {
        .items = arena_alloc_array(sync->input->arena, room, sizeof *owned.items)};
    struct key_cache_entry entry;

    if (owned.items == NULL) {
        return ERR_NO_MEMORY;
    }
    while (key_cache_next_group(cache, UNSETTLED, NULL, &entry)) {
        key_cache_put(cache, KEY_CACHE_MARKED, entry);
        key_cache_remove(cache, UNSETTLED, entry);
    }
    while (key_cache_next_group(cache, KEY_CACHE_MARKED, NULL, &entry)) {
        struct owned_pod *pod = &owned.items[owned.count];

        key_cache_remove(cache, UNREADY, entry);
        key_cache_remove(cache, AVAILABLE, entry);
        if (owned_pods_get(sync->input->view, sync->object, entry.group, pod)) {
            owned.count += file_pod(sync, cache, pod) == UNSETTLED;
        }
        key_cache_remove(cache, KEY_CACHE_MARKED, entry);
    }
    count_pods(sync, owned);
    sync->unready = (int64_t)key_cache_count(cache, UNREADY);
    sync->available = (int64_t)key_cache_count(cache, AVAILABLE);
    return ERR_OK;
}

/* Read all pods, and build `cache` unless it is NULL or built. */
static enum err read_all(struct sync *sync, struct key_cache *cache)
{
    const struct owned_pods_query query = {.input = sync->input,
        .kind = sync->set_kind,
        .object = sync->object,
        .owner = &sync->set,
        .selector = &sync->selector};
    struct owned_pods owned;
    enum err err = owned_pods_find(&owned, &query, &sync->tree, sync->reaction);

    if (err == ERR_OK && cache != NULL && !cache->is_built && !sync->is_deleting &&
        sync->reaction->decisions_count == 0) {
        for (uint32_t i = 0; i < owned.count; i++) {
            (void)file_pod(sync, cache, &owned.items[i]);
        }
        cache->is_built = true;
    }
    count_pods(sync, owned);
    return err;
}

static enum err find_cached_pods(struct sync *sync, struct key_cache *cache)
{
    enum err err;

    if (sync->now < cache->time_s) {
        key_cache_clear(cache); /* Pods may have to wait for minReadySeconds again. */
    }
    cache->time_s = sync->now;
    if (!cache->is_built) {
        return read_all(sync, cache);
    }
    err = read_changed(sync, cache);
    if (err != ERR_OK) {
        return err;
    }
    /* The choice of pods to delete, and the rate limit, depend on all pods. */
    return count_missing(sync) < 0 || sync->is_throttled ? read_all(sync, cache) : ERR_OK;
}

static enum err find_pods(struct sync *sync)
{
    struct key_cache *cache;

    if (sync->set_kind->builtin != KIND_REPLICA_SET || !is_large(sync->object)) {
        return read_all(sync, NULL);
    }
    cache = key_cache_open(sync->input);
    return cache == NULL ? ERR_NO_MEMORY
                         : key_cache_close(sync->input, cache, find_cached_pods(sync, cache));
}

/* -- Making pods ------------------------------------------------------------------------------- */

static void note(struct sync *sync, const char *reason, const char *what, struct bytes name)
{
    struct reactor_event event = {.schema = sync->set_kind, .about = sync->set, .reason = reason};

    reaction_note(
        sync->reaction, sync->input->arena, &event, false, "%s pod: %.*s", what, TEXT_OF(name));
}

static struct doc make_pod(struct sync *sync, struct bytes prefix, struct bytes name)
{
    return pod_template_make(&sync->tree, sync->set_kind, &sync->set,
        tree_at(&sync->set, "spec.template"), prefix, name);
}

static enum err create_pods(struct sync *sync, uint32_t count, uint32_t *out_created)
{
    struct arena *arena = sync->input->arena;
    struct bytes prefix = text_format(arena, "%.*s-", TEXT_OF(sync->key.name));
    struct name_suffix suffix;
    struct doc pod = make_pod(sync, prefix, prefix);
    enum err err = sync->tree.err;

    count = count < CREATE_MAX ? count : CREATE_MAX;
    if (err == ERR_OK) {
        err = pod_template_bound(sync->input, &pod, &count);
    }
    name_suffix_init(&suffix, sync->input->chance);
    for (uint32_t i = 0; i < count && err == ERR_OK; i++) {
        struct bytes name = pod_template_name(sync->input, &suffix, sync->key.namespace, prefix);

        pod = make_pod(sync, prefix, name);
        err = name.size == 0 ? ERR_NO_MEMORY : sync->tree.err;
        if (err == ERR_OK) {
            err = reaction_decide(sync->reaction, DECISION_CREATE, sync->pod_kind, pod);
        }
        if (err == ERR_OK) {
            note(sync, "SuccessfulCreate", "Created", name);
        }
    }
    *out_created = count;
    return err;
}

/* -- Deleting pods ----------------------------------------------------------------------------- */

/* A node that has one of our pods, and how many pods of all sibling sets are on it. */
struct neighbours {
    struct bytes node;
    uint32_t count;
};

static int compare_neighbours(const void *a, const void *b)
{
    return bytes_compare(
        ((const struct neighbours *)a)->node, ((const struct neighbours *)b)->node);
}

/* `nodes` has an element for each of our pods. A search for a node always finds the same one. */
static struct neighbours *find_neighbours(
    const struct sync *sync, struct neighbours *nodes, struct bytes node)
{
    return bsearch(
        &(struct neighbours){.node = node}, nodes, sync->count, sizeof *nodes, compare_neighbours);
}

/* Count `pod`, a stored one, if it shares its node with one of ours. */
static void count_neighbour(struct sync *sync, struct neighbours *nodes, const struct object *pod)
{
    struct neighbours *found =
        find_neighbours(sync, nodes, object_peek_text(pod, "spec", "nodeName"));

    if (found != NULL && !object_peek_has(pod, "metadata", "deletionTimestamp") &&
        !lookup_is_finished(pod)) {
        found->count++;
    }
}

/* Count the pods of `set` as neighbours. */
static void count_pods_of(struct sync *sync, struct neighbours *nodes, const struct object *set)
{
    struct index_walk walk;
    const struct object *object;

    view_find_dependents(&walk, sync->input->view, set);
    while ((object = index_walk_next(&walk)) != NULL) {
        if (is_pod_here(sync, object)) {
            count_neighbour(sync, nodes, object);
        }
    }
}

/* The pods of all ReplicaSets with the same owner, such as a Deployment, are spread together. */
static void count_siblings(struct sync *sync, struct neighbours *nodes)
{
    struct object_owner owner, other;
    struct index_walk walk;
    const struct object *object;

    if (!object_peek_controller(sync->object, &owner)) {
        count_pods_of(sync, nodes, sync->object);
        return;
    }
    view_find_siblings(&walk, sync->input->view, object_namespace(sync->object), owner.uid);
    while ((object = index_walk_next(&walk)) != NULL) {
        struct object_key key;
        if (object_key_decode(object_key_encoded(object), &key) == ERR_OK &&
            text_is(key.resource, "replicasets") && object_peek_controller(object, &other) &&
            memcmp(owner.uid, other.uid, OBJECT_UID_SIZE) == 0) {
            count_pods_of(sync, nodes, object);
        }
    }
}

static enum err count_neighbours(struct sync *sync)
{
    struct neighbours *nodes = arena_alloc_array(sync->input->arena, sync->count, sizeof *nodes);

    if (nodes == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < sync->count; i++) {
        nodes[i] = (struct neighbours){.node = sync->pods[i].facts.node};
    }
    qsort(nodes, sync->count, sizeof *nodes, compare_neighbours);
    count_siblings(sync, nodes);
    for (uint32_t i = 0; i < sync->count; i++) {
        sync->pods[i].facts.neighbours =
            find_neighbours(sync, nodes, sync->pods[i].facts.node)->count;
    }
    return ERR_OK;
}

static enum err delete_pods(struct sync *sync, uint32_t count)
{
    enum err err = count_neighbours(sync);

    count = count < DELETE_MAX ? count : DELETE_MAX;
    owned_pods_sort(sync->pods, sync->count, sync->now);
    for (uint32_t i = 0; i < count && err == ERR_OK; i++) {
        struct doc pod;

        err = owned_pods_doc(&sync->pods[i], sync->input->arena, &pod);
        if (err == ERR_OK) {
            err = reaction_decide(sync->reaction, DECISION_DELETE, sync->pod_kind, pod);
        }
        if (err == ERR_OK) {
            note(sync, "SuccessfulDelete", "Deleted", sync->pods[i].facts.name);
        }
        sync->terminating += sync->pods[i].facts.node.size > 0;
    }
    sync->pods += count;
    sync->count -= count;
    return err;
}

/* -- Its status -------------------------------------------------------------------------------- */

/* A refusal without the pod's name, which differs in each attempt. */
static struct bytes cause_of(struct bytes refusal)
{
    const uint8_t *end = refusal.size == 0 ? NULL : memmem(refusal.base, refusal.size, "\" is ", 5);

    return end == NULL ? refusal : bytes_of(end, refusal.size - (size_t)(end - refusal.base));
}

/* Whether its pods are refused is known anew with each look; other conditions stay. */
static struct doc make_conditions(struct sync *sync)
{
    static const char *const type = "ReplicaFailure";
    const struct doc *given = tree_at(&sync->set, "status.conditions");
    struct tree *tree = &sync->tree;
    struct doc conditions = doc_array(), failure = doc_object();
    struct doc since = lookup_now(sync->input, tree);
    struct bytes message = sync->input->refusal;

    for (uint32_t i = 0; i < tree_count(given); i++) {
        const struct doc *condition = &given->elements[i];

        if (!text_is(tree_text(condition, "type"), type)) {
            tree_append(tree, &conditions, *condition);
        } else if (text_is(tree_text(condition, "status"), "True")) {
            struct bytes before = tree_text(condition, "message");

            since = doc_string(tree_text(condition, "lastTransitionTime"));
            message = bytes_are_equal(cause_of(before), cause_of(message)) ? before : message;
        }
    }
    if (sync->input->refusal.size > 0) {
        tree_set(tree, &failure, "type", doc_text(type));
        tree_set(tree, &failure, "status", doc_text("True"));
        tree_set(tree, &failure, "lastTransitionTime", since);
        tree_set(tree, &failure, "reason", doc_text("FailedCreate"));
        tree_set(tree, &failure, "message", doc_string(message));
        tree_append(tree, &conditions, failure);
    }
    return conditions;
}

/* Add up the pods that stay, and `created` new ones. */
static void make_status(struct sync *sync, uint32_t created)
{
    const struct doc *spec = doc_get(&sync->set, bytes_of_string("spec"));
    struct doc conditions = make_conditions(sync);
    int64_t min_ready = tree_int(spec, "minReadySeconds");
    int64_t unlisted = created + sync->unready + sync->available, labeled = unlisted;
    int64_t ready = sync->available, available = sync->available, next = INT64_MAX;
    struct doc status = doc_object();

    for (uint32_t i = 0; i < sync->count; i++) {
        const struct owned_pod *pod = &sync->pods[i];
        int64_t at = pod_facts_available_at(&pod->facts, min_ready);
        labeled += has_template_labels(sync, pod);
        ready += pod->facts.is_ready;
        available += at <= sync->now;
        next = at > sync->now && at < next ? at : next;
    }
    tree_set(&sync->tree, &status, "replicas", doc_int(sync->count + unlisted));
    tree_set(&sync->tree, &status, "fullyLabeledReplicas", doc_int(labeled));
    tree_set(&sync->tree, &status, "readyReplicas", doc_int(ready));
    tree_set(&sync->tree, &status, "availableReplicas", doc_int(available));
    if (sync->set_kind->builtin == KIND_REPLICA_SET) {
        tree_set(&sync->tree, &status, "terminatingReplicas", doc_int(sync->terminating));
    }
    tree_set(&sync->tree, &status, "observedGeneration",
        doc_int(tree_int(doc_get(&sync->set, bytes_of_string("metadata")), "generation")));
    if (conditions.count > 0) {
        tree_set(&sync->tree, &status, "conditions", conditions);
    }
    sync->after = tree_shallow(&sync->tree, &sync->set);
    tree_set(&sync->tree, &sync->after, "status", status);
    sync->reaction->again_ms = next == INT64_MAX ? 0 : (uint64_t)next * MS_PER_S;
}

static enum err manage(struct sync *sync)
{
    int64_t missing = count_missing(sync);
    int64_t allowed =
        sync->just_created < THROTTLED_PER_S ? THROTTLED_PER_S - sync->just_created : 0;
    bool is_delayed = sync->is_throttled && missing > allowed;
    uint32_t created = 0;
    enum err err = ERR_OK;

    missing = is_delayed ? allowed : missing;
    if (sync->input->refusal.size > 0) {
        pod_template_note_refusal(sync->input, sync->set_kind, &sync->set, sync->reaction);
        missing = pod_template_admitted(sync->input, missing > 0 ? missing : 0);
    }
    if (!sync->is_deleting && missing > 0) {
        err = create_pods(sync, (uint32_t)missing, &created);
    } else if (!sync->is_deleting && missing < 0) {
        err = delete_pods(sync, (uint32_t)-missing);
    }
    if (err != ERR_OK) {
        return err;
    }
    make_status(sync, created);
    if (is_delayed) {
        sync->reaction->again_ms = (uint64_t)(sync->now + 1) * MS_PER_S;
    }
    err = sync->tree.err;
    if (err == ERR_OK) {
        bool is_fence = sync->reaction->decisions_count > 0;
        err = reaction_decide(sync->reaction, DECISION_UPDATE, sync->set_kind, sync->after);
        if (err == ERR_OK) {
            sync->reaction->decisions[sync->reaction->decisions_count - 1].is_fence = is_fence;
        }
    }
    return err;
}

/* A ReplicationController names the labels alone. */
static enum err read_selector(struct sync *sync)
{
    const struct doc *selector = tree_at(&sync->set, "spec.selector");

    return sync->set_kind->builtin == KIND_REPLICA_SET
               ? label_selector_read(selector, sync->input->arena, &sync->selector)
               : label_selector_read_map(selector, sync->input->arena, &sync->selector);
}

enum err replicaset_keep(const struct reactor_input *input, const struct schema_kind *kind,
    struct reaction *out_reaction)
{
    struct sync sync = {.input = input,
        .reaction = out_reaction,
        .set_kind = kind,
        .pod_kind = builtin_kind(KIND_POD),
        .now = (int64_t)(input->now_ms / MS_PER_S)};
    struct arena *arena = input->arena;
    enum err err = object_key_decode(input->key, &sync.key);

    tree_init(&sync.tree, arena);
    sync.object = err == ERR_OK ? view_get(input->view, &sync.key) : NULL;
    if (sync.object == NULL) {
        return err;
    }
    err = object_doc_of(sync.object, sync.set_kind, 0, arena, &sync.set);
    if (err == ERR_OK) {
        err = read_selector(&sync);
    }
    if (err == ERR_OK) {
        err = label_selector_read_map(
            tree_at(&sync.set, "spec.template.metadata.labels"), arena, &sync.template_labels);
    }
    sync.is_deleting = tree_at(&sync.set, "metadata.deletionTimestamp") != NULL;
    if (err == ERR_OK) {
        err = find_pods(&sync);
    }
    /* Those that were adopted or released change first; that is a reason to look again. */
    return err != ERR_OK || out_reaction->decisions_count > 0 ? err : manage(&sync);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    return replicaset_keep(input, builtin_kind(KIND_REPLICA_SET), out_reaction);
}

const struct reactor replicaset_reactor = {.name = "replicaset-controller",
    .version = 4,
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react,
    .forget = key_cache_forget};
