/* SPDX-License-Identifier: Apache-2.0 */
#include "base/doc_walk.h"

#include "base/check.h"
#include "base/doc_impl.h"

void doc_walk_init(struct doc_walk *walk, const struct doc *root, enum doc_walk_order order)
{
    walk->root = root;
    walk->order = order;
    walk->depth = -1;
}

static void sort_small(const struct doc *object, uint8_t order[DOC_SMALL_MAX])
{
    uint32_t scratch[DOC_SMALL_MAX];
    const uint32_t *sorted = doc_canonical_order(object, scratch);

    for (uint32_t i = 0; i < object->count; i++) {
        order[i] = (uint8_t)sorted[i];
    }
}

static struct doc_step enter(struct doc_walk *walk, struct doc_step step)
{
    struct doc_walk_frame *frame;

    if (step.value->type < DOC_ARRAY) {
        step.kind = DOC_STEP_VALUE;
        return step;
    }
    if (walk->depth == DOC_DEPTH_MAX) {
        return (struct doc_step){.kind = DOC_STEP_TOO_DEEP};
    }
    frame = &walk->frames[walk->depth++];
    frame->container = step.value;
    frame->next = 0;
    if (step.value->type == DOC_OBJECT && walk->order == DOC_WALK_CANONICAL &&
        doc_object_order(step.value) == NULL) {
        sort_small(step.value, frame->order);
    }
    step.kind = DOC_STEP_BEGIN;
    return step;
}

/* The member that comes next in the order of the walk. */
static const struct doc_member *next_member(
    const struct doc_walk *walk, const struct doc_walk_frame *frame)
{
    const struct doc *object = frame->container;
    const uint32_t *order;

    if (walk->order == DOC_WALK_AS_IS) {
        return &object->members[frame->next];
    }
    order = doc_object_order(object);
    return &object->members[order == NULL ? frame->order[frame->next] : order[frame->next]];
}

struct doc_step doc_walk_step(struct doc_walk *walk)
{
    struct doc_walk_frame *frame;
    struct doc_step step = {0};

    if (walk->depth < 0) {
        walk->depth = 0;
        step.value = walk->root;
        return enter(walk, step);
    }
    if (walk->depth == 0) {
        return (struct doc_step){.kind = DOC_STEP_DONE};
    }
    frame = &walk->frames[walk->depth - 1];
    if (frame->next == frame->container->count) {
        walk->depth--;
        return (struct doc_step){.kind = DOC_STEP_END, .value = frame->container};
    }
    if (frame->container->type == DOC_ARRAY) {
        step.value = &frame->container->elements[frame->next];
    } else {
        step.member = next_member(walk, frame);
        step.value = &step.member->value;
    }
    step.place = frame->next++;
    return enter(walk, step);
}
