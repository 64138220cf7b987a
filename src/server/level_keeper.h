/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps what the cluster knows of its servers' versions (state/level.h): each server writes which
 * one it runs and what it reads whenever the state has something else; the leader raises the
 * cluster's level when all members read more, and deletes what members have left behind.
 *
 * Owner    create; close before the replica goes, destroy after it.
 * Thread   loop thread.
 */
#ifndef SERVER_LEVEL_KEEPER_H
#define SERVER_LEVEL_KEEPER_H

#include "log/replica.h"
#include "server/state_machine.h"
#include "state/level.h"

struct level_keeper;

/* ERR_VERSION: the cluster writes what this version cannot read; a trace says which one can.
 * ERR_NO_MEMORY. */
MUST_USE enum err level_keeper_create(struct env *env, struct replica *replica,
    const struct state_machine *machine, uint64_t server_id, struct level_keeper **out_keeper);

/* Begin nothing any more. Accepts NULL. */
void level_keeper_close(struct level_keeper *keeper);

/* What a server must read that joins: the cluster's level, or the one that is being raised to. */
struct level_record level_keeper_needs(const struct level_keeper *keeper);

/* Leaves NULL; accepts NULL inside. */
void level_keeper_destroy(struct level_keeper **keeper);

/* Begin the log of a new cluster, whose first server this is, at the newest level: as
 * replica_bootstrap(). `config` is the stored form of its settings; empty: the defaults. */
MUST_USE enum err level_keeper_begin(struct env *env, struct store *store,
    struct store_start *start, uint64_t server_id, const char *address, struct bytes config);

#endif
