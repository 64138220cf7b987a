/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/builtin.h"
#include "security/seal.h"
#include "state/level.h"
#include "support/admission_rig.h"
#include "support/case_text.h"
#include "unit/unit.h"
#include "writer/admission/policy/admission_policy.h"

#define KIND(kind) "paramKind: {apiVersion: v1, kind: " kind "},"
#define REFERENCE(fields) "paramRef: {" fields ", parameterNotFoundAction: Deny},"
#define PASS "validations: [{expression: 'true'}],"
#define DENY "validations: [{expression: 'false', message: denied}],"
#define MESSAGE(expression)                                                                        \
    "validations: [{expression: 'false', message: fallback, messageExpression: '" expression "'}]" \
    ","
#define ANNOTATE(expression) "auditAnnotations: [{key: k, valueExpression: '" expression "'}],"
#define MAP(metadata, value)                                                                       \
    "{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, " metadata                   \
    "}, data: {a: " value "}}"

TEST_WITH(parameters_messages_and_failure_policies_decide_the_result, admission_rig_setup,
    admission_rig_teardown)
{
    /* The policy, its binding, and the end of the denial or NULL. */
    const char *const rows[][3] = {
        {DENY, REFERENCE("name: none"), "denied"},
        {DENY, "matchResources: {objectSelector: {matchLabels: {a: b}}},", NULL},
        {KIND("Pod") DENY, "", "denied"},
        {KIND("Secret") DENY, "", ADMISSION_WITHHELD},
        {KIND("Namespace") DENY, REFERENCE("name: default"), "denied"},
        {KIND("Pod") PASS, REFERENCE("name: none, namespace: a"), "parameterNotFoundAction"},
        {KIND("Namespace") PASS, REFERENCE("selector: {}"), NULL},
        {KIND("Namespace") PASS, REFERENCE("name: default, namespace: a"),
            "cluster-scoped `paramKind`"},
        {KIND("Pod") DENY "failurePolicy: Ignore,", REFERENCE("name: none"), NULL},
        {"paramKind: {apiVersion: autoscaling/v1, kind: Scale}," PASS, "", "Kind=Scale'"},
        {MESSAGE("\"a\\nb\""), "", "fallback"},
        {PRINTED(MESSAGE("\"%s\""), REPEAT("<5120*a>")), "", "aaa"},
        {PRINTED(MESSAGE("\"%s\""), REPEAT("<5121*a>")), "", "fallback"},
        {"failurePolicy: Ignore, validations: [{expression: 'object.x == 1'}, {expression: "
         "'false', message: second}],",
            "", "second"},
        {ANNOTATE("string(object.x)"), "", "no such key: x"},
        {ANNOTATE("string(object.x)") "failurePolicy: Ignore,", "", NULL},
    };
    struct admission_rig *rig = *cmocka_state;

    rig->caller.is_recorded = true;
    FOR_ROWS (rows) {
        admission_rig_validate(rig, "p", rows[row][0], rows[row][1]);
        if (rows[row][2] == NULL) {
            ASSERT_ROW(admission_rig_write(rig, ADMISSION_RIG_MAP) == ERR_OK);
        } else {
            admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, rows[row][2]);
        }
    }
}

TEST_WITH(a_denied_creation_names_no_random_suffix_to_a_controller, admission_rig_setup,
    admission_rig_teardown)
{
    static const struct {
        enum admission_operation operation;
        bool is_controller;
        const char *part, *name, *told;
    } rows[] = {{ADMISSION_CREATE, false, "", "a-bcdfg", "a-bcdfg"},
        {ADMISSION_CREATE, false, "", "", "a-"}, {ADMISSION_CREATE, true, "", "a-bcdfg", "a-"},
        {ADMISSION_CREATE, true, "status", "a-bcdfg", "a-bcdfg"},
        {ADMISSION_UPDATE, true, "", "a-bcdfg", "a-bcdfg"}};
    struct admission_rig *rig = *cmocka_state;

    admission_rig_validate(rig, "p", DENY, "");
    FOR_ROWS (rows) {
        struct admission_chain chain = admission_rig_chain(
            rig, "{apiVersion: v1, kind: Node, metadata: {name: a-bcdfg, generateName: a-}}");

        rig->writing.source.caller.is_controller = rows[row].is_controller;
        chain.request.operation = rows[row].operation;
        chain.request.name = bytes_of_string(rows[row].name);
        chain.request.subresource =
            schema_subresource_find(chain.request.resource, bytes_of_string(rows[row].part));
        ASSERT_ROW(admission_chain_validate(&chain) == ERR_FORBIDDEN);
        ASSERT_ROW(text_is(rig->writing.failure.name, rows[row].told));
    }
}

TEST_WITH(an_annotation_has_at_most_16_distinct_values_and_no_empty_one, admission_rig_setup,
    admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    for (int i = 0; i < 19; i++) {
        crew_rig_put(&rig->crew, PRINTED(MAP("name: m%02d", "'%c'"), i, " aabcdefghijklmnopq"[i]));
    }
    admission_rig_validate(
        rig, "p", KIND("ConfigMap") ANNOTATE("string(params.data.a)"), REFERENCE("selector: {}"));
    admission_rig_validate(rig, "q", KIND("Secret") ANNOTATE("\"\""), "");
    assert_int_equal(admission_rig_write(rig, ADMISSION_RIG_MAP), ERR_OK);
    yaml_doc_assert(
        &rig->report.annotations, "{p/k: 'a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p'}");
}

