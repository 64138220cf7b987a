/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP/1.1 server of `reckon browse`: the page's files, and behind the guard the API.
 *
 *   browser ──▶ browse_guard ──▶ kubectl proxy ──▶ API
 *   browser ◀────────── as it comes ──────────────┘
 *
 * What is handed on is written anew: of the browser's own headers none but the form that is wanted
 * reaches the API.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    BROWSE_HTTP_VISITS_MAX connections, each for one request of BROWSE_HTTP_BODY_MAX bytes,
 *          which has BROWSE_HTTP_TIMEOUT_MS to arrive. A piece of an answer is taken when the
 *          browser has the one before.
 */
#ifndef CLI_HISTORY_BROWSE_HTTP_H
#define CLI_HISTORY_BROWSE_HTTP_H

#include "base/env.h"

#define BROWSE_HTTP_VISITS_MAX 64
#define BROWSE_HTTP_BODY_MAX (1u << 20)
#define BROWSE_HTTP_TIMEOUT_MS 10000
#define BROWSE_HTTP_URL_MAX 128

struct browse_http;

struct browse_http_options {
    struct env *env;
    const char *address; /* "127.0.0.1:PORT". */
    /* A new connection to who passes requests on to the API. */
    enum err (*connect)(void *data, struct env_stream **out_stream);
    void *data;
};

/* Errors as env_listen(). */
MUST_USE enum err browse_http_create(
    const struct browse_http_options *options, struct browse_http **out_http, struct error *error);

/* The address that lets a browser in; lives as long as the server. */
const char *browse_http_url(const struct browse_http *http);

/* Leaves NULL; accepts NULL inside. */
void browse_http_destroy(struct browse_http **http);

#endif
