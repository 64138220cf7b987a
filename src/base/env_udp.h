/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The UDP part of struct env. Datagrams may be lost or reordered. Addresses are strings as in
 * env.h, but host names are not resolved.
 *
 * The base module has what all others build on: arenas, buffers, containers, documents with their
 * codecs, and struct env, the interface to clocks, randomness, files, sockets and threads. The env
 * has two implementations. env_posix uses libuv and the operating system; env_sim runs whole
 * clusters deterministically from a seed. A facility such as this one is a set of thin functions
 * that dispatch through env_ops.h, so the same code runs on both.
 *
 * Owner    the caller of bind or connect; destroy sockets before the env.
 * Thread   the loop thread.
 * Limit    ENV_DATAGRAM_MAX bytes.
 */
#ifndef BASE_ENV_UDP_H
#define BASE_ENV_UDP_H

#include "base/env.h"

#define ENV_DATAGRAM_MAX 4096

struct env_udp;
struct ip;

/* The sender of a datagram. May be copied. */
struct env_peer {
    uint64_t words[4]; /* Private to the env implementation. */
};

/* `from` and `datagram` are valid until the callback returns. Datagrams longer than
 * ENV_DATAGRAM_MAX are dropped. */
typedef void (*env_datagram_fn)(void *data, const struct env_peer *from, struct bytes datagram);

/* Create a socket that is bound to `address`. */
MUST_USE enum err env_udp_bind(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error);

/* Create a socket on a free port that exchanges datagrams only with `address`. */
MUST_USE enum err env_udp_connect(struct env *env, const char *address, env_datagram_fn on_received,
    void *data, struct env_udp **out_udp, struct error *error);

/* The local address with its actual port. Valid as long as the socket. */
const char *env_udp_address(const struct env_udp *udp);

/* The IP address of a sender; false if it has none, as in a simulation. */
bool env_udp_peer_ip(const struct env_udp *udp, const struct env_peer *peer, struct ip *out_ip);

/* Never blocks: the datagram is dropped if the kernel's buffer is full. `to` is NULL for a
 * connected socket. */
void env_udp_send(struct env_udp *udp, const struct env_peer *to, struct bytes datagram);

/* Close and free the socket, and set `*udp` to NULL. It may already be NULL. */
void env_udp_destroy(struct env_udp **udp);

#endif
