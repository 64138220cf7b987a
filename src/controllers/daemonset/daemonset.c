/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The DaemonSet controller: runs one pod on every eligible node.
 *
 * Each pod is created with a node affinity that names its node, and the scheduler binds it. The
 * target node can be read from the pod, so it is stored nowhere else. All decisions of one
 * reconcile run form one command, which requires the DaemonSet to be unchanged, so no node gets two
 * pods.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/daemonset/daemonset_nodes.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/owned_pods.h"
#include "controllers/pod_template.h"
#include "controllers/reaction.h"
#include "controllers/workload/template_history.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/apps/template_generation.h"
#include "state/level.h"

#define FAILURES "reckon.dev/failures-before" /* Counts consecutive pod failures on a node. */

enum {
    MS_PER_S = 1000,
    CREATE_MAX = 200,
    DELETE_MAX = 400,
    BACK_OFF_MAX_S = 900,
    BACK_OFF_RESET_S = 1800 /* A pod that ran this long resets the failure count. */
};

/* The state of one reconcile of a DaemonSet. */
struct round {
    const struct reactor_input *input;
    struct reaction *reaction;
    const struct schema_kind *kind;
    struct tree tree;
    struct doc doc;
    const struct doc *spec;
    struct bytes name, namespace;
    struct template_history history;
    struct daemonset_nodes nodes;
    struct doc tolerations;
    struct name_suffix suffix;
    uint32_t created, created_max, deleted;
    int64_t now; /* Seconds. */
};

/* -- Change handlers --------------------------------------------------------------------------- */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct schema_kind *own = builtin_kind(KIND_DAEMON_SET);

    if (kind->builtin == KIND_DAEMON_SET) {
        owned_pods_enqueue_owner(change, touch);
    } else if (kind->builtin == KIND_CONTROLLER_REVISION) {
        template_history_enqueue(change, own, touch);
    } else if (kind->builtin == KIND_POD) {
        claims_touch(change, own, view, touch);
        daemonset_nodes_mark_pod(change, view, touch);
    } else if (kind->builtin == KIND_NODE) {
        daemonset_nodes_mark_node(change, view, touch);
    }
}

/* -- Creating and deleting pods ---------------------------------------------------------------- */

/* Add the default tolerations that let daemon pods run on unhealthy or cordoned nodes. */
static void make_tolerations(struct round *round)
{
    static const struct {
        const char *key, *effect;
        bool needs_host_network;
    } usual[] = {{"node.kubernetes.io/not-ready", "NoExecute", false},
        {"node.kubernetes.io/unreachable", "NoExecute", false},
        {"node.kubernetes.io/disk-pressure", "NoSchedule", false},
        {"node.kubernetes.io/memory-pressure", "NoSchedule", false},
        {"node.kubernetes.io/pid-pressure", "NoSchedule", false},
        {"node.kubernetes.io/unschedulable", "NoSchedule", false},
        {"node.kubernetes.io/network-unavailable", "NoSchedule", true}};
    const struct doc *spec = GET(round->spec, DaemonSetSpec.template.spec);
    const struct doc *given = GET(spec, PodSpec.tolerations);

    round->tolerations = given == NULL ? doc_array() : tree_shallow(&round->tree, given);
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++) {
        struct doc toleration = doc_object();

        if (usual[i].needs_host_network && !GET_BOOL(spec, PodSpec.hostNetwork)) {
            continue;
        }
        SET_FIELD(&round->tree, &toleration, Toleration.key, doc_text(usual[i].key));
        SET_FIELD(&round->tree, &toleration, Toleration.operator, doc_text("Exists"));
        SET_FIELD(&round->tree, &toleration, Toleration.effect, doc_text(usual[i].effect));
        for (uint32_t k = 0; k < round->tolerations.count; k++) {
            struct doc *own = &round->tolerations.elements[k];

            if (TEXT_IS(own, Toleration.key, usual[i].key) &&
                TEXT_IS(own, Toleration.operator, "Exists") &&
                TEXT_IS(own, Toleration.effect, usual[i].effect)) {
                *own = toleration; /* Without its tolerationSeconds. */
            }
        }
        if (!tree_has(&round->tolerations, &toleration)) {
            tree_append(&round->tree, &round->tolerations, toleration);
        }
    }
}

static void record_event(
    struct round *round, const char *reason, bool is_warning, const char *what, struct bytes name)
{
    struct reactor_event event = {.schema = round->kind, .about = round->doc, .reason = reason};

