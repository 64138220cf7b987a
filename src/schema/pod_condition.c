/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod_condition.h"

#include "base/text.h"

const struct doc *pod_condition_find(const struct doc *pod, const char *type)
{
    const struct doc *conditions = tree_at(pod, "status.conditions");

    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        if (text_is(tree_text(&conditions->elements[i], "type"), type)) {
            return &conditions->elements[i];
        }
    }
    return NULL;
}

void pod_condition_set(struct tree *tree, struct doc *pod, const struct pod_condition *condition)
{
    const char *status = condition->is_true ? "True" : "False";
    const struct doc *before = pod_condition_find(pod, condition->type);
    const struct doc *conditions = tree_at(pod, "status.conditions");
    bool is_news = before == NULL || !text_is(tree_text(before, "status"), status);
    struct doc made = doc_object(), list = doc_array(), all;
    struct doc *there = tree_member(pod, "status");

    tree_set(tree, &made, "type", doc_text(condition->type));
    if (condition->has_generation && tree_at(pod, "metadata.generation") != NULL) {
        tree_set(tree, &made, "observedGeneration", *tree_at(pod, "metadata.generation"));
    }
    tree_set(tree, &made, "status", doc_text(status));
    tree_set(tree, &made, "lastProbeTime", doc_null());
    tree_set(tree, &made, "lastTransitionTime",
        is_news ? tree_copy_text(tree, condition->now)
                : doc_string(tree_text(before, "lastTransitionTime")));
    if (condition->reason != NULL) {
        tree_set(tree, &made, "reason", doc_text(condition->reason));
        tree_set(tree, &made, "message", doc_string(condition->message));
    }
    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        tree_append(
            tree, &list, &conditions->elements[i] == before ? made : conditions->elements[i]);
    }
    if (before == NULL) {
        tree_append(tree, &list, made);
    }
    all = there == NULL || there->type != DOC_OBJECT ? doc_object() : tree_shallow(tree, there);
    tree_set(tree, &all, "conditions", list);
    tree_set(tree, pod, "status", all);
}
