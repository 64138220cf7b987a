/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The request headers in which an authenticating proxy names a user.
 *
 * Owner    results belong to the tree's arena, or point into the request.
 * Thread   any: pure functions.
 */
#ifndef API_IDENTITY_PROXY_HEADERS_H
#define API_IDENTITY_PROXY_HEADERS_H

#include "api/http/http_head.h"
#include "schema/tree.h"

/* The --requestheader-* flags. The lists are comma-separated. */
struct proxy_headers {
    const char *ca_file; /* NULL: no proxy is trusted. */
    struct bytes allowed_names, username, uid, group, extra_prefix;
};

/* The user as an object with username, uid, groups and extra. Without a user, it has no username.
 */
struct doc proxy_headers_user(
    const struct proxy_headers *headers, const struct http_head *head, struct tree *tree);

/* Whether the header `name` is one that describes the user. */
bool proxy_headers_has(const struct proxy_headers *headers, struct bytes name);

/* The key of a user's extra attribute, from the rest of a header name after its prefix. */
struct bytes proxy_headers_extra_key(struct arena *arena, struct bytes name);

/* Append `value` to the list of `key` in a user's extra attributes. */
void proxy_headers_add_extra(
    struct tree *tree, struct doc *extra, struct bytes key, struct bytes value);

#endif