    reaction_note(
        round->reaction, round->input->arena, &event, is_warning, "%s%.*s", what, TEXT_OF(name));
}

static enum err delete_pod(struct round *round, struct daemon_pod *pod)
{
    struct doc doc;

    if (pod->owned.facts.is_deleted || round->deleted == DELETE_MAX) {
        return ERR_OK;
    }
    round->deleted++;
    TRY(owned_pods_doc(&pod->owned, round->input->arena, &doc));
    record_event(round, "SuccessfulDelete", false, "Deleted pod: ", pod->owned.facts.name);
    return reaction_delete(round->reaction, KIND_POD, doc);
}

/* Return the template's affinity, with its required node affinity replaced by one for `node`. */
static struct doc affinity_to(struct round *round, struct bytes node)
{
    struct tree *tree = &round->tree;
    struct doc affinity =
        tree_shallow(tree, GET(round->spec, DaemonSetSpec.template.spec.affinity));
    struct doc required = object_edit_node_selector(
        tree, FIELD(NodeSelectorTerm.matchFields), "metadata.name", doc_string(node));

    object_edit_set_in(tree, &affinity, FIELD(Affinity.nodeAffinity),
        FIELD(NodeAffinity.requiredDuringSchedulingIgnoredDuringExecution), required);
    return affinity;
}

static struct doc make_pod(struct round *round, struct bytes node, int64_t failures,
    struct bytes prefix, struct bytes name)
{
    struct tree *tree = &round->tree;
    struct doc pod = pod_template_make(
        tree, round->kind, &round->doc, GET(round->spec, DaemonSetSpec.template), prefix, name);
    struct doc metadata = tree_shallow(tree, GET(&pod, Pod.metadata));
    struct doc spec = tree_shallow(tree, GET(&pod, Pod.spec));
    const struct doc *given = GET(&metadata, ObjectMeta.labels);
    struct doc labels = tree_shallow(tree, given);
    uint64_t generation;

    if (view_level(round->input->view) < LEVEL_MANAGERS ||
        !text_read_uint(
            tree_text(GET(&round->doc, Object.metadata.annotations), TEMPLATE_GENERATION),
            &generation)) {
        generation = (uint64_t)round->history.present.number;
    }
    tree_set(tree, &labels, TEMPLATE_HISTORY_LABEL, doc_string(round->history.present.hash));
    tree_set(tree, &labels, "pod-template-generation",
        tree_format(tree, "%llu", (unsigned long long)generation));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    if (failures > 0) {
        object_edit_set_entry(tree, &metadata, FIELD(ObjectMeta.annotations), FAILURES,
            tree_format(tree, "%lld", (long long)failures));
    }
    SET_FIELD(tree, &spec, PodSpec.tolerations, round->tolerations);
    SET_FIELD(tree, &spec, PodSpec.affinity, affinity_to(round, node));
    SET_FIELD(tree, &pod, Pod.metadata, metadata);
    SET_FIELD(tree, &pod, Pod.spec, spec);
    return pod;
}

static enum err create_pod(struct round *round, struct daemon_node *node, int64_t failures)
{
    struct bytes prefix = text_format(round->input->arena, "%.*s-", TEXT_OF(round->name));
    struct bytes name;
    struct doc pod;

    if (pod_template_admitted(round->input, round->created + 1) <= round->created) {
        return ERR_OK;
    }
    if (round->created == 0) {
        round->created_max = CREATE_MAX;
        pod = make_pod(round, node->name, failures, prefix, prefix);
        TRY(round->tree.err);
        TRY(pod_template_bound(round->input, &pod, &round->created_max));
    }
    if (round->created == round->created_max) {
        return ERR_OK; /* The next reconcile creates the rest. */
    }
    name = pod_template_name(round->input, &round->suffix, round->namespace, prefix);
    pod = make_pod(round, node->name, failures, prefix, name);
    if (name.size == 0) {
        return ERR_NO_MEMORY;
    }
    TRY(reaction_create(round->reaction, &round->tree, KIND_POD, pod));
    record_event(round, "SuccessfulCreate", false, "Created pod: ", name);
    node->is_creating = true;
    round->created++;
    return ERR_OK;
}

/* -- Terminated pods --------------------------------------------------------------------------- */

