/* SPDX-License-Identifier: Apache-2.0 */
#include "base/pick.h"
#include "base/text.h"
#include "controllers/scheduler/placement.h"
#include "schema/tree.h"

bool placement_is_named(const struct doc *names, struct bytes name)
{
    for (uint32_t i = 0; i < tree_count(names); i++) {
        if (names->elements[i].type == DOC_STRING &&
            bytes_are_equal(doc_bytes(&names->elements[i]), name)) {
            return true;
        }
    }
    return false;
}

/* -- Terms of pod affinity --------------------------------------------------------------------- */

static enum err read_term(const struct doc *doc, struct bytes own_namespace, struct arena *arena,
    struct placement_term *term)
{
    const struct doc *of_namespaces = tree_at(doc, "namespaceSelector");
    enum err err = label_selector_read(tree_at(doc, "labelSelector"), arena, &term->selector);

    term->has_selector = of_namespaces != NULL;
    term->namespaces = tree_at(doc, "namespaces");
    term->own_namespace = own_namespace;
    term->key = tree_text(doc, "topologyKey");
    if (err == ERR_OK && term->has_selector) {
        err = label_selector_read(of_namespaces, arena, &term->of_namespaces);
    }
    return err;
}

enum err placement_terms_read(const struct doc *list, bool is_weighted, int64_t weight,
    struct bytes own_namespace, struct arena *arena, struct placement_terms *out_terms)
{
    struct placement_terms terms = {.count = tree_count(list)};
    enum err err = ERR_OK;

    *out_terms = (struct placement_terms){0};
    if (terms.count == 0) {
        return ERR_OK;
    }
    terms.items = arena_alloc_array(arena, terms.count, sizeof *terms.items);
    if (terms.items == NULL) {
        return arena_refusal(arena, terms.count * sizeof *terms.items);
    }
    for (uint32_t i = 0; i < terms.count && err == ERR_OK; i++) {
        const struct doc *element = &list->elements[i];

        terms.items[i] = (struct placement_term){
            .weight = is_weighted ? weight * tree_int(element, "weight") : weight};
        err = read_term(is_weighted ? tree_at(element, "podAffinityTerm") : element, own_namespace,
            arena, &terms.items[i]);
    }
    if (err == ERR_OK) {
        *out_terms = terms;
    }
    return err;
}

static bool is_namespace_selected(
    const struct placement *placement, const struct placement_term *term, struct bytes name)
{
    static const struct pick labels[] = {{"labels", NULL}, {NULL, NULL}};
    static const struct pick metadata[] = {{"metadata", labels}, {NULL, NULL}};
    struct object_key key = object_key_of("", "namespaces", "", "");
    struct arena_mark mark = arena_mark(placement->arena);
    struct object *object;
    struct doc doc;
    bool is_selected;

    if (term->of_namespaces.count == 0 && !term->of_namespaces.selects_nothing) {
        return true;
    }
    key.name = name;
    object = view_get(placement->view, &key);
    is_selected = object != NULL &&
                  pick_read(object_body(object), metadata, placement->arena, &doc) == ERR_OK &&
                  label_selector_matches(&term->of_namespaces, tree_at(&doc, "metadata.labels"));
    arena_release(placement->arena, mark);
    return is_selected;
}

bool placement_term_is_wide(const struct placement_term *term)
{
    return tree_count(term->namespaces) > 0 || term->has_selector;
}

static bool covers_namespace(
    const struct placement *placement, const struct placement_term *term, struct bytes namespace)
{
    if (!placement_term_is_wide(term)) {
        return bytes_are_equal(namespace, term->own_namespace);
    }
    return placement_is_named(term->namespaces, namespace) ||
           (term->has_selector && is_namespace_selected(placement, term, namespace));
}

bool placement_term_matches(const struct placement *placement, const struct placement_term *term,
    const struct placement_kin *kin)
{
    return covers_namespace(placement, term, kin->namespace) &&
           label_selector_matches(&term->selector, kin->labels);
}

bool placement_term_is_unchecked(const struct placement *placement,
    const struct placement_term *term, const struct placement_kin *kin)
{
    return kin->is_cut && !term->selector.selects_nothing &&
           covers_namespace(placement, term, kin->namespace);
}
