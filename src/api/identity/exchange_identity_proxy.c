/* SPDX-License-Identifier: Apache-2.0 */
/* Requests without a credential of their user: from an authenticating proxy, or anonymous. */
#include "api/identity/exchange_identity.h"

#include "api/errors/exchange_errors.h"
#include "api/exchange_access.h"
#include "api/identity/authenticator.h"
#include "api/identity/proxy_headers.h"
#include "api/identity/revocation.h"
#include "base/text.h"
#include "base/utf8.h"
#include "schema/config/cluster_setting.h"

/* The groups must fit into the header of a log entry, at every cluster level. */
enum { GROUPS_MAX = 128, GROUPS_SIZE_MAX = 8192 };

/* A certificate of the cluster CA must be named, or every user and node could act as a proxy. */
static bool is_trusted(const struct exchange *exchange)
{
    const struct core_actor *actor = &exchange->actor;
    const struct proxy_headers *headers = exchange->shared->access.proxy;

    if (actor->proxy == CORE_PROXY_NONE) {
        return false;
    }
    return headers->allowed_names.size > 0
               ? cluster_setting_has(headers->allowed_names, actor->proxy_name)
               : actor->proxy == CORE_PROXY_ONLY;
}

bool exchange_has_proxy_user(struct exchange *exchange)
{
    struct tree tree = {.arena = &exchange->arena};
    struct doc user;

    if (!is_trusted(exchange)) {
        return false;
    }
    user = proxy_headers_user(exchange->shared->access.proxy, exchange->head, &tree);
    return tree.err != ERR_OK || tree_text(&user, "username").size > 0;
}

static bool is_name(struct bytes name)
{
    return name.size <= CORE_NAME_MAX && utf8_is_valid(name);
}

/* False if the log could not record the groups. */
static bool read_groups(
    const struct doc *user, struct bytes groups[GROUPS_MAX], unsigned *out_count)
{
    const struct doc *given = tree_at(user, "groups");
    bool is_classified = text_is(tree_text(user, "username"), "system:anonymous");
    unsigned count;
    size_t size = 0;

    for (count = 0; count < tree_count(given); count++) {
        groups[count] = doc_bytes(&given->elements[count]);
        size += groups[count].size;
        if (count == GROUPS_MAX - 1 || size > GROUPS_SIZE_MAX || !is_name(groups[count])) {
            return false;
        }
        is_classified |= text_is(groups[count], "system:authenticated") ||
                         text_is(groups[count], "system:unauthenticated");
    }
    if (!is_classified) {
        groups[count++] = bytes_of_string("system:authenticated");
    }
    *out_count = count;
    return true;
}

struct bytes exchange_proxy_user_name(struct exchange *exchange)
{
    struct tree tree = {.arena = &exchange->arena};
    const struct doc user =
        proxy_headers_user(exchange->shared->access.proxy, exchange->head, &tree);
    const struct bytes name = tree_text(&user, "username");

    return is_name(name) ? name : bytes_of(NULL, 0);
}

bool exchange_take_proxy_user(struct exchange *exchange)
{
    struct tree tree = {.arena = &exchange->arena};
    const struct doc user =
        proxy_headers_user(exchange->shared->access.proxy, exchange->head, &tree);
    struct bytes groups[GROUPS_MAX];
    struct doc details;
    unsigned count;

    if (!exchange_check(exchange, tree.err)) {
        return false;
    }
    if (revocation_has(exchange->shared->window.view, exchange->actor.credential)) {
        exchange_fail(exchange, failure_make(tree.arena, 401, "Unauthorized", "Unauthorized"));
        return false;
    }
    if (!is_name(tree_text(&user, "username")) || !read_groups(&user, groups, &count)) {
        return exchange_bad_request(exchange,
            "the proxy's user has an invalid name, or more than %d groups or %d bytes of them",
            GROUPS_MAX - 1, GROUPS_SIZE_MAX);
    }
    exchange->actor.user = tree_text(&user, "username");
    exchange->actor.method = bytes_of_string("proxy");
    exchange->user_uid = tree_text(&user, "uid");
    exchange->user_extra = *tree_at(&user, "extra");
    details = exchange_user_details(&tree, exchange->user_uid, &exchange->user_extra);
    return exchange_set_user_details(exchange, &tree, &details) &&
           exchange_set_groups(exchange, groups, count);
}

bool exchange_allows_anonymous(const struct exchange *exchange)
{
    struct authenticator *authenticator = exchange->shared->authenticator;

    return !exchange->shared->access.refuses_anonymous &&
           exchange->actor.proxy == CORE_PROXY_NONE &&
           (authenticator == NULL || authenticator->allows_anonymous == NULL ||
               authenticator->allows_anonymous(authenticator, exchange->url.path));
}
