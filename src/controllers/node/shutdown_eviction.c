/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/node/shutdown_eviction.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/arena_array.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/node/eviction_rate.h"
#include "controllers/node/pod_disruption.h"
#include "controllers/volume/volume_claim.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/kubelet/shutdown_reason.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum {
    DECISIONS_MAX = 500,
    RETRY_MS = 5000, /* Another node may become ready. */
    POD_ARENA_MAX = 64 << 20,
    NODES_ARENA_MAX = 1 << 30
};

static const struct pod_disruption disruption = {
    .reason = SHUTDOWN_DELETION_REASON, .message = "The node is shutting down"};

struct pass {
    const struct reactor_input *input;
    struct reaction *reaction;
    struct view_list unread; /* The nodes are read only until one suits the pod. */
    struct arena *nodes_arena;
    struct doc *ready_nodes;
    uint32_t ready_count, ready_capacity;
};

static bool may_be_shutting_down(const struct object *node)
{
    return node != NULL && lookup_mentions(node, "status", "conditions", SHUTDOWN_REASON);
}

void shutdown_eviction_on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    const struct object *node = NULL;

    if (kind->builtin == KIND_NODE) {
        node = change->after;
    } else if (kind->builtin == KIND_POD && change->after != NULL &&
               (!lookup_is_unchanged(change, "spec", "nodeName") ||
                   lookup_mentions(change->after, "status", "conditions", disruption.reason))) {
        const struct object_key key =
            lookup_cluster_key(KIND_NODE, object_peek_text(change->after, "spec", "nodeName"));

        node = key.name.size == 0 ? NULL : view_get(view, &key);
    }
    if (may_be_shutting_down(node)) {
        struct object_key key = object_key_of("reckon", SHUTDOWN_EVICTION_RESOURCE, "", "");

        key.name = lookup_key(node).name;
        lookup_touch(touch, &key);
    }
}

/* -- Whether a pod may leave ------------------------------------------------------------------- */

static bool has_running(const struct doc *statuses)
{
    FOR_EACH (status, statuses) {
        if (HAS(status, ContainerStatus.state.running)) {
            return true;
        }
    }
    return false;
}

/* The agent fails such a pod. Were it deleted, an exit code of 0 would count as success. */
static bool is_failed_by_agent(const struct doc *pod)
{
    return !TEXT_IS(pod, Pod.spec.restartPolicy, "Always") &&
           (has_running(GET_LIST(pod, Pod.status.containerStatuses)) ||
               has_running(GET_LIST(pod, Pod.status.initContainerStatuses)));
}

/* Whether it asks to stay on a node that is not ready, or could be scheduled to one. */
static bool tolerates_unready_node(const struct doc *pod)
{
    const struct doc *tolerations = GET_LIST(pod, Pod.spec.tolerations);
    struct taint taint = {.key = bytes_of_string(TAINT_NOT_READY), .effect = TAINT_NO_SCHEDULE};

    if (taint_is_tolerated(&taint, tolerations)) {
        return true;
    }
    taint.effect = TAINT_NO_EXECUTE;
    FOR_EACH (toleration, tolerations) {
        struct doc one = *tolerations;

        one.elements += INDEX_OF(toleration);
        one.count = 1;
        if (taint_is_tolerated(&taint, &one)) {
            return !HAS(toleration, Toleration.tolerationSeconds);
        }
    }
    return false;
}

