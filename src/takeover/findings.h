/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Collects the results of the preflight checks of `reckon takeover` and `reckon handback`.
 *
 * Owner    the caller's storage, zeroed except for `tree` and `name_of`. The lines belong to the
 *          tree's arena.
 * Thread   one.
 */
#ifndef TAKEOVER_FINDINGS_H
#define TAKEOVER_FINDINGS_H

#include "schema/tree.h"
#include "state/object.h"
#include "state/object_key.h"

enum finding { FINDING_WRITE, FINDING_DIFFERENCE, FINDING_LOSS, FINDING_BLOCKER, FINDING_KINDS };

/* Spells an object's name in `arena`. */
typedef struct bytes (*findings_name_fn)(struct arena *arena, struct object_key key);

struct findings {
    struct tree tree;
    findings_name_fn name_of; /* NULL: "deployments.apps shop/web". */
    struct doc lines[FINDING_KINDS];
};

/* A line that equals the previous one of its kind is dropped. */
__attribute__((format(printf, 3, 4))) void findings_add(
    struct findings *findings, enum finding kind, const char *format, ...);

/* Format an object's name for a finding. */
const char *findings_name(struct findings *findings, const struct object *object);

/* Print the findings of kind `first` and all later kinds, then clear the findings of every kind. */
void findings_flush(
    struct findings *findings, enum finding first, void (*print)(struct bytes line));

#endif
