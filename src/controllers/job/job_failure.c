/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/job/job_failure.h"

#include "base/text.h"
#include "schema/field/field.h"

static bool has_code(const struct doc *codes, int64_t code)
{
    FOR_EACH (item, codes) {
        if (item->integer == code) {
            return true;
        }
    }
    return false;
}

/* Return the status of the first container whose exit code matches, or NULL. */
static const struct doc *find_container(const struct doc *required, const struct doc *pod)
{
    const struct doc *lists[] = {
        GET(pod, Pod.status.containerStatuses), GET(pod, Pod.status.initContainerStatuses)};
    const struct doc *name = GET(required, PodFailurePolicyOnExitCodesRequirement.containerName);
    bool is_in = TEXT_IS(required, PodFailurePolicyOnExitCodesRequirement.operator, "In");

    for (int i = 0; i < 2; i++) {
        FOR_EACH (container, lists[i]) {
            const struct doc *end = GET(container, ContainerStatus.state.terminated);
            int64_t code = GET_INT(end, ContainerStateTerminated.exitCode);

            if (end != NULL && code != 0 &&
                (name == NULL ||
                    bytes_are_equal(doc_bytes(name), GET_TEXT(container, ContainerStatus.name))) &&
                has_code(GET(required, PodFailurePolicyOnExitCodesRequirement.values), code) ==
                    is_in) {
                return container;
            }
        }
    }
    return NULL;
}

/* Return the first pod condition that matches one of the patterns, or NULL. */
static const struct doc *find_condition(const struct doc *required, const struct doc *pod)
{
    FOR_EACH (pattern, required) {
        FOR_EACH (condition, GET_LIST(pod, Pod.status.conditions)) {
            if (bytes_are_equal(GET_TEXT(pattern, PodFailurePolicyOnPodConditionsPattern.type),
                    GET_TEXT(condition, PodCondition.type)) &&
                bytes_are_equal(GET_TEXT(pattern, PodFailurePolicyOnPodConditionsPattern.status),
                    GET_TEXT(condition, PodCondition.status))) {
                return condition;
            }
        }
    }
    return NULL;
}

static enum job_action action_of(const struct doc *rule)
{
    struct bytes action = GET_TEXT(rule, PodFailurePolicyRule.action);

    if (text_is(action, "FailJob")) {
        return JOB_ACTION_FAIL_JOB;
    }
    if (text_is(action, "FailIndex")) {
        return JOB_ACTION_FAIL_INDEX;
    }
    if (text_is(action, "Ignore")) {
        return JOB_ACTION_IGNORE;
    }
    return JOB_ACTION_COUNT;
}

static struct bytes explain(struct tree *tree, const struct doc *pod, uint32_t rule,
    const struct doc *container, const struct doc *condition)
{
    struct bytes name = GET_TEXT(pod, Pod.metadata.name);
    struct bytes namespace = GET_TEXT(pod, Pod.metadata.namespace);
    struct doc text;

    if (container != NULL) {
        text = tree_format(tree,
            "Container %.*s for pod %.*s/%.*s failed with exit code %lld matching FailJob rule at "
            "index %u",
            TEXT_OF(GET_TEXT(container, ContainerStatus.name)), TEXT_OF(namespace), TEXT_OF(name),
            (long long)GET_INT(container, ContainerStatus.state.terminated.exitCode), rule);
    } else {
        text =
            tree_format(tree, "Pod %.*s/%.*s has condition %.*s matching FailJob rule at index %u",
                TEXT_OF(namespace), TEXT_OF(name), TEXT_OF(GET_TEXT(condition, PodCondition.type)),
                rule);
    }
    return text.type == DOC_STRING ? doc_bytes(&text) : bytes_of(NULL, 0);
}

enum job_action job_failure_evaluate(
    struct tree *tree, const struct doc *policy, const struct doc *pod, struct bytes *out_message)
{
    const struct doc *rules = GET(policy, PodFailurePolicy.rules);

    for (uint32_t i = 0; i < tree_count(rules); i++) {
        const struct doc *rule = &rules->elements[i],
                         *codes = GET(rule, PodFailurePolicyRule.onExitCodes);
        const struct doc *container = codes == NULL ? NULL : find_container(codes, pod);
        const struct doc *condition =
            codes != NULL ? NULL
                          : find_condition(GET(rule, PodFailurePolicyRule.onPodConditions), pod);

        if (container != NULL || condition != NULL) {
            if (action_of(rule) == JOB_ACTION_FAIL_JOB) {
                *out_message = explain(tree, pod, i, container, condition);
            }
            return action_of(rule);
        }
    }
    return JOB_ACTION_COUNT;
}
