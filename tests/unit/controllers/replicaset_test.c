/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "controllers/roster.h"
#include "schema/moment.h"
#include "state/object_doc.h"
#include "support/crew_rig.h"

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&replicaset_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_deinit(&rig);
    return 0;
}

static const struct schema_kind *kind_named(const char *resource)
{
    return schema_kind_named(bytes_of_string(resource));
}

static void put_set(int replicas)
{
    char yaml[512];

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web, generation: 1}, spec: "
        "{replicas: %d, selector: {matchLabels: {app: web}}, template: {metadata: {labels: "
        "{app: web, tier: front}, annotations: {a: b}}, spec: {containers: [{name: c, image: "
        "i}]}}}}",
        replicas);
    crew_rig_put(&rig, yaml);
}

static const char *status(const char *name)
{
    static char path[80];
    struct doc set = crew_rig_get(&rig, "replicasets", "web");

    (void)snprintf(path, sizeof path, "status.%s", name);
    return crew_rig_text(&rig, &set, path);
}

/* Set a member of the object at `path` of metadata, spec or status. */
static void set_member(struct doc *doc, const char *part, const char *key, struct doc value)
{
    struct tree tree;

    tree_init(&tree, &rig.arena);
    tree_set(&tree, tree_object_in(&tree, doc, part), key, value);
    assert_int_equal(tree.err, ERR_OK);
}

/* As an agent does it: the pod runs on a node and has been ready since now. */
static void run_pod(uint32_t place)
{
    struct doc pod = crew_rig_nth(&rig, "pods", place);
    struct doc condition = doc_object(), conditions = doc_array();
    struct moment now = {.seconds = (int64_t)(rig.now_ms / 1000)};
    char text[MOMENT_TEXT_MAX];
    struct tree tree;

    tree_init(&tree, &rig.arena);
    tree_set(&tree, &condition, "type", doc_text("Ready"));
    tree_set(&tree, &condition, "status", doc_text("True"));
    tree_set(&tree, &condition, "lastTransitionTime",
        tree_copy_text(&tree, bytes_of(text, moment_write(&now, false, text))));
    tree_append(&tree, &conditions, condition);
    set_member(&pod, "spec", "nodeName", doc_text("node"));
    set_member(&pod, "status", "phase", doc_text("Running"));
    set_member(&pod, "status", "conditions", conditions);
    crew_rig_put_doc(&rig, kind_named("pods"), pod);
}

static void a_replicaset_makes_its_pods(void **cmocka_state)
{
    struct doc pod;

    (void)cmocka_state;
    put_set(3);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
    pod = crew_rig_nth(&rig, "pods", 0);
    assert_int_equal(strlen(crew_rig_text(&rig, &pod, "metadata.name")), 9);
    assert_memory_equal(crew_rig_text(&rig, &pod, "metadata.name"), "web-", 4);
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.generateName"), "web-");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.labels.tier"), "front");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.annotations.a"), "b");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.ownerReferences.0.kind"), "ReplicaSet");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.ownerReferences.0.controller"), "true");
    assert_string_equal(crew_rig_text(&rig, &pod, "spec.containers.0.image"), "i");
    assert_string_equal(status("replicas"), "3");
    assert_string_equal(status("fullyLabeledReplicas"), "3");
    assert_string_equal(status("observedGeneration"), "1");
    assert_string_equal(status("terminatingReplicas"), "0");
    assert_string_equal(status("readyReplicas"), "");
    assert_int_equal(crew_rig_count(&rig, "events"), 3);
    assert_true(crew_is_idle(rig.crew));
    assert_int_equal(rig.failures, 0);
}

static void ready_pods_show_in_the_status(void **cmocka_state)
{
    (void)cmocka_state;
    put_set(2);
    crew_rig_settle(&rig);
    run_pod(0);
    crew_rig_settle(&rig);
    assert_string_equal(status("readyReplicas"), "1");
    assert_string_equal(status("availableReplicas"), "1");
}

static void only_a_binding_that_changes_more_is_reconciled(void **cmocka_state)
{
    struct doc pod, conditions;

    (void)cmocka_state;
    put_set(2);
    crew_rig_settle(&rig);
    pod = crew_rig_nth(&rig, "pods", 0);
    set_member(&pod, "spec", "nodeName", doc_text("node"));
    crew_rig_put_doc(&rig, kind_named("pods"), pod);
    crew_mail_deliver(&rig.mail, rig.crew);
    assert_true(crew_is_idle(rig.crew));
    assert_int_equal(doc_yaml_decode(bytes_of_string("[{type: Ready, status: 'True'}]"), &rig.arena,
                         &conditions, NULL),
        ERR_OK);
    pod = crew_rig_nth(&rig, "pods", 1);
    set_member(&pod, "spec", "nodeName", doc_text("node"));
    set_member(&pod, "status", "conditions", conditions);
    crew_rig_put_doc(&rig, kind_named("pods"), pod);
    crew_rig_settle(&rig);
    assert_string_equal(status("readyReplicas"), "1");
}

