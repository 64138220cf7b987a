/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/kinds/rollback_stuck_pods.h"

#include "base/text.h"
#include "base/try.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "history/rollback/execution/rollback_health.h"
#include "history/rollback/rollback_impl.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"

enum { NAMED_MAX = 5 };

/* The pods of one restored StatefulSet. */
struct walk {
    const struct rollback_source *source;
    const struct object *then, *now;
    struct view_list pods;
};

/* False if the step does not restore the template of a StatefulSet. */
static bool begin_walk(
    struct walk *walk, const struct rollback_source *source, const struct rollback_step *step)
{
    if (source->is_fork || step->verb != ROLLBACK_RESTORE || step->then == NULL ||
        step->kind->builtin != KIND_STATEFUL_SET ||
        doc_is_equal(
            GET(&step->old, Workload.spec.template), GET(&step->wanted, Workload.spec.template))) {
        return false;
    }
    *walk = (struct walk){.source = source, .then = step->then, .now = step->now};
    lookup_list(&walk->pods, source->now, KIND_POD, step->key.namespace);
    return true;
}

/* Whether the pod is unready, and was created since the target state from a newer template. */
static bool is_stuck(const struct walk *walk, const struct object *pod)
{
    struct arena *arena = walk->source->arena;
    const struct arena_mark mark = arena_mark(arena);
    struct bytes revision, why;
    bool is_ready;

    if (object_created_revision(pod) <= view_stat(walk->source->then)->revision ||
        !lookup_is_controlled_by(pod, walk->now) || rollback_is_terminating(pod) ||
        !object_peek_label(pod, bytes_of_string("controller-revision-hash"), &revision) ||
        bytes_are_equal(revision, object_peek_text(walk->then, "status", "updateRevision"))) {
        return false;
    }
    is_ready = rollback_health_of(pod, arena, &why) == ROLLBACK_HEALTHY;
    arena_release(arena, mark);
    return !is_ready;
}

static const struct object *next_stuck(struct walk *walk)
{
    const struct object *pod;

    do {
        pod = view_list_next(&walk->pods);
    } while (pod != NULL && !is_stuck(walk, pod));
    return pod;
}

void rollback_stuck_pods_note(struct rollback *plan, const struct rollback_source *source)
{
    struct walk walk;

    for (uint32_t i = 0; i < plan->count; i++) {
        if (begin_walk(&walk, source, &plan->steps[i]) && next_stuck(&walk) != NULL) {
            rollback_add_note(&plan->tree, &plan->steps[i],
                bytes_of_string("its unready pods may keep the newer template until you delete "
                                "them with kubectl delete pod"));
        }
    }
}

static enum err add_deletion(struct rollback *plan, const struct object *pod)
{
    struct rollback_step step = {.verb = ROLLBACK_DELETE,
        .kind = builtin_kind(KIND_POD),
        .key = lookup_key(pod),
        .now = pod};

    TRY(object_doc_of(pod, step.kind, 0, plan->tree.arena, &step.old));
    return rollback_add(plan, &step);
}

enum err rollback_stuck_pods_resolve(struct rollback *plan, const struct rollback_source *source,
    bool deletes, struct bytes *out_text)
{
    const char *lead = deletes ? "deleted the unready pods of the reverted version: "
                               : "unready pods keep the reverted version until you run: ";
    const uint32_t steps = plan->count;
    struct bytes text = bytes_of_string("");
    const struct object *pod;
    unsigned count = 0;
    enum err err = ERR_OK;

    for (uint32_t i = 0; err == ERR_OK && i < steps; i++) {
        struct walk walk;

        if (!begin_walk(&walk, source, &plan->steps[i])) {
            continue;
        }
        while (err == ERR_OK && (pod = next_stuck(&walk)) != NULL) {
            const struct object_key key = lookup_key(pod);

            if (++count <= NAMED_MAX) {
                text = text_format(plan->tree.arena, "%.*s%s%s%.*s -n %.*s", TEXT_OF(text),
                    count == 1 ? lead : ", ", deletes ? "pod/" : "kubectl delete pod ",
                    TEXT_OF(key.name), TEXT_OF(key.namespace));
            }
            err = deletes ? add_deletion(plan, pod) : ERR_OK;
        }
    }
    *out_text = count <= NAMED_MAX ? text
                                   : text_format(plan->tree.arena, "%.*s, and %u more",
                                         TEXT_OF(text), count - NAMED_MAX);
    return err;
}
