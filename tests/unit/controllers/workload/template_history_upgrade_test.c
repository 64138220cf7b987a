/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/roster.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&statefulset_reactor, &daemonset_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 2);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

#define UID "11111111-1111-4111-8111-111111111111"
#define OWNED(kind)                                                                                \
    "ownerReferences: [{apiVersion: apps/v1, kind: " kind ", name: a, controller: true, uid: " UID \
    "}]"
#define TEMPLATE "metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: 'i:1'}]}"
#define OWNER(kind)                                                                                \
    "{apiVersion: apps/v1, kind: " kind ", metadata: {name: a, uid: " UID                          \
    "}, spec: {selector: {matchLabels: {app: a}}, template: {" TEMPLATE "}}}"
/* As 0.3.0 wrote it, with unsorted keys and one label for both kinds. The defaults that it lacks
 * stand for those that later releases add. */
#define REVISION(hash, number, owners)                                                             \
    "{apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: a-" hash                     \
    ", labels: {app: a, controller-revision-hash: " hash "}, " owners "}, revision: " number       \
    ", data: {spec: {template: {" TEMPLATE ", $patch: replace}}}}"
#define POD(kind, hash)                                                                            \
    "{apiVersion: v1, kind: Pod, metadata: {name: a-0, labels: {app: a, "                          \
    "controller-revision-hash: " hash                                                              \
    "}, " OWNED(kind) "}, spec: {nodeName: n1, containers: [{name: c, image: 'i:1'}]}, status: "   \
                      "{phase: Running, conditions: [{type: Ready, status: 'True'}]}}"

/* A newer orphaned revision has the same template, and must not be adopted. */
static void assert_pod_stays(const char *owner, const char *revision, const char *pod)
{
    struct doc doc;

    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: n1}}");
    crew_rig_put(&rig, owner);
    crew_rig_put(&rig, revision);
    crew_rig_put(&rig, REVISION("orphan", "2", ""));
    crew_rig_put(&rig, pod);
    crew_rig_wait(&rig, 60000);
    assert_int_equal(crew_rig_count(&rig, "controllerrevisions"), 2);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    doc = crew_rig_get(&rig, "pods", "a-0");
    assert_string_equal(crew_rig_text(&rig, &doc, "status.phase"), "Running");
    assert_string_equal(crew_rig_text(&rig, &doc, "metadata.deletionTimestamp"), "");
}

TEST_WITH(a_statefulset_of_an_earlier_release_keeps_its_pod, setup, teardown)
{
    struct doc set;

    assert_pod_stays(OWNER("StatefulSet"), REVISION("own", "1", OWNED("StatefulSet")),
        POD("StatefulSet", "a-own"));
    set = crew_rig_get(&rig, "statefulsets", "a");
    assert_string_equal(crew_rig_text(&rig, &set, "status.updateRevision"), "a-own");
}

TEST_WITH(a_daemonset_of_an_earlier_release_keeps_its_pod, setup, teardown)
{
    struct doc set;

    assert_pod_stays(
        OWNER("DaemonSet"), REVISION("own", "1", OWNED("DaemonSet")), POD("DaemonSet", "own"));
    set = crew_rig_get(&rig, "daemonsets", "a");
    assert_string_equal(crew_rig_text(&rig, &set, "status.updatedNumberScheduled"), "1");
}

TEST_WITH(the_data_of_a_new_revision_has_sorted_keys, setup, teardown)
{
    const struct doc *template;
    struct doc revision;

    crew_rig_put(&rig, OWNER("DaemonSet"));
    crew_rig_settle(&rig);
    revision = crew_rig_nth(&rig, "controllerrevisions", 0);
    template = doc_lookup(&revision, "data.spec.template");
    assert_int_equal(template->members[0].key[0], '$');
    assert_int_equal(doc_lookup(template, "spec.containers.0")->members[0].key[0], 'i');
}
