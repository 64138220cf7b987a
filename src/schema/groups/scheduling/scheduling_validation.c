/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/groups/scheduling/priority_class.h"
#include "schema/validation/validate.h"

/* A class whose name starts with "system-" must match one of the built-in classes. */
static void check_system_class(struct validation *validation, struct bytes name)
{
    const struct priority_class *class = priority_class_find(name);
    struct arena *arena = validation->issues->arena;
    struct bytes why, detail;

    if (class == NULL) {
        why = text_format(arena, "%.*s is not a known system priority class", TEXT_OF(name));
    } else if (GET_INT(validation->object, PriorityClass.value) != class->value) {
        why = text_format(
            arena, "value of %s PriorityClass must be %ld", class->name, (long)class->value);
    } else if (GET_BOOL(validation->object, PriorityClass.globalDefault)) {
        why = text_format(arena, "globalDefault of %s PriorityClass must be false", class->name);
    } else {
        return;
    }
    detail = text_format(arena,
        "priority class names with '" PRIORITY_CLASS_SYSTEM_PREFIX
        "' prefix are reserved for system use only. error: %.*s",
        TEXT_OF(why));
    validate_fail_forbidden(validation, NULL, FIELD(Object.metadata.name),
        detail.base == NULL ? "" : (const char *)detail.base);
}

void checked_priority_value(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct bytes name = GET_TEXT(validation->object, Object.metadata.name);
    int64_t number = value == NULL ? 0 : value->integer;

    if (validation->old != NULL) {
        if (number != GET_INT(validation->old, PriorityClass.value)) {
            issues_forbidden(validation->issues, at, "may not be changed in an update.");
        }
    } else if (text_begins(name, PRIORITY_CLASS_SYSTEM_PREFIX)) {
        check_system_class(validation, name);
    } else if (number > PRIORITY_CLASS_VALUE_MAX) {
        issues_add(validation->issues, ISSUE_FORBIDDEN, at, NULL,
            "maximum allowed value of a user defined priority is %d", PRIORITY_CLASS_VALUE_MAX);
    }
}

void checked_preemption_policy(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    (void)value;
    checked_not_empty(validation, validation->object, at->above, "preemptionPolicy");
    if (validation->old != NULL) {
        checked_drop_issues(validation, at);
    }
    validate_immutable(validation, FIELD(PriorityClass.preemptionPolicy));
}
