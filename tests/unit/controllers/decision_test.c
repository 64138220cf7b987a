/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/decision.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "state/command.h"
#include "state/object_doc.h"
#include "support/alloc_fault.h"
#include "support/crew_rig.h"

enum { SALT_SIZE = 16 };

static struct crew_rig rig;

/* What the last decisions became. */
static struct making {
    struct arena arena;
    struct buffer body;
    struct decision_refusal refusal;
} making;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    arena_init(&making.arena, 16 << 20);
    buffer_init(&making.body, COMMAND_SIZE_MAX + SALT_SIZE);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    buffer_deinit(&making.body);
    arena_deinit(&making.arena);
    crew_rig_deinit(&rig);
    return 0;
}

static void fill_chance(void *data, void *base, size_t size)
{
    (void)data;
    memset(base, 0x5a, size);
}

static enum err encode(const struct decision *decisions, uint32_t count)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    struct writing_source context = {.view = view,
        .now_ms = rig.now_ms,
        .on_chance_wanted = fill_chance,
        .arena = &making.arena};

    buffer_clear(&making.body);
    making.refusal = (struct decision_refusal){0};
    return decision_encode(&context, decisions, count, &making.body, &making.refusal);
}

/* Carry the decisions out. */
static void carry_out(const struct decision *decisions, uint32_t count)
{
    struct state_entry entry = {
        .index = ++rig.index, .first_revision = state_stat(rig.state).revision + 1};
    uint32_t failed;

    assert_int_equal(encode(decisions, count), ERR_OK);
    assert_true(making.body.size > SALT_SIZE);
    entry.body = bytes_of(making.body.base + SALT_SIZE, making.body.size - SALT_SIZE);
    assert_int_equal(command_operation_count(entry.body, &entry.operations), ERR_OK);
    assert_int_equal(state_apply(rig.state, &entry, &rig.changes, &failed), ERR_OK);
    change_list_clear(&rig.changes);
}

static struct decision decision_of(enum decision_kind kind, const char *resource, struct doc doc)
{
    return (struct decision){.kind = kind,
        .schema = schema_kind_named(bytes_of_string(resource)),
        .doc = doc,
        .grace_seconds = -1};
}

static struct doc doc_of(const char *yaml)
{
    struct doc doc;

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &rig.arena, &doc, NULL), ERR_OK);
    return doc;
}

static const char *text(const char *resource, const char *name, const char *path)
{
    struct doc doc = crew_rig_get(&rig, resource, name);

    return crew_rig_text(&rig, &doc, path);
}

/* Put `value` at spec.replicas of a copy of the ReplicaSet "r". */
static struct doc scaled(int64_t value)
{
    struct doc before = crew_rig_get(&rig, "replicasets", "r");
    struct doc after;
    struct tree tree;

    tree_init(&tree, &rig.arena);
    assert_int_equal(doc_copy(&before, &rig.arena, &after), ERR_OK);
    tree_set(&tree, tree_member(&after, "spec"), "replicas", doc_int(value));
    return after;
}

static void put_set(void)
{
    crew_rig_put(&rig,
        "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r, generation: 1}, spec: "
        "{replicas: 1, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, "
        "spec: {containers: [{name: c, image: i}]}}}}");
}

static void what_is_created_has_defaults_and_passes_admission(void **cmocka_state)
{
    struct decision decision = decision_of(DECISION_CREATE, "pods",
        doc_of("{metadata: {name: p, namespace: default, uid: none, resourceVersion: '7', "
               "labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}"));

    (void)cmocka_state;
    carry_out(&decision, 1);
    assert_string_equal(text("pods", "p", "metadata.generation"), "1");
    assert_string_equal(text("pods", "p", "metadata.labels.a"), "b");
    assert_string_equal(text("pods", "p", "spec.restartPolicy"), "Always");
    assert_string_equal(text("pods", "p", "metadata.uid"), "5a5a5a5a-5a5a-4a5a-9a5a-5a5a5a5a5a5a");
    assert_int_equal(encode(&decision, 1), ERR_EXISTS);
    assert_string_equal(text("pods", "p", "spec.serviceAccountName"), "default");
    assert_string_equal(text("pods", "p", "status.phase"), "Pending");
}

static void nothing_is_created_where_there_is_no_namespace(void **cmocka_state)
{
    struct decision decision = decision_of(
        DECISION_CREATE, "secrets", doc_of("{metadata: {name: s, namespace: elsewhere}}"));

    (void)cmocka_state;
    assert_int_equal(encode(&decision, 1), ERR_FORBIDDEN);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: elsewhere, "
                       "deletionTimestamp: '2026-01-01T00:00:00Z'}}");
    assert_int_equal(encode(&decision, 1), ERR_FORBIDDEN);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: elsewhere}}");
    carry_out(&decision, 1);
    assert_int_equal(crew_rig_count(&rig, "secrets"), 1);
}

