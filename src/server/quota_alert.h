/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports that the state has reached its quota: in the server's log, and on the leader with a
 * Warning Event that is repeated for as long as that lasts.
 *
 * Owner    create; close before the replica goes, destroy after it.
 * Thread   loop thread.
 */
#ifndef SERVER_QUOTA_ALERT_H
#define SERVER_QUOTA_ALERT_H

#include "log/replica.h"
#include "server/state_machine.h"

struct quota_alert;

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err quota_alert_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, struct quota_alert **out_alert);

/* Start nothing new. Accepts NULL. */
void quota_alert_close(struct quota_alert *alert);

/* Frees `*alert` and sets it to NULL. It may already be NULL. */
void quota_alert_destroy(struct quota_alert **alert);

#endif