static void a_pod_is_available_after_min_ready_seconds(void **cmocka_state)
{
    struct doc set;

    (void)cmocka_state;
    put_set(1);
    set = crew_rig_get(&rig, "replicasets", "web");
    set_member(&set, "spec", "minReadySeconds", doc_int(10));
    crew_rig_put_doc(&rig, kind_named("replicasets"), set);
    crew_rig_settle(&rig);
    run_pod(0);
    crew_rig_settle(&rig);
    assert_string_equal(status("readyReplicas"), "1");
    assert_string_equal(status("availableReplicas"), "");
    crew_rig_wait(&rig, 9000);
    assert_string_equal(status("availableReplicas"), "");
    crew_rig_wait(&rig, 1000);
    assert_string_equal(status("availableReplicas"), "1");
}

static void a_lost_or_finished_pod_is_replaced(void **cmocka_state)
{
    struct doc pod;

    (void)cmocka_state;
    put_set(2);
    crew_rig_settle(&rig);
    pod = crew_rig_nth(&rig, "pods", 0);
    crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    pod = crew_rig_nth(&rig, "pods", 0);
    set_member(&pod, "status", "phase", doc_text("Failed"));
    crew_rig_put_doc(&rig, kind_named("pods"), pod);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
    assert_string_equal(status("replicas"), "2");
}

static void scaling_down_deletes_those_that_do_least(void **cmocka_state)
{
    struct doc pod;

    (void)cmocka_state;
    put_set(4);
    crew_rig_settle(&rig);
    run_pod(1);
    run_pod(2);
    crew_rig_settle(&rig);
    put_set(2);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    assert_string_equal(status("readyReplicas"), "2");
    put_set(1);
    crew_rig_settle(&rig);
    /* On a node it gets its time, and counts no more. */
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    assert_string_equal(status("replicas"), "1");
    assert_string_equal(status("terminatingReplicas"), "1");
    pod = crew_rig_nth(&rig, "pods", 0);
    if (*crew_rig_text(&rig, &pod, "metadata.deletionTimestamp") == '\0') {
        pod = crew_rig_nth(&rig, "pods", 1);
    }
    crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    assert_string_equal(status("terminatingReplicas"), "0");
}

static void thousands_of_pods_take_several_commands(void **cmocka_state)
{
    (void)cmocka_state;
    put_set(1200);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1200);
    assert_string_equal(status("replicas"), "1200");
    put_set(0);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
}

static void pods_without_an_owner_are_adopted_and_strange_ones_released(void **cmocka_state)
{
    struct doc pod;

    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: stray, labels: {app: web}}, "
                       "spec: {containers: [{name: c, image: i}]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: other, labels: {app: db}}, "
                       "spec: {containers: [{name: c, image: i}]}}");
    put_set(2);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
    pod = crew_rig_get(&rig, "pods", "stray");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.ownerReferences.0.name"), "web");
    assert_string_equal(status("replicas"), "2");
    assert_string_equal(status("fullyLabeledReplicas"), "1");
    pod = crew_rig_get(&rig, "pods", "other");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.ownerReferences.0.name"), "");
    /* A pod whose labels change is let go. */
    pod = crew_rig_get(&rig, "pods", "stray");
    set_member(&pod, "metadata", "labels", doc_object());
    crew_rig_put_doc(&rig, kind_named("pods"), pod);
    crew_rig_settle(&rig);
    pod = crew_rig_get(&rig, "pods", "stray");
    assert_string_equal(crew_rig_text(&rig, &pod, "metadata.ownerReferences.0.name"), "");
    assert_int_equal(crew_rig_count(&rig, "pods"), 4);
    assert_string_equal(status("replicas"), "2");
}

static void one_that_is_being_deleted_makes_and_adopts_nothing(void **cmocka_state)
{
    struct doc set;

    (void)cmocka_state;
    put_set(2);
    set = crew_rig_get(&rig, "replicasets", "web");
    set_member(&set, "metadata", "deletionTimestamp", doc_text("2026-01-01T00:00:00Z"));
    crew_rig_put_doc(&rig, kind_named("replicasets"), set);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: stray, labels: {app: web}}, "
                       "spec: {containers: [{name: c, image: i}]}}");
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
}

/* Both leaders decide from the same view, and both commands reach the log. */
static void a_decision_of_the_leader_before_makes_no_pod_twice(void **cmocka_state)
{
    struct doc pod;

    (void)cmocka_state;
    put_set(3);
    crew_rig_turn(&rig);
    assert_int_equal(rig.pending_count, 1);
    crew_mail_begin(&rig.mail);
    crew_rig_turn(&rig);
    assert_int_equal(rig.pending_count, 2);
    assert_int_equal(crew_rig_commit(&rig), ERR_OK);
    assert_int_equal(crew_rig_commit(&rig), ERR_CONFLICT);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
    /* Nor where the status stays as it is. */
    pod = crew_rig_nth(&rig, "pods", 0);
    crew_rig_drop(&rig, "pods", crew_rig_text(&rig, &pod, "metadata.name"));
    crew_rig_turn(&rig);
    crew_mail_begin(&rig.mail);
    crew_rig_turn(&rig);
    assert_int_equal(rig.pending_count, 2);
    assert_int_equal(crew_rig_commit(&rig), ERR_OK);
    assert_int_equal(crew_rig_commit(&rig), ERR_CONFLICT);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 3);
}

