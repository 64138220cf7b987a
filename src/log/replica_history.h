/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Older history inside the replica: see replica_history.c for how it is fetched and given.
 *
 * Owner    the replica; only its files include this.
 * Thread   loop thread.
 */
#ifndef LOG_REPLICA_HISTORY_H
#define LOG_REPLICA_HISTORY_H

#include "log/message.h"
#include "log/repair/scrubber.h"
#include "log/store.h"

struct replica;

/* Older entries for a server that does not have them. */
struct history_give {
    bool is_reading;
    uint64_t first;     /* Of those being read. */
    uint64_t lacked;    /* It has told us that it has nothing before this entry. */
    uint64_t search_ms; /* Before this time, a snapshot for it waits for no further repair. */
    bool is_empty;      /* It has no entries that a snapshot could replace. */
    uint64_t verify_term, verify_ms; /* When we began to verify our log for its snapshot. */
    struct run *run;
    struct message_history_wanted wanted;
    struct message_history answer;
    struct store_job job;
};

enum history_phase {
    HISTORY_RESTING,
    HISTORY_LOOKING,
    HISTORY_ASKING,
    HISTORY_SUPPLYING /* By request_history(). */,
    HISTORY_STORING
};

/* Older entries that we do not have. */
struct history_fetch {
    enum history_phase phase;
    bool is_missing;  /* Something is, or it was not looked yet. */
    bool is_outdated; /* The log's beginning has moved since it was last looked for. */
    bool has_floor;
    bool is_expected;  /* Some server may have what is missing. */
    bool is_complete;  /* No server has more, and retention has dropped the rest. */
    uint64_t expired;  /* The retention of some server has dropped the entries before this one. */
    bool is_repairing; /* `damage` is fetched, before anything older. */
    struct damaged_range damage; /* What is left of it. */
    struct archive_floor floor;  /* Of our archive. */
    struct archive_floor found;  /* Result of the job under way. */
    uint64_t from;               /* Who was asked last; 0: request_history(). */
    uint64_t request;
    uint64_t asked_ms;
    uint64_t due_ms;
    uint32_t refusals; /* In this round of asking everybody. */
    uint32_t rounds;   /* Without success, in a row. */
    struct message_history answer;
    struct store_job job;
};

/* Look whether anything is missing: at the start, and when an image was installed. */
void replica_history_look(struct replica *replica, bool is_expected);

/* Fetch intact copies of these entries; replica_repair_note_fetched() follows. False if a request
 * is in flight: try again later. */
bool replica_history_repair(struct replica *replica, const struct damaged_range *damage);

/* A frame about history, from server `id`. */
void replica_history_receive(struct replica *replica, uint64_t id, struct frame *frame);

/* Ask for the next entries; ask somebody else where there is no answer. */
void replica_history_tick(struct replica *replica, uint64_t now_ms);

#endif
