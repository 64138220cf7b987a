/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/resize/pod_resize.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static const char *check(int64_t used, const char *from, const char *to)
{
    const struct host_facts host = {.cpu_millis = 2000, .memory = 1 << 30};
    const struct pod_resize_requests others = {.of = {used}};
    char message[POD_RESIZE_MESSAGE_MAX];
    const char *reason = pod_resize_check(&host, &others,
        yaml_doc("{containers: [{name: c, resources: {requests: {cpu: %s}}}]}", from),
        yaml_doc("{containers: [{name: c, resources: {requests: {cpu: %s}}}]}", to), message);

    return reason != NULL ? reason : "";
}

TEST(a_resize_fits_waits_or_is_infeasible)
{
    assert_string_equal(check(1000, "100m", "1000m"), "");
    assert_string_equal(check(1000, "100m", "1001m"), "Deferred");
    assert_string_equal(check(0, "100m", "2001m"), "Infeasible");
    assert_string_equal(check(2000, "200m", "100m"), "");
}

TEST(only_the_changed_resource_asks_for_a_restart)
{
    const struct doc *container =
        yaml_doc("{resources: {limits: {cpu: 1m, memory: 1Mi}}, resizePolicy: [{resourceName: "
                 "memory, restartPolicy: RestartContainer}]}");
    struct pod_size cpu = pod_size_read(yaml_doc("{limits: {cpu: 2m, memory: 1Mi}}"));
    struct pod_size memory = pod_size_read(yaml_doc("{limits: {cpu: 1m, memory: 2Mi}}"));
    struct pod_size allocated = pod_size_read(tree_at(container, "resources"));

    assert_false(pod_resize_needs_restart(container, &cpu, &allocated));
    assert_true(pod_resize_needs_restart(container, &memory, &allocated));
}