static bool may_write(const struct doc *containers, struct bytes volume)
{
    FOR_EACH (container, containers) {
        FOR_EACH (mount, GET_LIST(container, Container.volumeMounts)) {
            if (bytes_are_equal(GET_TEXT(mount, VolumeMount.name), volume) &&
                !GET_BOOL(mount, VolumeMount.readOnly)) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the pod may have data that outlasts a reboot, and that its replacement would not get. */
static bool has_own_data(const struct doc *pod)
{
    FOR_EACH (volume, GET_LIST(pod, Pod.spec.volumes)) {
        const struct bytes name = GET_TEXT(volume, Volume.name);

        if ((HAS(volume, Volume.emptyDir) && GET_TEXT(volume, Volume.emptyDir.medium).size == 0) ||
            HAS(volume, Volume.ephemeral) ||
            (HAS(volume, Volume.csi) && !GET_BOOL(volume, Volume.csi.readOnly)) ||
            (HAS(volume, Volume.hostPath) &&
                (may_write(GET_LIST(pod, Pod.spec.containers), name) ||
                    may_write(GET_LIST(pod, Pod.spec.initContainers), name)))) {
            return true;
        }
    }
    return false;
}

/* Whether the template of a built-in controller names a node. */
static bool is_pinned(const struct view *view, const struct object *pod,
    const struct object_owner *controller, struct arena *arena)
{
    static const struct {
        const char *name;
        enum builtin kind;
    } kinds[] = {{"ReplicaSet", KIND_REPLICA_SET}, {"StatefulSet", KIND_STATEFUL_SET},
        {"ReplicationController", KIND_REPLICATION_CONTROLLER}, {"Job", KIND_JOB}};
    static const struct pick pod_spec[] = {{"nodeName", NULL}, {NULL, NULL}};
    static const struct pick template[] = {{"spec", pod_spec}, {NULL, NULL}};
    static const struct pick spec[] = {{"template", template}, {NULL, NULL}};
    static const struct pick fields[] = {{"spec", spec}, {NULL, NULL}};

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct object_key key =
            lookup_key_in(kinds[i].kind, lookup_key(pod).namespace, controller->name);
        const struct object *owner =
            text_is(controller->kind, kinds[i].name) ? view_get(view, &key) : NULL;
        struct doc doc;

        if (owner != NULL && pick_read(object_body(owner), fields, arena, &doc) == ERR_OK) {
            return GET_TEXT(&doc, ReplicaSet.spec.template.spec.nodeName).size > 0;
        }
    }
    return false;
}

/* -- Whether another node could run it --------------------------------------------------------- */

/* The ready node at `place`, or NULL after the last one. One that cannot be read is left out. */
static enum err get_ready_node(struct pass *pass, uint32_t place, const struct doc **out_node)
{
    static const struct pick metadata[] = {{"name", NULL}, {"labels", NULL}, {NULL, NULL}};
    static const struct pick spec[] = {{"taints", NULL}, {"unschedulable", NULL}, {NULL, NULL}};
    static const struct pick condition[] = {{"type", NULL}, {"status", NULL}, {NULL, NULL}};
    static const struct pick status[] = {{"conditions", condition}, {NULL, NULL}};
    static const struct pick fields[] = {
        {"metadata", metadata}, {"spec", spec}, {"status", status}, {NULL, NULL}};
    const struct object *object;
    struct doc node;

    while (place == pass->ready_count && (object = view_list_next(&pass->unread)) != NULL) {
        if (pick_read(object_body(object), fields, pass->nodes_arena, &node) == ERR_OK &&
            condition_is_true(&node, "Ready") && !GET_BOOL(&node, Node.spec.unschedulable)) {
            pass->ready_nodes = arena_array_reserve(pass->nodes_arena, pass->ready_nodes,
                pass->ready_count, &pass->ready_capacity, sizeof node);
            if (pass->ready_nodes == NULL) {
                return ERR_NO_MEMORY;
            }
            pass->ready_nodes[pass->ready_count++] = node;
        }
    }
    *out_node = place < pass->ready_count ? &pass->ready_nodes[place] : NULL;
    return ERR_OK;
}

/* The node affinity of the pod, followed by that of each of its PersistentVolumes. */
struct affinities {
    struct node_match *items;
    uint32_t count;
};

static enum err read_affinities(const struct view *view, struct bytes namespace,
    const struct doc *pod, struct arena *arena, struct affinities *affinities)
{
    affinities->items = arena_alloc_array(
        arena, 1 + (size_t)GET_COUNT(pod, Pod.spec.volumes), sizeof *affinities->items);
    if (affinities->items == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(node_match_read(&affinities->items[affinities->count++], GET(pod, Pod.spec), arena));
    FOR_EACH (source, GET_LIST(pod, Pod.spec.volumes)) {
        const struct bytes name = GET_TEXT(source, Volume.persistentVolumeClaim.claimName);
        struct volume_claim claim;
        struct doc volume;

        if (name.size == 0) {
            continue;
        }
        TRY(volume_claim_read(view, namespace, name, arena, &claim));
        if (claim.phase == VOLUME_CLAIM_MISSING || claim.is_going) {
            return ERR_NOT_FOUND;
        }
        if (claim.volume.size > 0) {
            TRY(volume_claim_volume(view, claim.volume, arena, &volume));
            if (HAS(&volume, PersistentVolume.spec.hostPath)) {
                return ERR_UNSUPPORTED; /* Its data is on this node, whatever its affinity says. */
            }
            TRY(volume_claim_node_affinity(
                &volume, arena, &affinities->items[affinities->count++]));
        }
    }
    return ERR_OK;
}

static bool suits(const struct doc *node, const struct doc *pod, struct affinities affinities)
{
    const struct placement_node labelled = {
        .name = GET_TEXT(node, Node.metadata.name), .labels = GET(node, Node.metadata.labels)};

    for (uint32_t i = 0; i < affinities.count; i++) {
        if (!node_match_allows(&affinities.items[i], &labelled)) {
            return false;
        }
    }
    FOR_EACH (item, GET_LIST(node, Node.spec.taints)) {
        const struct taint taint = taint_of(item);

        if (taint.effect != TAINT_PREFER_NO_SCHEDULE &&
            !taint_is_tolerated(&taint, GET_LIST(pod, Pod.spec.tolerations))) {
            return false;
        }
    }
    return true;
}

/* Free resources do not count, because only a pending pod makes an autoscaler add a node. A pod
 * that cannot be read, or whose claims cannot, stays. */
static enum err can_move(struct pass *pass, const struct object *object, bool *out_can)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = POD_ARENA_MAX};
    const struct view *view = pass->input->view;
    struct affinities affinities = {0};
    struct object_owner controller;
    const struct doc *node = NULL;
    struct doc pod;

    *out_can = false;
    /* A replacement that names this node has no PodScheduled, so it is not replaced in turn. */
    if (!object_peek_controller(object, &controller) ||
        object_doc_of(object, builtin_kind(KIND_POD), 0, &arena, &pod) != ERR_OK ||
        !condition_is_true(&pod, "PodScheduled") || is_failed_by_agent(&pod) ||
        has_own_data(&pod) || tolerates_unready_node(&pod) ||
        is_pinned(view, object, &controller, &arena) ||
        read_affinities(view, lookup_key(object).namespace, &pod, &arena, &affinities) != ERR_OK) {
        return ERR_OK;
    }
    for (uint32_t place = 0; place == 0 || (node != NULL && !*out_can); place++) {
        TRY(get_ready_node(pass, place, &node));
        *out_can = node != NULL && suits(node, &pod, affinities);
    }
    return ERR_OK;
}

/* -- Reconciling ------------------------------------------------------------------------------- */

static enum err evict(const struct pass *pass, const struct object *pod, struct bytes node_name)
{
    const struct reactor_input *input = pass->input;
    struct reactor_event event = {.schema = builtin_kind(KIND_POD), .reason = SHUTDOWN_REASON};

    if (!pod_disruption_is_marked(pod, &disruption)) {
        return pod_disruption_mark(input, pod, &disruption, pass->reaction);
    }
    TRY(object_doc_reference(pod, input->arena, &event.about));
    TRY(reaction_delete(pass->reaction, KIND_POD, event.about));
    event.after = pass->reaction->decisions_count;
    reaction_note(pass->reaction, input->arena, &event, false,
        "Deleting the pod, because node %.*s is shutting down", TEXT_OF(node_name));
    return ERR_OK;
}

enum err shutdown_eviction_reconcile(
    const struct reactor_input *input, struct bytes node_name, struct reaction *out_reaction)
{
    AUTO(arena_deinit) struct arena nodes_arena = {.size_max = NODES_ARENA_MAX};
    struct pass pass = {.input = input, .reaction = out_reaction, .nodes_arena = &nodes_arena};
    const struct object_key key = lookup_cluster_key(KIND_NODE, node_name);
    const struct object *object;
    struct index_walk walk;
    size_t size = 0;
    struct doc node;

    TRY(lookup_object(input, &key, &node, &object));
    if (!TEXT_IS(condition_find(&node, "Ready"), NodeCondition.reason, SHUTDOWN_REASON) ||
        condition_is_true(&node, "Ready")) {
        return ERR_OK;
    }
    out_reaction->is_separate = true;
    reaction_requeue_at(out_reaction, input->now_ms + RETRY_MS);
    lookup_list_all(&pass.unread, input->view, KIND_NODE);
    view_find(&walk, input->view, INDEX_BY_NODE, node_name);
    while ((object = index_walk_next(&walk)) != NULL) {
        bool can = false;

        if (out_reaction->decisions_count == DECISIONS_MAX || size > REACTION_BATCH_SIZE_MAX) {
            reaction_requeue_at(out_reaction, input->now_ms + 1);
            break;
        }
        if (!object_peek_has(object, "metadata", "deletionTimestamp") &&
            !lookup_is_finished(object)) {
            TRY(can_move(&pass, object, &can));
        }
        if (can && !reaction_skips_full(out_reaction, input->arena, object)) {
            size += object_body(object).size;
            TRY(evict(&pass, object, node_name));
        }
    }
    return ERR_OK;
}
