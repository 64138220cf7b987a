/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/writing.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/schema_decode.h"
#include "support/alloc_fault.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

enum { SALT_SIZE = 16 };

static struct crew_rig rig;

/* The state of the most recent write. */
static struct {
    struct arena arena;
    struct view *view;
    struct writing writing;
    struct doc object;
    long allocations; /* The number of allocations before one fails. */
} one;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    arena_init(&one.arena, 16 << 20);
    one.allocations = LONG_MAX;
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    view_release(&one.view);
    arena_deinit(&one.arena);
    crew_rig_deinit(&rig);
    return 0;
}

static void fill_chance(void *data, void *base, size_t size)
{
    (void)data;
    memset(base, 0x5a, size);
}

static void begin(void)
{
    struct writing_source source = {
        .now_ms = rig.now_ms, .on_chance_wanted = fill_chance, .arena = &one.arena};

    view_release(&one.view);
    one.view = state_view(rig.state);
    source.view = one.view;
    writing_init(&one.writing, &source);
}

static enum err create(enum builtin kind, const char *yaml)
{
    struct doc raw;

    begin();
    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &one.arena, &raw, NULL), ERR_OK);
    assert_int_equal(
        schema_decode(builtin_kind(kind)->object, &raw, &one.arena, &one.object, NULL, NULL),
        ERR_OK);
    alloc_fault_after(one.allocations);
    return writing_create(&one.writing, builtin_kind(kind), &one.object);
}

static const char *text(const char *path)
{
    return crew_rig_text(&rig, &one.object, path);
}

TEST_WITH(a_new_object_is_complete, setup, teardown)
{
    assert_int_equal(
        create(KIND_REPLICA_SET,
            "{metadata: {generateName: r-, namespace: default, uid: none, generation: 7}, spec: "
            "{selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: "
            "{containers: [{name: c, image: i}]}}}, status: {replicas: 9}}"),
        ERR_OK);
    assert_int_equal(one.writing.count, 1);
    assert_string_equal(text("metadata.name"), "r-mmmmm");
    assert_string_equal(text("metadata.uid"), "5a5a5a5a-5a5a-4a5a-9a5a-5a5a5a5a5a5a");
    assert_string_equal(text("metadata.generation"), "1");
    assert_string_equal(text("metadata.creationTimestamp"), "2023-11-14T22:13:20Z");
    assert_string_equal(text("spec.replicas"), "1");
    assert_string_equal(text("status.replicas"), "0");
    assert_null(doc_lookup(&one.object, "metadata.managedFields"));
}

/* Yields the suffixes bbbbb, ccccc and so on. */
static void fill_with_count(void *data, void *base, size_t size)
{
    memset(base, (*(int *)data)++, size);
}

static const char *generated_name(void)
{
    int draws = 0;

    assert_int_equal(
        create(KIND_CONFIG_MAP, "{metadata: {name: m, generateName: m-, namespace: default}}"),
        ERR_OK);
    begin();
    one.writing.source.on_chance_wanted = fill_with_count;
    one.writing.source.data = &draws;
    assert_true(doc_object_remove(tree_member(&one.object, "metadata"), bytes_of_string("name")));
    assert_int_equal(
        writing_create(&one.writing, builtin_kind(KIND_CONFIG_MAP), &one.object), ERR_OK);
    return text("metadata.name");
}

/* The limit is maxNameGenerationCreateAttempts of Kubernetes. */
TEST_WITH(up_to_eight_generated_names_are_tried, setup, teardown)
{
    char name[16], yaml[96];

    for (const char *letter = "bcdfghjk"; *letter != '\0'; letter++) {
        (void)snprintf(
            name, sizeof name, "m-%c%c%c%c%c", *letter, *letter, *letter, *letter, *letter);
        assert_string_equal(generated_name(), name);
        (void)snprintf(yaml, sizeof yaml,
            "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: default}}", name);
        crew_rig_put(&rig, yaml);
    }
    assert_string_equal(generated_name(), "m-kkkkk");
}

