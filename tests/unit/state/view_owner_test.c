/* SPDX-License-Identifier: Apache-2.0 */
/* Owner references that name an object of another namespace, against the real controllers.
 * kube-controller-manager 1.34 ignores them. */
#include "state/view_owner.h"

#include "base/auto.h"
#include "base/text.h"
#include "controllers/roster.h"
#include "state/view_resource.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define POD_SPEC "{restartPolicy: %s, containers: [{name: c, image: i}]}"
#define TEMPLATE "template: {metadata: {labels: {app: shop}}, spec: " POD_SPEC "}"
#define SELECTOR "selector: {matchLabels: {app: shop}}"
#define DELETED "deletionTimestamp: '2026-01-01T00:00:00Z'"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {
        &garbage_reactor, &replicaset_reactor, &statefulset_reactor, &job_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, sizeof reactors / sizeof(const struct reactor *));
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: other}}");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

#define FORMAT(...) ((const char *)text_format(&rig.arena, __VA_ARGS__).base)

static void put(const char *yaml)
{
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static const char *field(const char *resource, const char *name, const char *path)
{
    struct doc object = crew_rig_get(&rig, resource, name);

    return crew_rig_text(&rig, &object, path);
}

/* The metadata of a dependent. The garbage collector keeps it, because it does not know the kind.
 */
static const char *dependent(const char *namespace, const char *name, const char *uid)
{
    return FORMAT("metadata: {name: %s, namespace: %s, labels: {app: shop}, ownerReferences: "
                  "[{apiVersion: other.example/v1, kind: Other, name: x, uid: %s, controller: "
                  "true, blockOwnerDeletion: true}]}%c",
        name, namespace, uid, '\0');
}

static void put_foreign_pod(const char *name, const char *uid)
{
    put(FORMAT("{apiVersion: v1, kind: Pod, %s, spec: " POD_SPEC "}%c",
        dependent("other", name, uid), "Never", '\0'));
}

static void put_map(const char *metadata)
{
    put(FORMAT("{apiVersion: v1, kind: ConfigMap, %s}%c", metadata, '\0'));
}

static void put_replica_set(int replicas)
{
    put(FORMAT("{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: shop}, spec: {replicas: "
               "%d, " SELECTOR ", " TEMPLATE "}}%c",
        replicas, "Always", '\0'));
}

TEST_WITH(a_replica_set_does_not_count_pods_of_another_namespace, setup, teardown)
{
    put_replica_set(2);
    put_foreign_pod("a", field("replicasets", "shop", "metadata.uid"));
    put_foreign_pod("b", field("replicasets", "shop", "metadata.uid"));
    put_replica_set(3);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3 + 2);
    assert_string_equal(field("replicasets", "shop", "status.replicas"), "3");
}

static void put_job(int parallelism)
{
    put(FORMAT("{apiVersion: batch/v1, kind: Job, metadata: {name: shop}, spec: {completions: 5, "
               "parallelism: %d, manualSelector: true, " SELECTOR ", " TEMPLATE "}}%c",
        parallelism, "Never", '\0'));
}

TEST_WITH(a_job_does_not_count_pods_of_another_namespace, setup, teardown)
{
    put_job(1);
    put_foreign_pod("a", field("jobs", "shop", "metadata.uid"));
    put_job(2);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2 + 1);
}

static void put_stateful_set(const char *annotation)
{
    put(FORMAT("{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop}, spec: {replicas: "
               "0, " SELECTOR ", template: {metadata: {labels: {app: shop}, annotations: {a: %s}}, "
               "spec: " POD_SPEC "}}}%c",
        annotation, "Always", '\0'));
}

TEST_WITH(a_revision_of_another_namespace_does_not_join_a_history, setup, teardown)
{
    put_stateful_set("first");
    put(FORMAT("{apiVersion: apps/v1, kind: ControllerRevision, %s, revision: 100, data: {}}%c",
        dependent("other", "foreign", field("statefulsets", "shop", "metadata.uid")), '\0'));
    put_stateful_set("second");
    assert_string_equal(field("controllerrevisions",
                            field("statefulsets", "shop", "status.updateRevision"), "revision"),
        "2");
}

TEST_WITH(an_object_of_another_namespace_does_not_block_a_deletion, setup, teardown)
{
    put_map("metadata: {name: owner}");
    put_map(dependent("other", "foreign", field("configmaps", "owner", "metadata.uid")));
    put_map("metadata: {name: owner, " DELETED ", finalizers: [foregroundDeletion]}");
    assert_string_equal(field("configmaps", "owner", "metadata.finalizers.0"), "");
}

static unsigned count_dependents(const struct view *view, const struct object *owner)
{
    const struct object *object;
    struct index_walk walk;
    unsigned count = 0;

    view_find_dependents(&walk, view, owner);
    for (; (object = index_walk_next(&walk)) != NULL; count++) {
        assert_true(object_is_owner(owner, object, object_uid(owner)));
    }
    return count;
}

TEST_WITH(only_a_cluster_scoped_owner_has_dependents_in_every_namespace, setup, teardown)
{
    AUTO(view_release) struct view *view = NULL;
    const struct object *map, *node, *foreign;

    put("{apiVersion: v1, kind: Node, metadata: {name: one}}");
    put_map("metadata: {name: owner}");
    put_map(dependent("default", "a", field("nodes", "one", "metadata.uid")));
    put_map(dependent("other", "a", field("nodes", "one", "metadata.uid")));
    put_map(dependent("default", "b", field("configmaps", "owner", "metadata.uid")));
    put_map(dependent("other", "b", field("configmaps", "owner", "metadata.uid")));
    view = state_view(rig.state);
    node = view_get_named(view, "", "nodes", VIEW_NO_NAMESPACE, bytes_of_string("one"));
    map = view_get_named(
        view, "", "configmaps", bytes_of_string("default"), bytes_of_string("owner"));
    foreign =
        view_get_named(view, "", "configmaps", bytes_of_string("other"), bytes_of_string("b"));
    assert_int_equal(count_dependents(view, node), 2);
    assert_int_equal(count_dependents(view, map), 1);
    assert_false(object_is_owner(map, foreign, object_uid(map)));
    assert_false(object_is_owner(map, node, object_uid(map)));
    assert_false(object_is_owner(node, foreign, object_uid(map)));
}
