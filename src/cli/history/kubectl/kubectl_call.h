/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls the API through the user's own kubectl, so every authentication method in the kubeconfig
 * works.
 *
 * kubectl prints its own error messages to standard error.
 *
 * Thread   loop thread, which blocks meanwhile.
 * Limit    KUBECTL_CALL_RESPONSE_MAX bytes per response.
 * Promise  requests and responses are not written to disk, except by kubectl_call_fetch().
 */
#ifndef CLI_HISTORY_KUBECTL_KUBECTL_CALL_H
#define CLI_HISTORY_KUBECTL_KUBECTL_CALL_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/doc.h"
#include "base/error.h"
#include "cli/arguments.h"

#define KUBECTL_CALL_RESPONSE_MAX (64u << 20)

/* The cluster to call, and the user to call it as. */
struct kubectl_call {
    const char *kubeconfig; /* NULL: kubectl's default. */
    const char *context;    /* NULL: the current one. */
    /* If set, kubectl is not run: raw calls go to the server on this data directory, as
     * administrator (cli/access/admin_api.h), and the namespace is "default". */
    const char *data;
    bool is_quiet; /* Discard kubectl's error messages. */
    /* If not NULL, set after a failed raw call that the server may have carried out all the same.
     */
    bool *is_uncertain;
};

/*
 * GET `path`, or POST `body` to it if that is not empty, and decode the JSON response. ERR_REFUSED:
 * kubectl has printed why. ERR_NOT_FOUND: kubectl is not installed. ERR_MALFORMED, ERR_IO,
 * ERR_NO_MEMORY. ERR_UNAVAILABLE: no server was reached. ERR_INVALID: `path` is a history
 * endpoint, and the server is not reckon. ERR_UNSUPPORTED: the server has ignored a parameter of
 * that endpoint. A request that gets 401 is sent once more.
 */
MUST_USE enum err kubectl_call_raw(const struct kubectl_call *call, const char *path,
    struct bytes body, struct arena *arena, struct doc *out_answer, struct error *error);

struct history_request;

/* GET /record/ROUTE. Errors as for history_request_encode() and kubectl_call_raw(). */
MUST_USE enum err kubectl_call_history(const struct kubectl_call *call, const char *route,
    const struct history_request *parameters, struct arena *arena, struct doc *out_answer,
    struct error *error);

/* Run kubectl with the NULL-terminated arguments `words`, and append its output to `out`. Errors as
 * for kubectl_call_raw(). */
MUST_USE enum err kubectl_call_read(const struct kubectl_call *call, const char *const *words,
    struct buffer *out, struct error *error);

/* DELETE `path`. Returns the errors of kubectl_call_raw(). */
MUST_USE enum err kubectl_call_delete(
    const struct kubectl_call *call, const char *path, struct error *error);

/* GET `path` and write the response, of any type and size, to the new `file`. Returns the errors of
 * kubectl_call_raw(). */
MUST_USE enum err kubectl_call_fetch(
    const struct kubectl_call *call, const char *path, const char *file, struct error *error);

/* Append the manifests that the kustomization in `dir` builds. Returns ERR_TOO_BIG, or the errors
 * of kubectl_call_raw(). */
MUST_USE enum err kubectl_call_kustomize(const char *dir, struct buffer *out, struct error *error);

/* Get the namespace of the kubeconfig context. Returns the errors of kubectl_call_raw(). */
MUST_USE enum err kubectl_call_namespace(const struct kubectl_call *call, struct arena *arena,
    struct bytes *out_namespace, struct error *error);

/* A cluster in the kubeconfig. Either text may be empty. */
struct kubectl_cluster {
    struct bytes name, server;
};

/* Get the context's cluster. Returns the errors of kubectl_call_raw(). */
MUST_USE enum err kubectl_call_cluster(const struct kubectl_call *call, struct arena *arena,
    struct kubectl_cluster *out_cluster, struct error *error);

/* Whether a response from /version is that of a reckon server or mirror. */
bool kubectl_call_is_reckon(const struct doc *version);

/* The cluster that --kubeconfig, --context and --data select. Points into `arguments`. */
struct kubectl_call kubectl_call_of(const struct arguments *arguments);

/* The exit code of a command whose calls ended with `err`. */
enum exit_code kubectl_call_exit_code(enum err err);

#endif