/* The condition ReplicaFailure, the only one that a ReplicaSet has. */
static const char *failure(const char *name)
{
    char path[64];

    (void)snprintf(path, sizeof path, "conditions.0.%s", name);
    return status(path);
}

static void who_cannot_make_its_pods_says_why_until_it_can(void **cmocka_state)
{
    static const char why[] = "pods \"web-\" is forbidden: error looking up service account "
                              "default/late: serviceaccount \"late\" not found";
    struct doc set, event;
    char message[256], since[64];
    uint32_t entries;

    (void)cmocka_state;
    put_set(2);
    set = crew_rig_get(&rig, "replicasets", "web");
    set_member(tree_member(tree_member(&set, "spec"), "template"), "spec", "serviceAccountName",
        doc_text("late"));
    crew_rig_put_doc(&rig, kind_named("replicasets"), set);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
    assert_string_equal(failure("type"), "ReplicaFailure");
    assert_string_equal(failure("status"), "True");
    assert_string_equal(failure("reason"), "FailedCreate");
    assert_string_equal(failure("message"), why);
    assert_string_equal(status("observedGeneration"), "1");
    (void)snprintf(since, sizeof since, "%s", failure("lastTransitionTime"));
    /* It tries on, less and less often, and that is one event which counts. */
    crew_rig_wait(&rig, 60000);
    entries = rig.entries;
    crew_rig_wait(&rig, 600000);
    assert_in_range(rig.entries - entries, 1, 10);
    assert_string_equal(failure("lastTransitionTime"), since);
    (void)snprintf(message, sizeof message, "Error creating: %s", why);
    crew_rig_assert_refused(&rig, message);
    event = crew_rig_nth(&rig, "events", 0);
    assert_string_equal(crew_rig_text(&rig, &event, "involvedObject.name"), "web");
    assert_in_range(strtol(crew_rig_text(&rig, &event, "count"), NULL, 10), 10, 50);
    assert_int_equal(rig.failures, 0);
    crew_rig_put(&rig, "{apiVersion: v1, kind: ServiceAccount, metadata: {name: late}}");
    crew_rig_wait(&rig, 30000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 2);
    assert_string_equal(failure("type"), "");
}

static void who_cannot_make_pods_still_deletes_and_counts_them(void **cmocka_state)
{
    struct doc set;

    (void)cmocka_state;
    put_set(2);
    crew_rig_settle(&rig);
    set = crew_rig_get(&rig, "replicasets", "web");
    set_member(tree_member(tree_member(&set, "spec"), "template"), "spec", "priorityClassName",
        doc_text("none"));
    set_member(&set, "spec", "replicas", doc_int(3));
    crew_rig_put_doc(&rig, kind_named("replicasets"), set);
    crew_rig_settle(&rig);
    run_pod(0);
    crew_rig_wait(&rig, 30000);
    assert_string_equal(status("readyReplicas"), "1");
    assert_string_equal(failure("status"), "True");
    /* Whoever changes what is wanted is heard at once. */
    set = crew_rig_get(&rig, "replicasets", "web");
    set_member(&set, "spec", "replicas", doc_int(1));
    crew_rig_put_doc(&rig, kind_named("replicasets"), set);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    assert_string_equal(failure("type"), "");
}

static void rejected_pods_are_replaced_at_twenty_a_second(void **cmocka_state)
{
    (void)cmocka_state;
    put_set(50);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "pods"), 50);
    for (uint32_t i = 0; i < 50; i++) {
        struct doc pod = crew_rig_nth(&rig, "pods", i);

        set_member(&pod, "status", "phase", doc_text("Failed"));
        crew_rig_put_doc(&rig, kind_named("pods"), pod);
    }
    crew_rig_wait(&rig, 1000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 70);
    crew_rig_wait(&rig, 2000);
    assert_int_equal(crew_rig_count(&rig, "pods"), 100);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(rejected_pods_are_replaced_at_twenty_a_second),
        TEST(a_replicaset_makes_its_pods),
        TEST(ready_pods_show_in_the_status),
        TEST(only_a_binding_that_changes_more_is_reconciled),
        TEST(a_pod_is_available_after_min_ready_seconds),
        TEST(a_lost_or_finished_pod_is_replaced),
        TEST(scaling_down_deletes_those_that_do_least),
        TEST(thousands_of_pods_take_several_commands),
        TEST(pods_without_an_owner_are_adopted_and_strange_ones_released),
        TEST(one_that_is_being_deleted_makes_and_adopts_nothing),
        TEST(a_decision_of_the_leader_before_makes_no_pod_twice),
        TEST(who_cannot_make_its_pods_says_why_until_it_can),
        TEST(who_cannot_make_pods_still_deletes_and_counts_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
