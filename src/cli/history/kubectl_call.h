/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls the API through the user's own kubectl, so every authentication method in the kubeconfig
 * works.
 *
 * kubectl prints its own error messages to standard error.
 *
 * Thread   loop thread, which blocks meanwhile.
 * Limit    KUBECTL_CALL_ANSWER_MAX bytes per response.
 */
#ifndef CLI_HISTORY_KUBECTL_CALL_H
#define CLI_HISTORY_KUBECTL_CALL_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/doc.h"
#include "base/error.h"

#define KUBECTL_CALL_ANSWER_MAX (64u << 20)

/* Which cluster is asked, as which user. */
struct kubectl_call {
    const char *kubeconfig; /* NULL: the one that kubectl finds. */
    const char *context;    /* NULL: the current one. */
};

/* GET `path`, or POST `body` to it where that is not empty, and decode the JSON that comes back.
 * ERR_REFUSED: kubectl has said why. ERR_NOT_FOUND: there is no kubectl. ERR_MALFORMED, ERR_IO,
 * ERR_NO_MEMORY. */
MUST_USE enum err kubectl_call_raw(const struct kubectl_call *call, const char *path,
    struct bytes body, struct arena *arena, struct doc *out_answer, struct error *error);

/* GET `path` and write what comes back, whatever it is and however much, to the new `file`. Errors
 * as above. */
MUST_USE enum err kubectl_call_fetch(
    const struct kubectl_call *call, const char *path, const char *file, struct error *error);

/* Wait until `object`, such as "configmaps/settings" or "deployments.apps/web", is gone.
 * ERR_REFUSED: it is still there, which kubectl has said. Other errors as above. */
MUST_USE enum err kubectl_call_await_end(const struct kubectl_call *call, const char *namespace,
    const char *object, struct error *error);

/* The namespace of the context. Errors as above. */
MUST_USE enum err kubectl_call_namespace(const struct kubectl_call *call, struct arena *arena,
    struct bytes *out_namespace, struct error *error);

/* The name that the kubeconfig has for the cluster; empty where it has none. Errors as above. */
MUST_USE enum err kubectl_call_cluster(const struct kubectl_call *call, struct arena *arena,
    struct bytes *out_cluster, struct error *error);

#endif
