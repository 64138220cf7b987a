/* SPDX-License-Identifier: Apache-2.0 */
#include "state/registry/registry.h"

#include "state/object_doc.h"

const struct schema_kind *registry_kind_of(const struct view *view, const struct object_key *key)
{
    (void)view;
    return object_doc_kind(key);
}

const struct schema_kind *registry_resource(
    const struct view *view, struct bytes group, struct bytes version, struct bytes plural)
{
    (void)view;
    return schema_resource_find(group, version, plural);
}

const struct schema_kind *registry_kind_typed(
    const struct view *view, struct bytes api_version, struct bytes kind)
{
    (void)view;
    return schema_kind_typed(api_version, kind);
}
