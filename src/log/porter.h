/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The porter: a server's one listener. It accepts connections, lets TLS and the hello say who is
 * there, and shows servers to the peers, clients and joining servers to the desk.
 *
 * Owner    the server; peers and desk outlive it, or it is told that they are gone.
 * Thread   loop thread.
 * Limit    PORTER_WAITING_MAX connections that have not said who they are, PORTER_SESSIONS_MAX
 *          clients, PORTER_JOINERS_MAX of them joining servers; beyond them a connection is closed
 *          at once.
 * Promise  before porter_open() and for strangers, connections are closed without a word.
 */
#ifndef LOG_PORTER_H
#define LOG_PORTER_H

#include "log/desk.h"
#include "log/peers.h"

#define PORTER_WAITING_MAX 256
#define PORTER_SESSIONS_MAX 4096
#define PORTER_JOINERS_MAX 16

struct porter;

struct porter_options {
    struct tls_context *tls; /* NULL in the simulator. Accepts servers, administrators, clients
                                and, for joining servers, those without a certificate. */
    struct link_hello hello; /* Our own. */
    struct peers *peers;
    struct desk *desk;
};

/* Bind `address`: from now on it is known (port 0 binds a free one), but nobody is let in.
 * Errors as env_listen(). */
MUST_USE enum err porter_create(
    struct env *env, const char *address, struct porter **out_porter, struct error *error);

/* The bound address with its real port; lives as long as the porter. */
const char *porter_address(const struct porter *porter);

/* Let in. What the options point to must stay until porter_close(). Without a desk, only servers
 * are admitted, and the call may be repeated. */
void porter_open(struct porter *porter, const struct porter_options *options);

/* Close the listener and what waits; nobody is handed on any more. */
void porter_close(struct porter *porter);

/* Leaves NULL; accepts NULL inside. */
void porter_destroy(struct porter **porter);

/* Connections that were not accepted. */
uint64_t porter_strangers(const struct porter *porter);

#endif