TEST_WITH(a_failed_mutation_stops_the_later_ones, admission_rig_setup, admission_rig_teardown)
{
    struct admission_rig *rig = *cmocka_state;

    crew_rig_put(&rig->crew, MAP("name: p1", "missing"));
    crew_rig_put(&rig->crew, MAP("name: p2", "a"));
    admission_rig_mutate(
        rig, "p", "[JSONPatch{op: 'remove', path: '/data/' + params.data.a}]", KIND("ConfigMap"));
    crew_rig_put(&rig->crew,
        "{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, "
        "metadata: {name: p}, spec: {" REFERENCE("selector: {}") " policyName: p}}");
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, "\"/data/missing\"");
    assert_null(rig->report.first_mutation);
}

TEST_WITH(
    an_unstored_policy_applies_only_where_it_matches, admission_rig_setup, admission_rig_teardown)
{
    AUTO(admission_policy_destroy) struct admission_policy *policy = NULL, *binding = NULL;
    struct admission_chain chain = admission_rig_chain(*cmocka_state, ADMISSION_RIG_MAP);

    assert_int_equal(admission_policy_create(
                         yaml_doc("{metadata: {name: p}, spec: {" DENY
                                  " matchConstraints: {objectSelector: {matchLabels: {a: b}}}}}"),
                         &policy),
        ERR_OK);
    assert_int_equal(
        admission_policy_create(
            yaml_doc("{metadata: {name: p}, spec: {policyName: p, validationActions: [Deny]}}"),
            &binding),
        ERR_OK);
    assert_int_equal(admission_policy_validate_with(&chain, policy, binding), ERR_OK);
    chain = admission_rig_chain(*cmocka_state, MAP("name: m, labels: {a: b}", "b"));
    assert_int_equal(admission_policy_validate_with(&chain, policy, binding), ERR_FORBIDDEN);
}

static enum err fail_to_decrypt(const void *data, const struct view *view,
    const uint8_t uid[OBJECT_UID_SIZE], struct arena *arena, struct doc *object)
{
    (void)data, (void)view, (void)uid, (void)arena, (void)object;
    return ERR_UNAVAILABLE;
}

TEST_WITH(a_parameter_that_cannot_be_decrypted_denies_the_write, admission_rig_setup,
    admission_rig_teardown)
{
    static const uint8_t id[SEAL_ID_SIZE] = {1}, secret[SEAL_SECRET_SIZE], uid[OBJECT_UID_SIZE];
    const struct schema_kind *kind = builtin_kind(KIND_CONFIG_MAP);
    AUTO(seal_key_destroy) struct seal_key *key = NULL;
    struct admission_rig *rig = *cmocka_state;
    struct admission_chain chain;
    struct doc encrypted;

    assert_int_equal(seal_key_create(id, secret, &key), ERR_OK);
    assert_int_equal(secret_close_any(kind, key, LEVEL_NEWEST, uid,
                         yaml_doc("{metadata: {name: p, namespace: default}, data: {a: b}}"),
                         yaml_doc_arena(), &encrypted),
        ERR_OK);
    crew_rig_put_doc(&rig->crew, kind, encrypted);
    admission_rig_validate(rig, "p", KIND("ConfigMap") PASS, REFERENCE("name: p"));
    admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, "cannot be decrypted");
    chain = admission_rig_chain(rig, ADMISSION_RIG_MAP);
    rig->writing.source.decrypter.open = fail_to_decrypt;
    assert_int_equal(admission_chain_validate(&chain), ERR_FORBIDDEN);
}

TEST_WITH(
    a_message_that_is_not_recorded_is_not_withheld, admission_rig_setup, admission_rig_teardown)
{
    admission_rig_validate(*cmocka_state, "p", KIND("Secret") MESSAGE("\"shown\""), "");
    admission_rig_assert_refused(*cmocka_state, ADMISSION_RIG_MAP, "shown");
}

#define ONLY(resource)                                                                             \
    "{resourceRules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: "      \
    "[" resource "]}]"
#define BAD_SELECTOR "objectSelector: {matchExpressions: [{key: a, operator: Near}]}"

/* A takeover or a mirror can store what the API refuses. */
TEST_WITH(a_policy_that_cannot_be_compiled_fails_only_the_requests_that_it_matches,
    admission_rig_setup, admission_rig_teardown)
{
    const char *many = REPEAT("validations: [<2049:{expression: 'true'}>],");
    /* The policy, its binding, and the end of the denial or NULL. */
    const char *const rows[][3] = {
        {many, "", "failed to configure policy: it has more than 2048 expressions"},
        {PRINTED("failurePolicy: Ignore, %s", many), "", NULL},
        {PRINTED("matchConstraints: " ONLY("pods") "}, %s", many), "", NULL},
        {many, "matchResources: {objectSelector: {matchLabels: {a: b}}},", NULL},
        {PASS "matchConstraints: " ONLY("configmaps") ", " BAD_SELECTOR "},", "",
            "failed to configure policy: it has an invalid selector"},
        {PASS "matchConstraints: " ONLY("pods") ", " BAD_SELECTOR "},", "", NULL},
        {PASS, "matchResources: {" BAD_SELECTOR "},",
            "failed to configure binding: it has an invalid selector"},
        {PASS, "matchResources: " ONLY("pods") ", " BAD_SELECTOR "},", NULL},
    };
    struct admission_rig *rig = *cmocka_state;

    FOR_ROWS (rows) {
        admission_rig_validate(rig, "p", rows[row][0], rows[row][1]);
        if (rows[row][2] != NULL) {
            admission_rig_assert_refused(rig, ADMISSION_RIG_MAP, rows[row][2]);
        } else {
            ASSERT_ROW(admission_rig_write(rig, ADMISSION_RIG_MAP) == ERR_OK);
        }
    }
}
