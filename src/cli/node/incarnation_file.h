/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Persists the newest cluster incarnation that an agent has seen. Each recovery or restore raises
 * that number, so the agent can refuse servers from before the recovery even after a restart.
 *
 * Owner    the caller's storage; it outlives the client that gets `out_incarnation`.
 * Thread   loop thread. Everything blocks.
 */
#ifndef CLI_NODE_INCARNATION_FILE_H
#define CLI_NODE_INCARNATION_FILE_H

#include "api/client/api_incarnation.h"
#include "base/env.h"

struct incarnation_file {
    struct env *env;
    const char *dir;
    uint64_t newest;
};

/* Read the file, and set up `out_incarnation` to save newer values. ERR_CORRUPT if it is not a
 * number. */
MUST_USE enum err incarnation_file_load(
    struct incarnation_file *file, struct api_incarnation *out_incarnation, struct error *error);

/* Reset the saved number to 0 when an agent joins, because it may be joining a different
 * cluster. */
MUST_USE enum err incarnation_file_reset(struct env *env, const char *dir, struct error *error);

#endif
