/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the cluster-wide flags of a starting server to the log.
 *
 * It waits for the current state and compares the settings. A difference is proposed and compared
 * again; a forbidden change calls on_refused. This happens once per start, so that two servers with
 * different flags do not keep overwriting each other.
 *
 * Owner    create/destroy; destroy after the replica.
 * Thread   loop thread.
 */
#ifndef SERVER_CONFIG_CONFIG_KEEPER_H
#define SERVER_CONFIG_CONFIG_KEEPER_H

#include "log/replica.h"
#include "schema/config/cluster_config.h"
#include "server/state_machine.h"

struct config_keeper;

struct config_keeper_options {
    struct env *env;
    struct replica *replica;
    const struct state_machine *machine;
    struct cluster_config_input flags; /* The strings are borrowed. */
    /* Called once, when the local state has first caught up. */
    void (*on_known)(void *data);
    /* The flags contradict the cluster, and the server must stop. */
    void (*on_refused)(void *data, const struct error *error);
    void *data;
};

/* Fails with ERR_NO_MEMORY. */
MUST_USE enum err config_keeper_create(
    const struct config_keeper_options *options, struct config_keeper **out_keeper);

/* Stop all callbacks. Accepts NULL. */
void config_keeper_close(struct config_keeper *keeper);

/* Frees `*keeper` and sets it to NULL. It may already be NULL. */
void config_keeper_destroy(struct config_keeper **keeper);

/* Append the stored settings of a new cluster with these flags and Service ranges; nothing if they
 * are the defaults. ERR_INVALID names the flag; ERR_NO_MEMORY. */
MUST_USE enum err config_keeper_encode_initial(const struct cluster_config_input *flags,
    const char *service_cidrs, struct buffer *out_body, struct error *error);

#endif
