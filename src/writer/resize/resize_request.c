/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/resize/resize_request.h"

#include "base/text.h"
#include "schema/field/field.h"
#include "schema/pod/pod_resources.h"
#include "schema/resize/pod_size.h"

static const field_id lists[] = {FIELD(PodSpec.containers), FIELD(PodSpec.initContainers)};

enum { REGULAR, INIT, LISTS };

static struct doc merge_container(
    struct tree *tree, const struct doc *old, const struct doc *requested)
{
    static const field_id fields[] = {
        FIELD(Container.name), FIELD(Container.resources), FIELD(Container.resizePolicy)};
    struct doc container = tree_shallow(tree, old);

    for (size_t i = 0; i < sizeof fields / sizeof fields[0] && tree->err == ERR_OK; i++) {
        const struct doc *value = field_get(requested, fields[i]);

        if (value != NULL) {
            field_put(tree, &container, fields[i], *value);
        } else {
            (void)doc_object_remove(&container, bytes_of_string(field_key(fields[i])));
        }
    }
    return container;
}

void resize_request_merge(struct tree *tree, struct doc *spec, const struct doc *requested)
{
    if (HAS(requested, PodSpec.resources)) {
        SET_FIELD(tree, spec, PodSpec.resources, *GET(requested, PodSpec.resources));
    } else if (tree->err == ERR_OK) {
        (void)doc_object_remove(spec, bytes_of_string(KEY_OF(PodSpec.resources)));
    }
    for (unsigned k = 0; k < LISTS; k++) {
        const struct doc *old = field_get(spec, lists[k]), *from = field_get(requested, lists[k]);
        struct doc containers = doc_array();

        for (uint32_t i = 0; i < tree_count(from); i++) {
            tree_append(tree, &containers,
                tree_count(old) == from->count
                    ? merge_container(tree, &old->elements[i], &from->elements[i])
                    : from->elements[i]);
        }
        if (tree_count(old) > 0 || containers.count > 0) {
            field_put(tree, spec, lists[k], containers);
        }
    }
}

/* -- Validation -------------------------------------------------------------------------------- */

static void check_order(const struct doc *before, const struct doc *now, const struct location *at,
    struct issues *issues)
{
    if (tree_count(before) != tree_count(now)) {
        issues_forbidden(issues, at, "containers may not be added or removed on resize");
        return;
    }
    for (uint32_t i = 0; i < tree_count(now); i++) {
        struct location item = location_index(at, i),
                        name = location_field(&item, KEY_OF(Container.name));

        if (!bytes_are_equal(GET_TEXT(&before->elements[i], Container.name),
                GET_TEXT(&now->elements[i], Container.name))) {
            issues_forbidden(issues, &name, "containers may not be renamed or reordered on resize");
        }
    }
}

/* Whether the pod's node supports resizing, which it shows by reporting the resources of running
 * containers, and for pod-level resources those of the pod. True if no container is running. */
static bool can_be_resized(const struct doc *pod, bool is_pod_level)
{
    FOR_EACH (status, GET_LIST(pod, Pod.status.containerStatuses)) {
        if (HAS(status, ContainerStatus.state.running)) {
            return HAS(status, ContainerStatus.resources) &&
                   (!is_pod_level || HAS(pod, Pod.status.allocatedResources));
        }
    }
    return true;
}

static void check_removals(const struct doc *before, const struct doc *now,
    const struct location *container, struct issues *issues)
{
    static const field_id parts[] = {
        FIELD(ResourceRequirements.requests), FIELD(ResourceRequirements.limits)};
    const struct location *resources = PATH_TO(container, Container.resources);

    for (size_t k = 0; k < sizeof parts / sizeof parts[0]; k++) {
        const struct doc *old = field_get(GET(before, Container.resources), parts[k]);
        const struct doc *kept = field_get(GET(now, Container.resources), parts[k]);
        struct location at = location_field(resources, field_key(parts[k]));

        for (uint32_t i = 0; i < tree_count(old); i++) {
            if (doc_get(kept, doc_key(&old->members[i])) == NULL) {
                issues_add(issues, ISSUE_FORBIDDEN, &at, NULL, "resource %s cannot be removed",
                    field_key(parts[k]));
                break;
            }
        }
    }
}

