/* SPDX-License-Identifier: Apache-2.0 */
#include "api/list/exchange_candidates.h"

#include "api/exchange_impl.h"
#include "base/auto.h"
#include "base/try.h"
#include "schema/builtin.h"

const struct bytes *exchange_candidates_node(const struct exchange *exchange)
{
    const struct field_selector *fields = &exchange->list.selector.fields;

    for (uint32_t i = 0; exchange->route.kind == builtin_kind(KIND_POD) && i < fields->count; i++) {
        if (!fields->items[i].is_negated && strcmp(fields->items[i].path, "spec.nodeName") == 0) {
            return &fields->items[i].value;
        }
    }
    return NULL;
}

static bool collect_by_name(struct exchange *exchange, struct object_map *map)
{
    const struct object_key key = exchange_key(exchange, exchange->list.selector.name);
    struct object *object;

    if (key.name.size == 0 || (exchange->route.kind->is_namespaced && key.namespace.size == 0)) {
        return false;
    }
    object = view_get(exchange->view, &key);
    if (object != NULL) {
        object_unref(object_map_put(map, object_ref(object)));
    }
    return true;
}

/* Collect the selected node's pods from the index. Returns false if a scan is needed: no node is
 * selected, it has too many pods, or the view has no index, as for a past state. */
static bool collect_by_node(struct exchange *exchange, struct object_map *map)
{
    const struct bytes *node = exchange_candidates_node(exchange);
    struct index_walk walk;
    struct object *pod;

    if (node == NULL || view_index(exchange->view)->map.count == 0) {
        return false;
    }
    view_find(&walk, exchange->view, INDEX_BY_NODE, *node);
    while ((pod = index_walk_next(&walk)) != NULL) {
        if (map->count == EXCHANGE_CANDIDATES_MAX) {
            return false;
        }
        object_unref(object_map_put(map, object_ref(pod)));
    }
    return true;
}

enum err exchange_candidates_list(
    struct exchange *exchange, struct bytes after, struct view_list *out_list)
{
    AUTO(object_map_deinit) struct object_map map = {0};
    const struct schema_kind *kind = exchange->route.kind;
    const struct view *view = exchange->view;
    struct object_key_range range;

    TRY(object_key_range_of(bytes_of_string(kind->stored_group), bytes_of_string(kind->plural),
        exchange->route.namespace, &range));
    if (collect_by_name(exchange, &map) || collect_by_node(exchange, &map)) {
        view_release(&exchange->list.candidates);
        exchange->list.candidates = view_create(&map, NULL, NULL, view_stat(view));
        view = exchange->list.candidates;
    }
    return view_list_init(out_list, view, &range, after, 0);
}
