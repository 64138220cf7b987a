/* SPDX-License-Identifier: Apache-2.0 */
/* Dry runs by a user with the role reckon:check, who may not read everything. */
#include "support/case_text.h"
#include "unit/api/access_rig.h"

#define KEYS RULE("get, list", "secrets/metadata")
#define WEB(pod, key)                                                                              \
    "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: "             \
    "{matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {" pod "containers: "     \
    "[{name: c, image: i, env: [{name: P, valueFrom: {secretKeyRef: {name: db, key: " key          \
    "}}}]}]}}}}"
#define DB(metadata, fields)                                                                       \
    "{apiVersion: v1, kind: Secret, metadata: {name: db" metadata "}, " fields "}"
#define SETTINGS "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}"

static void apply(const char *user, const char *members, const char *items, unsigned code)
{
    rollback_rig.user = user;
    rollback_rig_post("apply",
        FORMAT("\"namespace\":\"shop\",%s\"items\":%.*s", members,
            TEXT_OF(case_json(yaml_doc("[%s]", items)))),
        code);
}

static void check(const char *items)
{
    apply("ann", "\"dryRun\":true,", items, 200);
}

static bool is_unreadable(void)
{
    return rollback_rig_says("\"check\":\"Unreadable\"") ||
           rollback_rig_says("\"reason\":\"unreadable\"");
}

static int setup(void **cmocka_state)
{
    (void)access_setup(cmocka_state);
    apply(NULL, "",
        DB(", annotations: {copy: canary}", "data: {word: c2VzYW1l}") "," WEB("", "word"), 200);
    rollback_rig_settle();
    (void)grant_everywhere(PATH_RULE("/record/check"));
    return 0;
}

static void grant_view(void)
{
    rollback_rig_create("rolebindings/view",
        "roleRef: {kind: ClusterRole, name: view}, subjects: [{kind: User, name: ann}]");
}

TEST_WITH(a_new_reference_to_an_unreadable_object_cannot_be_checked, setup, access_teardown)
{
    static const char *const changes[] = {WEB("", "typo"), DB("", "data: {}"),
        "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: "
        "{name: p}}",
        "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: {accessModes: "
        "[ReadWriteOnce], storageClassName: any, resources: {requests: {storage: 1Mi}}}}",
        "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i}, spec: {tls: "
        "[{secretName: any}], rules: [{host: a.example}]}}"};

    grant_view();
    (void)grant_everywhere(RULE("get", "validatingadmissionpolicies"));
    check(WEB("hostname: other, ", "word") "," SETTINGS);
    assert_false(is_unreadable());
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        check(changes[i]);
        assert_true(is_unreadable());
        assert_field("breakage", "[]");
    }
}

TEST_WITH(the_answer_does_not_tell_whether_an_unreadable_key_exists, setup, access_teardown)
{
    struct bytes missing;

    grant_view();
    check(WEB("", "new"));
    missing = case_json(tree_at(&rollback_rig.answer.doc, "uncertain"));
    rollback_rig_patch("secrets/db", "{\"stringData\":{\"new\":\"1\"}}");
    check(WEB("", "new"));
    assert_true(
        bytes_are_equal(case_json(tree_at(&rollback_rig.answer.doc, "uncertain")), missing));
}

TEST_WITH(a_change_cannot_be_checked_without_the_workloads_beside_it, setup, access_teardown)
{
    (void)grant_in_shop(RULE("get", "configmaps"));
    check(SETTINGS);
    assert_true(is_unreadable());
    grant_view();
    check(SETTINGS);
    assert_false(is_unreadable());
    (void)grant_in_shop(RULE("get", "roles"));
    check(SETTINGS ", {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r}}");
    assert_says("where a check needs get on rolebindings", true);
    (void)grant_everywhere(RULE("get", "storageclasses"));
    check(
        "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: s}, provisioner: p}");
    assert_says("the change affects all namespaces", true);
}

TEST_WITH(a_release_cannot_be_checked_without_its_secrets, setup, access_teardown)
{
    grant_view();
    apply("ann", "\"dryRun\":true,\"release\":\"helm/a\",", SETTINGS, 200);
    assert_true(is_unreadable());
    (void)grant_in_shop(KEYS);
    apply("ann", "\"dryRun\":true,\"release\":\"helm/a\",", SETTINGS, 200);
    assert_false(is_unreadable());
}

TEST_WITH(the_keys_of_secrets_are_enough_for_the_check, setup, access_teardown)
{
    grant_view();
    (void)grant_in_shop(KEYS);
    check(WEB("", "typo"));
    assert_field("breakage.0.id", "MissingKey/secret/db/typo");
    check(DB("", "data: {other: YQ==}"));
    assert_field("breakage.0.id", "MissingKey/secret/db/word");
    check(DB("", "data: {other: YQ==}") "," WEB("", "other"));
    assert_field("breakage", "[]");
    assert_false(is_unreadable());
    apply("ann", "", DB("", "data: {word: YQ==}"), 400);
    assert_says("cannot patch", true);
}

TEST_WITH(the_keys_of_secrets_reveal_no_value_and_confirm_no_guess, setup, access_teardown)
{
    static const char *const guesses[] = {DB("", "data: {word: c2VzYW1l}"),
        DB("", "data: {word: YmFybGV5}"), DB("", "stringData: {word: oat}"),
        DB(", annotations: {copy: canary}", "data: {word: YQ==}"),
        DB(", annotations: {copy: guess}", "data: {word: YQ==}")};

    grant_view();
    (void)grant_in_shop(KEYS);
    for (size_t i = 0; i < sizeof guesses / sizeof guesses[0]; i++) {
        check(guesses[i]);
        assert_field("changes", "[]");
    }
    check(DB("", "type: Opaque"));
    assert_says("data.word", true);
    assert_false(rollback_rig_says("canary") || rollback_rig_says("c2VzYW1l"));
    apply("ann", "\"dryRun\":true,", DB("", "data: {word: '!'}"), 400);
    assert_says("must map keys to base64", true);
}

TEST_WITH(an_address_in_a_secret_needs_its_value, setup, access_teardown)
{
#define STORE(port)                                                                                \
    "{apiVersion: v1, kind: Service, metadata: {name: store}, spec: {selector: {a: b}, ports: "    \
    "[{port: " port "}]}}"
    apply(NULL, "", STORE("80") "," DB("", "stringData: {word: 'http://store:80'}"), 200);
    rollback_rig_settle();
    grant_view();
    (void)grant_in_shop(KEYS);
    check(STORE("81"));
    assert_field("breakage", "[]");
    assert_field("verdict", "uncertain");
    (void)grant_in_shop(RULE("get", "secrets"));
    check(STORE("81"));
    assert_field("breakage.0.check", "ClosedPath");
}
