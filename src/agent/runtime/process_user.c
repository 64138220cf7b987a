/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/process_user.h"

#include "schema/tree.h"

static bool read_id(const struct doc *value, uint32_t *out_id)
{
    if (value == NULL || value->type != DOC_INT || value->integer < 0 ||
        value->integer > INT32_MAX) {
        return false;
    }
    *out_id = (uint32_t)value->integer;
    return true;
}

struct process_user process_user_read(const struct doc *oci_user)
{
    const struct doc *groups = tree_at(oci_user, "additionalGids");
    struct process_user user = {0};

    user.is_known = groups != NULL && groups->type == DOC_ARRAY &&
                    groups->count <= PROCESS_USER_GROUPS_MAX &&
                    read_id(tree_at(oci_user, "uid"), &user.uid) &&
                    read_id(tree_at(oci_user, "gid"), &user.gid);
    for (uint32_t i = 0; user.is_known && i < groups->count; i++) {
        user.is_known = read_id(&groups->elements[i], &user.groups[user.groups_count++]);
    }
    return user;
}

enum err process_user_write(const struct process_user *user, const char *groups_key,
    struct arena *arena, struct doc *out_doc)
{
    struct tree tree = {.arena = arena};
    struct doc doc = doc_object();
    struct doc groups = doc_array();

    for (uint32_t i = 0; i < user->groups_count; i++) {
        tree_append(&tree, &groups, doc_int(user->groups[i]));
    }
    tree_set(&tree, &doc, "uid", doc_int(user->uid));
    tree_set(&tree, &doc, "gid", doc_int(user->gid));
    tree_set(&tree, &doc, groups_key, groups);
    if (tree.err == ERR_OK) {
        *out_doc = doc;
    }
    return tree.err;
}