static void reactors_are_held_to_the_rules_of_users(void **cmocka_state)
{
    struct decision decision = decision_of(
        DECISION_CREATE, "pods", doc_of("{metadata: {name: p, namespace: default}, spec: {}}"));

    (void)cmocka_state;
    assert_int_equal(encode(&decision, 1), ERR_INVALID);
    assert_int_equal(making.body.size, 0);
}

static void an_update_counts_the_generation_with_the_spec(void **cmocka_state)
{
    struct decision decision;
    struct doc status;
    struct tree tree;

    (void)cmocka_state;
    put_set();
    decision = decision_of(DECISION_UPDATE, "replicasets", scaled(4));
    carry_out(&decision, 1);
    assert_string_equal(text("replicasets", "r", "spec.replicas"), "4");
    assert_string_equal(text("replicasets", "r", "metadata.generation"), "2");
    assert_int_equal(encode(&decision, 1), ERR_CONFLICT);
    tree_init(&tree, &rig.arena);
    decision.doc = scaled(4);
    status = doc_of("{replicas: 3, observedGeneration: 2}");
    tree_set(&tree, &decision.doc, "status", status);
    carry_out(&decision, 1);
    assert_string_equal(text("replicasets", "r", "status.replicas"), "3");
    assert_string_equal(text("replicasets", "r", "metadata.generation"), "2");
}

static void an_update_without_change_is_none_but_for_a_fence(void **cmocka_state)
{
    struct decision decision;
    struct object_key key = object_key_of("apps", "replicasets", "default", "r");
    uint64_t revision;

    (void)cmocka_state;
    put_set();
    decision = decision_of(DECISION_UPDATE, "replicasets", scaled(4));
    carry_out(&decision, 1);
    decision.doc = scaled(4);
    assert_int_equal(encode(&decision, 1), ERR_OK);
    assert_int_equal(making.body.size, 0);
    revision = object_revision(state_get(rig.state, &key));
    decision.is_fence = true;
    carry_out(&decision, 1);
    assert_true(object_revision(state_get(rig.state, &key)) > revision);
}

static void a_pod_on_a_node_gets_its_time_and_another_goes_at_once(void **cmocka_state)
{
    struct decision decisions[2];

    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeName: node, "
                       "containers: [{name: c, image: i}]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: q}, spec: {containers: "
                       "[{name: c, image: i}]}}");
    decisions[0] = decision_of(DECISION_DELETE, "pods", crew_rig_get(&rig, "pods", "p"));
    decisions[1] = decision_of(DECISION_DELETE, "pods", crew_rig_get(&rig, "pods", "q"));
    carry_out(decisions, 2);
    assert_int_equal(crew_rig_count(&rig, "pods"), 1);
    assert_string_equal(text("pods", "p", "metadata.deletionGracePeriodSeconds"), "30");
    assert_string_equal(text("pods", "p", "metadata.deletionTimestamp"), "2023-11-14T22:13:50Z");
    decisions[0].doc = crew_rig_get(&rig, "pods", "p");
    assert_int_equal(encode(decisions, 1), ERR_OK);
    assert_int_equal(making.body.size, 0);
    decisions[0].grace_seconds = 0;
    carry_out(decisions, 1);
    assert_int_equal(crew_rig_count(&rig, "pods"), 0);
}

static void taking_the_last_finalizer_off_deletes(void **cmocka_state)
{
    struct decision decision;

    (void)cmocka_state;
    put_set();
    decision = decision_of(DECISION_DELETE, "replicasets", crew_rig_get(&rig, "replicasets", "r"));
    decision.is_foreground = true;
    carry_out(&decision, 1);
    assert_string_equal(text("replicasets", "r", "metadata.finalizers.0"), "foregroundDeletion");
    decision = decision_of(DECISION_UPDATE, "replicasets", scaled(1));
    (void)doc_object_remove(tree_member(&decision.doc, "metadata"), bytes_of_string("finalizers"));
    carry_out(&decision, 1);
    assert_int_equal(crew_rig_count(&rig, "replicasets"), 0);
}

static void a_namespace_that_is_deleted_waits_for_its_finalizer(void **cmocka_state)
{
    struct decision decision;
    struct doc doc;

    (void)cmocka_state;
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: x}, spec: "
                       "{finalizers: [kubernetes]}, status: {phase: Active}}");
    decision = decision_of(DECISION_DELETE, "namespaces", crew_rig_get(&rig, "namespaces", "x"));
    carry_out(&decision, 1);
    assert_string_equal(text("namespaces", "x", "status.phase"), "Terminating");
    doc = crew_rig_get(&rig, "namespaces", "x");
    (void)doc_object_remove(tree_member(&doc, "spec"), bytes_of_string("finalizers"));
    decision = decision_of(DECISION_UPDATE, "namespaces", doc);
    carry_out(&decision, 1);
    assert_int_equal(crew_rig_count(&rig, "namespaces"), 1);
}

