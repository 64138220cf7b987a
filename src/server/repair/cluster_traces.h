/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells a new data directory from one that has lost its log. Creating or joining a cluster in the
 * latter would overwrite the keys of its Secrets and backups.
 *
 * Thread   loop thread, while starting; blocking.
 */
#ifndef SERVER_REPAIR_CLUSTER_TRACES_H
#define SERVER_REPAIR_CLUSTER_TRACES_H

#include "base/env.h"

/* For a server without an identity. ERR_CORRUPT if `dir` has files of a cluster, other than those
 * of an interrupted first start. */
MUST_USE enum err cluster_traces_check(struct env *env, const char *dir, struct error *error);

/* For a first server with an empty log. ERR_CORRUPT if it has served before. */
MUST_USE enum err cluster_traces_check_unused(
    struct env *env, const char *dir, struct error *error);

/* Call before a new server writes its keys, and after it has stored its identity. */
MUST_USE enum err cluster_traces_begin(struct env *env, const char *dir, struct error *error);
MUST_USE enum err cluster_traces_end(struct env *env, const char *dir, struct error *error);

#endif
