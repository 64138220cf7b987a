/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What an entry did to objects: what watches deliver and reactors look at.
 *
 * Owner    the caller's storage; a list holds a reference to every object it names.
 * Thread   one at a time.
 * Limit    as many changes as an entry has operations, COMMAND_OPERATIONS_MAX.
 */
#ifndef STATE_CHANGE_H
#define STATE_CHANGE_H

#include "state/object.h"

/* At least one of the two objects is there. */
struct change {
    uint64_t revision;     /* Of this change. */
    struct object *before; /* NULL: the object was created. */
    struct object *after;  /* NULL: the object was deleted. */
    uint64_t time_ms;      /* Of its log entry, for watches; 0: not known. */
};

/* A zeroed list is empty. */
struct change_list {
    struct change *items; /* In the order of their revisions. */
    uint32_t count;
    uint32_t capacity;
};

/* Accepts a zeroed list. */
void change_list_deinit(struct change_list *list);

/* Forget the changes, keep the memory. */
void change_list_clear(struct change_list *list);

/* Append `change`, whose references move to the list. */
void change_list_append(struct change_list *list, struct change change);

/* The key of the object that changed. */
struct bytes change_key(const struct change *change);

#endif
