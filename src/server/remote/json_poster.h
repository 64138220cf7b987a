/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Posts JSON to the URL of a kubeconfig (client_config.h), over a connection that it keeps open.
 *
 * The kubeconfig and its files are read again every JSON_POSTER_RELOAD_MS and after
 * json_poster_disconnect(), so credentials can be replaced without a restart. While one of the
 * files cannot be read, the last configuration stays in use.
 *
 * Owner    the caller's storage, which must not move; init/deinit.
 * Thread   one at a time; json_poster_post() blocks.
 * Limit    redirects are not followed.
 */
#ifndef SERVER_REMOTE_JSON_POSTER_H
#define SERVER_REMOTE_JSON_POSTER_H

#include "base/beacon.h"
#include "base/buffer.h"
#include "base/env.h"
#include "base/libcurl.h"
#include "server/remote/client_config.h"

#define JSON_POSTER_RELOAD_MS 2000
#define JSON_POSTER_RECONNECT_MS 60000

struct json_poster {
    struct env *env; /* NULL: not initialized. */
    const char *path;
    unsigned timeout_s;
    struct libcurl lib;
    CURL *curl; /* NULL: the kubeconfig has to be read. */
    CURLSH *connections;
    struct curl_slist *headers;
    struct client_config config; /* The last one that could be read. */
    struct arena arena;          /* Owns `config`. */
    bool is_stale;               /* The last attempt to read it failed. */
    uint64_t read_ms;            /* When that attempt was made. */
    uint64_t loaded_ms;          /* When `curl` was created. */
    char why[CURL_ERROR_SIZE];
};

struct json_post {
    struct bytes body;
    const struct beacon *stop; /* Anything but 0 ends the request. */
    struct buffer *response;   /* NULL: discard the response's body. */
    long status;               /* Set by the call; 0 without a response. */
    curl_off_t retry_after_s;  /* Likewise: the header Retry-After, or 0. */
    bool is_reset;             /* Likewise: the connection broke during the request. */
};

/* `path` is a kubeconfig or just an http or https URL, and must outlive the poster. No connection
 * is opened yet. Fails like client_config_load() and libcurl_load(). */
MUST_USE enum err json_poster_init(struct json_poster *poster, struct env *env, const char *path,
    unsigned timeout_s, struct error *error);

/* Accepts a zeroed poster. */
void json_poster_deinit(struct json_poster *poster);

void json_poster_disconnect(struct json_poster *poster);

/* Read the kubeconfig again if that is due. Fails if a file is invalid. */
MUST_USE enum err json_poster_refresh(struct json_poster *poster, struct error *error);

/* Call only after a successful json_poster_refresh(). Any HTTP status gives ERR_OK; a transport
 * failure gives ERR_CONNECTION. */
MUST_USE enum err json_poster_post(
    struct json_poster *poster, struct json_post *post, struct error *error);

#endif
