/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sockets that were bound elsewhere, such as in an earlier process. env_udp_bind() and env_listen()
 * use the inherited socket for their address instead of binding a new one.
 *
 * Owner    the env, until a socket is used, replaced by the next of its type, or destroyed with it.
 * Thread   loop thread.
 * Limit    one datagram socket and one stream socket at a time.
 */
#ifndef BASE_ENV_POSIX_INHERIT_H
#define BASE_ENV_POSIX_INHERIT_H

#include <sys/socket.h>

#include "base/env.h"

/* Takes `fd`: non-blocking, bound and, for SOCK_STREAM, listening. `env` is an env_posix. */
void env_posix_inherit_add(struct env *env, int type, int fd);

/* Hand over the inherited socket of that type if it is bound to `at`; otherwise -1. */
int env_posix_inherit_take(struct env *env, int type, const struct sockaddr_storage *at);

/* Close the sockets that were not used. */
void env_posix_inherit_clear(struct env *env);

#endif
