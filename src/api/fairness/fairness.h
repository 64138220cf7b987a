/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The dispatcher of API Priority and Fairness: decides which requests run, wait or are rejected,
 * and which of the long responses continues next (docs/internals/decisions/0145-fairness.md).
 *
 *   fairness_enter() ──▶ QUEUED ──▶ fairness_next() ──▶ RUNNING ──▶ fairness_release()
 *          └───────────────────────────────────────────────▲
 *
 * Owner    the caller's storage, one for each API thread. A ticket is part of its request.
 * Thread   one at a time. It makes no callbacks and reads no clock.
 * Limit    FAIRNESS_SEATS seats, divided among the levels; the queues that each level configures.
 */
#ifndef API_FAIRNESS_FAIRNESS_H
#define API_FAIRNESS_FAIRNESS_H

#include "base/list.h"
#include "base/map.h"

#define FAIRNESS_SEATS 200
#define FAIRNESS_NAME_MAX 253
#define FAIRNESS_HAND_MAX 16 /* The largest handSize that passes validation. */

/* The spec of a PriorityLevelConfiguration. */
struct fairness_limits {
    bool is_exempt;
    uint32_t shares;
    uint32_t lendable_percent;
    int64_t borrowing_percent; /* -1: no limit. */
    uint32_t queues;           /* With 0, excess requests are rejected instead of queued. */
    uint32_t hand_size;
    uint32_t queue_length_max;
};

struct fairness_level {
    struct list link; /* In fairness.levels. */
    char name[FAIRNESS_NAME_MAX + 1];
    struct fairness_limits limits;
    uint32_t nominal;   /* The level's seats, without borrowing. */
    uint32_t occupied;  /* Seats of its running requests, borrowed ones included. */
    uint32_t tickets;   /* The number of tickets that refer to the level. */
    bool is_removed;    /* The level was deleted, and is kept until its requests have ended. */
    struct map queues;  /* The non-empty queues, by number. */
    struct list active; /* The non-empty queues, in round-robin order. */
    struct list paused; /* Tickets that wait for their next time slice. */
    uint64_t work;      /* Work done by its requests, divided by its shares. */
};

enum fairness_phase { FAIRNESS_IDLE, FAIRNESS_QUEUED, FAIRNESS_RUNNING };

/* The dispatcher's state for one request. It starts zeroed. */
struct fairness_ticket {
    struct list link; /* In its queue, or in fairness_level.paused. */
    struct fairness_level *level;
    struct fairness_queue *queue;
    enum fairness_phase phase;
    uint32_t seats;
    uint64_t flow; /* Hash of the FlowSchema's name and the distinguisher. */
    uint64_t arrived_ns;
};

struct fairness {
    struct list levels;
    struct map by_name;
    uint32_t queued, paused; /* Numbers of tickets. */
    uint64_t work;           /* The `work` of the level that was resumed last. */
};

void fairness_init(struct fairness *fairness);

/* No ticket may be left. */
void fairness_deinit(struct fairness *fairness);

/* To reconfigure, call begin, set each level, then call end. Levels that are not set again are
 * removed. Requests keep their seats and queue positions. fairness_set_level() returns NULL if
 * memory runs out. */
void fairness_begin_levels(struct fairness *fairness);
struct fairness_level *fairness_set_level(
    struct fairness *fairness, struct bytes name, const struct fairness_limits *limits);
void fairness_end_levels(struct fairness *fairness);

/* Submit a ticket whose `seats`, `flow` and `arrived_ns` are set. Returns its new phase, which is
 * FAIRNESS_IDLE if it was rejected. A ticket for 0 seats never waits. The ticket refers to `level`
 * until fairness_leave(). */
enum fairness_phase fairness_enter(
    struct fairness *fairness, struct fairness_level *level, struct fairness_ticket *ticket);

/* A queued ticket that has just got its seats; NULL if none can run. */
struct fairness_ticket *fairness_next(struct fairness *fairness);

/* A queued ticket that arrived before `before_ns`, or NULL. It stays queued. */
struct fairness_ticket *fairness_oldest(const struct fairness *fairness, uint64_t before_ns);

/* Give up the seats, or the place in the queue. The ticket is FAIRNESS_IDLE afterwards. */
void fairness_release(struct fairness *fairness, struct fairness_ticket *ticket);

/* Detach a ticket from its priority level. It must be FAIRNESS_IDLE and not paused. Does nothing if
 * it was never passed to fairness_enter(). */
void fairness_leave(struct fairness_ticket *ticket);

/* Count work that the ticket's request has done, in any unit. */
void fairness_charge(
    const struct fairness *fairness, struct fairness_ticket *ticket, uint64_t work);

/* Make the ticket wait for its next time slice. It must not be queued. */
void fairness_pause(struct fairness *fairness, struct fairness_ticket *ticket);

/* Resume the first paused ticket of the level with the least work per share. Returns NULL if no
 * ticket is paused. */
struct fairness_ticket *fairness_resume(struct fairness *fairness);

#endif
