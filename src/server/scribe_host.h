/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Has chapters written while the server serves: now and then, of the state as it is. Has those made
 * that are missing, and those anew that have what was redacted.
 *
 * Owner    create/destroy; closed before the store is, destroyed after it.
 * Thread   loop thread; the work is done on workers of the store.
 */
#ifndef SERVER_SCRIBE_HOST_H
#define SERVER_SCRIBE_HOST_H

#include "record/scribe.h"
#include "server/recall_host.h"
#include "server/state_machine.h"

struct scribe_host;

struct scribe_host_options {
    struct env *env;
    struct store *store;
    struct recall_host *recall;
    const struct state_machine *machine;
    /* A chapter stands on the shelf; may be NULL. */
    void (*on_shelved)(void *data, const struct scribe_draft *draft);
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err scribe_host_create(
    const struct scribe_host_options *options, struct scribe_host **out_host);

/* Bodies were purged: a chapter that is being written may have them, and is given up; those that
 * went with them are made again. */
void scribe_host_spoil(struct scribe_host *host);

/* Put a chapter on the shelf that is older than all others: `draft` is emptied. False: not now. */
bool scribe_host_take(struct scribe_host *host, struct scribe_draft *draft);

/* Revision of the last chapter that is known of; 0: none. */
uint64_t scribe_host_revision(const struct scribe_host *host);

/* No more work is begun. Accepts NULL. */
void scribe_host_close(struct scribe_host *host);

/* Leaves NULL; accepts NULL inside. */
void scribe_host_destroy(struct scribe_host **host);

#endif
