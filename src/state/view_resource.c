/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view_resource.h"

#include "base/try.h"

enum err view_list_resource(struct view_list *list, const struct view *view, struct bytes group,
    struct bytes resource, struct bytes namespace)
{
    struct object_key_range range;

    TRY(object_key_range_of(group, resource, namespace, &range));
    return view_list_init(list, view, &range, bytes_of(NULL, 0), 0);
}

enum err view_list_kind(struct view_list *list, const struct view *view,
    const struct schema_kind *kind, struct bytes namespace)
{
    return view_list_resource(
        list, view, bytes_of_string(kind->stored_group), bytes_of_string(kind->plural), namespace);
}

struct object *view_get_named(const struct view *view, const char *group, const char *resource,
    struct bytes namespace, struct bytes name)
{
    const struct object_key key = {.group = bytes_of_string(group),
        .resource = bytes_of_string(resource),
        .namespace = namespace,
        .name = name};

    return view_get(view, &key);
}
