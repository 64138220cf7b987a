/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view_owner.h"

struct bytes object_namespace(const struct object *object)
{
    struct object_key key;

    return object_key_decode(object_key_encoded(object), &key) == ERR_OK ? key.namespace
                                                                         : bytes_of(NULL, 0);
}

bool object_is_owner(
    const struct object *owner, const struct object *dependent, const uint8_t uid[OBJECT_UID_SIZE])
{
    struct bytes namespace;

    if (memcmp(uid, object_uid(owner), OBJECT_UID_SIZE) != 0) {
        return false;
    }
    namespace = object_namespace(owner);
    return namespace.size == 0 || bytes_are_equal(namespace, object_namespace(dependent));
}

void view_find_dependents(
    struct index_walk *walk, const struct view *view, const struct object *owner)
{
    const struct bytes namespace = object_namespace(owner);

    index_walk_owned(walk, view_index(view), view_map(view), object_uid(owner),
        namespace.size == 0 ? NULL : &namespace);
}

void view_find_siblings(struct index_walk *walk, const struct view *view, struct bytes namespace,
    const uint8_t uid[OBJECT_UID_SIZE])
{
    index_walk_owned(walk, view_index(view), view_map(view), uid, &namespace);
}
