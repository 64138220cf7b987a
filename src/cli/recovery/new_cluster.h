/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates the data directory of a single-server cluster from existing data: a backup or a fork.
 *
 * Thread   one; blocking.
 * Promise  the directory is renamed into place only when it is complete. A server that started in a
 *          partial one would create an empty cluster. An existing directory may be a mount point,
 * so the files are moved into it, in an order in which no server starts early.
 */
#ifndef CLI_RECOVERY_NEW_CLUSTER_H
#define CLI_RECOVERY_NEW_CLUSTER_H

#include <limits.h>

#include "base/env.h"
#include "cli/recovery/lockout.h"
#include "log/store.h"

struct new_cluster_options {
    struct env *env;
    const char *dir;     /* Must be missing or empty. */
    const char *doing;   /* The temporary directory's suffix, such as "restoring". */
    const char *address; /* The server's advertised address. */
    bool keeps_ca;       /* on_fill provides the CA; otherwise one is generated. */
    const char *pki_dir; /* Keys to adopt instead of a new CA (adopted_keys.h); may be NULL. */
    /* Write the archive and its related files to `dir`. The archive must have a cluster identity,
     * and there must be no write-ahead log. */
    enum err (*on_fill)(void *data, struct env *env, const char *dir, struct error *error);
    void *data;
};

/* A summary of the new cluster, for the command's output. */
struct new_cluster {
    char dir[PATH_MAX]; /* Without trailing slashes. */
    uint64_t server_id;
    uint64_t entries;
    uint64_t revision;
};

/* Create the directory, with new certificates and this server as the only member. ERR_EXISTS if it
 * has files; otherwise on_fill's errors and I/O errors. A failure leaves nothing behind. */
MUST_USE enum err new_cluster_make(const struct new_cluster_options *options,
    struct new_cluster *out_cluster, struct error *error);

/* Append to a store that was just opened the entry that makes its server the only member, at
 * `address`, followed by those of a recovery unless `lockout` is NULL. All become durable in one
 * step. */
MUST_USE enum err new_cluster_write_members(struct store *store, const struct store_start *start,
    const char *address, const struct lockout_options *lockout, struct error *error);

#endif
