/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Point-in-time reads: requests below /at/WHEN return the cluster as it was then. They are
 * authorized with the user's current permissions.
 *
 * Owner    embedded in each exchange.
 * Thread   the API I/O thread (front).
 */
#ifndef API_HISTORY_EXCHANGE_PAST_H
#define API_HISTORY_EXCHANGE_PAST_H

#include "api/core.h"
#include "api/history/exchange_rollback.h"

struct exchange;

struct exchange_past {
    bool is_asked;
    struct bytes path;   /* As received, with "/at/WHEN". */
    struct bytes moment; /* WHEN. */
    struct when when;
    struct object_key_bytes gone;       /* As in core_read_past. */
    struct core_read_past past_read;    /* Afterwards, its result. */
    const struct core_inquiry *inquiry; /* Of exchange_inquire(). */
    struct exchange_back back;
};

/* Strip "/at/WHEN" from the URL. */
void exchange_past_find(struct exchange *exchange);

/* Authorize the point-in-time request. False: it was denied and the response has been sent. */
bool exchange_past_allow(struct exchange *exchange);

/* Whether this is a discovery request that is answered with the CRDs of past.when. Users who may
 * not read the past get today's. */
bool exchange_past_has_own_types(struct exchange *exchange);

/* As exchange_read() with the state as of past.when. */
void exchange_read_past(struct exchange *exchange, void (*on_step)(struct exchange *exchange));

/* Fill in the point-in-time read; then take the next step, with that state as exchange->view. */
MUST_USE enum err exchange_past_ask(struct exchange *exchange);
void exchange_past_read_done(struct exchange *exchange);

/*
 * Run a history query. The result in exchange->past.inquiry is valid only during the next step. The
 * inquiry must live as long as the exchange.
 */
void exchange_inquire(struct exchange *exchange, struct core_inquiry *inquiry,
    void (*on_step)(struct exchange *exchange));

/* GET /record/history, diff, blame and why: the history queries. */
void exchange_tell(struct exchange *exchange);

/* GET /record/log/: checkpoints of the log, and proofs of its entries. */
void exchange_prove(struct exchange *exchange);

/* GET /record/fork: the initial state for a fork. */
void exchange_fork(struct exchange *exchange);

/* The time relative to which ages are computed. */
uint64_t exchange_now_ms(const struct exchange *exchange);

#endif
