/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Assertions about the list of an incident without a cause, on top of incidents_rig.h.
 */
#ifndef UNIT_HISTORY_INCIDENTS_LIST_RIG_H
#define UNIT_HISTORY_INCIDENTS_LIST_RIG_H

#include "unit/history/incidents/incidents_rig.h"

/* The incident has no cause, and lists the change at `revision` in that `row`. */
static inline const struct doc *expect_row(const struct doc *item, int row, uint64_t revision)
{
    if (item == NULL || tree_at(item, "cause") != NULL ||
        (uint64_t)tree_int(tree_at(item, FORMAT("recentChanges.%d.who", row)), "revision") !=
            revision) {
        fail_msg("expected revision %d: %s", (int)revision, json_of(item));
    }
    return item;
}

/* The row of the change at `revision` in the incident's list; or NULL. */
static inline const struct doc *find_row(const struct doc *item, uint64_t revision)
{
    const struct doc *rows = tree_at(item, "recentChanges");

    for (uint32_t i = 0; i < tree_count(rows); i++) {
        if ((uint64_t)tree_int(tree_at(&rows->elements[i], "who"), "revision") == revision) {
            return &rows->elements[i];
        }
    }
    return NULL;
}

/* The incident has no cause, and marks the change at `revision` in its list. */
static inline const struct doc *expect_marked(const struct doc *item, uint64_t revision)
{
    if (tree_at(item, "cause") != NULL || !tree_is_true(find_row(item, revision), "onPath")) {
        fail_msg("expected a mark on revision %d: %s", (int)revision, json_of(item));
    }
    return item;
}

#endif
