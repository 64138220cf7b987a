/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Has catalogs made while the server serves: one a second while much is written, else one after the
 * other until none is missing.
 *
 * Owner    create/destroy; closed before the store is, destroyed after it.
 * Thread   loop thread; the work is done on workers of the store.
 */
#ifndef SERVER_CATALOGUER_HOST_H
#define SERVER_CATALOGUER_HOST_H

#include "server/recall_host.h"

struct cataloguer_host;

/* ERR_NO_MEMORY. */
MUST_USE enum err cataloguer_host_create(struct env *env, struct store *store,
    struct recall_host *recall, struct cataloguer_host **out_host);

/* A body was purged: a replay that is under way may have it, and is given up. */
void cataloguer_host_spoil(struct cataloguer_host *host);

/* No more work is begun. Accepts NULL. */
void cataloguer_host_close(struct cataloguer_host *host);

/* Leaves NULL; accepts NULL inside. */
void cataloguer_host_destroy(struct cataloguer_host **host);

#endif
