/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/query_version.h"

#include "base/auto.h"
#include "base/try.h"
#include "history/query/endpoint_edits.h"

enum err query_version_find(const struct history_query *query, struct bytes key, uint64_t revision,
    struct object **out_object)
{
    AUTO(partial_view_deinit) struct partial_view view = {0};
    const struct when when = {.revision = revision, .time_ms = UINT64_MAX};
    struct past_point point;
    struct object *object;

    TRY(past_view(query->log, &when, &(struct past_scope){.key = key}, &view, &point));
    object = object_map_get(view_map(view.known), key);
    if (object == NULL || !endpoint_edits_is_visible(query, &(struct past_change){.key = key,
                                                                .revision = object_revision(object),
                                                                .after = object})) {
        return ERR_NOT_FOUND;
    }
    *out_object = object_ref(object);
    return ERR_OK;
}
