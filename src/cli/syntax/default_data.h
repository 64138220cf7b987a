/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the data directory for subcommands that were given no --data, or only its parent.
 *
 * The package keeps a server in ROOT/server and a node in ROOT/agent; `reckon up` uses ROOT/server1
 * and ROOT/node1. ROOT is $RECKON_DATA, or DEFAULT_DATA_ROOT. Subcommands that create a data
 * directory never get a default. Without $RECKON_DATA, the settings in /etc/reckon come first.
 *
 * Thread   one; blocking.
 */
#ifndef CLI_SYNTAX_DEFAULT_DATA_H
#define CLI_SYNTAX_DEFAULT_DATA_H

#include "base/arena.h"
#include "base/env.h"
#include "cli/arguments.h"

#define DEFAULT_DATA_ROOT "/var/lib/reckon"

/* The environment variables that matter; NULL or empty if unset. */
struct default_data_variables {
    const char *root;       /* $RECKON_DATA. */
    const char *kubeconfig; /* $KUBECONFIG. */
    const char *home;       /* $HOME. */
};

/* Set `arguments->data` to a path in `arena` if a directory is found; otherwise leave it. History
 * and rollback commands get a default only if the user has no kubeconfig. */
void default_data_find(struct env *env, const struct default_data_variables *variables,
    const struct subcommand *subcommand, struct arguments *arguments, struct arena *arena);

#endif
