/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/builtin.h"
#include "support/admission_rig.h"
#include "support/case_text.h"
#include "unit/unit.h"
#include "writer/admission/dynamic/admission_write.h"

#define POD(metadata, spec)                                                                        \
    "{apiVersion: v1, kind: Pod, metadata: {namespace: default, " metadata "}, spec: {" spec       \
    " containers: [{name: c, image: i}]}}"

#define SHOW                                                                                       \
    "validations: [{expression: 'false', messageExpression: \"[request.operation, "                \
    "request.?subResource.orValue('-'), request.kind.kind].join(' ')\"}],"
#define SET(replicas, ready)                                                                       \
    "{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: s, namespace: default}, spec: "      \
    "{replicas: " replicas                                                                         \
    ", selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: "             \
    "{containers: [{name: c, image: i}]}}}, status: {replicas: " ready "}}"
#define LEASE(holder, time)                                                                        \
    "{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: l, namespace: "            \
    "kube-node-lease}, spec: {holderIdentity: " holder ", renewTime: '2026-01-01T00:00:0" time     \
    ".000000Z'}}"

/* A controller's update starts from the stored object. */
static enum err update(struct admission_rig *rig, const char *resource, const char *name,
    const char *part, const char *field, struct doc value)
{
    const struct schema_kind *kind = schema_kind_named(bytes_of_string(resource));
    const struct object_key key = object_key_of(kind->group, resource, "default", name);
    struct doc old = crew_rig_get(&rig->crew, resource, name);
    struct writing_change change = {.kind = kind, .old = &old, .is_whole = true};

    rig->caller.is_controller = true;
    admission_rig_begin(rig);
    change.before = view_get(rig->view, &key);
    assert_int_equal(doc_copy(&old, &rig->crew.arena, &rig->object), ERR_OK);
    tree_set(&rig->writing.tree, tree_member(&rig->object, part), field, value);
    return writing_change(&rig->writing, &change, &rig->object);
}

static void assert_seen(struct admission_rig *rig, enum err err, const char *seen)
{
    struct bytes message = rig->writing.failure.message;

    assert_int_equal(err, ERR_FORBIDDEN);
    assert_non_null(memmem(message.base, message.size, seen, strlen(seen)));
}

TEST_WITH(
    a_new_object_gets_its_identity_between_the_phases, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_mutate(rig, "p",
        "Object{metadata: Object.metadata{labels: {'known': string(has(object.metadata.uid) || "
        "has(object.metadata.name) || has(request.name))}}}",
        "");
    admission_rig_validate(rig, "p",
        "validations: [{expression: \"has(object.metadata.uid) && request.name == "
        "object.metadata.name && object.status.phase == 'Pending'\"}],",
        "");
    assert_int_equal(admission_rig_write(rig, POD("generateName: a-", "")), ERR_OK);
    admission_rig_assert_doc(rig, tree_at(&rig->object, "metadata.labels"), "{known: 'false'}");
    assert_true(text_is(rig->report.first_mutation->name, "a-ccccc"));
}

TEST_WITH(a_rule_changes_no_more_than_the_writer_could, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, SET("1", "1"));
    admission_rig_mutate(
        rig, "p", "Object{spec: Object.spec{replicas: 3}, status: Object.status{replicas: 9}}", "");
    assert_int_equal(admission_rig_write(rig, SET("1", "1")), ERR_OK);
    admission_rig_assert_doc(rig, tree_at(&rig->object, "spec.replicas"), "3");
    admission_rig_assert_doc(rig, tree_at(&rig->object, "status.replicas"), "1");
}

