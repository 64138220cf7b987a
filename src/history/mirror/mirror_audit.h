/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recent audit records of a mirror's source (api/mirror/source_audit.h), and the search for the one
 * that explains a change.
 *
 * A record with a revision explains exactly the change with that revision. One without must fit in
 * object, kind of change, field manager and time, and no record of another user may fit as well.
 * One with `mayCreate` also fits a creation that no other record explains.
 *
 * Owner    init/deinit; the caller's storage.
 * Thread   one; pure functions.
 * Limit    MIRROR_AUDIT_SIZE_MAX bytes of records; the oldest go first.
 */
#ifndef HISTORY_MIRROR_MIRROR_AUDIT_H
#define HISTORY_MIRROR_MIRROR_AUDIT_H

#include "base/doc.h"
#include "base/list.h"
#include "base/map.h"
#include "state/object_key.h"

#define MIRROR_AUDIT_SIZE_MAX (32u << 20)
/* Maximum difference between an audit event's time and the arrival of its change. */
#define MIRROR_AUDIT_WINDOW_MS 1500
#define MIRROR_AUDIT_DELAY_MIN_MS 2000
#define MIRROR_AUDIT_DELAY_MAX_MS 35000
/* The delay adapts to the events of the current and the previous period of this length. */
#define MIRROR_AUDIT_PERIOD_MS 600000

struct mirror_audit {
    struct map newest; /* Maps an object's key to its newest record. */
    struct list records;
    size_t size;
    uint64_t period_ms; /* When the present period began. */
    /* Records that could not be stored, and expected ones that were dropped without a match. */
    uint64_t unreadable, unmatched;
    uint64_t late_ms[2]; /* Largest event delivery lag in this period and the previous one. */
};

struct mirror_audit_change {
    struct object_key key;
    const char *change; /* "create", "update" or "delete". */
    uint64_t revision;  /* The resourceVersion in the source cluster. */
    uint64_t seen_ms;   /* Wall time of arrival; 0 if it came from a list and may be much older. */
    struct bytes manager; /* The field manager; empty if unknown. */
    bool is_generated;    /* The object's name came from generateName. */
};

/* Split the key of a record. Returns false if it has none. */
bool mirror_audit_read_key(const struct doc *record, struct object_key *out_key);

/* Whether the user is a node or a component of Kubernetes. A tenant cannot create such a user. */
bool mirror_audit_is_system_user(struct bytes user);

/* Whether the record should explain a change: it is a write by a user or an add-on, and not that of
 * an Event or a Lease. */
bool mirror_audit_is_expected(const struct doc *record);

void mirror_audit_init(struct mirror_audit *audit, const uint8_t seed[SIPHASH_KEY_SIZE]);
void mirror_audit_deinit(struct mirror_audit *audit);

/* Store an array of records that arrived at the wall time `now_ms`. ERR_NO_MEMORY. */
MUST_USE enum err mirror_audit_add(
    struct mirror_audit *audit, const struct doc *records, uint64_t now_ms);

/* Drop the records that are too old at `now_ms` to be waited for. */
void mirror_audit_expire(struct mirror_audit *audit, uint64_t now_ms);

/* How long a change should wait for its audit record, rounded up to whole seconds. */
uint64_t mirror_audit_delay_ms(const struct mirror_audit *audit);

/* Decode the record of the change into the arena, and mark it as matched; false if there is none.
 */
bool mirror_audit_find(struct mirror_audit *audit, const struct mirror_audit_change *change,
    struct arena *arena, struct doc *out_record);

#endif
