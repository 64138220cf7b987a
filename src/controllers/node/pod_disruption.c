/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/node/pod_disruption.h"

#include <string.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/pod_condition.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum { ARENA_MAX = 64 << 20, STALE_MS = 120000 };

bool pod_disruption_is_marked(const struct object *pod, const struct pod_disruption *disruption)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct bytes packed = object_peek_value(pod, "status", "conditions");
    const struct doc *condition;
    struct doc doc;

    /* Every change of a pod comes here, so decode only the few that have the reason. */
    if (packed.size == 0 ||
        memmem(packed.base, packed.size, disruption->reason, strlen(disruption->reason)) == NULL ||
        doc_msgpack_decode(object_body(pod), &arena, &doc, NULL) != ERR_OK) {
        return false;
    }
    condition = pod_condition_find(&doc, "DisruptionTarget");
    return TEXT_IS(condition, PodCondition.status, "True") &&
           TEXT_IS(condition, PodCondition.reason, disruption->reason);
}

enum err pod_disruption_mark(const struct reactor_input *input, const struct object *pod,
    const struct pod_disruption *disruption, struct reaction *reaction)
{
    struct tree tree = {.arena = input->arena};
    struct doc doc;

    TRY(object_doc_of(pod, builtin_kind(KIND_POD), OBJECT_DOC_TYPED, input->arena, &doc));
    if (disruption->reason != NULL) {
        const struct doc now = lookup_now(input, &tree);

        pod_condition_set(&tree, &doc,
            &(struct pod_condition){.type = "DisruptionTarget",
                .reason = disruption->reason,
                .message = bytes_of_string(disruption->message),
                .now = doc_bytes(&now),
                .is_true = true,
                .has_generation = true});
    }
    if (disruption->is_failure) {
        SET_STATUS(&tree, &doc, PodStatus.phase, doc_text("Failed"));
    }
    return reaction_update(reaction, &tree, KIND_POD, doc);
}

bool pod_disruption_may_be_stale(const struct object *pod)
{
    return pod != NULL && lookup_mentions(pod, "status", "conditions", "DisruptionTarget") &&
           !object_peek_has(pod, "metadata", "deletionTimestamp") && !lookup_is_finished(pod);
}

/* As in kubernetes, pkg/controller/disruption/disruption.go, syncStalePodDisruption. */
enum err pod_disruption_reset_stale(
    const struct reactor_input *input, const struct object *pod, struct reaction *reaction)
{
    struct tree tree = {.arena = input->arena};
    const struct doc *condition;
    struct doc doc, now;
    int64_t since_s;
    uint64_t due_ms;

    TRY(object_doc_of(pod, builtin_kind(KIND_POD), OBJECT_DOC_TYPED, input->arena, &doc));
    condition = pod_condition_find(&doc, "DisruptionTarget");
    if (!TEXT_IS(condition, PodCondition.status, "True") ||
        TEXT_IS(condition, PodCondition.reason, "TerminationByKubelet")) {
        return ERR_OK;
    }
    since_s = lookup_seconds(GET_TEXT(condition, PodCondition.lastTransitionTime));
    due_ms = (uint64_t)(since_s > 0 ? since_s : 0) * 1000 + STALE_MS;
    if (input->now_ms < due_ms) {
        reaction_requeue_at(reaction, due_ms);
        return ERR_OK;
    }
    now = lookup_now(input, &tree);
    pod_condition_set(&tree, &doc,
        &(struct pod_condition){
            .type = "DisruptionTarget", .now = doc_bytes(&now), .has_generation = true});
    return reaction_update(reaction, &tree, KIND_POD, doc);
}