static int64_t end_of(const struct doc *pod, int64_t created)
{
    int64_t last = 0;

    FOR_EACH (container, GET_LIST(pod, Pod.status.containerStatuses)) {
        int64_t end =
            lookup_seconds(GET_TEXT(container, ContainerStatus.state.terminated.finishedAt));
        last = end > last ? end : last;
    }
    return last > 0 ? last : created;
}

/* Delete a terminated pod so that it is replaced, with exponential back-off for repeated
 * failures. */
static enum err replace_ended(
    struct round *round, struct daemon_node *node, struct daemon_pod *pod, int64_t *failures)
{
    int64_t end, delay = 1;
    uint64_t before = 0;
    struct bytes text;
    struct doc doc;
    bool is_failed;

    TRY(owned_pods_doc(&pod->owned, round->input->arena, &doc));
    text = tree_text(GET(&doc, Pod.metadata.annotations), FAILURES);
    end = end_of(&doc, pod->owned.facts.created);
    is_failed = TEXT_IS(&doc, Pod.status.phase, "Failed");
    if (!text_read_uint(text, &before) || before > 32 ||
        end - pod->owned.facts.created > BACK_OFF_RESET_S) {
        before = 0;
    }
    delay = delay << before < BACK_OFF_MAX_S ? delay << before : BACK_OFF_MAX_S;
    if (end + delay > round->now) {
        reaction_requeue_at(round->reaction, (uint64_t)(end + delay) * MS_PER_S);
        node->is_occupied = true;
        return ERR_OK;
    }
    *failures = (int64_t)before + 1;
    record_event(round, is_failed ? "FailedDaemonPod" : "SucceededDaemonPod", is_failed,
        is_failed ? "Found failed daemon pod, will try to kill it: "
                  : "Found succeeded daemon pod, will try to delete it: ",
        pod->owned.facts.name);
    return delete_pod(round, pod);
}

/* -- Per-node sync ----------------------------------------------------------------------------- */

/* Keep the node's oldest active pod, or one old and one new pod during a surge update. Delete the
 * others, and create a pod if none is left. */
static enum err sync_node(struct round *round, struct daemon_node *node, bool is_surging)
{
    int64_t failures = 0;

    for (uint32_t i = 0; i < node->count; i++) {
        struct daemon_pod *pod = &node->pods[i];
        struct daemon_pod **place = pod->is_new ? &node->fresh : &node->old;

        if (pod->owned.facts.is_deleted) {
            node->is_occupied = node->is_occupied || !is_surging;
        } else if (node->may_stay && pod->owned.facts.is_finished) {
            TRY(replace_ended(round, node, pod, &failures));
        } else if (!node->may_stay || *place != NULL ||
                   (!is_surging && (node->old != NULL || node->fresh != NULL))) {
            TRY(delete_pod(round, pod));
        } else {
            *place = pod;
        }
    }
    if (node->should_run && !node->is_occupied && node->old == NULL && node->fresh == NULL) {
        TRY(create_pod(round, node, failures));
    }
    return ERR_OK;
}

/* A number, or a percentage of `whole` rounded up. */
static int64_t share_of(const struct doc *value, int64_t whole)
{
    uint64_t percent = 0;

    if (value == NULL || value->type == DOC_INT) {
        return value == NULL ? 0 : value->integer;
    }
    return text_read_uint(bytes_of(value->text, value->count > 0 ? value->count - 1 : 0), &percent)
               ? ((int64_t)percent * whole + 99) / 100
               : 0;
}

/* Read as many of the settled nodes with an outdated pod as one reconcile can update. */
static enum err add_outdated(struct round *round, int64_t allowed)
{
    return daemonset_nodes_add_outdated(&round->nodes, allowed < DELETE_MAX ? allowed : DELETE_MAX);
}

/* Delete outdated pods: unavailable ones at once, the others within maxUnavailable. */
static enum err replace_old(struct round *round, int64_t unavailable_max)
{
    int64_t missing = round->nodes.unready;

    for (uint32_t i = 0; i < round->nodes.count; i++) {
        const struct daemon_node *node = &round->nodes.items[i];
        const struct daemon_pod *pod = node->fresh != NULL ? node->fresh : node->old;

        missing += node->should_run && (pod == NULL || !pod->is_available);
    }
    TRY(add_outdated(round, unavailable_max - missing));
    for (uint32_t i = 0; i < round->nodes.count; i++) {
        struct daemon_node *node = &round->nodes.items[i];

        if (node->should_run && node->old != NULL &&
            (!node->old->is_available || missing < unavailable_max)) {
            missing += node->old->is_available;
            TRY(delete_pod(round, node->old));
        }
    }
    return ERR_OK;
}

