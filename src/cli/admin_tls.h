/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a client needs to speak to a server as the administrator, from the server's data directory.
 *
 * Owner    the caller: tls_context_destroy().
 * Thread   any; blocks.
 */
#ifndef CLI_ADMIN_TLS_H
#define CLI_ADMIN_TLS_H

#include "base/env.h"
#include "security/tls.h"

/* For HTTP/1.1. ERR_NOT_FOUND: the server has not made its certificates yet. */
MUST_USE enum err admin_tls_create(
    struct env *env, const char *server_dir, struct tls_context **out_tls, struct error *error);

/* The same from the PEM texts of the CA's certificate and the administrator's credentials. */
MUST_USE enum err admin_tls_create_from(struct bytes ca, struct bytes certificate, struct bytes key,
    struct tls_context **out_tls, struct error *error);

#endif
