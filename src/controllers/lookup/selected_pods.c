/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/lookup/selected_pods.h"

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "state/object_peek.h"
#include "state/selector_index.h"

enum { SELECTOR_MEMORY_MAX = 64 << 20 };

void selected_pods_init(struct selected_pods *pods, const struct view *view, struct bytes namespace,
    const struct label_selector *selector)
{
    uint8_t hash[INDEX_LABEL_SIZE];

    *pods = (struct selected_pods){.view = view, .namespace = namespace, .selector = selector};
    for (uint32_t i = 0; i < selector->count; i++) {
        const struct label_requirement *label = &selector->items[i];

        if (label->op != LABEL_IN || label->value_count != 1 ||
            !selector_index_has_label(label->key)) {
            continue;
        }
        if (pods->is_indexed) {
            (void)selector_index_narrow(&pods->found, view, builtin_kind(KIND_POD), namespace,
                label->key, label->values[0]);
        } else {
            view_find(&pods->found, view, INDEX_BY_LABEL,
                index_label(namespace, label->key, label->values[0], hash));
        }
        pods->is_indexed = pods->has_rest = true;
    }
    if (!pods->is_indexed && !selector->selects_nothing) {
        lookup_list(&pods->all, view, KIND_POD, namespace);
    }
}

static const struct object *next_candidate(struct selected_pods *pods)
{
    const struct object *pod =
        pods->is_indexed ? index_walk_next(&pods->found) : view_list_next(&pods->all);

    if (pod != NULL || !pods->has_rest) {
        return pod;
    }
    pods->has_rest = false;
    selector_index_walk_unindexed(
        &pods->found, pods->view, builtin_kind(KIND_POD), pods->namespace);
    return index_walk_next(&pods->found);
}

const struct object *selected_pods_next(struct selected_pods *pods)
{
    const struct object *pod;

    while ((pod = next_candidate(pods)) != NULL) {
        if (bytes_are_equal(lookup_key(pod).namespace, pods->namespace) &&
            label_selector_matches_packed(
                pods->selector, object_peek_value(pod, "metadata", "labels"))) {
            return pod;
        }
    }
    return NULL;
}

bool selected_pods_may_have(const struct object *owner, const struct object *pod)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SELECTOR_MEMORY_MAX};
    struct bytes packed = object_peek_value(owner, "spec", "selector");
    struct label_selector selector;
    struct doc doc;

    if (packed.size == 0) {
        return false;
    }
    return doc_msgpack_decode(packed, &arena, &doc, NULL) != ERR_OK ||
           label_selector_read(&doc, &arena, &selector) != ERR_OK ||
           label_selector_matches_packed(&selector, object_peek_value(pod, "metadata", "labels"));
}