/* Create new pods next to outdated ones, and delete each old pod once its replacement is
 * available, or it is itself not ready. */
static enum err surge(struct round *round, int64_t surge_max)
{
    int64_t surging = 0;

    for (uint32_t i = 0; i < round->nodes.count; i++) {
        struct daemon_node *node = &round->nodes.items[i];

        if (node->old != NULL && node->fresh != NULL &&
            (node->fresh->is_available || !node->old->owned.facts.is_ready)) {
            TRY(delete_pod(round, node->old));
        } else {
            surging += node->old != NULL && node->fresh != NULL;
        }
    }
    TRY(add_outdated(round, surge_max - surging));
    for (uint32_t i = 0; i < round->nodes.count; i++) {
        struct daemon_node *node = &round->nodes.items[i];

        if (node->should_run && node->old != NULL && node->fresh == NULL &&
            (!node->old->is_available || surging < surge_max)) {
            surging += node->old->is_available;
            TRY(create_pod(round, node, 0));
        }
    }
    return ERR_OK;
}

/* Delete the unscheduled pods for a node that is gone. pod_garbage.c deletes the scheduled ones. */
static enum err delete_without_node(struct round *round, struct daemon_node *node)
{
    for (uint32_t i = 0; i < node->count; i++) {
        if (!node->exists && node->name.size > 0 && node->pods[i].owned.facts.node.size == 0) {
            TRY(delete_pod(round, &node->pods[i]));
        }
    }
    return ERR_OK;
}

static void requeue_when_available(struct round *round, const struct daemon_node *node)
{
    for (uint32_t i = 0; i < node->count; i++) {
        if (!node->pods[i].is_available && node->pods[i].available_at != INT64_MAX) {
            reaction_requeue_at(round->reaction, (uint64_t)node->pods[i].available_at * MS_PER_S);
        }
    }
}

/* The number of settled nodes that should run a pod. All of them have one. */
static int64_t count_settled(const struct round *round)
{
    return round->nodes.unready + round->nodes.available + round->nodes.outdated;
}

static enum err manage(struct round *round)
{
    const struct doc *strategy = GET(round->spec, DaemonSetSpec.updateStrategy);
    const struct doc *rolling = TEXT_IS(strategy, DaemonSetUpdateStrategy.type, "RollingUpdate")
                                    ? GET(strategy, DaemonSetUpdateStrategy.rollingUpdate)
                                    : NULL;
    int64_t desired = count_settled(round), more, fewer;
    enum err err = ERR_OK;

    for (uint32_t i = 0; i < round->nodes.count && err == ERR_OK; i++) {
        desired += round->nodes.items[i].should_run;
        requeue_when_available(round, &round->nodes.items[i]);
        err = delete_without_node(round, &round->nodes.items[i]);
    }
    more = share_of(GET(rolling, RollingUpdateDaemonSet.maxSurge), desired);
    fewer = share_of(GET(rolling, RollingUpdateDaemonSet.maxUnavailable), desired);
    TRY(err);
    for (uint32_t i = 0; i < round->nodes.count; i++) {
        if (round->nodes.items[i].exists) {
            TRY(sync_node(round, &round->nodes.items[i], more > 0));
        }
    }
    if (rolling == NULL) {
        return ERR_OK;
    }
    return more > 0 ? surge(round, more) : replace_old(round, fewer > 0 ? fewer : 1);
}

/* -- Status ------------------------------------------------------------------------------------ */

static enum err write_status(struct round *round)
{
    struct tree *tree = &round->tree;
    const struct doc *conditions = GET(&round->doc, DaemonSet.status.conditions);
    int64_t desired = count_settled(round), current = desired;
    int64_t misscheduled = round->nodes.misscheduled, updated = desired - round->nodes.outdated;
    int64_t ready = desired - round->nodes.unready, available = ready;
    struct doc status = doc_object();

