/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which findings of the breakage check keep a rollback from being applied.
 *
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_EXCHANGE_ROLLBACK_BREAKAGE_H
#define API_HISTORY_EXCHANGE_ROLLBACK_BREAKAGE_H

#include "history/breakage/breakage.h"

struct exchange;

/* Whether the finding is certain, is not accepted, and breaks at once what works now. */
bool exchange_rollback_is_blocker(
    struct exchange *exchange, const struct breakage_finding *finding);

/* Whether the plan has such a finding, and the request does not allow that. */
bool exchange_rollback_is_blocked(struct exchange *exchange);

/* Make the plan's ID cover these findings. False: the response has been sent. */
bool exchange_rollback_add_blockers_to_id(struct exchange *exchange);

#endif