static void what_is_not_as_expected_is_a_conflict(void **cmocka_state)
{
    struct decision decision;

    (void)cmocka_state;
    put_set();
    decision = decision_of(DECISION_UPDATE, "replicasets", scaled(4));
    crew_rig_drop(&rig, "replicasets", "r");
    assert_int_equal(encode(&decision, 1), ERR_NOT_FOUND);
    put_set();
    assert_int_equal(encode(&decision, 1), ERR_CONFLICT);
    decision.doc = doc_of("{metadata: {name: r, namespace: default}}");
    assert_int_equal(encode(&decision, 1), ERR_MALFORMED);
    decision = decision_of(DECISION_CREATE, "secrets", doc_of("{metadata: 3}"));
    assert_int_equal(encode(&decision, 1), ERR_MALFORMED);
}

static void who_is_refused_a_change_is_told_why(void **cmocka_state)
{
    struct decision decision;

    (void)cmocka_state;
    put_set();
    decision = decision_of(DECISION_UPDATE, "replicasets", scaled(-1));
    assert_int_equal(encode(&decision, 1), ERR_INVALID);
    assert_int_equal(making.body.size, 0);
    assert_true(text_begins(
        making.refusal.why, "ReplicaSet.apps \"r\" is invalid: spec.replicas: Invalid value: -1"));
}

static void who_is_refused_something_new_is_told_why(void **cmocka_state)
{
    static const char unknown[] =
        "pods \"a-\" is forbidden: no PriorityClass with name x was found";
    struct decision decision = decision_of(DECISION_CREATE, "pods",
        doc_of("{metadata: {name: a-x7k2p, generateName: a-, namespace: default}, spec: "
               "{priorityClassName: x, containers: [{name: c, image: i}]}}"));

    (void)cmocka_state;
    assert_int_equal(encode(&decision, 1), ERR_FORBIDDEN);
    assert_true(bytes_are_equal(making.refusal.why, bytes_of_string(unknown)));
    decision.doc = doc_of("{metadata: {name: a-x7k2p, generateName: a-, namespace: default}, spec: "
                          "{containers: [{name: C, image: i}]}}");
    assert_int_equal(encode(&decision, 1), ERR_INVALID);
    assert_true(text_begins(making.refusal.why,
        "Pod \"a-\" is invalid: spec.containers[0].name: Invalid value: \"C\""));
    /* Where there is no place for anything the object is not to blame. */
    decision.doc = doc_of("{metadata: {name: a, namespace: gone}, spec: {containers: [{name: c, "
                          "image: i}]}}");
    assert_int_equal(encode(&decision, 1), ERR_FORBIDDEN);
    assert_int_equal(making.refusal.why.size, 0);
}

static void without_memory_there_is_no_command(void **cmocka_state)
{
    struct decision decision = decision_of(
        DECISION_CREATE, "secrets", doc_of("{metadata: {name: s, namespace: default}}"));
    enum err err;
    long allocations = 0;

    (void)cmocka_state;
    do {
        arena_deinit(&making.arena);
        buffer_deinit(&making.body);
        arena_init(&making.arena, 16 << 20);
        buffer_init(&making.body, COMMAND_SIZE_MAX + SALT_SIZE);
        {
            AUTO(view_release) struct view *view = state_view(rig.state);
            struct writing_source context = {
                .view = view, .on_chance_wanted = fill_chance, .arena = &making.arena};
            alloc_fault_after(allocations);
            err = decision_encode(&context, &decision, 1, &making.body, NULL);
        }
        if (alloc_fault_end()) {
            assert_int_equal(err, ERR_NO_MEMORY);
            allocations++;
        } else {
            assert_int_equal(err, ERR_OK);
            break;
        }
    } while (allocations < 1000);
    assert_in_range(allocations, 2, 999);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(what_is_created_has_defaults_and_passes_admission),
        TEST(nothing_is_created_where_there_is_no_namespace),
        TEST(reactors_are_held_to_the_rules_of_users),
        TEST(an_update_counts_the_generation_with_the_spec),
        TEST(an_update_without_change_is_none_but_for_a_fence),
        TEST(a_pod_on_a_node_gets_its_time_and_another_goes_at_once),
        TEST(taking_the_last_finalizer_off_deletes),
        TEST(a_namespace_that_is_deleted_waits_for_its_finalizer),
        TEST(what_is_not_as_expected_is_a_conflict),
        TEST(who_is_refused_a_change_is_told_why),
        TEST(who_is_refused_something_new_is_told_why),
        TEST(without_memory_there_is_no_command),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
