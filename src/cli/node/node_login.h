/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The credentials in an agent's data directory, for commands that act as that node.
 *
 * Owner    init/deinit; the caller's storage, zeroed.
 * Thread   one; blocking.
 */
#ifndef CLI_NODE_NODE_LOGIN_H
#define CLI_NODE_NODE_LOGIN_H

#include "base/env.h"
#include "security/pki_identity.h"
#include "security/tls.h"
#include "server/join_record.h"

struct node_login {
    struct tls_context *tls;
    struct pki_identity identity;
    const char *node; /* Its name; points into `identity`. */
};

/* ERR_NOT_FOUND if the agent has not joined a cluster. */
MUST_USE enum err node_login_init(
    struct node_login *login, struct env *env, const char *dir, struct error *error);
void node_login_deinit(struct node_login *login);

/* Save the result of a join, with the private key `key`. Fails with I/O errors. */
MUST_USE enum err node_login_save(struct env *env, const char *dir, const struct join_reply *reply,
    struct bytes key, struct error *error);

#endif
