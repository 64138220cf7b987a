/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/job/job_failure.h"

#include "base/text.h"

static bool has_code(const struct doc *codes, int64_t code)
{
    for (uint32_t i = 0; i < tree_count(codes); i++) {
        if (codes->elements[i].integer == code) {
            return true;
        }
    }
    return false;
}

/* The first container whose exit code fits; NULL where none does. */
static const struct doc *find_container(const struct doc *wanted, const struct doc *pod)
{
    static const char *const lists[] = {"status.containerStatuses", "status.initContainerStatuses"};
    const struct doc *name = tree_at(wanted, "containerName");
    bool is_in = text_is(tree_text(wanted, "operator"), "In");

    for (int i = 0; i < 2; i++) {
        const struct doc *list = tree_at(pod, lists[i]);

        for (uint32_t j = 0; j < tree_count(list); j++) {
            const struct doc *container = &list->elements[j];
            const struct doc *end = tree_at(container, "state.terminated");
            int64_t code = tree_int(end, "exitCode");

            if (end != NULL && code != 0 &&
                (name == NULL || bytes_are_equal(doc_bytes(name), tree_text(container, "name"))) &&
                has_code(tree_at(wanted, "values"), code) == is_in) {
                return container;
            }
        }
    }
    return NULL;
}

/* The first condition of the pod that is one of the wanted ones; NULL where there is none. */
static const struct doc *find_condition(const struct doc *wanted, const struct doc *pod)
{
    const struct doc *conditions = tree_at(pod, "status.conditions");

    for (uint32_t i = 0; i < tree_count(wanted); i++) {
        for (uint32_t j = 0; j < tree_count(conditions); j++) {
            const struct doc *a = &wanted->elements[i], *b = &conditions->elements[j];

            if (bytes_are_equal(tree_text(a, "type"), tree_text(b, "type")) &&
                bytes_are_equal(tree_text(a, "status"), tree_text(b, "status"))) {
                return b;
            }
        }
    }
    return NULL;
}

static enum job_action action_of(const struct doc *rule)
{
    struct bytes action = tree_text(rule, "action");

    return text_is(action, "FailJob")     ? JOB_ACTION_FAIL_JOB
           : text_is(action, "FailIndex") ? JOB_ACTION_FAIL_INDEX
           : text_is(action, "Ignore")    ? JOB_ACTION_IGNORE
                                          : JOB_ACTION_COUNT;
}

static struct bytes explain(struct tree *tree, const struct doc *pod, uint32_t rule,
    const struct doc *container, const struct doc *condition)
{
    const struct doc *metadata = doc_get(pod, bytes_of_string("metadata"));
    struct bytes name = tree_text(metadata, "name"), namespace = tree_text(metadata, "namespace");
    struct doc text;

    if (container != NULL) {
        text = tree_format(tree,
            "Container %.*s for pod %.*s/%.*s failed with exit code %lld matching FailJob rule at "
            "index %u",
            TEXT_OF(tree_text(container, "name")), TEXT_OF(namespace), TEXT_OF(name),
            (long long)tree_int(tree_at(container, "state.terminated"), "exitCode"), rule);
    } else {
        text =
            tree_format(tree, "Pod %.*s/%.*s has condition %.*s matching FailJob rule at index %u",
                TEXT_OF(namespace), TEXT_OF(name), TEXT_OF(tree_text(condition, "type")), rule);
    }
    return text.type == DOC_STRING ? doc_bytes(&text) : bytes_of(NULL, 0);
}

enum job_action job_failure_judge(
    struct tree *tree, const struct doc *policy, const struct doc *pod, struct bytes *out_message)
{
    const struct doc *rules = tree_at(policy, "rules");

    for (uint32_t i = 0; i < tree_count(rules); i++) {
        const struct doc *rule = &rules->elements[i], *codes = tree_at(rule, "onExitCodes");
        const struct doc *container = codes == NULL ? NULL : find_container(codes, pod);
        const struct doc *condition =
            codes != NULL ? NULL : find_condition(tree_at(rule, "onPodConditions"), pod);

        if (container != NULL || condition != NULL) {
            if (action_of(rule) == JOB_ACTION_FAIL_JOB) {
                *out_message = explain(tree, pod, i, container, condition);
            }
            return action_of(rule);
        }
    }
    return JOB_ACTION_COUNT;
}