TEST_WITH(a_restored_object_keeps_its_identity, setup, teardown)
{
    static const uint8_t uid[OBJECT_UID_SIZE] = {0x11};
    struct writing_past past = {
        .uid = uid, .created = bytes_of_string("2001-01-01T00:00:00Z"), .has_status = true};

    assert_int_equal(
        create(KIND_REPLICA_SET,
            "{metadata: {name: r, namespace: default}, spec: {selector: {matchLabels: {a: b}}, "
            "template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}}"),
        ERR_OK);
    begin();
    tree_set(&one.writing.tree, tree_object_in(&one.writing.tree, &one.object, "status"),
        "replicas", doc_int(2));
    assert_int_equal(
        writing_create_again(&one.writing, builtin_kind(KIND_REPLICA_SET), &past, &one.object),
        ERR_OK);
    assert_int_equal(one.writing.count, 1);
    assert_memory_equal(one.writing.operations[0].uid, uid, sizeof uid);
    assert_string_equal(text("metadata.uid"), "11000000-0000-0000-0000-000000000000");
    assert_string_equal(text("metadata.creationTimestamp"), "2001-01-01T00:00:00Z");
    assert_string_equal(text("status.replicas"), "2");
}

TEST_WITH(validation_errors_are_reported, setup, teardown)
{
    assert_int_equal(
        create(KIND_CONFIG_MAP, "{metadata: {name: A, namespace: default}, data: {'/': x}}"),
        ERR_INVALID);
    assert_int_equal(one.writing.issues.count, 2);
    assert_int_equal(one.writing.count, 0);
}

TEST_WITH(identical_owner_references_are_merged, setup, teardown)
{
#define OWNER(more) "{apiVersion: v1, kind: Node, name: a, uid: a" more "}"
#define OWNED(owners) "{metadata: {name: m, ownerReferences: [" owners "]}}"
#define CONTROLLER OWNER(", controller: true")
    assert_int_equal(create(KIND_NAMESPACE, OWNED(CONTROLLER "," OWNER("") "," CONTROLLER "," OWNER(
                                                ", controller: false") "," OWNER(""))),
        ERR_OK);
    assert_int_equal(tree_count(tree_at(&one.object, "metadata.ownerReferences")), 3);
    assert_true(
        tree_is_true(tree_at(&one.object, "metadata.ownerReferences")->elements, "controller"));
    assert_int_equal(create(KIND_NAMESPACE, OWNED(CONTROLLER "," OWNER(
                                                ", controller: true, blockOwnerDeletion: true"))),
        ERR_INVALID);
}

TEST_WITH(nothing_is_created_in_a_missing_namespace, setup, teardown)
{
    static const char map[] = "{metadata: {name: m, namespace: elsewhere}}";

    assert_int_equal(create(KIND_CONFIG_MAP, map), ERR_FORBIDDEN);
    assert_int_equal(one.writing.failure.code, 404);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: elsewhere, "
                       "deletionTimestamp: '2026-01-01T00:00:00Z'}}");
    assert_int_equal(create(KIND_CONFIG_MAP, map), ERR_FORBIDDEN);
    assert_int_equal(one.writing.failure.code, 403);
    assert_int_equal(one.writing.failure.causes_count, 1);
    crew_rig_put(&rig, "{apiVersion: v1, kind: Namespace, metadata: {name: elsewhere}}");
    assert_int_equal(create(KIND_CONFIG_MAP, map), ERR_OK);
}

