/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/resize/pod_resize.h"

#include <stdio.h>

#include "schema/field/field.h"
#include "schema/pod/pod_resources.h"

void pod_resize_add(struct pod_resize_requests *requests, const struct doc *spec)
{
    for (unsigned i = 0; i < POD_SIZE_RESOURCES; i++) {
        struct quantity amount = pod_resources_of_pod(spec, "requests", pod_size_name(i)).amount;
        int64_t added = i == POD_SIZE_CPU ? quantity_millis(&amount) : quantity_units(&amount);

        if (__builtin_add_overflow(requests->of[i], added, &requests->of[i])) {
            requests->of[i] = INT64_MAX;
        }
    }
}

const char *pod_resize_check(const struct host_facts *host,
    const struct pod_resize_requests *others, const struct doc *allocated,
    const struct doc *desired, char out_message[POD_RESIZE_MESSAGE_MAX])
{
    const int64_t capacity[POD_SIZE_RESOURCES] = {
        host_facts_allocatable_cpu(host), host_facts_allocatable_memory(host)};
    struct pod_resize_requests before = {0}, wanted = {0};

    pod_resize_add(&before, allocated);
    pod_resize_add(&wanted, desired);
    for (unsigned i = 0; i < POD_SIZE_RESOURCES; i++) {
        if (wanted.of[i] <= before.of[i]) {
            wanted.of[i] = 0;
        } else if (wanted.of[i] > capacity[i]) {
            (void)snprintf(out_message, POD_RESIZE_MESSAGE_MAX,
                "Node didn't have enough capacity: %s, requested: %lld, capacity: %lld",
                pod_size_name(i), (long long)wanted.of[i], (long long)capacity[i]);
            return "Infeasible";
        }
    }
    for (unsigned i = 0; i < POD_SIZE_RESOURCES; i++) {
        if (wanted.of[i] > 0 && others->of[i] > capacity[i] - wanted.of[i]) {
            (void)snprintf(out_message, POD_RESIZE_MESSAGE_MAX,
                "Node didn't have enough resource: %s, requested: %lld, used: %lld, capacity: %lld",
                pod_size_name(i), (long long)wanted.of[i], (long long)others->of[i],
                (long long)capacity[i]);
            return "Deferred";
        }
    }
    return NULL;
}

static bool is_guaranteed(const struct doc *spec)
{
    return strcmp(pod_resources_class(spec), "Guaranteed") == 0;
}

bool pod_resize_precedes(const struct pod_resize *resize, const struct doc *spec,
    const struct pod_resize *other, const struct doc *other_spec)
{
    int64_t priority = GET_INT(spec, PodSpec.priority);
    int64_t other_priority = GET_INT(other_spec, PodSpec.priority);

    if (resize->pending == NULL || strcmp(resize->pending, "Deferred") != 0) {
        return false;
    }
    if (priority != other_priority) {
        return priority > other_priority;
    }
    if (is_guaranteed(spec) != is_guaranteed(other_spec)) {
        return is_guaranteed(spec);
    }
    return other->pending == NULL || resize->pending_since_ms < other->pending_since_ms;
}

bool pod_resize_needs_restart(
    const struct doc *container, const struct pod_size *size, const struct pod_size *allocated)
{
    FOR_EACH (policy, GET_LIST(container, Container.resizePolicy)) {
        bool is_cpu = TEXT_IS(policy, ContainerResizePolicy.resourceName, "cpu");

        if (TEXT_IS(policy, ContainerResizePolicy.restartPolicy, "RestartContainer") &&
            pod_size_differs(size, allocated, is_cpu ? POD_SIZE_CPU : POD_SIZE_MEMORY)) {
            return true;
        }
    }
    return false;
}

struct pod_size pod_resize_inherit(struct pod_size size, const struct pod_size *pod_level)
{
    for (unsigned i = 0; i < POD_SIZE_RESOURCES; i++) {
        if (size.limits[i].nanos == 0) {
            size.limits[i] = pod_level->limits[i];
        }
    }
    return size;
}

void pod_resize_report(
    const struct pod_resize *resize, const struct doc *spec, struct tree *tree, struct doc *status)
{
    const struct doc *resources = GET(spec, PodSpec.resources);
    struct pod_size size = pod_size_read(resources);
    struct doc written =
        pod_size_write(tree, resources, resize->is_in_progress ? &resize->pod_level : &size);

    if (written.count > 0) {
        SET_FIELD(tree, status, PodStatus.resources, written);
    }
    for (unsigned i = 0; i < POD_SIZE_RESOURCES; i++) {
        if (size.requests[i].nanos == 0) {
            size.requests[i] =
                pod_resources_of_containers(spec, "requests", pod_size_name(i)).amount;
        }
    }
    written = pod_size_write(tree, resources, &size);
    if (HAS(&written, ResourceRequirements.requests)) {
        SET_FIELD(tree, status, PodStatus.allocatedResources,
            *GET(&written, ResourceRequirements.requests));
    }
}
