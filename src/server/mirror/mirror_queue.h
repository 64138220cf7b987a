/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The changes that a mirror has received and not yet recorded.
 *
 * Each resource has its own watch, so changes arrive out of order. They wait here for a moment and
 * leave in the order of the source's revisions. Changes of one resource never pass each other, so
 * a source whose resources count revisions separately is still recorded correctly.
 *
 * Owner    init/deinit; the caller's storage. A change belongs to the queue while it is in it.
 * Thread   one; pure functions.
 * Limit    nothing waits while MIRROR_QUEUE_BUSY bytes do, or MIRROR_QUEUE_LISTED_MAX of lists.
 */
#ifndef SERVER_MIRROR_MIRROR_QUEUE_H
#define SERVER_MIRROR_MIRROR_QUEUE_H

#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "schema/schema.h"
#include "state/object.h"

#define MIRROR_QUEUE_LISTED_MAX (2u << 20)
#define MIRROR_QUEUE_BUSY (64u << 20)
#define MIRROR_QUEUE_SIZE_MAX (256u << 20) /* Whoever adds to it stops here. */

enum mirror_change_type {
    MIRROR_PUT,
    MIRROR_DELETE,
    MIRROR_SWEEP, /* A list has ended: what it did not have is gone. */
    MIRROR_SYNCED /* All resources are up to date. */
};

/* The encoded keys of a list. */
struct mirror_keys {
    struct arena arena;
    struct map map;
};

struct mirror_change {
    enum mirror_change_type type;
    bool is_listed;                 /* It comes from a list, not from a watch. */
    uint64_t resource;              /* The same number for all changes of a resource. */
    uint64_t revision;              /* In the source; 0: nothing may pass it. */
    uint64_t due_ms;                /* By the monotonic clock. */
    uint64_t seen_ms;               /* Wall time of its arrival. */
    const struct schema_kind *kind; /* NULL: a custom resource. */
    uint8_t uid[OBJECT_UID_SIZE];
    struct bytes key;         /* Encoded; of a sweep, any of its resource. */
    struct bytes body;        /* Of a put. */
    struct bytes pruned;      /* Names of the fields that were dropped. */
    struct mirror_keys *keys; /* Of a sweep; belongs to the change. */
    uint64_t generation;      /* Of MIRROR_SYNCED: the caller's. */
    struct list link;         /* The caller's while the change is not in a queue. */
};

struct mirror_queue {
    struct list changes;
    size_t size, listed_size;
};

/* NULL without memory. */
struct mirror_keys *mirror_keys_create(const uint8_t seed[SIPHASH_KEY_SIZE]);
MUST_USE enum err mirror_keys_add(struct mirror_keys *keys, struct bytes key);
void mirror_keys_destroy(struct mirror_keys **keys);

/* A copy of `change` and its texts, which takes its keys; NULL without memory. */
struct mirror_change *mirror_change_create(const struct mirror_change *change);
void mirror_change_destroy(struct mirror_change **change);

void mirror_queue_init(struct mirror_queue *queue);
void mirror_queue_deinit(struct mirror_queue *queue);

void mirror_queue_add(struct mirror_queue *queue, struct mirror_change *change);

/* Add a change that is due, before all others. */
void mirror_queue_add_first(struct mirror_queue *queue, struct mirror_change *change);

/* The first change; NULL if there is none. `out_wait_ms` is 0 if it is due. */
struct mirror_change *mirror_queue_first(
    const struct mirror_queue *queue, uint64_t now_ms, uint64_t *out_wait_ms);

void mirror_queue_remove(struct mirror_queue *queue, struct mirror_change *change);

#endif
