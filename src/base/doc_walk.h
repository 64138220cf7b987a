/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A walk through a document, value by value and without recursion: the ground of every encoder.
 *
 * Owner    the caller's storage; the document must not change meanwhile.
 * Limit    DOC_DEPTH_MAX.
 */
#ifndef BASE_DOC_WALK_H
#define BASE_DOC_WALK_H

#include "base/doc.h"
#include "base/inline.h"

enum doc_walk_order {
    DOC_WALK_AS_IS,    /* Members in the order of their arrival. */
    DOC_WALK_CANONICAL /* Members in the order of their keys' bytes. */
};

enum doc_step_kind {
    DOC_STEP_VALUE,   /* Anything but a container. */
    DOC_STEP_BEGIN,   /* An array or object; its elements follow, then its end. */
    DOC_STEP_END,     /* Of the container that began last. */
    DOC_STEP_DONE,    /* The walk is over. */
    DOC_STEP_TOO_DEEP /* So is it here: the document is deeper than DOC_DEPTH_MAX. */
};

struct doc_step {
    enum doc_step_kind kind;
    const struct doc *value;         /* The value; of an end its container. */
    const struct doc_member *member; /* Of a value or begin in an object; else NULL. */
    uint32_t place; /* Of a value or begin: how many of its siblings came before. */
};

struct doc_walk_frame {
    const struct doc *container;
    uint32_t next;                /* How many of its elements were seen. */
    uint8_t order[DOC_SMALL_MAX]; /* Canonical order of a small object. */
};

struct doc_walk {
    const struct doc *root;
    enum doc_walk_order order;
    int depth; /* Open containers; -1 before the root. */
    struct doc_walk_frame frames[DOC_DEPTH_MAX];
};

void doc_walk_init(struct doc_walk *walk, const struct doc *root, enum doc_walk_order order);

/* Only for doc_walk_next(), which does the common steps of DOC_WALK_AS_IS without a call. */
struct doc_step doc_walk_step(struct doc_walk *walk);

INLINE struct doc_step doc_walk_next(struct doc_walk *walk);

#ifdef INLINE_DEFINITIONS
INLINE struct doc_step doc_walk_next(struct doc_walk *walk)
{
    struct doc_walk_frame *frame;
    struct doc_step step = {.kind = DOC_STEP_VALUE};

    if (walk->order != DOC_WALK_AS_IS || walk->depth <= 0 || walk->depth == DOC_DEPTH_MAX) {
        return doc_walk_step(walk);
    }
    frame = &walk->frames[walk->depth - 1];
    if (frame->next == frame->container->count) {
        walk->depth--;
        return (struct doc_step){.kind = DOC_STEP_END, .value = frame->container};
    }
    step.place = frame->next++;
    if (frame->container->type == DOC_ARRAY) {
        step.value = &frame->container->elements[step.place];
    } else {
        step.member = &frame->container->members[step.place];
        step.value = &step.member->value;
    }
    if (step.value->type >= DOC_ARRAY) {
        step.kind = DOC_STEP_BEGIN;
        frame[1].container = step.value;
        frame[1].next = 0;
        walk->depth++;
    }
    return step;
}
#endif

#endif
