/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_runtime.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/quantity.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

static enum err forbid(struct tree *tree, struct bytes why, struct bytes *out_why)
{
    *out_why = text_format(tree->arena, "pod rejected: %.*s", TEXT_OF(why));
    return ERR_FORBIDDEN;
}

static bool is_same_overhead(const struct doc *own, const struct doc *wanted)
{
    for (uint32_t i = 0; i < tree_count(wanted); i++) {
        const struct doc *there = doc_get(own, doc_key(&wanted->members[i]));
        struct quantity a, b;

        if (there == NULL || quantity_parse(doc_bytes(there), &a) != ERR_OK ||
            quantity_parse(doc_bytes(&wanted->members[i].value), &b) != ERR_OK ||
            quantity_compare(&a, &b) != 0) {
            return false;
        }
    }
    return tree_count(own) == tree_count(wanted);
}

static enum err fill_overhead(
    struct tree *tree, struct doc *spec, const struct doc *fixed, struct bytes *out_why)
{
    const struct doc *own = GET(spec, PodSpec.overhead);

    if (tree_count(own) > 0 && !is_same_overhead(own, fixed)) {
        return forbid(tree,
            bytes_of_string(tree_count(fixed) > 0
                                ? "Pod's Overhead doesn't match RuntimeClass's defined Overhead"
                                : "Pod Overhead set without corresponding RuntimeClass defined "
                                  "Overhead"),
            out_why);
    }
    if (tree_count(fixed) > 0) {
        SET_FIELD(tree, spec, PodSpec.overhead, *fixed);
    }
    return tree->err;
}

/* Merge the RuntimeClass's node selector into the pod's, and reject conflicting values. */
static enum err fill_selector(
    struct tree *tree, struct doc *spec, const struct doc *selector, struct bytes *out_why)
{
    struct doc *own;

    if (tree_count(selector) == 0) {
        return ERR_OK;
    }
    own = tree_object_in(tree, spec, "nodeSelector");
    for (uint32_t i = 0; own != NULL && i < selector->count; i++) {
        struct bytes key = doc_key(&selector->members[i]);
        const struct doc *value = &selector->members[i].value;
        const struct doc *there = doc_get(own, key);

        if (there != NULL && !doc_is_equal(there, value)) {
            return forbid(tree,
                text_format(tree->arena,
                    "conflict: runtimeClass.scheduling.nodeSelector[%.*s] = %.*s; "
                    "pod.spec.nodeSelector[%.*s] = %.*s",
                    TEXT_OF(key), TEXT_OF(doc_bytes(value)), TEXT_OF(key),
                    TEXT_OF(doc_bytes(there))),
                out_why);
        }
        tree_set_bytes(tree, own, key, *value);
    }
    return tree->err;
}

static void fill_tolerations(struct tree *tree, struct doc *spec, const struct doc *tolerations)
{
    struct doc *there = tree_member(spec, "tolerations");
    struct doc all = there != NULL ? *there : doc_array();

    FOR_EACH (toleration, tolerations) {
        if (!tree_has(&all, toleration)) {
            tree_append(tree, &all, *toleration);
        }
    }
    if (tree_count(tolerations) > 0) {
        SET_FIELD(tree, spec, PodSpec.tolerations, all);
    }
}

enum err admission_runtime_fill(
    struct tree *tree, const struct view *view, struct doc *spec, struct bytes *out_why)
{
    struct bytes name = GET_TEXT(spec, PodSpec.runtimeClassName);
    struct object *object = name.size == 0 ? NULL
                                           : view_get_named(view, "node.k8s.io", "runtimeclasses",
                                                 VIEW_NO_NAMESPACE, name);
    struct doc class = doc_object();

    if (name.size > 0 && object == NULL) {
        return forbid(tree,
            text_format(tree->arena, "RuntimeClass \"%.*s\" not found", TEXT_OF(name)), out_why);
    }
    if (object != NULL && tree->err == ERR_OK) {
        tree->err = object_doc_of(object, builtin_kind(KIND_RUNTIME_CLASS), 0, tree->arena, &class);
    }
    TRY(fill_overhead(tree, spec, GET(&class, RuntimeClass.overhead.podFixed), out_why));
    TRY(fill_selector(tree, spec, GET(&class, RuntimeClass.scheduling.nodeSelector), out_why));
    fill_tolerations(tree, spec, GET(&class, RuntimeClass.scheduling.tolerations));
    return tree->err;
}
