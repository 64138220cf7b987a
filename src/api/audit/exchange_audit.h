/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The audit log data of a request, apart from its changes: which request it was, and whether it
 * read something or was denied.
 *
 * Owner    exchange_audit.c; only the files exchange*.c include this.
 * Thread   the API I/O thread (front).
 */
#ifndef API_AUDIT_EXCHANGE_AUDIT_H
#define API_AUDIT_EXCHANGE_AUDIT_H

#include "api/exchange_impl.h"

/* Say behind the operations of exchange->command which request they come from (state/origin.h).
 * False where that is of no use, not every server can read it, or it has no room: the command is as
 * before then. */
bool exchange_audit_origin(struct exchange *exchange);

/* The request is answered with `code`, or begins to stream: 0. People's reads of Secrets, and what
 * was refused, is on its way to the log then; nobody waits for it. */
void exchange_audit_answer(struct exchange *exchange, unsigned code);

/* A state leaves the cluster as a whole. */
void exchange_audit_fork(struct exchange *exchange);

#endif
