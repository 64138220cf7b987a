/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/kinds/rollback_pending_rollout.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "history/rollback/prediction/rollback_simulation.h"
#include "history/rollback/rollback_impl.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/view_owner.h"

enum { SCRATCH_MAX = 64 << 20 };

struct waiting {
    const struct view *now;
    bool has_failed_node; /* A pod is on a node that is not ready. */
    bool lacks_node;      /* A pod fits on no node. */
    bool is_refused;      /* A ReplicaSet cannot create a pod. */
    bool is_advancing;    /* A pod is terminating, which frees room and quota. */
};

const char *rollback_pending_rollout_obstacle(
    enum builtin kind, const struct doc *spec, struct bytes pod)
{
    const uint8_t *dash = memrchr(pod.base, '-', pod.size);
    const int64_t partition = GET_INT(spec, StatefulSetSpec.updateStrategy.rollingUpdate.partition);
    uint64_t ordinal = 0;

    if (kind == KIND_DEPLOYMENT) {
        return GET_BOOL(spec, WorkloadSpec.paused) ? "its Deployment is paused" : NULL;
    }
    if (kind != KIND_STATEFUL_SET && kind != KIND_DAEMON_SET) {
        return "nothing replaces it by a rolling update";
    }
    if (TEXT_IS(spec, StatefulSetSpec.updateStrategy.type, "OnDelete")) {
        return "its workload has the update strategy OnDelete";
    }
    if (dash != NULL) {
        (void)text_read_uint(
            bytes_of(dash + 1, pod.size - (size_t)(dash + 1 - pod.base)), &ordinal);
    }
    return partition > 0 &&
                   (int64_t)ordinal - GET_INT(spec, StatefulSetSpec.ordinals.start) < partition
               ? "it is below its StatefulSet's partition"
               : NULL;
}

static enum err examine(const struct object *member, struct waiting *waiting)
{
    AUTO(arena_deinit) struct arena scratch = {.size_max = SCRATCH_MAX};
    const struct object_key key = lookup_key(member);
    const struct schema_kind *kind = object_doc_kind(&key);
    struct doc doc;

    if (kind == NULL || (kind->builtin != KIND_POD && kind->builtin != KIND_REPLICA_SET)) {
        return ERR_OK;
    }
    TRY(object_doc_of(member, kind, 0, &scratch, &doc));
    if (kind->builtin == KIND_POD && rollback_simulation_is_on_failed_node(waiting->now, member)) {
        waiting->has_failed_node = true;
        return ERR_OK;
    }
    waiting->is_advancing |= kind->builtin == KIND_POD && rollback_is_terminating(member);
    waiting->is_refused |= condition_is_true(&doc, "ReplicaFailure");
    waiting->lacks_node |=
        TEXT_IS(condition_find(&doc, "PodScheduled"), Condition.reason, "Unschedulable");
    return ERR_OK;
}

static enum err examine_all(
    const struct view *now, const struct object *workload, struct waiting *waiting)
{
    const struct object *member, *pod;
    struct index_walk members, pods;

    view_find_dependents(&members, now, workload);
    while ((member = index_walk_next(&members)) != NULL) {
        TRY(examine(member, waiting));
        view_find_dependents(&pods, now, member);
        while ((pod = index_walk_next(&pods)) != NULL) {
            TRY(examine(pod, waiting));
        }
    }
    return ERR_OK;
}

static bool changes_kind(const struct rollback *plan, enum builtin kind)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->steps[i].kind->builtin == kind) {
            return true;
        }
    }
    return false;
}

enum err rollback_pending_rollout_report(struct rollback *plan, const struct view *now,
    const struct object *workload, const struct doc *pod)
{
    const struct object_key key = lookup_key(workload);
    const struct schema_kind *kind = object_doc_kind(&key);
    struct waiting waiting = {.now = now};
    const char *obstacle = NULL;

    TRY(examine_all(now, workload, &waiting));
    if (waiting.is_refused && !changes_kind(plan, KIND_RESOURCE_QUOTA)) {
        obstacle = "a quota or an admission rule refuses a new pod";
    } else if (waiting.lacks_node && HAS(pod, Pod.spec.nodeName) &&
               !changes_kind(plan, KIND_NODE)) {
        obstacle = "a new pod fits on no node";
    } else if (waiting.has_failed_node && kind->builtin != KIND_DEPLOYMENT) {
        obstacle = "one of its pods is on a node that is not ready";
    }
    if (obstacle != NULL && !waiting.is_advancing) {
        return rollback_add_unmet(plan, kind, &key,
            text_format(plan->tree.arena,
                "its rollout has stalled with the reverted state, because %s", obstacle));
    }
    return rollback_add_consequence(plan,
        &(struct rollback_consequence){.effect = ROLLBACK_WARNS,
            .kind = kind,
            .key = key,
            .why =
                bytes_of_string("some pods have the reverted state until its rollout has ended")});
}
