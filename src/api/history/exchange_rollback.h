/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The way back: a request that makes objects what they were.
 *
 * Owner    exchange_rollback.c; only the files exchange*.c include this.
 * Thread   the front's thread.
 */
#ifndef API_HISTORY_EXCHANGE_ROLLBACK_H
#define API_HISTORY_EXCHANGE_ROLLBACK_H

#include "state/view.h"

struct exchange;
struct exchange_rollback;

struct exchange_back {
    struct view *then, *after; /* The past; NULL: it is not asked for. */
    uint64_t revision;         /* To which the way leads; 0: nowhere. */
    struct exchange_rollback *rollback;
};

/* POST /record/rollback (docs/reference/history-api.md). */
void exchange_roll_back(struct exchange *exchange);

#endif
