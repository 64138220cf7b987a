/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Point-in-time reads: requests below /at/WHEN return the cluster as it was then.
 *
 * The prefix is stripped and the ordinary handlers run, but exchange_read() gives them a view that
 * a worker has rebuilt from the log. History queries also run on workers. All are authorized with
 * the user's current permissions (past_access.h).
 *
 * Owner    embedded in each exchange.
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_EXCHANGE_PAST_H
#define API_HISTORY_EXCHANGE_PAST_H

#include "api/core.h"
#include "api/history/exchange_rollback.h"

struct exchange;

/* A point-in-time read request to the core thread, and its result. It is allocated on demand,
 * because it is too large to embed in every exchange. */
struct exchange_past_read {
    struct core_read_past request;
    struct exchange *exchange;
};

struct exchange_past {
    bool is_asked;
    bool is_unconfirmed; /* The read barrier failed, so the log may lack acknowledged changes. */
    uint64_t barrier_revision, barrier_deadline_ms; /* Private to exchange_pass_barrier(). */
    struct bytes path;                              /* As received, with "/at/WHEN". */
    struct bytes moment;                            /* The WHEN segment of the path. */
    struct when when;
    struct object_key_bytes gone; /* The key of a deleted object whose last version is requested. */
    struct exchange_past_read *read;       /* Owned; NULL before the first read of the past. */
    const struct history_request *request; /* The parameters of a request below /record/. */
    const struct core_inquiry *inquiry;    /* The query passed to exchange_run_query(). */
    struct exchange_back back;
};

/* Strip "/at/WHEN" from the URL. */
void exchange_past_find(struct exchange *exchange);

/*
 * The read barrier of all requests below /record and /at (exchange_core.c). `on_step` runs once
 * this thread's view and the log have every change that was acknowledged before the request. If the
 * server cannot confirm that, a request that could write fails as a GET does. Any other goes on
 * with past.is_unconfirmed.
 */
void exchange_pass_barrier(struct exchange *exchange, void (*on_step)(struct exchange *exchange));

/* For a request with past.is_unconfirmed: the sentence that says where the log ends. */
struct bytes exchange_past_describe_end(struct exchange *exchange);

/* Respond with 503: the log has no `what`, but may not be current. */
void exchange_past_fail_unconfirmed(struct exchange *exchange, struct bytes what);

/* Set past.request, and warn of the parameters that are ignored. False: the response has been
 * sent. */
bool exchange_past_read_parameters(struct exchange *exchange);

/* Authorize the point-in-time request. False: it was denied and the response has been sent. */
bool exchange_past_allow(struct exchange *exchange);

/* Whether this discovery request uses the CRDs as of past.when. Users without access to history get
 * the current CRDs. */
bool exchange_past_has_own_types(struct exchange *exchange);

/* The client of this request, without time limits. It is valid as long as the exchange. */
struct requester exchange_requester(const struct exchange *exchange);

/* As exchange_read() with the state as of past.when. */
void exchange_read_past(struct exchange *exchange, void (*on_step)(struct exchange *exchange));

/* The first function prepares past.read. The second handles its result, and calls the next
 * step with that state as exchange->view. */
MUST_USE enum err exchange_past_prepare_read(struct exchange *exchange);
void exchange_past_read_done(struct exchange *exchange);

/* The result of the last read of the past; zeroed if there was none. */
const struct core_read_past *exchange_past_result(const struct exchange *exchange);

struct coverage;
struct coverage_start;

/* An empty coverage with the start of the log, as that read found it. */
void exchange_past_coverage(struct exchange *exchange, struct coverage *out_coverage);

/* Why the state that was read may not be that of the requested point, as an array of Omission.
 * Only objects of `kind` matter, unless it is NULL. */
struct doc exchange_past_missing(struct exchange *exchange, const struct schema_kind *kind);

/* Respond with 404: the log has no `what`, which may lie before `start`. */
void exchange_past_fail_absent(
    struct exchange *exchange, const struct coverage_start *start, struct bytes what);

/*
 * Run a history query. The result in exchange->past.inquiry is valid only during the next step. The
 * inquiry must live as long as the exchange.
 */
void exchange_run_query(struct exchange *exchange, struct core_inquiry *inquiry,
    void (*on_step)(struct exchange *exchange));

/* GET /record/history, diff, blame and why: the history queries. */
void exchange_tell(struct exchange *exchange);

/* Run a query of /record/history with the user's permissions on objects. `on_step` is as for
 * exchange_run_query(), but runs only after a success. A failure gets its response here. */
void exchange_ask_history(struct exchange *exchange, const struct history_request *request,
    void (*on_step)(struct exchange *exchange));

/* GET /record/log/: checkpoints of the log, and proofs of its entries. */
void exchange_prove(struct exchange *exchange);

/* GET /record/fork: the initial state for a fork. */
void exchange_fork(struct exchange *exchange);

/* The time relative to which ages are computed. */
uint64_t exchange_now_ms(const struct exchange *exchange);

#endif
