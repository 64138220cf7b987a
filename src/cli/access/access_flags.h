/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The server's flags for authentication, TLS, access control webhooks and admission.
 *
 * Owner    the result points into the arguments and the arena.
 * Thread   any.
 */
#ifndef CLI_ACCESS_ACCESS_FLAGS_H
#define CLI_ACCESS_ACCESS_FLAGS_H

#include "cli/arguments.h"
#include "schema/config/cluster_setting.h"
#include "server/api_host.h"

/* Read the flags into `out_flags`. Returns a usage error message, or NULL if they are valid. */
const char *access_flags_read(
    const struct arguments *arguments, bool is_api_off, struct api_access_flags *out_flags);

/* Complete `flags`, and read the cluster-wide settings, with the files that the arguments name. The
 * error names the flag or the file. */
MUST_USE enum err access_flags_load(struct env *env, const struct arguments *arguments,
    struct arena *arena, struct api_access_flags *flags, struct cluster_settings *out_settings,
    struct error *error);

#endif
