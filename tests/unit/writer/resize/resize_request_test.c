/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/resize/resize_request.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

#define MAIN(more) "containers: [{name: c, resources: {requests: {" more "}}}]"
#define RESTARTS "resizePolicy: [{resourceName: cpu, restartPolicy: RestartContainer}]"
#define INIT(more) "initContainers: [{name: i, " more "}], " MAIN("cpu: 1m")

static uint32_t issues_of(const char *old, const char *wanted)
{
    struct doc *pod = yaml_doc("{spec: {%s}}", old);
    struct issues issues;

    issues_init(&issues, yaml_doc_arena());
    resize_request_merge(yaml_doc_tree(), tree_member(pod, "spec"), yaml_doc("{%s}", wanted));
    resize_request_check(yaml_doc("{spec: {%s}}", old), pod, &issues);
    return issues.count;
}

TEST(only_cpu_and_memory_change)
{
    assert_int_equal(issues_of(MAIN("cpu: 1m"), MAIN("cpu: 2m, memory: 1Mi")), 0);
    assert_int_not_equal(issues_of(MAIN("cpu: 1m, memory: 1Mi"), MAIN("cpu: 1m")), 0);
    assert_int_not_equal(issues_of(MAIN("cpu: 1m"), MAIN("cpu: 1m, ephemeral-storage: 1Mi")), 0);
    assert_int_not_equal(
        issues_of(MAIN("cpu: 1m"), "containers: [{name: d, resources: {requests: {cpu: 1m}}}]"), 0);
    assert_int_equal(issues_of(INIT("resources: {}"), INIT("resources: {requests: {cpu: 1m}}")), 0);
    assert_int_equal(
        issues_of(INIT(RESTARTS), INIT(RESTARTS ", resources: {requests: {cpu: 1m}}")), 1);
    assert_int_equal(
        issues_of(INIT("restartPolicy: Always"), INIT("resources: {requests: {cpu: 1m}}")), 0);
}

#define POD(more) "resources: {requests: {" more "}}, " MAIN("cpu: 1m")

TEST(pod_level_resources_change_but_stay)
{
    assert_int_equal(issues_of(POD("cpu: 2m"), POD("cpu: 3m")), 0);
    assert_int_equal(issues_of(MAIN("cpu: 1m"), POD("cpu: 3m")), 0);
    assert_int_equal(issues_of(POD("cpu: 2m"), MAIN("cpu: 1m")), 1);
    assert_int_equal(issues_of(POD("cpu: 2m"), POD("cpu: 2m, hugepages-2Mi: 2Mi")), 1);
}

TEST(an_older_node_cannot_resize_pod_level_resources)
{
    const struct doc *old = yaml_doc(
        "{spec: {%s}, status: {containerStatuses: [{state: {running: {}}, resources: {}}]}}",
        POD("cpu: 2m"));
    struct issues issues;

    issues_init(&issues, yaml_doc_arena());
    resize_request_check(old, yaml_doc("{spec: {%s}}", POD("cpu: 3m")), &issues);
    assert_int_equal(issues.count, 1);
}
