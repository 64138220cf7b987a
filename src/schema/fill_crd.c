/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/fill.h"

static struct doc lower_case(struct tree *tree, struct bytes text)
{
    uint8_t *copy = arena_copy(tree->arena, text);

    if (copy == NULL) {
        tree->err = tree->err == ERR_OK ? arena_refusal(tree->arena, text.size) : tree->err;
        return doc_null();
    }
    for (size_t i = 0; i < text.size; i++) {
        copy[i] = copy[i] >= 'A' && copy[i] <= 'Z' ? (uint8_t)(copy[i] - 'A' + 'a') : copy[i];
    }
    return doc_string(bytes_of(copy, text.size));
}

static void fill_names(struct tree *tree, struct doc *names)
{
    struct bytes kind = tree_text(names, "kind");

    if (kind.size > 0 && tree_text(names, "singular").size == 0) {
        tree_set(tree, names, "singular", lower_case(tree, kind));
    }
    if (kind.size > 0 && tree_text(names, "listKind").size == 0) {
        tree_set(tree, names, "listKind", tree_format(tree, "%.*sList", (int)kind.size, kind.base));
    }
}

static void fill_stored_versions(struct tree *tree, struct doc *object)
{
    const struct doc *versions = tree_at(object, "spec.versions");
    struct doc *status = tree_member(object, "status");
    struct doc stored = doc_array();

    if (status == NULL || tree_count(tree_at(status, "storedVersions")) > 0) {
        return;
    }
    for (uint32_t i = 0; i < tree_count(versions); i++) {
        if (tree_is_true(&versions->elements[i], "storage")) {
            tree_append(tree, &stored, doc_string(tree_text(&versions->elements[i], "name")));
            *status = tree_shallow(tree, status); /* It may be that of the old object. */
            tree_set(tree, status, "storedVersions", stored);
            return;
        }
    }
}

void fill_custom_resource_definition(struct tree *tree, struct doc *object)
{
    struct doc *spec = tree_member(object, "spec");
    struct doc conversion = doc_object();

    if (spec == NULL) {
        return;
    }
    fill_names(tree, tree_member(spec, "names"));
    if (tree_at(spec, "conversion") == NULL) {
        tree_set(tree, &conversion, "strategy", doc_text("None"));
        tree_set(tree, spec, "conversion", conversion);
    }
    fill_stored_versions(tree, object);
}
