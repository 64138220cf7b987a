/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/endpoint_edits.h"

void endpoint_edits_include(struct past_scope *scope, struct endpoint_scopes *endpoints)
{
    static const char *const resources[][2] = {
        {"", "endpoints"}, {"discovery.k8s.io", "endpointslices"}};
    struct object_key common;
    struct bytes resource;

    past_scope_common(scope, &common, &resource);
    scope->excludes_noise = !past_scope_is_noise(&common) || past_scope_is_periodic(&common);
    for (size_t i = 0; resource.size == 0 && scope->range == NULL && i < 2; i++) {
        if (object_key_range_of(bytes_of_string(resources[i][0]), bytes_of_string(resources[i][1]),
                scope->namespace, &endpoints->ranges[i]) == ERR_OK) {
            endpoints->scopes[i] = *scope;
            endpoints->scopes[i].range = &endpoints->ranges[i];
            endpoints->scopes[i].excludes_noise = false;
            scope->also = &endpoints->scopes[i];
        }
    }
}

bool endpoint_edits_has_key(struct bytes key)
{
    struct object_key parts;

    return object_key_decode(key, &parts) == ERR_OK && past_scope_is_noise(&parts) &&
           !past_scope_is_periodic(&parts);
}

bool endpoint_edits_is_visible(
    const struct history_query *history_query, const struct past_change *change)
{
    struct history_query query = *history_query;

    query.flags |= endpoint_edits_has_key(change->key) ? QUERY_ALL : 0;
    return query_is_visible(&query, change);
}
