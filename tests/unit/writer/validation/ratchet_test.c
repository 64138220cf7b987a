/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/validation/ratchet.h"

#include "support/crew_rig.h"
#include "support/validation_case.h"
#include "unit/unit.h"

/* An earlier release accepted this container, but its mount now needs privileges. */
#define CONTAINER(name, image)                                                                     \
    "{name: " name ", image: " image                                                               \
    ", volumeMounts: [{name: v, mountPath: /v, mountPropagation: Bidirectional}]}"
#define SPEC(containers) "spec: {volumes: [{name: v, emptyDir: {}}], containers: [" containers "]}"
#define SET(containers)                                                                            \
    "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: r, namespace: default}, spec: "      \
    "{selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, " SPEC(              \
        containers) "}}}"
#define POD(containers)                                                                            \
    "{metadata: {name: p, namespace: default, ownerReferences: [{apiVersion: apps/v1, kind: "      \
    "ReplicaSet, name: r, uid: u, controller: true}]}, " SPEC(containers) "}"
#define STORED CONTAINER("c", "i")

enum writer { CLIENT, CONTROLLER, ROLLBACK, PLAN };

static void fill_chance(void *data, void *base, size_t size)
{
    (void)data;
    memset(base, 1, size);
}

/* With SET(STORED) in the state, write `yaml`: in the place of `before`, or as a new object. */
static enum err write_object(
    enum writer writer, enum builtin builtin, const char *before, const char *yaml)
{
    static struct crew_rig rig;
    AUTO(arena_deinit) struct arena arena;
    const struct schema_kind *kind = builtin_kind(builtin);
    struct object_key key = object_key_of("apps", "replicasets", "default", "r");
    struct writing_source source = {.on_chance_wanted = fill_chance,
        .arena = &arena,
        .caller.is_controller = writer == CONTROLLER};
    struct writing writing;
    struct doc old, object;
    struct object *stored, *planned;
    struct view *view;
    enum err err;

    arena_init(&arena, VALIDATION_CASE_MEMORY);
    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, SET(STORED));
    source.view = view = state_view(rig.state);
    writing_init(&writing, &source);
    stored = view_get(view, &key);
    planned = object_create(&(struct object_parts){.key = object_key_encoded(stored),
        .uid = object_uid(stored),
        .created_revision = UINT64_MAX,
        .revision = UINT64_MAX,
        .body = object_body(stored)});
    if (writer == ROLLBACK) {
        writing.restored = stored;
    } else if (writer == PLAN) {
        writing.restored = planned;
    } else {
        writing.restored = NULL;
    }
    object = validation_case_object(&arena, kind, yaml);
    if (before == NULL) {
        err = ratchet_validate_new(&writing, kind, &object);
    } else {
        old = validation_case_object(&arena, kind, before);
        err = ratchet_validate_change(&writing,
            &(struct writing_change){.kind = kind, .old = &old, .is_whole = writer == CONTROLLER},
            &old, &object);
    }
    object_unref(planned);
    view_release(&view);
    crew_rig_deinit(&rig);
    return err;
}

TEST(an_invalid_object_can_be_changed_in_other_fields)
{
    assert_int_equal(write_object(CLIENT, KIND_REPLICA_SET, NULL, SET(STORED)), ERR_INVALID);
    assert_int_equal(
        write_object(CLIENT, KIND_REPLICA_SET, SET(STORED), SET(CONTAINER("c", "new"))), ERR_OK);
    assert_int_equal(
        write_object(CONTROLLER, KIND_REPLICA_SET, SET(STORED), SET(CONTAINER("c", "new"))),
        ERR_OK);
    assert_int_equal(write_object(CLIENT, KIND_REPLICA_SET, SET(STORED),
                         SET("{name: first, image: i}, " STORED)),
        ERR_OK);
}

TEST(an_error_cannot_be_added)
{
    assert_int_equal(
        write_object(CLIENT, KIND_REPLICA_SET, SET(STORED), SET(STORED ", " CONTAINER("d", "i"))),
        ERR_INVALID);
    assert_int_equal(write_object(CONTROLLER, KIND_REPLICA_SET, SET(STORED),
                         SET(STORED ", {name: D, image: i}")),
        ERR_INVALID);
}

TEST(only_a_controller_creates_pods_from_an_invalid_template)
{
    assert_int_equal(write_object(CONTROLLER, KIND_POD, NULL, POD(STORED)), ERR_OK);
    assert_int_equal(
        write_object(CONTROLLER, KIND_POD, NULL, POD(CONTAINER("C", "i"))), ERR_INVALID);
    assert_int_equal(write_object(CLIENT, KIND_POD, NULL, POD(STORED)), ERR_INVALID);
}

TEST(an_invalid_version_can_be_restored)
{
#define FIXED SET("{name: c, image: i}")
    assert_int_equal(write_object(ROLLBACK, KIND_REPLICA_SET, NULL, SET(STORED)), ERR_OK);
    assert_int_equal(write_object(ROLLBACK, KIND_REPLICA_SET, FIXED, SET(STORED)), ERR_OK);
    assert_int_equal(write_object(CLIENT, KIND_REPLICA_SET, FIXED, SET(STORED)), ERR_INVALID);
}

TEST(a_plan_obeys_the_transition_rules_for_clients)
{
    const char *before = "{metadata: {name: n1}, spec: {providerID: a}}";
    const char *after = "{metadata: {name: n1}, spec: {providerID: b}}";

    assert_int_equal(write_object(PLAN, KIND_NODE, before, before), ERR_OK);
    assert_int_equal(write_object(PLAN, KIND_NODE, before, after), ERR_INVALID);
    assert_int_equal(write_object(ROLLBACK, KIND_NODE, before, after), ERR_OK);
}
