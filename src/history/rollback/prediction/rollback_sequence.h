/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The combined prediction of a rollback that takes several entries. Each entry is planned and
 * simulated on the state that the one before leaves, and then added here.
 *
 * Owner    the caller's storage; a zeroed struct can be deinitialized. It copies what it keeps of
 *          an entry.
 * Thread   one at a time: pure functions.
 * Limit    ROLLBACK_SEQUENCE_ENTRIES_MAX entries, and ROLLBACK_SEQUENCE_MEMORY_MAX bytes.
 */
#ifndef HISTORY_ROLLBACK_PREDICTION_ROLLBACK_SEQUENCE_H
#define HISTORY_ROLLBACK_PREDICTION_ROLLBACK_SEQUENCE_H

#include "base/map.h"
#include "history/rollback/prediction/rollback_simulation.h"
#include "history/rollback/rollback.h"

#define ROLLBACK_SEQUENCE_ENTRIES_MAX 100u
#define ROLLBACK_SEQUENCE_MEMORY_MAX ((size_t)192 << 20)

struct rollback_sequence {
    struct arena arena;
    uint32_t entries;
    /* The state before each entry, and after the last. The kinds of custom resources point into
     * them. */
    struct view *views[ROLLBACK_SEQUENCE_ENTRIES_MAX + 1];
    struct rollback plan;      /* Of all entries. A step has only its verb, kind and key. */
    struct object_map changed; /* As in struct rollback_outcome. */
    struct map restarted;      /* The namespaces in which a Service or workload changes. */
    struct map warned;         /* The objects that have a warning. */
};

void rollback_sequence_init(struct rollback_sequence *sequence, struct view *now);
void rollback_sequence_deinit(struct rollback_sequence *sequence);

/* The state after the entries so far. */
static inline struct view *rollback_sequence_view(const struct rollback_sequence *sequence)
{
    return sequence->views[sequence->entries];
}

/* Remove the planner's warnings about objects that already have one. The first plan has judged all
 * steps together, and a later one only the rest. */
void rollback_sequence_drop_warned(const struct rollback_sequence *sequence, struct rollback *plan);

/* Add an entry with its consequences. `outcome` is NULL if it writes nothing, and it is then not
 * counted. ERR_TOO_MANY, ERR_NO_MEMORY. */
MUST_USE enum err rollback_sequence_add(struct rollback_sequence *sequence,
    const struct rollback *entry, const struct rollback_outcome *outcome);

/* Whether the entries so far have written a webhook's `configuration`, or may have changed its
 * server, whose Service is in `namespace`. Its answer can then not be known. */
bool rollback_sequence_changes_webhook(const struct rollback_sequence *sequence,
    const struct object *configuration, struct bytes namespace);

/* Whether the entries so far delete this Service, or all pods that it selects. */
bool rollback_sequence_removes_server(
    const struct rollback_sequence *sequence, struct bytes namespace, struct bytes service);

#endif
