/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/class/admission_class.h"

#include "base/pick.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "state/view_resource.h"

/* Get the creation time of a class that is marked as the default; empty for other classes. */
static enum err read_default(
    const struct object *class, const char *key, struct arena *arena, struct bytes *out)
{
    static const struct pick metadata[] = {
        {"annotations", NULL}, {"creationTimestamp", NULL}, {NULL, NULL}};
    static const struct pick fields[] = {{"metadata", metadata}, {NULL, NULL}};
    struct doc doc;
    enum err err = pick_read(object_body(class), fields, arena, &doc);

    *out = bytes_of(NULL, 0);
    TRY(err);
    if (text_is(tree_text(GET(&doc, Object.metadata.annotations), key), "true")) {
        *out = GET_TEXT(&doc, Object.metadata.creationTimestamp);
    }
    return ERR_OK;
}

enum err admission_class_find_default(const struct view *view, const struct schema_kind *kind,
    const char *annotation, struct arena *arena, struct bytes *out_name)
{
    struct view_list list;
    const struct object *class;
    struct bytes newest = bytes_of(NULL, 0);
    enum err err = view_list_kind(&list, view, kind, VIEW_ALL_NAMESPACES);

    *out_name = bytes_of(NULL, 0);
    TRY(err);
    while (err == ERR_OK && (class = view_list_next(&list)) != NULL) {
        struct bytes created;
        struct object_key key;

        err = read_default(class, annotation, arena, &created);
        if (err == ERR_OK && created.size > 0 && bytes_compare(created, newest) > 0) {
            newest = created;
            err = object_key_decode(object_key_encoded(class), &key);
            *out_name = key.name;
        }
    }
    return err;
}

enum err admission_class_fill_ingress(const struct admission *admission)
{
    struct tree *tree = &admission->writing->tree;
    struct bytes class;
    struct doc *spec;

    if (HAS(admission->object, Ingress.spec.ingressClassName) ||
        doc_get(GET(admission->object, Ingress.metadata.annotations),
            bytes_of_string("kubernetes.io/ingress.class")) != NULL) {
        return ERR_OK;
    }
    TRY(admission_class_find_default(admission->writing->source.view,
        builtin_kind(KIND_INGRESS_CLASS), "ingressclass.kubernetes.io/is-default-class",
        tree->arena, &class));
    if (class.size == 0) {
        return ERR_OK;
    }
    spec = tree_object_in(tree, admission->object, "spec");
    if (spec != NULL) {
        SET_FIELD(tree, spec, IngressSpec.ingressClassName, doc_string(class));
    }
    return tree->err;
}
