/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Round-robin scheduling of users on the threads for slow requests. One step of one request runs in
 * each iteration of the event loop, so other work, such as the controllers' webhook calls, waits
 * for at most one step. The service accounts of a namespace count as one user.
 *
 * Owner    struct exchange_shared holds the queues.
 * Thread   the thread that runs the requests.
 * Limit    EXCHANGE_TURN_WAITING_MAX requests of one user.
 */
#ifndef API_SLOW_EXCHANGE_TURN_H
#define API_SLOW_EXCHANGE_TURN_H

#include "api/exchange.h"

#define EXCHANGE_TURN_WAITING_MAX 256
#define EXCHANGE_TURN_FULL_TEXT                                                                    \
    "too many slow requests of this user are waiting: the limit is 256, please try again later"

/* The queue entry of a waiting request. Each user's first waiting request is the head of that
 * user's queue; `followers` and `count` are valid only in a head. */
struct exchange_turn {
    struct list link;      /* A head is in the list of users; others are in its `followers`. */
    struct list followers; /* The user's other waiting requests, in order. */
    unsigned count;        /* The number of the user's waiting requests, including the head. */
    struct bytes user;
};

/* Assign the request to the queue of `user`. Returns false if that queue is full. */
bool exchange_turn_enter(struct exchange *exchange, struct bytes user);

/* Call `on_step` when it is the request's turn. The call is immediate if the request is already
 * running or was not offloaded. */
void exchange_turn_take(struct exchange *exchange, void (*on_step)(struct exchange *exchange));

void exchange_turns_init(struct exchange_shared *shared);
void exchange_turns_deinit(struct exchange_shared *shared);

#endif
