/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "support/work.h"
#include "unit/unit.h"

static struct crew_rig rig;

#define LABELS "{release: production, app: a%u}"
#define WORKLOAD                                                                                   \
    "{apiVersion: apps/v1, kind: %s, metadata: {name: a%u, labels: " LABELS "}, spec: {selector: " \
    "{matchLabels: " LABELS "}, template: {metadata: {labels: " LABELS "}, spec: {containers: "    \
    "[{name: c, image: i}]}}}}"

static void put_application(unsigned number)
{
    static const char *const kinds[] = {"ReplicaSet", "Deployment"};

    crew_rig_put(&rig, (const char *)text_format(&rig.arena,
                           "{apiVersion: v1, kind: Pod, metadata: {name: a%u, labels: " LABELS "}, "
                           "spec: {containers: [{name: c, image: i}]}}",
                           number, number)
                           .base);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        crew_rig_put(&rig, (const char *)text_format(
                               &rig.arena, WORKLOAD, kinds[i], number, number, number, number)
                               .base);
    }
}

/* The work until `count` Deployments and ReplicaSets have adopted one orphan each. */
static uint64_t adoption_work(unsigned count)
{
    static const struct reactor *const reactors[] = {&deployment_reactor, &replicaset_reactor};
    uint64_t work;

    crew_rig_lead(&rig, reactors, 2);
    for (unsigned i = 0; i < count; i++) {
        put_application(i);
    }
    work = work_done();
    crew_rig_settle(&rig);
    work = work_done() - work;
    assert_int_equal(crew_rig_count(&rig, "replicasets"), count);
    assert_int_equal(crew_rig_count(&rig, "pods"), count);
    crew_rig_deinit(&rig);
    return work;
}

TEST(the_work_of_an_adoption_does_not_depend_on_the_size_of_the_namespace)
{
    assert_in_range(adoption_work(200), 1, 12 * adoption_work(20));
}
