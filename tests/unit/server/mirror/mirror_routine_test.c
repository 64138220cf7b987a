/* SPDX-License-Identifier: Apache-2.0 */
#include "server/mirror/mirror_routine.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

/* Changes arrive at 00:10:00. */
#define DELETED(time) "deletionTimestamp: '1970-01-01T00:" time "Z'"
#define STOPPING "metadata: {" DELETED("10:20") ", deletionGracePeriodSeconds: 30}"

static bool is_listed, is_namespace_terminating, has_lost_owners;

static bool is_routine(
    const char *group, const char *resource, const char *before, const char *after)
{
    const struct object_key key = object_key_of(group, resource, "shop", "default");
    const struct mirror_write_versions versions = {
        .before = before != NULL ? yaml_doc("{%s}", before) : NULL,
        .after = after != NULL ? yaml_doc("{%s}", after) : NULL,
        .seen_ms = 600000,
        .is_listed = is_listed};
    const struct mirror_write write = mirror_write_describe(&versions, yaml_doc_arena());

    return mirror_routine_includes(&(struct mirror_routine_change){
        &write, &versions, &key, is_namespace_terminating, has_lost_owners});
}

TEST(a_binding_hides_no_other_edit)
{
    static const char labelled[] = "metadata: {labels: {a: b}}, spec: {nodeName: a}";

    assert_true(is_routine("", "pods", "spec: {}", "spec: {nodeName: a}"));
    assert_true(is_routine("", "pods", "spec: {}", labelled));
    assert_false(is_routine("", "pods", labelled, "spec: {nodeName: a}"));
    assert_false(
        is_routine("", "pods", "spec: {schedulingGates: [{name: a}]}", "spec: {nodeName: a}"));
    assert_false(is_routine("example.com", "pods", "spec: {}", "spec: {nodeName: a}"));
    is_listed = true;
    assert_true(is_routine("", "pods", "spec: {}", "spec: {nodeName: a}"));
    assert_false(is_routine("", "pods", "spec: {}", labelled));
    is_listed = false;
}

TEST(the_forced_deletion_of_a_running_pod_is_listed)
{
    assert_true(is_routine("", "pods", STOPPING ", status: {phase: Failed}", NULL));
    assert_false(is_routine("", "pods", STOPPING ", status: {phase: Running}", NULL));
    assert_false(is_routine("", "pods", "status: {phase: Failed}", NULL));
}

#define JOB(ttl, status)                                                                           \
    "spec: {" ttl "}, status: {conditions: [{type: Failed, status: '" status "', "                 \
    "lastTransitionTime: '1970-01-01T00:09:00Z'}]}"

TEST(a_job_that_is_deleted_before_it_expires_is_listed)
{
    assert_true(is_routine("batch", "jobs", JOB("ttlSecondsAfterFinished: 60", "True"), NULL));
    assert_false(is_routine("batch", "jobs", JOB("ttlSecondsAfterFinished: 61", "True"), NULL));
    assert_false(is_routine("batch", "jobs", JOB("ttlSecondsAfterFinished: 60", "False"), NULL));
    assert_false(is_routine("batch", "jobs", JOB("", "True"), NULL));
}

TEST(the_removal_of_a_stuck_finalizer_is_listed)
{
    assert_true(is_routine("a", "b", "metadata: {finalizers: [a], " DELETED("09:55") "}", NULL));
    assert_false(is_routine("a", "b", "metadata: {finalizers: [a], " DELETED("09:54") "}", NULL));
}

#define NAMESPACE(status)                                                                          \
    "metadata: {" DELETED("09:00") "}, status: {conditions: [{status: '" status "'}]}"

TEST(a_namespace_is_deleted_in_one_row)
{
    assert_true(is_routine("", "serviceaccounts", NULL, ""));
    assert_false(is_routine("", "serviceaccounts", "", NULL));
    is_namespace_terminating = true;
    assert_true(is_routine("", "serviceaccounts", "", NULL));
    assert_false(is_routine("", "configmaps", "data: {a: b}", ""));
    assert_false(is_routine("a", "b", "metadata: {finalizers: [a], " DELETED("09:00") "}", NULL));
    is_namespace_terminating = false;
    assert_true(is_routine("", "namespaces", NAMESPACE("False"), NULL));
    assert_false(is_routine("", "namespaces", NAMESPACE("True"), NULL));
    assert_false(is_routine("", "namespaces", "", NAMESPACE("False")));
}

