/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/view_rbac.h"

#include "state/object_doc.h"
#include "state/view_resource.h"

#define GROUP "rbac.authorization.k8s.io"

static enum err add_kind(const struct view *view, struct arena *arena, struct rbac *rbac,
    const char *resource, bool is_role)
{
    const struct schema_kind *kind = schema_resource_find(
        bytes_of_string(GROUP), bytes_of_string("v1"), bytes_of_string(resource));
    struct view_list list;
    struct object *object;
    enum err err = view_list_resource(
        &list, view, bytes_of_string(GROUP), bytes_of_string(resource), VIEW_ALL_NAMESPACES);

    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        struct doc *doc = arena_alloc(arena, sizeof *doc);
        struct object_key key;
        if (doc == NULL) {
            return ERR_NO_MEMORY;
        }
        err = object_doc_of(object, kind, 0, arena, doc);
        if (err != ERR_OK) {
            return err;
        }
        err = object_key_decode(object_key_encoded(object), &key);
        if (err != ERR_OK) {
            return err;
        }
        err = is_role ? rbac_add_role(rbac, key.namespace, doc)
                      : rbac_add_binding(rbac, key.namespace, doc);
    }
    return err;
}

enum err view_rbac_compile(const struct view *view, struct arena *arena, struct rbac *rbac)
{
    enum err err = add_kind(view, arena, rbac, "clusterroles", true);

    if (err != ERR_OK) {
        return err;
    }
    err = add_kind(view, arena, rbac, "roles", true);
    if (err != ERR_OK) {
        return err;
    }
    err = add_kind(view, arena, rbac, "clusterrolebindings", false);
    if (err != ERR_OK) {
        return err;
    }
    err = add_kind(view, arena, rbac, "rolebindings", false);
    if (err != ERR_OK) {
        return err;
    }
    return rbac_seal(rbac);
}
