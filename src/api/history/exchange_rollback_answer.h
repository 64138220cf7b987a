/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The responses to a rollback request. They name only objects that the user may get.
 *
 * Thread   the API I/O thread.
 */
#ifndef API_HISTORY_EXCHANGE_ROLLBACK_ANSWER_H
#define API_HISTORY_EXCHANGE_ROLLBACK_ANSWER_H

#include "history/rollback/rollback.h"

struct exchange;

/* Respond with 200 and the plan. `revision` is that of the log entry, or 0 if nothing was
 * written. */
void exchange_rollback_respond(struct exchange *exchange, uint64_t revision);

/* A step as an item of the response's "changes". */
struct doc exchange_rollback_show_step(
    struct exchange *exchange, struct tree *tree, const struct rollback_step *step);

/* Between two entries, respond that `step` must wait because of `why`, and return true. */
bool exchange_rollback_respond_waiting(
    struct exchange *exchange, const struct rollback_step *step, struct bytes why);

/* Why the plan cannot be a success; empty if it can. */
struct bytes exchange_rollback_refusal(struct exchange *exchange);

/* Respond with 409, listing the refused steps, the parts that cannot be done, the claims that would
 * lose their data, or what would break. */
void exchange_rollback_fail_partial(struct exchange *exchange);
void exchange_rollback_fail_refused(struct exchange *exchange);
void exchange_rollback_fail_data_loss(struct exchange *exchange);
void exchange_rollback_fail_breakage(struct exchange *exchange);

/* The response for `err`: 413 if it means that the plan has too many objects or bytes. */
void exchange_rollback_fail(struct exchange *exchange, enum err err);

#endif
