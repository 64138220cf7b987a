/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A summary of the classes of bound pods (state/occupancy.h), kept between passes, so that a pass
 * decodes only the classes that may concern its pods.
 *
 * Each class has a Bloom filter of its labels, or of the labels that its affinity terms require. A
 * search compares these, which takes a few nanoseconds per class, and returns candidates that the
 * caller must check.
 *
 * Owner    the caller's storage; a zeroed table is empty. Holds references to index entries.
 * Thread   one at a time.
 * Promise  a refreshed table finds the same classes as a new one.
 */
#ifndef CONTROLLERS_SCHEDULER_KIN_TABLE_H
#define CONTROLLERS_SCHEDULER_KIN_TABLE_H

#include "controllers/scheduler/placement.h"

struct kin_row;

struct kin_table {
    struct kin_row *rows, *spare; /* In the order of the index. */
    uint32_t count, capacity;
    bool is_constrained; /* It has only the classes with host ports or pod affinity. */
    uint64_t decoded;    /* Classes that were decoded so far. */
    /* Set by a refresh, for one pass. */
    const struct index *index;
    struct arena *arena;
    struct placement_kin **found; /* The results of the last search. */
    uint32_t found_count;
};

void kin_table_deinit(struct kin_table *table);

/* Begin a pass over `index`. What it decodes belongs to `arena`. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err kin_table_refresh(
    struct kin_table *table, const struct index *index, struct arena *arena);

/* The searches set `found`. ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CORRUPT. */

/* In a table of all classes: those of `namespace` (of all if it is empty) that `selector` may
 * match. Fails with ERR_TOO_BIG if one namespace is asked for and cannot be read completely. */
MUST_USE enum err kin_table_find_selected(
    struct kin_table *table, struct bytes namespace, const struct label_selector *selector);

enum kin_table_query {
    KIN_TABLE_TERMS, /* An affinity term may match the kin. */
    KIN_TABLE_PORTS, /* A host port may be one of the kin's. */
    KIN_TABLE_CUT    /* Their affinity is beyond the limits. The kin is not used. */
};

/* In a table of constrained classes. */
MUST_USE enum err kin_table_find_constrained(
    struct kin_table *table, enum kin_table_query query, const struct placement_kin *kin);

#endif
