/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares this server's hash chain and clock with those of the other servers
 * (docs/internals/decisions/0293). Raft matches entries only by term and index, which proves
 * nothing after a majority was put back from copies.
 *
 * Owner    the replica; create/destroy. The memory stays until the store has answered.
 * Thread   loop thread.
 * Limit    PEERS_MAX servers.
 */
#ifndef LOG_DIVERGENCE_CHAIN_CHECK_H
#define LOG_DIVERGENCE_CHAIN_CHECK_H

#include "log/members.h"
#include "log/peers.h"
#include "log/store.h"

struct chain_check;

struct chain_check_options {
    struct env *env;
    struct store *store;
    struct peers *peers;
    void (*on_difference)(void *data, const char *text); /* Once for each server. */
    void *data;
};

/* ERR_NO_MEMORY. */
MUST_USE enum err chain_check_create(
    const struct chain_check_options *options, struct chain_check **out_check);

/* Leaves NULL; accepts NULL inside. */
void chain_check_destroy(struct chain_check **check);

/* Call for each applied entry, and for a restored snapshot. */
void chain_check_add(struct chain_check *check, uint64_t index, const struct chain *chain);

/* Call for each frame. Returns whether the replica may process it: not if the sender's log differs,
 * and on a new connection only after the first comparison. */
bool chain_check_filter(struct chain_check *check, uint64_t id, const struct frame *frame);

/* Call when frames to server `id` can be sent again. */
void chain_check_connect(struct chain_check *check, uint64_t id);

/* Start the comparisons that are due. ERR_CORRUPT: a majority of the voters has another log, so
 * this server must stop. */
MUST_USE enum err chain_check_tick(
    struct chain_check *check, const struct members *members, struct error *error);

bool chain_check_differs(const struct chain_check *check, uint64_t id);

/* By how much that server's wall clock is at least ahead; negative if it is behind. */
int64_t chain_check_clock_offset_ms(const struct chain_check *check, uint64_t id);

#endif
