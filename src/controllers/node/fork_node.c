/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that simulates all nodes of a fork (state/fork.h). Scheduled pods become running
 * and ready, deleted pods are removed, and run-to-completion pods succeed after a few seconds.
 * Rollouts and Jobs therefore progress as if every container worked.
 *
 * Pods that were running before the fork are left unchanged. Pod IPs come from the reserved range
 * 240.0.0.0/4 (RFC 1112, section 4), so they cannot be mistaken for those of the source cluster.
 */
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/hollow_pod.h"
#include "state/fork.h"

enum { RUN_SECONDS = 5 }; /* How long a run-to-completion pod runs. */

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    if (kind->builtin == KIND_POD && change->after != NULL && view_is_fork(view, NULL)) {
        reactor_touch(touch, change_key(change));
    }
}

/* Whether the simulated pod runs to completion. `out_seconds` is its remaining time. */
static bool will_end(const struct reactor_input *input, const struct object *object,
    const struct doc *pod, int64_t *out_seconds)
{
    struct fork_origin origin = {0};
    int64_t start = lookup_seconds(GET_TEXT(pod, Pod.status.startTime));

    *out_seconds = start + RUN_SECONDS - (int64_t)(input->now_ms / 1000);
    return view_is_fork(input->view, &origin) &&
           object_created_revision(object) > origin.revision &&
           !TEXT_IS(pod, Pod.spec.restartPolicy, "Always");
}

static enum err update_status(const struct reactor_input *input, const struct object *object,
    struct doc *pod, bool has_ended, struct reaction *reaction)
{
    struct tree tree = {.arena = input->arena};
    struct hollow_pod hollow = {.has_ended = has_ended};
    struct doc now;

    now = lookup_now(input, &tree);
    hollow.address = hollow_pod_address(&tree, object_uid(object));
    if (tree.err == ERR_OK) {
        hollow.now = doc_bytes(&now);
        hollow_pod_set_status(&tree, pod, &hollow);
    }
    return reaction_update(reaction, &tree, KIND_POD, *pod);
}

static enum err react(const struct reactor_input *input, struct reaction *out_reaction)
{
    const struct object *object;
    struct object_key key;
    struct bytes phase;
    struct doc pod;
    int64_t seconds;

    TRY(lookup_reconciled(input, &key, &pod, &object));
    if (object == NULL || GET_TEXT(&pod, Pod.spec.nodeName).size == 0) {
        return ERR_OK;
    }
    phase = GET_TEXT(&pod, Pod.status.phase);
    if (HAS(&pod, Pod.metadata.deletionTimestamp)) {
        return reaction_force_delete_pod(out_reaction, pod);
    }
    if (phase.size == 0 || text_is(phase, "Pending")) {
        return update_status(input, object, &pod, false, out_reaction);
    }
    if (!text_is(phase, "Running") || !will_end(input, object, &pod, &seconds)) {
        return ERR_OK;
    }
    if (seconds > 0) {
        out_reaction->again_ms = input->now_ms + (uint64_t)seconds * 1000;
        return ERR_OK;
    }
    return update_status(input, object, &pod, true, out_reaction);
}

const struct reactor fork_node_reactor = {.name = "fork-node",
    .version = 2,
    .simulation = REACTOR_SKIPPED,
    .on_change = on_change,
    .react = react};
