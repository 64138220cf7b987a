/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_priority.h"

#include "base/pick.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/groups/scheduling/priority_class.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

static const char *const group = "scheduling.k8s.io", *const resource = "priorityclasses";

/* The values that a pod takes from its PriorityClass. */
struct resolved {
    struct bytes class; /* The class name, or empty. */
    int64_t priority;
    struct bytes policy;
};

static enum err read_class(struct tree *tree, const struct object *object, bool *out_is_default,
    struct resolved *out_resolved)
{
    static const struct pick fields[] = {
        {"value", NULL}, {"globalDefault", NULL}, {"preemptionPolicy", NULL}, {NULL, NULL}};
    struct object_key key;
    struct doc class;

    TRY(object_key_decode(object_key_encoded(object), &key));
    TRY(pick_read(object_body(object), fields, tree->arena, &class));
    *out_is_default = GET_BOOL(&class, PriorityClass.globalDefault);
    *out_resolved = (struct resolved){.class = key.name,
        .priority = GET_INT(&class, PriorityClass.value),
        .policy = GET_TEXT(&class, PriorityClass.preemptionPolicy)};
    return ERR_OK;
}

/* Find the global default class, or the lowest one if a race created several. `out_resolved` is
 * unchanged if there is none. */
static enum err find_default(
    struct tree *tree, const struct view *view, struct resolved *out_resolved)
{
    struct view_list list;
    struct object *object;
    bool is_found = false;
    enum err err = ERR_OK;

    TRY(view_list_resource(
        &list, view, bytes_of_string(group), bytes_of_string(resource), VIEW_ALL_NAMESPACES));
    while (err == ERR_OK && (object = view_list_next(&list)) != NULL) {
        struct resolved resolved;
        bool is_default = false;

        if (object_peek_value(object, "globalDefault", NULL).size == 0) {
            continue;
        }
        err = read_class(tree, object, &is_default, &resolved);
        if (is_default && (!is_found || resolved.priority < out_resolved->priority)) {
            *out_resolved = resolved;
            is_found = true;
        }
    }
    return err;
}

/* Resolve the pod's priorityClassName, which may be empty. */
static enum err resolve_class(struct tree *tree, const struct view *view, struct bytes name,
    struct resolved *out_resolved, struct bytes *out_why)
{
    const struct priority_class *system = priority_class_find(name);
    const struct object *object;
    bool is_default;

    *out_resolved =
        (struct resolved){.class = name, .policy = bytes_of_string("PreemptLowerPriority")};
    if (name.size == 0) {
        return find_default(tree, view, out_resolved);
    }
    if (system != NULL) {
        out_resolved->priority = system->value;
        return ERR_OK;
    }
    object = view_get_named(view, group, resource, VIEW_NO_NAMESPACE, name);
    if (object == NULL) {
        *out_why =
            text_format(tree->arena, "no PriorityClass with name %.*s was found", TEXT_OF(name));
        return ERR_FORBIDDEN;
    }
    return read_class(tree, object, &is_default, out_resolved);
}

enum err admission_priority_fill(
    struct tree *tree, const struct view *view, struct doc *spec, struct bytes *out_why)
{
    struct bytes policy = GET_TEXT(spec, PodSpec.preemptionPolicy);
    struct resolved resolved;

    TRY(resolve_class(tree, view, GET_TEXT(spec, PodSpec.priorityClassName), &resolved, out_why));
    if (HAS(spec, PodSpec.priority) && GET_INT(spec, PodSpec.priority) != resolved.priority) {
        *out_why = text_format(tree->arena,
            "the integer value of priority (%lld) must not be provided in pod spec; priority "
            "admission controller computed %lld from the given PriorityClass name",
            (long long)GET_INT(spec, PodSpec.priority), (long long)resolved.priority);
        return ERR_FORBIDDEN;
    }
    if (HAS(spec, PodSpec.preemptionPolicy) && !bytes_are_equal(policy, resolved.policy)) {
        *out_why = text_format(tree->arena,
            "the string value of PreemptionPolicy (%.*s) must not be provided in pod spec; "
            "priority admission controller computed %.*s from the given PriorityClass name",
            TEXT_OF(policy), TEXT_OF(resolved.policy));
        return ERR_FORBIDDEN;
    }
    tree_set_some(tree, spec, "priorityClassName", resolved.class);
    SET_FIELD(tree, spec, PodSpec.priority, doc_int(resolved.priority));
    SET_FIELD(tree, spec, PodSpec.preemptionPolicy, doc_string(resolved.policy));
    return tree->err;
}

enum err admission_priority_check(
    struct tree *tree, const struct view *view, const struct doc *class, struct bytes *out_why)
{
    struct resolved other = {0};

    if (GET_BOOL(class, PriorityClass.globalDefault)) {
        TRY(find_default(tree, view, &other));
    }
    if (other.class.size == 0 ||
        bytes_are_equal(other.class, GET_TEXT(class, PriorityClass.metadata.name))) {
        return ERR_OK;
    }
    *out_why = text_format(tree->arena,
        "PriorityClass %.*s is already marked as default. Only one default can exist",
        TEXT_OF(other.class));
    return ERR_FORBIDDEN;
}
