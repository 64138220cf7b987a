/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The credentials in an agent's data directory, for commands that act as that node.
 *
 * Owner    init/deinit; the caller's storage, zeroed.
 * Thread   one; blocking.
 */
#ifndef CLI_NODE_NODE_LOGIN_H
#define CLI_NODE_NODE_LOGIN_H

#include "base/doc.h"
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

/* Read only what the certificate says. Errors of data_dir_read() and pki_identity_read(). */
MUST_USE enum err node_login_read_identity(
    struct env *env, const char *dir, struct pki_identity *out_identity, struct error *error);

/*
 * Get the node's own Node with its credentials, from any of the servers in `servers` (the agent's
 * setting; may be NULL) or in the data directory. ERR_NOT_FOUND: the credentials are accepted, but
 * there is no such Node. ERR_UNAUTHORIZED: they are unusable, expired or refused, or the servers
 * have another CA. ERR_UNAVAILABLE: no server has decided.
 */
MUST_USE enum err node_login_get_node(struct env *env, const char *dir, const char *servers,
    struct arena *arena, struct doc *out_node, struct error *error);

/* The name in a node's certificate. */
const char *node_login_name(const struct pki_identity *identity);

/* Save the result of a join, with the private key `key`. Fails with I/O errors. */
MUST_USE enum err node_login_save(struct env *env, const char *dir, const struct join_reply *reply,
    struct bytes key, struct error *error);

#endif
