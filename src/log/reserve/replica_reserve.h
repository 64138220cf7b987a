/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a server with a full disk can still store.
 *
 * Thread   loop thread.
 */
#ifndef LOG_RESERVE_REPLICA_RESERVE_H
#define LOG_RESERVE_REPLICA_RESERVE_H

struct replica;
struct store;

/* The commands for which the leader and a majority have room. STATUS sends these numbers. */
enum replica_admission {
    REPLICA_ADMITS_UNKNOWN, /* Only the leader knows, and tells it since version 0.12.0. */
    REPLICA_ADMITS_ALL,
    REPLICA_ADMITS_CLEANUP, /* Deletions and scaling down. */
    REPLICA_ADMITS_NOTHING
};

/* What the rule that admits proposals would decide now. */
enum replica_admission replica_admission(const struct replica *replica);

/* Allocate what the archive has used of its reserve, and keep trying while the disk is full. */
void store_reserve_extend(struct store *store);

#endif