#define OWNED "metadata: {ownerReferences: [{kind: StatefulSet, name: db, controller: true}]}"
#define HELD(finalizer) "metadata: {finalizers: [" finalizer "], " DELETED("09:00") "}"

TEST(garbage_collection_is_routine_only_after_the_deletion_of_the_owner)
{
    static const char claims[] = "persistentvolumeclaims";

    assert_false(is_routine("", claims, OWNED, NULL));
    assert_false(is_routine("apps", "replicasets", OWNED, "metadata: {}"));
    assert_false(is_routine("", claims, HELD("kubernetes.io/pvc-protection"), NULL));
    has_lost_owners = true;
    assert_true(is_routine("", claims, OWNED, NULL));
    assert_true(is_routine("", claims, HELD("kubernetes.io/pvc-protection"), NULL));
    assert_false(is_routine("", claims, HELD("example.com/stuck"), NULL));
    assert_true(is_routine("apps", "replicasets", OWNED, "metadata: {}"));
    assert_false(is_routine("apps", "replicasets", OWNED, "metadata: {labels: {a: b}}"));
    assert_false(is_routine("apps", "replicasets", OWNED ", spec: {a: b}", "metadata: {}"));
    has_lost_owners = false;
}

#define VOLUME(policy, phase)                                                                      \
    "spec: {persistentVolumeReclaimPolicy: " policy "}, status: {phase: " phase "}"

TEST(only_the_deletion_of_a_reclaimed_volume_is_routine)
{
    assert_true(is_routine("", "persistentvolumes", VOLUME("Delete", "Released"), NULL));
    assert_false(is_routine("", "persistentvolumes", VOLUME("Retain", "Released"), NULL));
    assert_false(is_routine("", "persistentvolumes", VOLUME("Delete", "Bound"), NULL));
}

TEST(only_the_addresses_of_services_are_routine)
{
    assert_true(is_routine("networking.k8s.io", "ipaddresses",
        "metadata: {labels: {ipaddress.kubernetes.io/managed-by: ipallocator.k8s.io}}", NULL));
    assert_false(is_routine("networking.k8s.io", "ipaddresses", "", NULL));
}

#define TAINT(key) "taints: [{key: node.kubernetes.io/" key "}]"
#define NOT_READY "status: {conditions: [{type: Ready, status: 'False'}]}"

TEST(the_removal_of_a_taint_that_still_applies_is_listed)
{
    static const char cordoned[] = "spec: {unschedulable: true, " TAINT("unschedulable") "}";

    assert_true(is_routine("", "nodes", "spec: {" TAINT("not-ready") "}", "spec: {}"));
    assert_true(is_routine("", "nodes", "spec: {" TAINT("unschedulable") "}", "spec: {}"));
    assert_false(is_routine("", "nodes", "spec: {" TAINT("not-ready") "}", NOT_READY));
    assert_false(is_routine("", "nodes", "spec: {" TAINT("out-of-service") "}", "spec: {}"));
    assert_false(is_routine("", "nodes", cordoned, "spec: {unschedulable: true}"));
    assert_false(is_routine("", "nodes", cordoned, "spec: {}"));
    assert_false(is_routine("", "nodes", "spec: {}", "spec: {" TAINT("other") "}"));
    assert_false(is_routine("", "nodes", "metadata: {labels: {a: b}}", ""));
}

#define REFRESHED(rest) "metadata: {annotations: {argocd.argoproj.io/refresh: normal" rest "}}"

TEST(the_end_of_a_refresh_hides_no_other_edit)
{
    assert_true(is_routine("argoproj.io", "applications", REFRESHED(""), "status: {a: b}"));
    assert_false(is_routine("argoproj.io", "applications", "", REFRESHED("")));
    assert_false(is_routine("argoproj.io", "applications", REFRESHED(", a: b"), ""));
    assert_false(is_routine("argoproj.io", "applications", REFRESHED("") ", spec: {a: b}", ""));
    assert_false(
        is_routine("argoproj.io", "applications", REFRESHED(""), "metadata: {labels: {a: b}}"));
}