    for (uint32_t i = 0; i < round->nodes.count; i++) {
        const struct daemon_node *node = &round->nodes.items[i];
        const struct daemon_pod *pod =
            node->fresh != NULL && (node->old == NULL || node->fresh->is_available) ? node->fresh
                                                                                    : node->old;

        desired += node->should_run;
        misscheduled += node->exists && !node->should_run && node->count > 0;
        current += node->should_run && (node->count > 0 || node->is_creating);
        updated +=
            node->should_run && node->old == NULL && (node->fresh != NULL || node->is_creating);
        ready += node->should_run && pod != NULL && pod->owned.facts.is_ready;
        available += node->should_run && pod != NULL && pod->is_available;
    }
    SET_FIELD(tree, &status, DaemonSetStatus.currentNumberScheduled, doc_int(current));
    SET_FIELD(tree, &status, DaemonSetStatus.numberMisscheduled, doc_int(misscheduled));
    SET_FIELD(tree, &status, DaemonSetStatus.desiredNumberScheduled, doc_int(desired));
    SET_FIELD(tree, &status, DaemonSetStatus.numberReady, doc_int(ready));
    SET_FIELD(tree, &status, DaemonSetStatus.observedGeneration,
        doc_int(GET_INT(&round->doc, DaemonSet.metadata.generation)));
    SET_FIELD(tree, &status, DaemonSetStatus.updatedNumberScheduled, doc_int(updated));
    SET_FIELD(tree, &status, DaemonSetStatus.numberAvailable, doc_int(available));
    SET_FIELD(tree, &status, DaemonSetStatus.numberUnavailable, doc_int(desired - available));
    if (round->history.collisions > 0) {
        SET_FIELD(
            tree, &status, DaemonSetStatus.collisionCount, doc_int(round->history.collisions));
    }
    SET_OPTIONAL(tree, &status, DaemonSetStatus.conditions, conditions);
    return reaction_update_status(round->reaction, tree, KIND_DAEMON_SET, &round->doc, status);
}

/* -- Reconcile --------------------------------------------------------------------------------- */

static bool has_pods(void *data, const struct template_revision *revision)
{
    return daemonset_nodes_have_hash(data, revision->hash);
}

static enum err reconcile(struct round *round, const struct object *object)
{
    const struct doc *limit = GET(round->spec, DaemonSetSpec.revisionHistoryLimit);
    const struct owned_pods_query query = {.input = round->input,
        .kind = round->kind,
        .object = object,
        .owner = &round->doc,
        .is_cached = round->nodes.cache->is_built};
    struct owned_pods owned;

    TRY(template_history_claim(&owned, query, &round->tree, round->reaction));
    /* Apply adoptions and releases first. They trigger another reconcile. */
    if (round->reaction->decisions_count > 0 ||
        HAS(&round->doc, DaemonSet.metadata.deletionTimestamp)) {
        return ERR_OK;
    }
    round->history = (struct template_history){.input = round->input,
        .reaction = round->reaction,
        .tree = &round->tree,
        .collisions = GET_INT(&round->doc, DaemonSet.status.collisionCount)};
    TRY(template_history_sync(&round->history, round->kind, &round->doc, object));
    make_tolerations(round);
    round->nodes.hash = round->history.present.hash;
    TRY(daemonset_nodes_read(&round->nodes));
    pod_template_note_refusal(round->input, round->kind, &round->doc, round->reaction);
    TRY(manage(round));
    TRY(template_history_clean(
        &round->history, limit == NULL ? 10 : limit->integer, has_pods, &round->nodes));
    return write_status(round);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct round round = {.input = input,
        .reaction = out_reaction,
        .kind = builtin_kind(KIND_DAEMON_SET),
        .now = (int64_t)(input->now_ms / MS_PER_S)};
    const struct object *object;
    struct object_key key;
    enum err err = lookup_reconciled(input, &key, &round.doc, &object);

    tree_init(&round.tree, input->arena);
    name_suffix_init(&round.suffix, input->chance);
    if (err != ERR_OK || object == NULL) {
        return err;
    }
    round.name = key.name;
    round.namespace = key.namespace;
    round.spec = GET(&round.doc, DaemonSet.spec);
    round.nodes = (struct daemonset_nodes){.input = input,
        .cache = key_cache_open(input),
        .set = object,
        .spec = round.spec,
        .tolerations = &round.tolerations,
        .now = round.now};
    if (round.nodes.cache == NULL) {
        return ERR_NO_MEMORY;
    }
    return key_cache_close(input, round.nodes.cache, reconcile(&round, object));
}

const struct reactor daemonset_reactor = {.name = "daemonset-controller",
    .version = 6,
    .user = "system:serviceaccount:kube-system:daemon-set-controller",
    .simulation = REACTOR_JUMPING,
    .on_change = on_change,
    .react = react,
    .forget = key_cache_forget};
