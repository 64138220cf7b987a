/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller that deletes the oldest terminated pods once there are more than FINISHED_MAX. The
 * others are kept for inspection. It uses a single work queue key.
 */
#include <stdlib.h>

#include "base/text.h"
#include "base/try.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum {
    REMOVED_MAX = 500,
    FINISHED_MAX = 12500,    /* Kubernetes' terminated-pod-gc-threshold. */
    SCAN_INTERVAL_MS = 20000 /* The minimum time between scans of all pods. */
};

static void on_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_key key = object_key_of("reckon", "finishedpods", "", "all");

    (void)view;
    if (kind->builtin == KIND_POD && lookup_is_finished(change->after) &&
        !lookup_is_finished(change->before)) {
        lookup_touch(touch, &key);
    }
}

struct finished {
    const struct object *pod;
    int64_t created;
    bool is_evicted;
};

/* Evicted ones first, then the oldest. */
static int by_age(const void *a, const void *b)
{
    const struct finished *one = a, *other = b;

    if (one->is_evicted != other->is_evicted) {
        return one->is_evicted ? -1 : 1;
    }
    if (one->created != other->created) {
        return one->created < other->created ? -1 : 1;
    }
    return bytes_compare(object_key_encoded(one->pod), object_key_encoded(other->pod));
}

static struct finished read_finished(const struct object *pod)
{
    return (struct finished){.pod = pod,
        .created = lookup_seconds(object_peek_text(pod, "metadata", "creationTimestamp")),
        .is_evicted = text_is(object_peek_text(pod, "status", "reason"), "Evicted")};
}

static enum err remove_finished(const struct reactor_input *input, struct finished *pods,
    uint32_t count, struct reaction *reaction)
{
    uint32_t excess = count > FINISHED_MAX ? count - FINISHED_MAX : 0;

    qsort(pods, excess > 0 ? count : 0, sizeof *pods, by_age);
    for (uint32_t i = 0; i < excess; i++) {
        struct doc doc;

        if (i == REMOVED_MAX) {
            reaction->again_ms = input->now_ms + 1;
            break;
        }
        TRY(object_doc_reference(pods[i].pod, input->arena, &doc));
        TRY(reaction_force_delete_pod(reaction, doc));
    }
    return ERR_OK;
}

/* The time of the last scan of all pods. Scans are expensive, so they are rate-limited. */
struct memory {
    uint64_t scanned_ms;
};

/* Whether it is too early for another scan. If so, schedules the next reconcile. */
static bool is_early(const struct reactor_input *input, struct reaction *reaction)
{
    struct memory *memory = *input->memory;

    if (memory == NULL) {
        memory = *input->memory = calloc(1, sizeof *memory);
    }
    if (memory == NULL) {
        return false;
    }
    if (input->now_ms < memory->scanned_ms + SCAN_INTERVAL_MS &&
        input->now_ms >= memory->scanned_ms) {
        reaction->again_ms = memory->scanned_ms + SCAN_INTERVAL_MS;
        return true;
    }
    memory->scanned_ms = input->now_ms;
    return false;
}

static enum err react(const struct reactor_input *input, struct reaction *reaction)
{
    struct view_list list;
    struct object *pod;
    struct finished *pods;
    uint32_t count = 0;
    enum err err;

    lookup_list_all(&list, input->view, KIND_POD);
    if (list.left <= FINISHED_MAX || is_early(input, reaction)) {
        return ERR_OK;
    }
    pods = arena_alloc_array(input->arena, list.left, sizeof *pods);
    if (pods == NULL) {
        return arena_refusal(input->arena, list.left * sizeof *pods);
    }
    while ((pod = view_list_next(&list)) != NULL) {
        if (lookup_is_finished(pod) && !object_peek_has(pod, "metadata", "deletionTimestamp")) {
            pods[count++] = read_finished(pod);
        }
    }
    reaction->is_separate = true;
    err = remove_finished(input, pods, count, reaction);
    if (reaction->again_ms > 0 && *input->memory != NULL) {
        /* More pods must be deleted, so exempt the next scan from the rate limit. */
        ((struct memory *)*input->memory)->scanned_ms = 0;
    }
    return err;
}

const struct reactor finished_pods_reactor = {.name = "finished-pod-collector",
    .version = 2,
    .simulation = REACTOR_SKIPPED,
    .on_change = on_change,
    .react = react,
    .forget = free};
