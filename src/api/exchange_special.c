/* SPDX-License-Identifier: Apache-2.0 */
#include "api/exchange_special.h"

#include "base/text.h"

static const struct {
    const char *group;
    const char *resource;    /* NULL: any. */
    const char *subresource; /* NULL: the resource itself. */
    exchange_step_fn run;
} specials[] = {
    {"", "bindings", NULL, exchange_bind_pod},
    {"", "componentstatuses", NULL, exchange_check_components},
    {"", "nodes", "proxy", exchange_proxy_node},
    {"", "pods", "attach", exchange_ask_node},
    {"", "pods", "binding", exchange_bind_pod},
    {"", "pods", "eviction", exchange_evict_pod},
    {"", "pods", "exec", exchange_ask_node},
    {"", "pods", "log", exchange_ask_node},
    {"", "pods", "portforward", exchange_ask_node},
    {"", "pods", "proxy", exchange_proxy_pod},
    {"", "serviceaccounts", "token", exchange_request_token},
    {"", "services", "proxy", exchange_proxy_service},
    {"", "replicationcontrollers", "scale", exchange_scale_object},
    {"apps", NULL, "scale", exchange_scale_object},
    {"authentication.k8s.io", "selfsubjectreviews", NULL, exchange_review_self},
    {"authentication.k8s.io", "tokenreviews", NULL, exchange_review_token},
    {"authorization.k8s.io", "localsubjectaccessreviews", NULL, exchange_review_access},
    {"authorization.k8s.io", "selfsubjectaccessreviews", NULL, exchange_review_access},
    {"authorization.k8s.io", "selfsubjectrulesreviews", NULL, exchange_review_rules},
    {"authorization.k8s.io", "subjectaccessreviews", NULL, exchange_review_access},
    {"reckon.dev", "contentreviews", NULL, exchange_review_contents},
};

static bool is_about(const struct route *route, const char *subresource)
{
    return subresource == NULL
               ? route->subresource == NULL
               : route->subresource != NULL &&
                     text_is(bytes_of_string(route->subresource->name), subresource);
}

exchange_step_fn exchange_special_find(const struct route *route)
{
    if (route->kind->custom != NULL) {
        return is_about(route, "scale") ? exchange_scale_object : NULL;
    }
    for (size_t i = 0; i < sizeof specials / sizeof specials[0]; i++) {
        if (text_is(bytes_of_string(route->kind->group), specials[i].group) &&
            (specials[i].resource == NULL ||
                text_is(bytes_of_string(route->kind->plural), specials[i].resource)) &&
            is_about(route, specials[i].subresource)) {
            return specials[i].run;
        }
    }
    return NULL;
}
