/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who may ask `reckon browse` for what: its own page alone, and no more than that needs.
 *
 * Every page in the same browser can send requests to loopback, and a name of somebody else's may
 * lead there. So the name that was asked for has to be that of loopback, a request that says where
 * it comes from has to come from this page, and the API is only for who names the token of the
 * address that `reckon browse` prints. The page keeps it and says it with each question. A cookie
 * would go to every port of loopback, where others may listen.
 *
 * Owner    texts are borrowed.
 * Thread   any: pure functions.
 */
#ifndef CLI_HISTORY_BROWSE_GUARD_H
#define CLI_HISTORY_BROWSE_GUARD_H

#include "api/http/http_head.h"
#include "api/http/url.h"

#define BROWSE_TOKEN_SIZE 32 /* Letters of it. */

struct browse_guard {
    char token[BROWSE_TOKEN_SIZE + 1];
};

enum browse_what {
    BROWSE_FILE, /* A file of the page, which anybody may have. */
    BROWSE_API,  /* To be handed on. */
    BROWSE_REFUSED
};

struct browse_ruling {
    enum browse_what what;
    unsigned code;      /* Of what is refused, */
    const char *reason; /* and why, for the page. */
};

/* What is to become of a request; `url` is its target, decoded. */
struct browse_ruling browse_guard_judge(
    const struct browse_guard *guard, const struct http_head *head, const struct url *url);

#endif
