/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/apply/field_ownership.h"

#include "schema/field/field.h"
#include "schema/field_set.h"

struct doc field_ownership_set_of(const struct doc *entry)
{
    const struct doc *set = GET(entry, ManagedFieldsEntry.fieldsV1);

    return field_set_is_valid(set) ? *set : doc_object();
}

static bool have_same(const struct doc *a, const struct doc *b, field_id field)
{
    return bytes_are_equal(field_get_text(a, field), field_get_text(b, field));
}

/* A manager that applies has one entry for all API versions. */
static bool is_same_owner(const struct doc *a, const struct doc *b)
{
    return have_same(a, b, FIELD(ManagedFieldsEntry.manager)) &&
           have_same(a, b, FIELD(ManagedFieldsEntry.operation)) &&
           have_same(a, b, FIELD(ManagedFieldsEntry.subresource)) &&
           (TEXT_IS(a, ManagedFieldsEntry.operation, "Apply") ||
               have_same(a, b, FIELD(ManagedFieldsEntry.apiVersion)));
}

void field_ownership_add(
    struct tree *tree, struct doc *entries, const struct doc *owner, const struct doc *set)
{
    struct doc entry, owned;

    if (field_set_is_empty(set) || tree->err != ERR_OK) {
        return;
    }
    for (uint32_t i = 0; i < entries->count; i++) {
        if (is_same_owner(&entries->elements[i], owner)) {
            entry = tree_shallow(tree, &entries->elements[i]);
            owned = field_ownership_set_of(&entry);
            SET_FIELD(
                tree, &entry, ManagedFieldsEntry.fieldsV1, field_set_union(tree, &owned, set));
            entries->elements[i] = entry;
            return;
        }
    }
    entry = tree_shallow(tree, owner);
    SET_FIELD(tree, &entry, ManagedFieldsEntry.fieldsV1, *set);
    tree_append(tree, entries, entry);
}

struct doc field_ownership_hand_back(
    struct tree *tree, const struct doc *current, const struct doc *former, struct bytes manager)
{
    struct doc entries = doc_array(), taken = doc_object();

    FOR_EACH (entry, current) {
        if (bytes_are_equal(GET_TEXT(entry, ManagedFieldsEntry.manager), manager)) {
            const struct doc set = field_ownership_set_of(entry);

            taken = field_set_union(tree, &taken, &set);
        } else {
            tree_append(tree, &entries, *entry);
        }
    }
    FOR_EACH (owner, former) {
        if (!bytes_are_equal(GET_TEXT(owner, ManagedFieldsEntry.manager), manager)) {
            const struct doc set = field_ownership_set_of(owner);
            const struct doc returned = field_set_intersection(tree, &set, &taken);

            field_ownership_add(tree, &entries, owner, &returned);
        }
    }
    return entries;
}
