/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/owned_pods.h"

#include <stdlib.h>

#include "schema/builtin.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

static bool is_adoptable(const void *data, const struct object *pod)
{
    const struct owned_pods_query *query = data;
    struct pod_facts facts;

    pod_facts_read(pod, &facts);
    return pod_facts_is_active(&facts) &&
           (query->is_adoptable == NULL || query->is_adoptable(query->owner, facts.name));
}

enum err owned_pods_find(struct owned_pods *out_pods, const struct owned_pods_query *query,
    struct tree *tree, struct reaction *reaction)
{
    struct claims_query claims_query = {.input = query->input,
        .kind = query->kind,
        .object = query->object,
        .owner = query->owner,
        .member_kind = builtin_kind(KIND_POD),
        .selector = query->selector,
        .finalizer = query->finalizer,
        .is_adoptable = is_adoptable,
        .data = query,
        .adopts_only = query->adopts_only};
    struct claims claims;
    enum err err = claims_find(&claims, &claims_query, tree, reaction);

    *out_pods = (struct owned_pods){0};
    if (err != ERR_OK || claims.count == 0) {
        return err;
    }
    out_pods->items = arena_alloc_array(query->input->arena, claims.count, sizeof *out_pods->items);
    if (out_pods->items == NULL) {
        return ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < claims.count; i++) {
        out_pods->items[i].object = claims.items[i];
        pod_facts_read(claims.items[i], &out_pods->items[i].facts);
    }
    out_pods->count = claims.count;
    return ERR_OK;
}

enum err owned_pods_doc(const struct owned_pod *pod, struct arena *arena, struct doc *out_doc)
{
    return object_doc_of(pod->object, builtin_kind(KIND_POD), 0, arena, out_doc);
}

static int compare_pods(const void *a, const void *b, void *now)
{
    return pod_facts_compare(&((const struct owned_pod *)a)->facts,
        &((const struct owned_pod *)b)->facts, *(const int64_t *)now);
}

void owned_pods_sort(struct owned_pod *pods, uint32_t count, int64_t now)
{
    if (count > 1) {
        qsort_r(pods, count, sizeof *pods, compare_pods, &now);
    }
}

struct bytes owned_pods_label(const struct owned_pod *pod, const char *key)
{
    struct bytes value;

    return object_peek_label(pod->object, bytes_of_string(key), &value) ? value : bytes_of(NULL, 0);
}
