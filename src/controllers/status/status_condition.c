/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/status/status_condition.h"

#include "controllers/common/object_edit.h"
#include "controllers/lookup.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"

const struct doc *status_condition_find(const struct doc *object, const char *type)
{
    return condition_find(object, type);
}

/* Apply condition_replace() to the object's status. An empty list is omitted. */
static void replace(
    struct tree *tree, struct doc *object, const struct doc *old, const struct doc *replacement)
{
    struct doc status = tree_shallow(tree, GET(object, Object.status));
    struct doc conditions =
        condition_replace(tree, GET(object, Object.status.conditions), old, replacement);

    object_edit_set_or_remove(tree, &status, FIELD(ObjectStatus.conditions), conditions);
    SET_FIELD(tree, object, Object.status, status);
}

void status_condition_set(const struct reactor_input *input, struct tree *tree, struct doc *object,
    const struct status_condition *condition)
{
    const struct doc *old = condition_find(object, condition->type);
    const struct condition_fields fields = {.type = condition->type,
        .is_true = condition->is_true,
        .now = lookup_now(input, tree),
        .reason = doc_text(condition->reason),
        .message = condition->message};
    struct doc replacement =
        condition_build(tree, HAS(old, Condition.lastTransitionTime) ? old : NULL, &fields);

    replace(tree, object, old, &replacement);
}

void status_condition_keep_others(struct tree *tree, const struct doc *object,
    const char *const *own_types, struct doc *conditions)
{
    FOR_EACH (item, GET_LIST(object, Object.status.conditions)) {
        if (!schema_list_has(own_types, GET_TEXT(item, Condition.type))) {
            tree_append(tree, conditions, *item);
        }
    }
}

void status_condition_remove(struct tree *tree, struct doc *object, const char *type)
{
    const struct doc *old = condition_find(object, type);

    if (old != NULL) {
        replace(tree, object, old, NULL);
    }
}

void status_condition_drop_annotation(struct tree *tree, struct doc *object, const char *key)
{
    struct doc metadata = tree_shallow(tree, GET(object, Object.metadata));
    struct doc annotations = tree_shallow(tree, GET(&metadata, ObjectMeta.annotations));

    if (tree->err != ERR_OK || !doc_object_remove(&annotations, bytes_of_string(key))) {
        return;
    }
    object_edit_set_or_remove(tree, &metadata, FIELD(ObjectMeta.annotations), annotations);
    SET_FIELD(tree, object, Object.metadata, metadata);
}
