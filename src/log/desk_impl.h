/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files of the desk share; nobody else includes this.
 *
 * Owner    the desk owns its sessions, a session its link and its calls. A call whose session
 *          has gone while something is under way for it (is_pending) goes when that comes back.
 */
#ifndef LOG_DESK_IMPL_H
#define LOG_DESK_IMPL_H

#include "base/pack.h"
#include "base/pool.h"
#include "log/desk.h"

#define DESK_POLL_MS 5 /* How often slow clients are looked at. */

struct desk {
    struct desk_options options;
    struct list sessions;
    struct env_timer *timer; /* Runs while somebody is stalled. */
    bool is_polling;
    bool is_stopped;
    struct pool proposals;
    struct buffer causes; /* Those of a proposal that names none. */
    struct buffer head;   /* Scratch for a reply's head. */
    uint64_t calls_count; /* Calls in memory, of sessions that have gone, too. */
    struct desk_stat stat;
};

struct session {
    struct desk *desk;
    struct list in_desk;
    struct link *link; /* NULL: gone, and only `outstanding` keeps the session. */
    enum link_purpose purpose;
    bool is_admin;
    bool is_paused;
    bool is_entered; /* One of our functions is at work in it: do not free it. */
    struct buffer actor;
    struct list calls;
    uint32_t calls_count;
    uint32_t verbs_audited; /* A bit for each verb. */
    uint32_t outstanding;   /* Proposals under way. */
};

struct call_ops;

struct desk_call {
    struct desk *desk;
    struct session *session; /* NULL: the client has gone. */
    struct list in_session;
    const struct call_ops *ops;
    uint64_t number;
    bool is_pending;  /* Something under way will come back. */
    bool is_answered; /* The last reply was sent. */
};

struct call_ops {
    size_t size; /* Of the struct that begins with struct desk_call. */
    /* Start. Either answers, or answers later. */
    void (*begin)(struct desk_call *call, struct pack_reader *arguments);
    /* Something was applied, or the client has read on; NULL: nothing to do then. */
    void (*advance)(struct desk_call *call);
    /* Give back what the call holds beside itself; NULL: nothing. */
    void (*release)(struct desk_call *call);
};

extern const struct call_ops desk_status_ops;
extern const struct call_ops desk_metrics_ops;
extern const struct call_ops desk_query_ops;
extern const struct call_ops desk_prove_ops;
extern const struct call_ops desk_remove_ops;
extern const struct call_ops desk_transfer_ops;
extern const struct call_ops desk_drain_ops;
extern const struct call_ops desk_entries_ops;
extern const struct call_ops desk_backup_ops;
extern const struct call_ops desk_shelf_ops;

/* -- desk.c -- */

/* Send the last reply; the call is gone then, unless something is pending. */
void desk_end(struct desk_call *call, enum err result, const char *text, struct bytes payload);

/* The same with the error's usual text. */
void desk_end_err(struct desk_call *call, enum err result);

/* Something that was pending has come back; false: nobody waits for it any more and the call is
 * gone. */
bool desk_returned(struct desk_call *call);

/* Whether the client has so much to read that more must wait; it is asked again by advance(). */
bool desk_is_stalled(struct desk_call *call);

/* Have advance() called soon. */
void desk_poll(struct desk *desk);

#endif
