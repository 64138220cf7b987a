/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/import/import_fit.h"

#include "base/text.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

static const char *const default_marks[] = {"storageclass.kubernetes.io/is-default-class",
    "storageclass.beta.kubernetes.io/is-default-class",
    "ingressclass.kubernetes.io/is-default-class", NULL};

static bool list_all(const struct view *view, const struct schema_kind *kind, struct view_list *out)
{
    return view_list_kind(out, view, kind, VIEW_ALL_NAMESPACES) == ERR_OK;
}

static bool is_default(const struct doc *class)
{
    for (const char *const *mark = default_marks; *mark != NULL; mark++) {
        if (text_is(tree_text(GET(class, Object.metadata.annotations), *mark), "true")) {
            return true;
        }
    }
    return false;
}

static struct bytes fit_class(
    const struct view *view, const struct schema_kind *kind, struct tree *tree, struct doc *class)
{
    const struct object *object;
    struct view_list list;
    struct doc other;

    if (!is_default(class) || !list_all(view, kind, &list)) {
        return bytes_of(NULL, 0);
    }
    while ((object = view_list_next(&list)) != NULL) {
        if (object_doc_of(object, kind, 0, tree->arena, &other) == ERR_OK && is_default(&other)) {
            struct doc *annotations = tree_member(tree_member(class, "metadata"), "annotations");

            for (const char *const *mark = default_marks; *mark != NULL; mark++) {
                (void)doc_object_remove(annotations, bytes_of_string(*mark));
            }
            return text_format(tree->arena,
                "it is not the default class here; %.*s remains the default",
                TEXT_OF(GET_TEXT(&other, Object.metadata.name)));
        }
    }
    return bytes_of(NULL, 0);
}

/* Whether the node satisfies the term's In requirements. Other operators are ignored, because they
 * do not tie a volume to specific nodes. */
static bool may_match(const struct object *node, const struct doc *term)
{
    FOR_EACH (requirement, GET_LIST(term, NodeSelectorTerm.matchExpressions)) {
        struct bytes label = {0};
        bool has_label =
            object_peek_label(node, GET_TEXT(requirement, NodeSelectorRequirement.key), &label);
        const struct doc value = doc_string(label);

        if (TEXT_IS(requirement, NodeSelectorRequirement.operator, "In") &&
            (!has_label || !tree_has(GET(requirement, NodeSelectorRequirement.values), &value))) {
            return false;
        }
    }
    return true;
}

static bool has_node(const struct view *view, const struct doc *terms)
{
    const struct object *node;
    struct view_list list;

    if (!list_all(view, builtin_kind(KIND_NODE), &list)) {
        return false;
    }
    while ((node = view_list_next(&list)) != NULL) {
        for (uint32_t i = 0; i < terms->count; i++) {
            if (may_match(node, &terms->elements[i])) {
                return true;
            }
        }
    }
    return false;
}

struct bytes import_fit(
    const struct view *view, const struct schema_kind *kind, struct tree *tree, struct doc *object)
{
    const struct doc *terms =
        GET(object, PersistentVolume.spec.nodeAffinity.required.nodeSelectorTerms);

    if (kind->builtin == KIND_STORAGE_CLASS || kind->builtin == KIND_INGRESS_CLASS) {
        return fit_class(view, kind, tree, object);
    }
    if (kind->builtin == KIND_PERSISTENT_VOLUME && tree_count(terms) > 0 &&
        !has_node(view, terms)) {
        return bytes_of_string("no node here matches its node affinity, so its pods stay Pending");
    }
    return bytes_of(NULL, 0);
}