static bool is_immutable(const struct doc_member *amount, void *context)
{
    (void)context;
    return !text_is(doc_key(amount), "cpu") && !text_is(doc_key(amount), "memory");
}

/* Return the container's resources and resize policy, without the CPU and memory amounts. */
static struct doc immutable_part(struct tree *tree, const struct doc *container)
{
    const struct doc *resources = GET(container, Container.resources);
    const struct doc *amounts[] = {
        GET(resources, ResourceRequirements.requests), GET(resources, ResourceRequirements.limits)};
    const struct doc *others[] = {
        GET(resources, ResourceRequirements.claims), GET(container, Container.resizePolicy)};
    struct doc part = doc_array();

    for (unsigned i = 0; i < 2; i++) {
        tree_append(tree, &part,
            amounts[i] == NULL ? doc_object() : tree_filter(tree, amounts[i], is_immutable, NULL));
        tree_append(tree, &part, others[i] == NULL ? doc_array() : *others[i]);
    }
    return part;
}

static void check_container(const struct doc *before, const struct doc *now, bool is_init,
    const struct location *at, struct issues *issues)
{
    struct pod_size old_size = pod_size_read(GET(before, Container.resources));
    struct pod_size size = pod_size_read(GET(now, Container.resources));
    const struct location *spec = PATH_TO(NULL, Object.spec);
    struct tree tree = {.arena = issues->arena};
    struct doc old_part = immutable_part(&tree, before), part = immutable_part(&tree, now);
    uint32_t count = issues->count;

    if (tree.err != ERR_OK) {
        issues->err = tree.err;
        return;
    }
    check_removals(before, now, at, issues);
    if (issues->count == count && !doc_is_equal(&old_part, &part)) {
        issues_forbidden(issues, is_init ? at : spec,
            is_init ? "only cpu and memory resources for init or sidecar containers are mutable"
                    : "only cpu and memory resources are mutable");
    }
    if (!is_init || TEXT_IS(before, Container.restartPolicy, "Always") ||
        pod_size_is_equal(&old_size, &size)) {
        return;
    }
    FOR_EACH (policy, GET_LIST(before, Container.resizePolicy)) {
        if (TEXT_IS(policy, ContainerResizePolicy.restartPolicy, "RestartContainer")) {
            issues_forbidden(issues, at,
                "non-sidecar init containers with a resize policy of RestartContainer cannot be "
                "resized");
        }
    }
}

void resize_request_check(const struct doc *old, const struct doc *pod, struct issues *issues)
{
    const struct doc *before = GET(old, Pod.spec), *now = GET(pod, Pod.spec);
    const struct location *spec = PATH_TO(NULL, Object.spec);
    struct bytes qos_class = bytes_of_string(pod_resources_class(before));
    uint32_t count = issues->count;

    for (unsigned k = 0; k < LISTS; k++) {
        struct location at = location_field(spec, field_key(lists[k]));

        check_order(field_get(before, lists[k]), field_get(now, lists[k]), &at, issues);
    }
    if (issues->count > count) {
        return;
    }
    if (!text_is(qos_class, pod_resources_class(now))) {
        issues_invalid_text(
            issues, spec, qos_class, "Pod QOS Class may not change as a result of resizing");
    }
    if (!can_be_resized(old, GET_COUNT(now, PodSpec.resources) > 0)) {
        issues_forbidden(issues, spec, "Pod running on node without support for resize");
    }
    check_container(before, now, false, spec, issues); /* A spec has `resources` too. */
    for (unsigned k = 0; k < LISTS; k++) {
        const struct doc *old_list = field_get(before, lists[k]), *list = field_get(now, lists[k]);
        struct location at = location_field(spec, field_key(lists[k]));

        for (uint32_t i = 0; i < tree_count(list); i++) {
            struct location item = location_index(&at, i);

            check_container(&old_list->elements[i], &list->elements[i], k == INIT, &item, issues);
        }
    }
}
