/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maintains the cluster level, the storage format version that all servers can read
 * (state/level.h). Each server records its own version and supported level in the state. The leader
 * raises the cluster level once all members support a higher one, and deletes the records of former
 * members.
 *
 * Owner    create/close/destroy; closed before the replica, destroyed after it.
 * Thread   loop thread.
 */
#ifndef SERVER_LEVEL_KEEPER_H
#define SERVER_LEVEL_KEEPER_H

#include "log/replica.h"
#include "server/state_machine.h"
#include "state/level.h"

struct level_keeper;

/* Returns ERR_VERSION, and logs the required version, if this server cannot read the cluster's
 * format. Also fails with ERR_NO_MEMORY. */
MUST_USE enum err level_keeper_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, uint64_t server_id, struct level_keeper **out_keeper);

/* Start no more work. Accepts NULL. */
void level_keeper_close(struct level_keeper *keeper);

/* The level that a joining server must support: the current one, or the target of a pending
 * raise. */
struct level_record level_keeper_needs(const struct level_keeper *keeper);

/* Frees `*keeper` and sets it to NULL. It may already be NULL. */
void level_keeper_destroy(struct level_keeper **keeper);

/* Like replica_bootstrap(), but start the new cluster at the newest level. `config` is the stored
 * form of its settings, or empty for the defaults. */
MUST_USE enum err level_keeper_bootstrap(struct env *env, struct store *store,
    struct store_start *start, uint64_t server_id, const char *address, struct bytes config);

#endif
