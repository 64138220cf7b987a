/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client of another cluster's API, with the address and credentials of a kubeconfig.
 *
 * The kubeconfig and the files that it names are read again every minute and after a 401. A
 * credential plugin (`exec`) runs again before its credential expires and after a 401. The request
 * that got the 401 is then sent once more.
 *
 * Owner    create/destroy; the client belongs to it.
 * Thread   loop thread. Creation runs the loop until a credential plugin has ended.
 * Promise  credentials go only to the server of the context that was chosen at first, and only
 *          over TLS. Errors never show them.
 */
#ifndef CLI_REMOTE_REMOTE_H
#define CLI_REMOTE_REMOTE_H

#include "api/client/api_client.h"

struct remote;

struct remote_options {
    struct env *env;
    const char *kubeconfig; /* Outlives the remote. */
    const char *context;    /* NULL: the current one. */
    const char *agent;      /* User-Agent. */
    bool is_patient;        /* Only log an initial failure of the credential plugin. */
    bool may_write;         /* Otherwise the client sends only GET requests. */
};

/* Load the kubeconfig and create the client. ERR_INVALID names an invalid or unsupported
 * setting. */
MUST_USE enum err remote_create(
    const struct remote_options *options, struct remote **out_remote, struct error *error);

/* Free the client and set `*remote` to NULL; it may already be NULL. No request may be pending. */
void remote_destroy(struct remote **remote);

struct api_client *remote_client(const struct remote *remote);

/* The server's URL. Lives as long as the remote. */
const char *remote_server(const struct remote *remote);

#endif