TEST_WITH(controllers_make_the_requests_of_kubernetes, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, SET("1", "1"));
    crew_rig_put(&rig->crew, POD("name: a", ""));
    admission_rig_validate(rig, "p", SHOW, "");
    assert_int_equal(update(rig, "replicasets", "s", "spec", "replicas", doc_int(1)), ERR_OK);
    assert_seen(rig, update(rig, "replicasets", "s", "spec", "replicas", doc_int(2)),
        "UPDATE - ReplicaSet");
    assert_seen(rig, update(rig, "replicasets", "s", "status", "replicas", doc_int(2)),
        "UPDATE status ReplicaSet");
    assert_seen(
        rig, update(rig, "pods", "a", "spec", "nodeName", doc_text("n")), "CREATE binding Binding");
    rig->caller.user =
        bytes_of_string("system:serviceaccount:kube-system:horizontal-pod-autoscaler");
    assert_seen(
        rig, update(rig, "replicasets", "s", "spec", "replicas", doc_int(2)), "UPDATE scale Scale");
}

TEST_WITH(
    changes_to_a_scale_or_binding_reach_the_object, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, SET("1", "1"));
    crew_rig_put(&rig->crew, POD("name: a", ""));
    admission_rig_mutate(
        rig, "p", "Object{metadata: Object.metadata{annotations: {'to': object.target.name}}}", "");
    assert_int_equal(update(rig, "pods", "a", "spec", "nodeName", doc_text("one")), ERR_OK);
    admission_rig_assert_doc(rig, tree_at(&rig->object, "metadata.annotations"), "{to: one}");
    admission_rig_mutate(rig, "p",
        "Object{spec: Object.spec{replicas: object.spec.replicas + oldObject.spec.replicas}}", "");
    rig->caller.user =
        bytes_of_string("system:serviceaccount:kube-system:horizontal-pod-autoscaler");
    assert_int_equal(update(rig, "replicasets", "s", "spec", "replicas", doc_int(4)), ERR_OK);
    admission_rig_assert_doc(rig, tree_at(&rig->object, "spec.replicas"), "5");
}

TEST_WITH(
    the_revision_of_a_deployment_goes_with_its_status, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew,
        "{apiVersion: apps/v1, kind: Deployment, metadata: {name: d, namespace: default}}");
    admission_rig_validate(rig, "p", SHOW, "");
    rig->caller.user = bytes_of_string("system:serviceaccount:kube-system:deployment-controller");
    assert_seen(rig,
        update(
            rig, "deployments", "d", "metadata", "annotations", admission_rig_yaml(rig, "{a: b}")),
        "UPDATE status Deployment");
}

TEST_WITH(a_heartbeat_is_exempt, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, LEASE("a", "0"));
    admission_rig_validate(rig, "p", SHOW, "");
    assert_int_equal(admission_rig_write(rig, LEASE("a", "1")), ERR_OK);
    assert_true(rig->writing.is_heartbeat);
    admission_rig_assert_refused(rig, LEASE("b", "1"), "UPDATE - Lease");
}

TEST(the_subresource_of_a_change_depends_on_kind_field_and_controller)
{
    static const struct {
        enum builtin kind;
        const char *spec, *controller, *part;
    } rows[] = {{KIND_POD, "nodeName: a", "other", "binding"},
        {KIND_POD, "finalizers: [a]", "other", ""},
        {KIND_NAMESPACE, "finalizers: [a]", "other", "finalize"},
        {KIND_NAMESPACE, "nodeName: a", "other", ""}, {KIND_DEPLOYMENT, "replicas: 1", "other", ""},
        {KIND_REPLICA_SET, "replicas: 1", "deployment-controller", ""}};
    struct writing writing = {.tree.arena = yaml_doc_arena()};

    FOR_ROWS (rows) {
        const struct admission admission = {.writing = &writing,
            .kind = builtin_kind(rows[row].kind),
            .old = yaml_doc("{spec: {}}"),
            .object = yaml_doc("{spec: {%s}}", rows[row].spec)};

        writing.source.caller.user =
            bytes_of_string(PRINTED("system:serviceaccount:kube-system:%s", rows[row].controller));
        ASSERT_ROW(strcmp(admission_write_part(&admission), rows[row].part) == 0);
    }
}

#define EMPTY_SCALE "{metadata: {}, spec: {}, status: {replicas: 0}}"

