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
        yaml_doc(
            "metadata: {generation: %d}\nspec: {template: {spec: " SPEC "}}}", version, image));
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