TEST_WITH(several_objects_are_one_command, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer body = {0};
    static const uint8_t uid[OBJECT_UID_SIZE] = {1};
    struct command_reader reader;
    struct operation operation;
    uint32_t count = 0;

    buffer_init(&body, COMMAND_SIZE_MAX);
    begin();
    assert_int_equal(writing_encode(&one.writing, &body), ERR_OK);
    assert_int_equal(body.size, 0);
    assert_int_equal(create(KIND_CONFIG_MAP, "{metadata: {name: m, namespace: default}}"), ERR_OK);
    for (unsigned i = 0; i < 9; i++) {
        struct doc *metadata = tree_member(&one.object, "metadata");
        tree_set(&one.writing.tree, metadata, "name", tree_format(&one.writing.tree, "m%u", i));
        assert_int_equal(
            writing_put(&one.writing, builtin_kind(KIND_CONFIG_MAP), NULL, uid, &one.object),
            ERR_OK);
    }
    tree_set(&one.writing.tree, tree_member(&one.object, "metadata"), "name", doc_text(""));
    assert_int_equal(
        writing_put(&one.writing, builtin_kind(KIND_CONFIG_MAP), NULL, uid, &one.object),
        ERR_MALFORMED);
    assert_int_equal(writing_encode(&one.writing, &body), ERR_OK);
    command_reader_init(&reader, bytes_of(body.base + SALT_SIZE, body.size - SALT_SIZE));
    while (command_reader_next(&reader, &operation)) {
        assert_true(operation.is_expecting);
        assert_int_equal(operation.expected_revision, 0);
        count++;
    }
    assert_int_equal(command_reader_end(&reader), ERR_OK);
    assert_int_equal(count, 10);
}

/* -- Changes ----------------------------------------------------------------------------------- */

/* Prepare an update of the named object, with a modifiable copy of its document. */
static struct writing_change change_of(enum builtin builtin, const char *name)
{
    static struct doc old;
    const struct schema_kind *kind = builtin_kind(builtin);
    struct object_key key =
        object_key_of(kind->stored_group, kind->plural, kind->is_namespaced ? "default" : "", name);

    begin();
    old = crew_rig_get(&rig, kind->plural, name);
    assert_int_equal(doc_copy(&old, &one.arena, &one.object), ERR_OK);
    return (struct writing_change){.kind = kind, .before = view_get(one.view, &key), .old = &old};
}

/* Set a member of spec, status or metadata. */
static void set(const char *part, const char *member, struct doc value)
{
    struct tree *tree = &one.writing.tree;

    tree_set(tree, tree_object_in(tree, &one.object, part), member, value);
    assert_int_equal(tree->err, ERR_OK);
}

static enum err write_change(const struct writing_change *change)
{
    return writing_change(&one.writing, change, &one.object);
}

static void put_set(const char *more)
{
    char yaml[512];

    snprintf(yaml, sizeof yaml,
        "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r, generation: 1, "
        "creationTimestamp: '2026-01-01T00:00:00Z'%s}, spec: {replicas: 1, selector: {matchLabels: "
        "{a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: "
        "i}]}}}, status: {replicas: 1}}",
        more);
    crew_rig_put(&rig, yaml);
}

TEST_WITH(an_update_changes_only_permitted_fields, setup, teardown)
{
    struct writing_change change;

    put_set("");
    change = change_of(KIND_REPLICA_SET, "r");
    set("metadata", "uid", doc_text("another"));
    set("metadata", "generation", doc_int(9));
    set("metadata", "creationTimestamp", doc_text("2000-01-01T00:00:00Z"));
    set("spec", "replicas", doc_int(2));
    set("status", "replicas", doc_int(7));
    assert_int_equal(write_change(&change), ERR_OK);
    assert_int_equal(one.writing.count, 1);
    assert_int_equal(one.writing.operations[0].expected_revision, object_revision(change.before));
    assert_string_equal(text("metadata.generation"), "2");
    assert_string_equal(text("metadata.creationTimestamp"), "2026-01-01T00:00:00Z");
    assert_string_equal(text("spec.replicas"), "2");
    assert_string_equal(text("status.replicas"), "1");
    change = change_of(KIND_REPLICA_SET, "r");
    change.part = "status";
    set("spec", "replicas", doc_int(2));
    set("status", "replicas", doc_int(7));
    assert_int_equal(write_change(&change), ERR_OK);
    assert_string_equal(text("metadata.generation"), "1");
    assert_string_equal(text("spec.replicas"), "1");
    assert_string_equal(text("status.replicas"), "7");
}

