/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/resize/pod_size.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

#define CPU "containers.0.resources.requests.cpu"

static struct doc *pod_of(const char *desired, const char *allocated, const char *reason)
{
    return yaml_doc("{metadata: {generation: 2}, spec: {containers: [{name: c, resources: "
                    "{requests: {cpu: %s}}}]}, status: {conditions: [{type: PodResizePending, "
                    "status: 'True', reason: %s}], containerStatuses: [{name: c, "
                    "allocatedResources: {cpu: %s}, resources: {requests: {cpu: %s}}}]}}",
        desired, reason, allocated, allocated);
}

TEST(the_largest_feasible_size_is_charged)
{
    struct doc growing = pod_size_charged_spec(yaml_doc_tree(), pod_of("300m", "200m", "Deferred"));
    struct doc shrinking =
        pod_size_charged_spec(yaml_doc_tree(), pod_of("100m", "200m", "Deferred"));
    struct doc infeasible =
        pod_size_charged_spec(yaml_doc_tree(), pod_of("300m", "200m", "Infeasible"));

    yaml_doc_assert(tree_at(&growing, CPU), "300m");
    yaml_doc_assert(tree_at(&shrinking, CPU), "200m");
    yaml_doc_assert(tree_at(&infeasible, CPU), "200m");
}

TEST(the_status_restores_the_allocation)
{
    const struct doc *pod = pod_of("300m", "200m", "Deferred");
    struct doc allocated = pod_size_allocated_spec(yaml_doc_tree(), pod);

    yaml_doc_assert(tree_at(&allocated, CPU), "200m");
    assert_false(pod_size_specs_are_equal(&allocated, tree_at(pod, "spec")));
}

TEST(a_pod_level_size_is_restored_and_charged)
{
    const struct doc *pod = yaml_doc(
        "{metadata: {generation: 2}, spec: {resources: {requests: {cpu: 1m, memory: 3Mi}}}, "
        "status: {allocatedResources: {cpu: 2m, memory: 2Mi}, resources: {requests: {cpu: 2m, "
        "memory: 2Mi}}}}");
    struct doc allocated = pod_size_allocated_spec(yaml_doc_tree(), pod);
    struct doc charged = pod_size_charged_spec(yaml_doc_tree(), pod);

    yaml_doc_assert(tree_at(&allocated, "resources.requests"), "{cpu: 2m, memory: 2Mi}");
    yaml_doc_assert(tree_at(&charged, "resources.requests"), "{cpu: 2m, memory: 3Mi}");
    assert_false(pod_size_specs_are_equal(&allocated, tree_at(pod, "spec")));
}
