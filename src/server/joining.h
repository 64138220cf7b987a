/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Joining: a new server, or the agent of a new node, shows its token to the cluster and gets its
 * certificate.
 *
 * The server at the other end is recognised by the authority's fingerprint in the token.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Promise  on_joined is called exactly once unless the joining is destroyed first, and never before
 *          joining_create() has returned.
 */
#ifndef SERVER_JOINING_H
#define SERVER_JOINING_H

#include "server/join_record.h"

#define JOINING_TIMEOUT_MS 30000

struct joining;

/* `reply` and `key`, the server's own, live until this returns; NULL where it failed. Must not
 * destroy the joining. */
typedef void (*joining_done_fn)(
    void *data, const struct join_reply *reply, struct bytes key, const struct error *error);

/* Show `token` for a server, or the agent of the node `node` (NULL: a server), that will be reached
 * at `address`. ERR_MALFORMED, ERR_VERSION: no
 * token; ERR_GONE: it has expired; ERR_NO_MEMORY. */
MUST_USE enum err joining_create(struct env *env, const char *token, const char *address,
    const char *node, joining_done_fn on_joined, void *data, struct joining **out_joining,
    struct error *error);

/* Whether `token` is of the cluster that the server of `dir` belongs to: ERR_INVALID where it is of
 * another one; errors as above, and of the directory. */
MUST_USE enum err joining_check(
    struct env *env, const char *token, const char *dir, struct error *error);

/* Leaves NULL; accepts NULL inside. */
void joining_destroy(struct joining **joining);

/* Write the CA and the certificate from `reply`, and `key`, to the data directory of a server. */
MUST_USE enum err joining_save(struct env *env, const char *dir, const struct join_reply *reply,
    struct bytes key, struct error *error);

#define JOINING_FORMER_MAX (512u << 10)

/* On the leader: encode its former encryption keys and CAs. Appends nothing if it has none. */
MUST_USE enum err joining_read_former(
    struct env *env, const char *dir, struct buffer *out, struct error *error);

/* On the new server: store those that it has received. */
MUST_USE enum err joining_save_former(
    const struct joining *joining, struct env *env, const char *dir, struct error *error);

#endif
