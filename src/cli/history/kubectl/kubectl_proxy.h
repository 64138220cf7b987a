/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Long-lived API access through the user's own kubectl: runs `kubectl proxy` on a Unix socket in a
 * private directory below $TMPDIR, or below /tmp if that is unset or too long for a socket. Every
 * authentication method in the kubeconfig works.
 *
 * Owner    create/destroy; destroy stops kubectl and removes the directory. kubectl also stops when
 *          this process exits, even by SIGKILL, but the directory then remains.
 * Thread   loop thread.
 * Promise  each callback runs at most once, and never after kubectl_proxy_destroy(), which it may
 *          call.
 */
#ifndef CLI_HISTORY_KUBECTL_KUBECTL_PROXY_H
#define CLI_HISTORY_KUBECTL_KUBECTL_PROXY_H

#include "base/env.h"
#include "cli/history/kubectl/kubectl_call.h"

struct kubectl_proxy;

struct kubectl_proxy_options {
    struct env *env;
    struct kubectl_call call;
    const char *server;           /* The API's address, or NULL to use the kubeconfig's. */
    void (*on_ready)(void *data); /* The proxy accepts connections. */
    /* kubectl exited or is not installed; the reason is on standard error. */
    void (*on_ended)(void *data);
    void *data;
};

/* Start `kubectl proxy`. Returns the errors of env_process_spawn() and env_dir_make(). */
MUST_USE enum err kubectl_proxy_create(const struct kubectl_proxy_options *options,
    struct kubectl_proxy **out_proxy, struct error *error);

/*
 * Open an HTTP/1.1 connection to the proxy. ERR_REFUSED: it is not listening. ERR_TOO_MANY,
 * ERR_NO_MEMORY.
 */
MUST_USE enum err kubectl_proxy_connect(
    struct kubectl_proxy *proxy, struct env_stream **out_stream);

/* Stop kubectl, free the proxy and set `*proxy` to NULL. It may already be NULL. */
void kubectl_proxy_destroy(struct kubectl_proxy **proxy);

#endif
