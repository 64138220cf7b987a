/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The catalog of a backup destination, derived from its object names: the owner, the timelines, the
 * restorable ranges, and the objects that retention may delete.
 *
 * Owner    the caller's storage; deinit accepts a zeroed struct.
 * Thread   one at a time, any; only load and claim contact the destination.
 * Limit    BACKUP_CATALOG_MAX objects.
 */
#ifndef SERVER_BACKUP_BACKUP_CATALOG_H
#define SERVER_BACKUP_BACKUP_CATALOG_H

#include "server/backup/backup_object.h"
#include "server/backup/backup_store.h"
#include "state/when.h"

#define BACKUP_CATALOG_MAX (4u << 20)

struct backup_owner {
    uint8_t cluster_id[16];
    uint8_t key_id[SEAL_ID_SIZE];
};

struct backup_catalog {
    struct buffer storage;
    const struct backup_name *names; /* Sorted by timeline, kind and index. */
    size_t count;
    struct backup_owner owners[2]; /* More than one is a conflict. */
    size_t owners_count;
};

void backup_catalog_deinit(struct backup_catalog *catalog);

/* Replace the catalog by a new listing; foreign objects are ignored. ERR_VERSION: a newer format.
 */
MUST_USE enum err backup_catalog_load(
    struct backup_catalog *catalog, struct backup_store *store, struct error *error);

/* Load the catalog, and mark the destination as `owner`'s if it is unused. Returns ERR_CONFLICT if
 * it has another owner. */
MUST_USE enum err backup_catalog_claim(struct backup_catalog *catalog, struct backup_store *store,
    const struct backup_owner *owner, struct error *error);

/* The object of this kind with the highest index in the timeline; NULL: none. */
const struct backup_name *backup_catalog_last(
    const struct backup_catalog *catalog, uint64_t timeline, enum backup_kind kind);

/* Whether the catalog has all the parts with the snapshot's state. */
bool backup_catalog_has_parts(
    const struct backup_catalog *catalog, const struct backup_name *snapshot);

/* The name of the object that marks a destination as `owner`'s. */
void backup_owner_write(const struct backup_owner *owner, char out[BACKUP_NAME_SIZE]);

/* The newest timeline that had begun at `when` (NULL: now); 0: none. */
uint64_t backup_catalog_timeline(const struct backup_catalog *catalog, const struct when *when);

/* Call `on_name` for each object that is not needed to restore any point since `cutoff_ms`. The
 * order makes it safe to interrupt the deletion at any time. The timeline `current` keeps its
 * newest snapshot. A snapshot that is dated before an earlier one, or after `now_ms`, makes nothing
 * expire. An error from the callback ends the call. */
MUST_USE enum err backup_catalog_expire(const struct backup_catalog *catalog, uint64_t current,
    uint64_t cutoff_ms, uint64_t now_ms, backup_store_name_fn on_name, void *data);

/* -- The history of one timeline --------------------------------------------------------------- */

struct backup_segment {
    struct backup_name name;
    uint64_t last; /* The last entry that belongs to this history. */
};

/* A timeline, preceded by its ancestors up to where it branched off. */
struct backup_history {
    struct backup_name *snapshots; /* Sorted by index. */
    size_t snapshots_count;
    struct backup_segment *segments; /* Sorted by first index. */
    size_t segments_count;
};

/* Entries without a gap. Every point from `base` to `end` can be restored. */
struct backup_range {
    struct backup_name base; /* A snapshot, or zeros: the log starts with its first entry. */
    struct backup_name end;  /* Only index, revision and time. */
    bool has_gap;            /* Later objects exist. */
};

/* Fill a zeroed history. Fails with ERR_NO_MEMORY. */
MUST_USE enum err backup_history_init(
    struct backup_history *history, const struct backup_catalog *catalog, uint64_t timeline);
void backup_history_deinit(struct backup_history *history);

/* Advance `range`, which starts zeroed, to the next one; false: there is none. */
bool backup_history_next(const struct backup_history *history, struct backup_range *range);

/* The newest snapshot at or before `when` (NULL means now), or NULL. */
const struct backup_name *backup_history_snapshot(
    const struct backup_history *history, const struct when *when);

/* The range that contains `when` (NULL: now), or that ends before it; false: none. */
bool backup_history_find(
    const struct backup_history *history, const struct when *when, struct backup_range *out_range);

#endif
