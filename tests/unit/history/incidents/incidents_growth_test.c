/* SPDX-License-Identifier: Apache-2.0 */
#include "support/work.h"
#include "unit/history/incidents/workload_rig.h"

static uint64_t put_version(unsigned number, int version, const char *status)
{
    char name[32], image[16];
    uint64_t revision;

    (void)snprintf(image, sizeof image, "v%d.%03u", version, number);
    (void)snprintf(name, sizeof name, "web-%u", number);
    revision = put("apps", "deployments", name,
        yaml_doc("metadata: {generation: %d}\nspec: {replicas: 1, template: {spec: " SPEC "}}}",
            version, image));
    (void)snprintf(name, sizeof name, "%u-%s", number, image);
    (void)put("", "pods", name, yaml_doc(POD "status: %s", image, name, image, "n1", status));
    return revision;
}

/* The work of a query about `count` workloads of one namespace, each broken by its own change. With
 * `is_release`, one tool makes them all at once. */
static uint64_t analysis_work(unsigned count, bool is_release)
{
    const struct doc *items;
    uint64_t changes[100], work;

    (void)setup(NULL);
    history_rig_begin_batch(&past);
    (void)put_settings("fast");
    for (unsigned i = 0; i < count; i++) {
        (void)put_version(i, 1,
            "{phase: Running, conditions: [{type: Ready, status: 'True'}], containerStatuses: "
            "[{name: main, ready: true, state: {running: {startedAt: '2027-01-15T08:00:00Z'}}}]}");
    }
    for (unsigned i = 0; i < count; i++) {
        past.user = is_release ? "helm" : past.user;
        step_ms = is_release ? 1 : MINUTE_MS;
        changes[i] = put_version(i, 2, PULLING);
    }
    history_rig_end_batch(&past);
    work = work_done();
    items = tree_at(ask(""), "items");
    work = work_done() - work;
    assert_int_equal(tree_count(items), count);
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(blamed(&items->elements[i]), changes[count - 1 - i]);
    }
    (void)teardown(NULL);
    return work;
}

TEST(the_work_per_incident_does_not_depend_on_the_others_in_its_namespace)
{
    assert_in_range(analysis_work(100, false), 1, 13 * analysis_work(10, false));
    assert_in_range(analysis_work(100, true), 1, 13 * analysis_work(10, true));
}

/* The work for `count` workloads that never had a working pod, and whose pods keep changing. */
static uint64_t search_work(unsigned count)
{
    uint64_t work;

    (void)setup(NULL);
    history_rig_begin_batch(&past);
    (void)put_settings("fast");
    for (unsigned i = 0; i < 3 * count; i++) {
        (void)put_version(i % count, 1, i < 2 * count ? "{phase: Pending}" : PULLING);
    }
    history_rig_end_batch(&past);
    work = work_done();
    assert_int_equal(tree_count(tree_at(ask(""), "items")), count);
    work = work_done() - work;
    (void)teardown(NULL);
    return work;
}

TEST(the_search_for_a_working_pod_skips_the_pods_of_other_workloads)
{
    assert_in_range(search_work(400), 1, 13 * search_work(40));
}

#define READY                                                                                      \
    "{phase: Running, conditions: [{type: Ready, status: 'True'}], containerStatuses: "            \
    "[{name: main, ready: true, state: {running: {startedAt: '2027-01-15T08:00:00Z'}}}]}"
#define UNSCHEDULABLE                                                                              \
    "{phase: Pending, conditions: [{type: PodScheduled, status: 'False', reason: Unschedulable}]}"

#define FULL "spec: {unschedulable: true}"

static uint64_t put_node(unsigned number, const char *fields)
{
    char name[32];

    (void)snprintf(name, sizeof name, "n%u", number);
    return put("", "nodes", name, yaml_doc("{%s}", fields));
}

/* `count` workloads lose their node to `exclusion`, or to its deletion if that is NULL. Then other
 * nodes report their status `reports` times. Returns the revision of the exclusion. */
static uint64_t exclude_workloads(unsigned count, const char *exclusion, unsigned reports)
{
    uint64_t excluded;

    (void)setup(NULL);
    history_rig_begin_batch(&past);
    (void)put_settings("fast");
    (void)put_node(1, "spec: {}");
    for (unsigned i = 0; i < count; i++) {
        (void)put_version(i, 1, READY);
    }
    excluded = exclusion != NULL ? put_node(1, exclusion) : put("", "nodes", "n1", NULL);
    step_ms = 1;
    for (unsigned i = 0; i < reports; i++) {
        (void)put_node(
            2 + i % 50, i / 50 % 2 == 0 ? FULL ", status: {}" : FULL ", status: {phase: Running}");
    }
    step_ms = MINUTE_MS;
    for (unsigned i = 0; i < count; i++) {
        char name[32], replacement[32], image[16];

        (void)snprintf(image, sizeof image, "v1.%03u", i);
        (void)snprintf(name, sizeof name, "%u-%s", i, image);
        (void)put("", "pods", name, NULL);
        (void)snprintf(replacement, sizeof replacement, "new-%u", i);
        (void)put("", "pods", replacement,
            yaml_doc(POD "status: " UNSCHEDULABLE, image, name, image, "''"));
    }
    history_rig_end_batch(&past);
    return excluded;
}

static uint64_t exclusion_work(unsigned count, const char *exclusion, unsigned reports)
{
    const uint64_t excluded = exclude_workloads(count, exclusion, reports);
    uint64_t work = work_done();
    const struct doc *outage = only_item(ask(""));

    work = work_done() - work;
    assert_int_equal(blamed(outage), excluded);
    (void)teardown(NULL);
    return work;
}

static uint64_t work_for_reports(unsigned count)
{
    const char *cordon = "spec: {unschedulable: true}";

    return exclusion_work(count, cordon, 3000) - exclusion_work(count, cordon, 1000);
}

TEST(the_changes_of_nodes_are_not_read_again_for_each_workload)
{
    assert_in_range(work_for_reports(100), 1, 2 * work_for_reports(10));
}

TEST(a_taint_or_a_deletion_is_found_behind_the_status_reports_of_nodes)
{
    (void)exclusion_work(3, "spec: {taints: [{key: gpu, effect: NoSchedule}]}", 100);
    (void)exclusion_work(3, NULL, 100);
}
