/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "support/work.h"
#include "unit/unit.h"

#define GOING                                                                                      \
    "{apiVersion: v1, kind: Namespace, metadata: {name: going, deletionTimestamp: "                \
    "'2026-01-01T00:00:00Z'}, spec: {finalizers: [kubernetes]}, status: {phase: Terminating}}"

static struct crew_rig rig;

static bool has_condition(const char *message)
{
    const struct doc namespace = crew_rig_get(&rig, "namespaces", "going");
    const struct doc *conditions = tree_at(&namespace, "status.conditions");
    bool is_found = false;

    for (uint32_t i = 0; i < tree_count(conditions); i++) {
        is_found |= text_is(tree_text(&conditions->elements[i], "message"), message);
    }
    return is_found;
}

/* The work of one reconcile while `count` objects wait for their finalizers. */
static uint64_t waiting_work(unsigned count)
{
    uint64_t before;
    char yaml[256];

    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: ConfigMap, metadata: {name: m%u, namespace: going, "
            "finalizers: [example.com/x]}}",
            i);
        crew_rig_put(&rig, yaml);
    }
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    before = work_done();
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    (void)snprintf(yaml, sizeof yaml,
        "Some content in the namespace has finalizers remaining: %s%u resource instances",
        count <= 100 ? "example.com/x in " : "", count);
    assert_true(has_condition(yaml));
    return work_done() - before;
}

TEST(waiting_objects_are_counted_without_reading_them)
{
    static const struct reactor *const reactors[] = {&namespace_content_reactor, &garbage_reactor};
    uint64_t few;

    crew_rig_lead(&rig, reactors, 2);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: going}, spec: "
                       "{finalizers: [kubernetes]}}");
    crew_rig_settle(&rig);
    few = waiting_work(10);
    assert_in_range(waiting_work(1000), 1, 3 * few / 2);
    crew_rig_deinit(&rig);
}
