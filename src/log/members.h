/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The servers of a cluster, as an entry and an image name them (docs/internals/formats/entry.md).
 *
 * Thread   any: pure functions.
 * Limit    PEERS_MAX members.
 * Promise  bytes that members_decode() accepts can be given to libraft, whose own decoder reads
 *          past the end of others.
 */
#ifndef LOG_MEMBERS_H
#define LOG_MEMBERS_H

#include "base/buffer.h"
#include "base/env.h"
#include "log/peers.h"

struct member {
    uint64_t id;
    bool is_voter;                 /* Or it only receives the log. */
    char address[ENV_ADDRESS_MAX]; /* Where others reach it. */
};

/* Invariant: neither an id nor an address stands in it twice. */
struct members {
    uint32_t count;
    struct member items[PEERS_MAX];
};

/* Add a server. ERR_EXISTS: its id or address is there. ERR_TOO_MANY; ERR_TOO_BIG: the address. */
MUST_USE enum err members_add(
    struct members *members, uint64_t id, const char *address, bool is_voter);

/* Take the server out, if it is in. */
void members_remove(struct members *members, uint64_t id);

/* NULL: it is not in. */
const struct member *members_find(const struct members *members, uint64_t id);

uint32_t members_voters(const struct members *members);

/* Whether `id` is a voter and no other is. */
bool members_is_sole_voter(const struct members *members, uint64_t id);

/* Append the packed form to `out`; buffer_append()'s errors. */
MUST_USE enum err members_encode(const struct members *members, struct buffer *out);

/* ERR_MALFORMED: not what members_encode() writes; `out` is untouched then. */
MUST_USE enum err members_decode(struct bytes encoded, struct members *out);

#endif
