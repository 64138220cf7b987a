/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The directories that the sandbox of reckon-server.service hides from the server.
 */
#ifndef SERVER_CONFIG_SERVICE_SANDBOX_H
#define SERVER_CONFIG_SERVICE_SANDBOX_H

#include "base/error.h"

/* ERR_INVALID if `path` is hidden. */
MUST_USE enum err service_sandbox_check(const char *path, struct error *error);

#endif
