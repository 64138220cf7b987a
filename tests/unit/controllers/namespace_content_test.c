/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/text.h"
#include "controllers/roster.h"
#include "support/crew_rig.h"

#define POD_SPEC "containers: [{name: c, image: i}]"
#define GOING                                                                                      \
    "{apiVersion: v1, kind: Namespace, metadata: {name: going, deletionTimestamp: "                \
    "'2026-01-01T00:00:00Z'}, spec: {finalizers: [kubernetes]}, status: {phase: Terminating}}"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&namespace_content_reactor, &garbage_reactor,
        &service_account_reactor, &replicaset_reactor};

    (void)cmocka_state;
    crew_rig_init(&rig, reactors, 4);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: going}, spec: "
                       "{finalizers: [kubernetes]}}");
    crew_mail_begin(&rig.mail);
    crew_rig_settle(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static void a_namespace_goes_with_what_is_in_it_and_leaves_the_others(void **cmocka_state)
{
    (void)cmocka_state;
    for (unsigned i = 0; i < 450; i++) {
        char yaml[128];
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: ConfigMap, metadata: {name: m%u, namespace: going}}", i);
        crew_rig_put(&rig, yaml);
    }
    crew_rig_put(&rig, "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: going}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: default}}");
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "namespaces"), 1);
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 0);
    assert_int_equal(crew_rig_count(&rig, "secrets"), 1);
    assert_int_equal(crew_rig_count(&rig, "serviceaccounts"), 1);
    assert_true(crew_is_idle(rig.crew));
    assert_int_equal(rig.failures, 0);
}

static const char *condition(const char *type, const char *member)
{
    struct doc namespace = crew_rig_get(&rig, "namespaces", "going");
    const struct doc *conditions = doc_lookup(&namespace, "status.conditions");

    for (uint32_t i = 0; conditions != NULL && i < conditions->count; i++) {
        if (strcmp(crew_rig_text(&rig, &conditions->elements[i], "type"), type) == 0) {
            return crew_rig_text(&rig, &conditions->elements[i], member);
        }
    }
    return "";
}

static void what_is_held_holds_the_namespace_which_says_so(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: m, namespace: going, "
                       "finalizers: [example.com/x]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: going, "
                       "finalizers: [example.com/x]}}");
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "namespaces"), 2);
    assert_string_equal(condition("NamespaceContentRemaining", "status"), "True");
    assert_string_equal(condition("NamespaceContentRemaining", "message"),
        "Some resources are remaining: configmaps. has 1 resource instances, secrets. has 1 "
        "resource instances");
    assert_string_equal(
        condition("NamespaceFinalizersRemaining", "reason"), "SomeFinalizersRemain");
    assert_string_equal(condition("NamespaceDeletionContentFailure", "status"), "False");
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: m, namespace: going}}");
    crew_rig_settle(&rig);
    assert_string_equal(condition("NamespaceContentRemaining", "message"),
        "Some resources are remaining: secrets. has 1 resource instances");
}

static void remaining_resources_are_sorted_by_name(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: going, "
                       "finalizers: [example.com/x]}}");
    crew_rig_put(&rig, "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: "
                       "{name: r, namespace: going, finalizers: [example.com/x]}}");
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    assert_string_equal(condition("NamespaceContentRemaining", "message"),
        "Some resources are remaining: roles.rbac.authorization.k8s.io has 1 resource instances, "
        "secrets. has 1 resource instances");
}

/* A pod that ends still reads its files and asks its Services, and policies hold for it. */
static void pods_end_before_what_they_use_goes(void **cmocka_state)
{
    struct doc pod;

    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: m, namespace: going}}");
    crew_rig_put(&rig, "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r, namespace: "
                       "going}, spec: {replicas: 1, selector: {matchLabels: {a: b}}, template: "
                       "{metadata: {labels: {a: b}}, spec: {" POD_SPEC "}}}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: going}, spec: "
                       "{nodeName: node, " POD_SPEC "}}");
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    pod = crew_rig_nth(&rig, "pods", 0);
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.deletionGracePeriodSeconds"), "30");
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 1);
    assert_string_equal(condition("NamespaceContentRemaining", "message"),
        "Some resources are remaining: pods. has 1 resource instances");
    /* The node is done. */
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: going}, "
                       "status: {phase: Succeeded}, spec: {" POD_SPEC "}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 0);
    assert_int_equal(crew_rig_count(&rig, "namespaces"), 1);
    assert_int_equal(rig.failures, 0);
}

static void what_comes_too_late_goes_as_well(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "namespaces"), 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: m, namespace: going}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 0);
    assert_true(crew_is_idle(rig.crew));
}

/* The look that takes the first ones is not the last. */
static void however_much_comes_too_late_all_of_it_goes(void **cmocka_state)
{
    char yaml[128];

    (void)cmocka_state;
    crew_rig_put(&rig, GOING);
    crew_rig_settle(&rig);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: going}, spec: "
                       "{nodeName: node, " POD_SPEC "}}");
    for (unsigned i = 0; i < 450; i++) {
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: ConfigMap, metadata: {name: m%u, namespace: going}}", i);
        crew_rig_put(&rig, yaml);
    }
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 450); /* The pod may use them. */
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: going}, "
                       "status: {phase: Succeeded}, spec: {" POD_SPEC "}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    assert_int_equal(crew_rig_count(&rig, "configmaps"), 0);
    assert_int_equal(rig.failures, 0);
}

/* Returns how many seconds a ConfigMap outlives the deletion of its namespace. */
static unsigned seconds_until_emptied(const char *deleted)
{
    char yaml[512];
    unsigned seconds = 0;

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: v1, kind: Namespace, metadata: {name: going, deletionTimestamp: "
        "'2023-11-14T%sZ'}, spec: {finalizers: [kubernetes]}, status: {phase: Terminating}}",
        deleted);
    crew_rig_put(&rig, yaml);
    crew_rig_put(&rig, "{apiVersion: v1, kind: ConfigMap, metadata: {name: m, namespace: going}}");
    crew_rig_settle(&rig);
    for (; seconds < 60 && crew_rig_count(&rig, "configmaps") > 0; seconds++) {
        crew_rig_wait(&rig, 1000);
    }
    return seconds;
}

/* The rig's clock starts at 22:13:20. */
static void a_namespace_leaves_kubectl_time_to_delete_the_rest(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(seconds_until_emptied("22:13:20"), 5);
    assert_int_equal(seconds_until_emptied("23:00:00"), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_namespace_goes_with_what_is_in_it_and_leaves_the_others),
        TEST(what_is_held_holds_the_namespace_which_says_so),
        TEST(a_namespace_leaves_kubectl_time_to_delete_the_rest),
        TEST(remaining_resources_are_sorted_by_name),
        TEST(pods_end_before_what_they_use_goes),
        TEST(what_comes_too_late_goes_as_well),
        TEST(however_much_comes_too_late_all_of_it_goes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