TEST_WITH(an_update_is_validated_against_the_old_object, setup, teardown)
{
    struct writing_change change;
    struct doc selector = doc_object(), labels = doc_object();

    put_set("");
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        change = change_of(KIND_REPLICA_SET, "r");
        change.is_whole = is_whole != 0;
        set("spec", "replicas", doc_int(-1));
        assert_int_equal(write_change(&change), ERR_INVALID);
        assert_int_equal(one.writing.issues.count, 1);
        change = change_of(KIND_REPLICA_SET, "r");
        change.is_whole = is_whole != 0;
        labels = selector = doc_object();
        tree_set(&one.writing.tree, &labels, "a", doc_text("c"));
        tree_set(&one.writing.tree, &selector, "matchLabels", labels);
        set("spec", "selector", selector);
        assert_int_equal(write_change(&change), ERR_INVALID);
        assert_int_equal(one.writing.count, 0);
    }
}

TEST_WITH(an_unchanged_object_is_written_only_as_a_fence, setup, teardown)
{
    struct writing_change change;

    put_set("");
    change = change_of(KIND_REPLICA_SET, "r");
    assert_int_equal(write_change(&change), ERR_OK);
    assert_int_equal(one.writing.count, 0);
    change = change_of(KIND_REPLICA_SET, "r");
    change.is_fence = true;
    assert_int_equal(write_change(&change), ERR_OK);
    assert_int_equal(one.writing.count, 1);
}

TEST_WITH(removing_the_last_finalizer_deletes_the_object, setup, teardown)
{
    struct removal_options options = {
        .grace_seconds = REMOVAL_GRACE_DEFAULT, .propagation = REMOVAL_FOREGROUND, .now = 1};
    struct writing_change change;
    enum removal_outcome outcome;

    put_set("");
    change = change_of(KIND_REPLICA_SET, "r");
    assert_int_equal(
        writing_remove(&one.writing, change.kind, change.before, &options, &one.object, &outcome),
        ERR_OK);
    assert_int_equal(outcome, REMOVAL_MARKED);
    put_set(", deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: [x.io/y]");
    change = change_of(KIND_REPLICA_SET, "r");
    (void)doc_object_remove(tree_member(&one.object, "metadata"), bytes_of_string("finalizers"));
    assert_int_equal(write_change(&change), ERR_OK);
    assert_int_equal(one.writing.count, 1);
    assert_int_equal(one.writing.operations[0].kind, OPERATION_DELETE);
    assert_int_equal(one.writing.operations[0].expected_revision, object_revision(change.before));
}

TEST_WITH(a_controller_can_delete_an_object_with_an_update, setup, teardown)
{
    struct removal_options now = {.grace_seconds = 0, .now = 1};
    struct writing_change change;

    for (int is_whole = 0; is_whole < 2; is_whole++) {
        put_set(", finalizers: [x.io/y]");
        change = change_of(KIND_REPLICA_SET, "r");
        change.is_whole = is_whole != 0;
        assert_int_equal(
            removal_begin(&one.writing.tree, change.kind, &now, &one.object), REMOVAL_MARKED);
        (void)doc_object_remove(
            tree_member(&one.object, "metadata"), bytes_of_string("finalizers"));
        assert_int_equal(write_change(&change), ERR_OK);
        assert_int_equal(one.writing.count, 1);
        assert_true((one.writing.operations[0].kind == OPERATION_DELETE) == change.is_whole);
    }
}

TEST_WITH(a_controller_can_bind_a_pod_to_a_node, setup, teardown)
{
    struct writing_change change;

    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p, generation: 1}, spec: "
                       "{containers: [{name: c, image: i}]}}");
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        change = change_of(KIND_POD, "p");
        change.is_whole = is_whole != 0;
        set("spec", "nodeName", doc_text("n"));
        assert_int_equal(write_change(&change), change.is_whole ? ERR_OK : ERR_INVALID);
    }
    assert_string_equal(text("metadata.generation"), "1");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeName: m, "
                       "containers: [{name: c, image: i}]}}");
    change = change_of(KIND_POD, "p");
    change.is_whole = true;
    set("spec", "nodeName", doc_text("n"));
    assert_int_equal(write_change(&change), ERR_INVALID);
}

