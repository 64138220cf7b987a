/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/generation.h"

#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/tree.h"

int64_t generation_first(const struct schema_kind *kind)
{
    return kind->counted != NULL ? 1 : 0;
}

static bool is_same(const struct doc *old, const struct doc *object, const char *path)
{
    const struct doc *from = doc_lookup(old, path);
    const struct doc *to = doc_lookup(object, path);

    return from == NULL || to == NULL ? from == to : doc_is_equal(from, to);
}

/* Whether a top-level field of the custom resource `a` is missing or different in `b`. Fields that
 * do not affect the generation are ignored. */
static bool has_changed_member(
    const struct schema_kind *kind, const struct doc *a, const struct doc *b)
{
    static const char *const uncounted[] = {"apiVersion", "kind", "metadata", NULL};
    bool has_status = schema_subresource_find(kind, bytes_of_string("status")) != NULL;

    for (uint32_t i = 0; i < a->count; i++) {
        struct bytes key = doc_key(&a->members[i]);

        if (!schema_list_has(uncounted, key) && !(has_status && tree_is_word(key, "status")) &&
            !doc_is_equal(&a->members[i].value, doc_get(b, key))) {
            return true;
        }
    }
    return false;
}

int64_t generation_next(
    const struct schema_kind *kind, const struct doc *old, const struct doc *object, bool is_part)
{
    static const char metadata[] = "metadata.";
    int64_t generation = GET_INT(old, Object.metadata.generation);

    if (kind->builtin == KIND_CSI_DRIVER && !is_same(old, object, "spec")) {
        return generation + 1; /* A CSIDriver has no generation until its first change. */
    }
    if (generation > 0 && kind->custom != NULL &&
        (has_changed_member(kind, old, object) || has_changed_member(kind, object, old))) {
        return generation + 1;
    }
    for (const char *const *path = kind->counted; generation > 0 && path != NULL && *path != NULL;
         path++) {
        bool is_counted = !is_part || strncmp(*path, metadata, sizeof metadata - 1) != 0;
        if (is_counted && !is_same(old, object, *path)) {
            return generation + 1;
        }
    }
    return generation;
}