TEST(a_subresource_shows_only_its_own_fields)
{
    static const struct {
        enum builtin kind;
        const char *part, *object, *shown;
    } rows[] = {{KIND_DEPLOYMENT, "scale", "{}", EMPTY_SCALE},
        {KIND_DEPLOYMENT, "scale", "{spec: {replicas: 0}}", EMPTY_SCALE},
        {KIND_DEPLOYMENT, "scale", "{spec: {replicas: a}}", EMPTY_SCALE},
        {KIND_POD, "eviction", "{metadata: {name: a}, spec: {nodeName: b}}",
            "{metadata: {name: a}}"},
        {KIND_DEPLOYMENT, "eviction", "{spec: {}}", "{spec: {}}"}};

    FOR_ROWS (rows) {
        struct doc *object = yaml_doc("%s", rows[row].object);
        struct admission_request request = {
            .resource = builtin_kind(rows[row].kind), .object = object, .old = object};
        struct admission_stand_in stand_in;

        admission_write_present(
            yaml_doc_tree(), &request, bytes_of_string(rows[row].part), &stand_in);
        ASSERT_ROW(doc_is_equal(request.object, yaml_doc("%s", rows[row].shown)));
    }
}

TEST_WITH(a_rule_may_name_an_object_and_change_a_controller_update, admission_rig_setup,
    admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    admission_rig_mutate(rig, "p", "Object{metadata: Object.metadata{name: 'chosen'}}", "");
    assert_int_equal(admission_rig_write(rig, POD("generateName: a-", "")), ERR_OK);
    assert_string_equal(case_field(&rig->object, "metadata.name"), "chosen");
    admission_rig_mutate(rig, "p", "[JSONPatch{op: 'remove', path: '/metadata/name'}]", "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_INVALID);
    crew_rig_put(&rig->crew, SET("1", "1"));
    crew_rig_put(&rig->crew, POD("name: a", ""));
    admission_rig_mutate(rig, "p", "Object{metadata: Object.metadata{labels: {'c': 'd'}}}", "");
    assert_int_equal(update(rig, "replicasets", "s", "spec", "replicas", doc_int(2)), ERR_OK);
    assert_string_equal(case_field(&rig->object, "metadata.labels.c"), "d");
    yaml_doc_assert(tree_at(&rig->object, "spec.replicas"), "2");
    assert_int_equal(update(rig, "pods", "a", "spec", "nodeName", doc_text("one")), ERR_OK);
    assert_null(tree_at(&rig->object, "metadata.annotations"));
}

#define OLD "{name: s, image: old}"
#define NEW "{name: s, image: new}"

TEST_WITH(only_a_restored_object_loses_an_item_that_was_injected_again, admission_rig_setup,
    admission_rig_teardown)
{
    static const struct {
        bool is_restored;
        uint32_t changes;
        const char *mutated, *kept;
    } rows[] = {{true, 1, "[" NEW "," OLD "]", "[" NEW "]"},
        {true, 1, "[{name: a}, {name: s, image: changed}," NEW "]", "[{name: a}," NEW "]"},
        {true, 1, "{a: b}, unknown: {a: c}", "{a: b}, unknown: {a: c}"},
        {true, 0, "[" OLD "," NEW "]", "[" OLD "," NEW "]"},
        {false, 1, "[" OLD "," NEW "]", "[" OLD "," NEW "]"}};
    const struct object_key key = object_key_of("", "pods", "default", "a");
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, POD("name: a", ""));
    FOR_ROWS (rows) {
        struct admission_chain chain = admission_rig_chain(rig, POD("name: a", ""));
        struct doc *object = yaml_doc("{spec: {containers: %s}}", rows[row].mutated);

        chain.changes = rows[row].changes;
        rig->writing.restored = rows[row].is_restored ? view_get(rig->view, &key) : NULL;
        admission_write_drop_reinjected(
            &chain, yaml_doc("{spec: {containers: [" OLD "], unknown: {a: b}}}"), object);
        ASSERT_ROW(doc_is_equal(object, yaml_doc("{spec: {containers: %s}}", rows[row].kept)));
    }
}