TEST_WITH(a_service_update_allocates_and_frees_addresses_and_ports, setup, teardown)
{
    struct writing_change change;

    crew_rig_put(&rig, "{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: "
                       "kubernetes}, spec: {cidrs: [10.96.0.0/12]}}");
    crew_rig_put(&rig, "{apiVersion: v1, kind: Service, metadata: {name: s}, spec: {type: "
                       "ExternalName, externalName: a.example, ports: [{port: 80}]}}");
    change = change_of(KIND_SERVICE, "s");
    set("spec", "type", doc_text("NodePort"));
    (void)doc_object_remove(tree_member(&one.object, "spec"), bytes_of_string("externalName"));
    assert_int_equal(write_change(&change), ERR_OK);
    assert_int_equal(one.writing.count, 3);
    assert_true(text_is(one.writing.operations[0].key.resource, "services"));
    assert_true(text_is(one.writing.operations[1].key.resource, "ipaddresses"));
    assert_true(text_is(one.writing.operations[2].key.resource, "nodeports"));
    assert_true(text_begins(bytes_of_string(text("spec.clusterIP")), "10."));
    change = change_of(KIND_SERVICE, "s");
    set("metadata", "labels", doc_object());
    assert_int_equal(write_change(&change), ERR_OK);
    assert_true(one.writing.count <= 1);
}

TEST_WITH(a_heartbeat_is_recognized, setup, teardown)
{
    struct writing_change change;

    crew_rig_put(&rig, "{apiVersion: v1, kind: Node, metadata: {name: one}, status: {conditions: "
                       "[{type: Ready, status: 'True', lastHeartbeatTime: "
                       "'2026-01-01T00:00:00Z'}]}}");
    for (int is_change = 0; is_change < 2; is_change++) {
        struct doc *condition;
        change = change_of(KIND_NODE, "one");
        change.part = "status";
        condition = tree_member(tree_member(&one.object, "status"), "conditions")->elements;
        tree_set(
            &one.writing.tree, condition, "lastHeartbeatTime", doc_text("2026-01-01T00:00:10Z"));
        if (is_change) {
            tree_set(&one.writing.tree, condition, "status", doc_text("False"));
        }
        assert_int_equal(write_change(&change), ERR_OK);
        assert_int_equal(one.writing.count, 1);
        assert_int_equal(one.writing.is_heartbeat, !is_change);
    }
}

TEST_WITH(without_memory_nothing_is_written, setup, teardown)
{
    static const char pod[] =
        "{metadata: {name: p, namespace: default}, spec: {containers: [{name: c, image: i}]}}";
    enum err err;

    one.allocations = 0;
    do {
        arena_deinit(&one.arena);
        arena_init(&one.arena, 16 << 20);
        err = create(KIND_POD, pod);
        if (alloc_fault_end()) {
            assert_int_equal(err, ERR_NO_MEMORY);
            one.allocations++;
        } else {
            assert_int_equal(err, ERR_OK);
            break;
        }
    } while (one.allocations < 1000);
    assert_in_range(one.allocations, 2, 999);
}

TEST_WITH(without_memory_nothing_is_changed, setup, teardown)
{
    struct writing_change change;
    long allocations = 0;
    enum err err;

    put_set("");
    do {
        change = change_of(KIND_REPLICA_SET, "r");
        change.is_whole = allocations % 2 == 0;
        set("spec", "replicas", doc_int(2));
        alloc_fault_after(allocations);
        err = write_change(&change);
        if (alloc_fault_end()) {
            /* If the delta cannot be verified, the whole object is written. */
            if (err != ERR_OK || one.writing.operations[0].kind != OPERATION_PUT) {
                assert_int_equal(err, ERR_NO_MEMORY);
            }
            allocations++;
        } else {
            assert_int_equal(err, ERR_OK);
            break;
        }
        arena_deinit(&one.arena);
        arena_init(&one.arena, 16 << 20);
    } while (allocations < 1000);
    assert_in_range(allocations, 1, 999);
}
