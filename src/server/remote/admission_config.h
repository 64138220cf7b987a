/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads an AdmissionConfiguration, and the plugin configurations and kubeconfigs that it names.
 *
 * Owner    the result belongs to the arena.
 * Thread   any; it blocks.
 * Limit    CLIENT_CONFIG_SIZE_MAX bytes per file, ADMISSION_CONFIG_USERS_MAX users per kubeconfig.
 * Promise  errors never show credentials.
 */
#ifndef SERVER_REMOTE_ADMISSION_CONFIG_H
#define SERVER_REMOTE_ADMISSION_CONFIG_H

#include "api/webhook/webhook_credentials.h"
#include "base/env.h"
#include "schema/config/cluster_setting.h"
#include "server/remote/client_config.h"

#define ADMISSION_CONFIG_USERS_MAX 1000

struct admission_config_file {
    const char *path;
    const char *mounts; /* "FROM=TO,...": directories to replace in the paths inside; or NULL. */
    const struct client_config_visitor *visitor; /* May be NULL. */
};

/* Also sets all `settings` that such a file can have. ERR_INVALID names the file and the field;
 * other errors as client_config_load(). */
MUST_USE enum err admission_config_load(struct env *env, struct admission_config_file file,
    struct arena *arena, struct webhook_credentials *out_credentials,
    struct cluster_settings *settings, struct error *error);

#endif
