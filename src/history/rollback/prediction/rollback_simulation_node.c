/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that stands in for nodes and external controllers in a rollback simulation: pods
 * become ready, terminating pods end, and external finalizers are removed.
 */
#include "history/rollback/rollback_impl.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/pod_facts.h"
#include "controllers/reaction.h"
#include "controllers/volume/volume_trash.h"
#include "history/releases/gitops_tracking_record.h"
#include "history/rollback/kinds/rollback_swap.h"
#include "history/rollback/plan/doc_path.h"
#include "history/rollback/prediction/rollback_simulation.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/hollow_pod.h"
#include "state/registry/type_registry.h"

/* After this time an unscheduled pod counts as ready too, since the cluster may gain capacity. */
enum { SCHEDULING_SECONDS = 3600, MS_PER_S = 1000, SCRATCH_MAX = 64 << 20 };

static bool is_starting(const struct object *pod)
{
    struct pod_facts info;

    pod_facts_read(pod, &info);
    return pod_facts_is_active(&info) && !info.is_ready;
}

bool rollback_simulation_is_on_failed_node(const struct view *view, const struct object *pod)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
    const struct object_key key =
        lookup_cluster_key(KIND_NODE, object_peek_text(pod, "spec", "nodeName"));
    const struct object *node = key.name.size > 0 ? view_get(view, &key) : NULL;
    struct doc conditions;

    if (node == NULL || doc_msgpack_decode(object_peek_value(node, "status", "conditions"),
                            &scratch, &conditions, NULL) != ERR_OK) {
        return false;
    }
    FOR_EACH (condition, &conditions) {
        if (TEXT_IS(condition, Condition.type, "Ready")) {
            return !TEXT_IS(condition, Condition.status, "True");
        }
    }
    return false;
}

static bool has_work(const struct change *change, const struct schema_kind *kind,
    const struct view *view, bool on_failed_node)
{
    const bool is_pod = kind->builtin == KIND_POD;

    return change->after != NULL &&
           (rollback_is_terminating(change->after) || (is_pod && is_starting(change->after))) &&
           (is_pod && rollback_simulation_is_on_failed_node(view, change->after)) == on_failed_node;
}

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (has_work(change, kind, view, false)) {
        reactor_touch(touch, change_key(change));
    }
}

static void on_change_of_failed(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (has_work(change, kind, view, true)) {
        reactor_touch(touch, change_key(change));
    }
}

static bool is_builtin_finalizer(struct bytes name)
{
    return text_is(name, "foregroundDeletion") || text_is(name, "orphan") ||
           text_is(name, VOLUME_TRASH_FINALIZER) || text_is(name, ROLLBACK_SWAP_FINALIZER) ||
           text_begins(name, "kubernetes.io/") || text_begins(name, "batch.kubernetes.io/");
}

static enum err finish_deletion(struct tree *tree, const struct schema_kind *kind,
    const struct object_key *key, struct doc doc, struct reaction *reaction)
{
    const struct doc *finalizers = GET(&doc, Object.metadata.finalizers);
    struct doc simulated = doc_array();
    enum err err;

    FOR_EACH (finalizer, finalizers) {
        if (is_builtin_finalizer(doc_bytes(finalizer)) ||
            gitops_record_is_finalizer(key, doc_bytes(finalizer))) {
            tree_append(tree, &simulated, *finalizer);
        }
    }
    if (simulated.count < tree_count(finalizers)) {
        doc_path_set(tree, &doc, "metadata finalizers", &simulated);
        TRY(tree->err);
        return reaction_decide(reaction, DECISION_UPDATE, kind, doc);
    }
    if (kind->builtin != KIND_POD) {
        return ERR_OK;
    }
    err = reaction_decide(reaction, DECISION_DELETE, kind, doc);
    reaction->decisions[0].grace_seconds = 0;
    return err;
}

static enum err start_pod(
    const struct reactor_input *input, struct tree *tree, struct doc pod, struct reaction *reaction)
{
    int64_t created = lookup_seconds(GET_TEXT(&pod, Pod.metadata.creationTimestamp));
    uint64_t deadline_ms = (uint64_t)(created + SCHEDULING_SECONDS) * MS_PER_S;
    struct doc now = lookup_now(input, tree);

    if (GET_TEXT(&pod, Pod.spec.nodeName).size == 0 && input->now_ms < deadline_ms) {
        reaction->again_ms = deadline_ms;
        return ERR_OK;
    }
    if (tree->err == ERR_OK) {
        hollow_pod_set_status(tree, &pod, &(struct hollow_pod){.now = doc_bytes(&now)});
    }
    TRY(tree->err);
    return reaction_decide(reaction, DECISION_UPDATE, builtin_kind(KIND_POD), pod);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object = NULL;
    const struct schema_kind *kind;
    struct object_key key;
    struct tree tree = {.arena = input->arena};
    struct doc doc;

    TRY(lookup_reconciled(input, &key, &doc, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    kind = registry_kind_of(input->view, &key);
    if (rollback_is_terminating(object)) {
        return finish_deletion(&tree, kind, &key, doc, out_reaction);
    }
    return kind->builtin == KIND_POD && is_starting(object)
               ? start_pod(input, &tree, doc, out_reaction)
               : ERR_OK;
}

const struct reactor rollback_simulation_node = {
    .name = "simulated-node", .version = 1, .on_change = on_change, .react = react};

const struct reactor rollback_simulation_failed_node = {.name = "simulated-failed-node",
    .version = 1,
    .on_change = on_change_of_failed,
    .react = react};
