/* SPDX-License-Identifier: Apache-2.0 */
#include "base/meter.h"
#include "crd/crd_schema.h"
#include "crd_rig.h"
#include "unit/unit.h"

static struct doc object_with(struct rig *rig, const char *value)
{
    return rig_object(rig, RIG_TEXT(rig, "v: %s", value));
}

/* NULL keeps the schema that is installed. */
static void install(struct rig *rig, const char *schema)
{
    if (schema != NULL) {
        rig_install(rig, rig_definition(rig, rig_root(rig, schema), ""));
    }
}

static const struct {
    const char *schema, *value, *messages;
} values[] = {
    {"{type: integer}", "a",
        "v: Invalid value: \"string\": v in body must be of type integer: \"string\""},
    {NULL, "1.0", ""},
    {NULL, "[1]", "v: Invalid value: \"array\": v in body must be of type integer: \"array\""},
    {"{type: integer, format: int32}", "2147483647", ""},
    {NULL, "2147483648",
        "<nil>: Invalid value: \"\": Checked value must be of type integer with format int32 "
        "in v"},
    {NULL, "true", "v: Invalid value: \"\": v in body must be of type int32: \"\""},
    {"{type: number, minimum: 0.5, exclusiveMinimum: true, maximum: 10, multipleOf: 0.1}", "0.3",
        "v: Invalid value: 0.3: v in body should be greater than 0.5"},
    {NULL, "0.5", "v: Invalid value: 0.5: v in body should be greater than 0.5"},
    {NULL, "9.9", ""},
    {NULL, "10.05",
        "v: Invalid value: 10.05: v in body should be a multiple of 0.1 | v: Invalid value: "
        "10.05: v in body should be less than or equal to 10"},
    {"{x-kubernetes-int-or-string: true}", "1", ""},
    {NULL, "a", ""},
    {NULL, "1.5",
        "v: Invalid value: \"number\": v in body must be of type integer,string: \"number\""},
    {NULL, "true",
        "v: Invalid value: \"boolean\": v in body must be of type integer,string: \"boolean\""},
    {"{type: string, minLength: 2, maxLength: 3, pattern: '^[a-zä]+$'}", "a",
        "v: Invalid value: \"a\": v in body should be at least 2 chars long"},
    {NULL, "äää", ""},
    {NULL, "abcd", "v: Too long: may not be more than 3 bytes"},
    {NULL, "AB", "v: Invalid value: \"AB\": v in body should match '^[a-zä]+$'"},
    {"{type: string, enum: [a, b], nullable: true}", "c",
        "v: Unsupported value: \"c\": supported values: \"a\", \"b\""},
    {NULL, "null", "v: Unsupported value: null: supported values: \"a\", \"b\""},
    {"{type: string, format: date-time}", "'2026-02-30T00:00:00Z'",
        "v: Invalid value: \"2026-02-30T00:00:00Z\": v in body must be of type date-time: "
        "\"2026-02-30T00:00:00Z\""},
    {NULL, "1", "v: Invalid value: \"int64\": v in body must be of type date-time: \"int64\""},
    {"{type: array, minItems: 1, maxItems: 1, items: {type: string}}", "[]",
        "v: Invalid value: 0: v in body should have at least 1 items"},
    {NULL, "[a, b]", "v: Too many: 2: must have at most 1 item"},
    {NULL, "[null]",
        "v[0]: Invalid value: \"null\": v[0] in body must be of type string: \"null\""},
    {"{type: object, minProperties: 1, maxProperties: 2, additionalProperties: {type: "
     "integer}}",
        "{}", "v: Invalid value: 0: v in body should have at least 1 properties"},
    {NULL, "{a: 1, b: 2, c: 3}", "v: Too many: 3: must have at most 2 items"},
    {NULL, "{a.b: c}",
        "v.a.b: Invalid value: \"string\": v.a.b in body must be of type integer: \"string\""},
    {"{type: object, additionalProperties: false}", "{a: 1}",
        "v: Invalid value: \"a\": v.a in body is a forbidden property"},
    {"{type: object, required: [a], properties: {a: {type: string}}}", "{}", "v.a: Required value"},
    {NULL, "{a: null}", "v.a: Required value"},
    {NULL, "a", "v: Invalid value: \"string\": v in body must be of type object: \"string\""},
    {"{type: object, properties: {a: {type: integer}, b: {type: integer}}, oneOf: [{required: "
     "[a]}, {required: [b]}]}",
        "{a: 1}", ""},
    {NULL, "{}",
        "<nil>: Invalid value: \"\": \"v\" must validate one and only one schema (oneOf). "
        "Found none valid | v.a: Required value"},
    {NULL, "{a: 1, b: 2}",
        "<nil>: Invalid value: \"\": \"v\" must validate one and only one schema (oneOf). "
        "Found 2 valid alternatives"},
    {"{type: integer, anyOf: [{maximum: 1}, {minimum: 9}], allOf: [{minimum: 0}], not: {enum: "
     "[10]}}",
        "5",
        "<nil>: Invalid value: \"\": \"v\" must validate at least one schema (anyOf) | v: "
        "Invalid value: 5: v in body should be less than or equal to 1"},
    {NULL, "-1",
        "v: Invalid value: -1: v in body should be greater than or equal to 0 | <nil>: Invalid "
        "value: \"\": \"v\" must validate all the schemas (allOf). None validated"},
    {NULL, "10", "<nil>: Invalid value: \"\": \"v\" must not validate the schema (not)"},
    {"{type: array, x-kubernetes-list-type: set, items: {type: string}}", "[a, b, a, a]",
        "v[2]: Duplicate value: \"a\""},
    {"{type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [k], items: "
     "{type: object, properties: {k: {type: string, default: a}}}}",
        "[{k: a}, {}]", "v[1]: Duplicate value: {\"k\":\"a\"}"},
    {NULL, "[{k: b}, {}]", ""},
    {"{type: object, x-kubernetes-embedded-resource: true, "
     "x-kubernetes-preserve-unknown-fields: true}",
        "{}", "v.apiVersion: Required value | v.kind: Required value"},
    {NULL, "{apiVersion: a/b/c, kind: A}",
        "v.apiVersion: Invalid value: \"a/b/c\": unexpected GroupVersion string: a/b/c"},
    {NULL, "{apiVersion: v1, kind: A, metadata: {name: a/b}}",
        "v.metadata.name: Invalid value: \"a/b\": may not contain '/'"},
    {NULL, "{apiVersion: v1, kind: A, metadata: {labels: {'': a}}}",
        "v.metadata.labels: Invalid value: \"\": name part must be non-empty | "
        "v.metadata.labels: Invalid value: \"\": name part must consist of alphanumeric "
        "characters, '-', '_' or '.', and must start and end with an alphanumeric character "
        "(e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
        "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"},
    {"{type: integer, x-kubernetes-validations: [{rule: 'self > 1'}]}", "1",
        "v: Invalid value: 1: failed rule: self > 1"},
    {NULL, "2", ""},
    {"{type: integer, maximum: 5, x-kubernetes-validations: [{rule: 'self < 5', message: too "
     "large}]}",
        "6",
        "v: Invalid value: 6: v in body should be less than or equal to 5 | v: Invalid value: "
        "6: too large"},
    {NULL, "a",
        "v: Invalid value: \"string\": v in body must be of type integer: \"string\" | <nil>: "
        "Invalid value: null: some validation rules were not checked because the object was "
        "invalid; correct the existing errors to complete validation"},
    {"{type: integer, x-kubernetes-validations: [{rule: 'self > 1', messageExpression: '''got "
     "'' + (self == 0 ? ''zero'' : ''one'')'}]}",
        "0", "v: Invalid value: 0: got zero"},
    {"{type: integer, x-kubernetes-validations: [{rule: 'self > 1', message: static, "
     "messageExpression: '1 / self == 1 ? '' '' : ''a'''}]}",
        "0", "v: Invalid value: 0: static"},
    {NULL, "1", "v: Invalid value: 1: static"},
    {"{type: object, properties: {a: {type: object, additionalProperties: {type: string}}}, "
     "x-kubernetes-validations: [{rule: 'false', reason: FieldValueForbidden, fieldPath: "
     "'.a[''b.c'']'}]}",
        "{}", "v.a[b.c]: Forbidden: failed rule: false"},
    {"{type: string, x-kubernetes-validations: [{rule: 'false', reason: FieldValueRequired}]}", "a",
        "v: Required value: failed rule: false"},
    {"{type: string, x-kubernetes-validations: [{rule: 'false', reason: FieldValueDuplicate}]}",
        "a", "v: Duplicate value: \"a\""},
    {"{type: object, properties: {a: {type: integer}}, x-kubernetes-validations: [{rule: "
     "'self.a == 1'}]}",
        "{}", "v: Invalid value: \"object\": no such key: a evaluating rule: self.a == 1"},
    {"{x-kubernetes-int-or-string: true, x-kubernetes-validations: [{rule: 'self > 1'}]}", "a",
        "v: Invalid value: \"\": 'no such overload': call arguments did not match a supported "
        "operator, function or macro signature for rule: self > 1"},
    {"{type: object, additionalProperties: {type: integer, x-kubernetes-validations: [{rule: "
     "'self > 1'}]}}",
        "{a: 1}", "v[a]: Invalid value: 1: failed rule: self > 1"},
    {"{type: string, format: duration, x-kubernetes-validations: [{rule: 'self > "
     "duration(''1h'')'}]}",
        "2h", ""},
    {NULL, "30m", "v: Invalid value: \"30m\": failed rule: self > duration('1h')"},
    {NULL, "1d", ""},
    {"{type: string, x-kubernetes-validations: [{rule: 'oldSelf.hasValue() || self == ''a''', "
     "optionalOldSelf: true}]}",
        "a", ""},
    {NULL, "b", "v: Invalid value: \"b\": failed rule: oldSelf.hasValue() || self == 'a'"},
};

TEST_WITH(values_are_checked, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;

    for (size_t i = 0; i < RIG_COUNT(values); i++) {
        struct doc object;

        install(rig, values[i].schema);
        object = object_with(rig, values[i].value);
        assert_string_equal(rig_validate(rig, rig->kind, &object, NULL), values[i].messages);
    }
}

/* Unchanged lists are not searched. The old object's duplicates stem from an earlier schema. */
TEST_WITH(an_update_may_have_duplicates_only_if_the_old_object_has_some, rig_create, rig_destroy)
{
    static const char *const lists[] = {"[1, 2]", "[2, 1]", "[1, 1]"};
    struct rig *rig = *cmocka_state;
    struct doc objects[9];

    install(rig, "{type: object, additionalProperties: {type: array, x-kubernetes-list-type: set, "
                 "items: {type: integer}}}");
    for (size_t i = 0; i < RIG_COUNT(objects); i++) {
        objects[i] = object_with(rig, RIG_TEXT(rig, "{a: %s, b: %s}", lists[i / 3], lists[i % 3]));
    }
    for (size_t old = 0; old < RIG_COUNT(objects); old++) {
        for (size_t i = 0; i < RIG_COUNT(objects); i++) {
            const char *as_new =
                RIG_TEXT(rig, "%s", rig_validate(rig, rig->kind, &objects[i], NULL));

            assert_string_equal(rig_validate(rig, rig->kind, &objects[i], &objects[old]),
                old / 3 == 2 || old % 3 == 2 ? "" : as_new);
        }
    }
}

TEST_WITH(updates_are_ratcheted_and_have_transition_rules, rig_create, rig_destroy)
{
    static const struct {
        const char *schema, *old, *value, *messages;
    } examples[] = {
        {"{type: object, properties: {a: {type: string, maxLength: 1}, b: {type: string}}}",
            "{a: aa}", "{a: aa, b: b}", ""},
        {NULL, "{a: aa}", "{a: bb}", "v.a: Too long: may not be more than 1 byte"},
        {"{type: object, required: [c], properties: {a: {type: string}, c: {type: string}}}",
            "{a: a}", "{a: a}", ""},
        {NULL, "{a: a}", "{a: b}", "v.c: Required value"},
        {"{type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [k], items: "
         "{type: object, required: [k], properties: {k: {type: string}, a: {type: integer, "
         "maximum: 1}}}}",
            "[{k: a, a: 2}]", "[{k: b}, {k: a, a: 2}]", ""},
        {NULL, "[{k: a, a: 2}]", "[{k: b, a: 2}]",
            "v[0].a: Invalid value: 2: v[0].a in body should be less than or equal to 1"},
        {"{type: array, items: {type: integer, maximum: 1}}", "[2]", "[2]", ""},
        {NULL, "[2]", "[2, 1]",
            "v[0]: Invalid value: 2: v[0] in body should be less than or equal to 1"},
        {"{type: array, x-kubernetes-list-type: set, items: {type: integer}}", "[1, 1]",
            "[1, 1, 2]", ""},
        {"{type: object, properties: {a: {type: integer, x-kubernetes-validations: [{rule: 'self > "
         "1'}]}, b: {type: integer}}}",
            "{a: 1}", "{a: 1, b: 1}", ""},
        {NULL, "{a: 1}", "{a: 0}", "v.a: Invalid value: 0: failed rule: self > 1"},
        {"{type: object, properties: {a: {type: integer, x-kubernetes-validations: [{rule: 'self > "
         "oldSelf'}]}, b: {type: integer}}}",
            "{a: 1}", "{a: 2}", ""},
        {NULL, "{a: 1}", "{a: 1, b: 1}", "v.a: Invalid value: 1: failed rule: self > oldSelf"},
        {"{type: array, x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [k], maxItems: 9, "
         "items: {type: object, required: [k], properties: {k: {type: string}, a: {type: integer, "
         "x-kubernetes-validations: [{rule: 'self == oldSelf'}]}}}}",
            "[{k: a, a: 1}, {k: b, a: 2}]", "[{k: b, a: 2}, {k: c, a: 1}]", ""},
        {NULL, "[{k: a, a: 1}, {k: b, a: 2}]", "[{k: b, a: 1}]",
            "v[0].a: Invalid value: 1: failed rule: self == oldSelf"},
    };
    struct rig *rig = *cmocka_state;

    for (size_t i = 0; i < RIG_COUNT(examples); i++) {
        struct doc object, old;

        install(rig, examples[i].schema);
        old = object_with(rig, examples[i].old);
        object = object_with(rig, examples[i].value);
        assert_string_equal(rig_validate(rig, rig->kind, &object, &old), examples[i].messages);
    }
}

TEST_WITH(metadata_is_checked_and_visible_to_rules, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;
    struct doc object;

    rig_install(rig, rig_definition(rig,
                         "{type: object, required: [kind], x-kubernetes-validations: [{rule: "
                         "'self.apiVersion + self.kind + "
                         "self.metadata.name == \"example.com/v1Thinga\"', message: other}]}",
                         ""));
    object = rig_object(rig, "");
    assert_string_equal(rig_validate(rig, rig->kind, &object, NULL), "");
    object = rig_decode(rig, rig->kind, rig_yaml(rig, "{metadata: {name: b}}"));
    assert_string_equal(rig_validate(rig, rig->kind, &object, NULL), "<nil>: Invalid value: other");
    object = rig_decode(rig, rig->kind, rig_yaml(rig, "{metadata: {name: A}}"));
    assert_non_null(
        strstr(rig_validate(rig, rig->kind, &object, NULL), "metadata.name: Invalid value: \"A\""));
}

TEST_WITH(finalizers_need_no_domain_and_name_prefixes_are_checked, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;
    struct doc object;

    install(rig, "{type: string}");
    object = rig_decode(
        rig, rig->kind, rig_yaml(rig, "{metadata: {name: a, generateName: a-, finalizers: [b]}}"));
    assert_string_equal(rig_validate(rig, rig->kind, &object, NULL), "");
    object = rig_decode(rig, rig->kind, rig_yaml(rig, "{metadata: {name: a, generateName: a/b}}"));
    assert_non_null(strstr(rig_validate(rig, rig->kind, &object, NULL), "RFC 1123 subdomain"));
    assert_string_equal(rig_validate(rig, rig->kind, &object, &object), "");
    assert_string_equal(rig_validate(rig, rig->kind, &object, (struct doc[]){rig_object(rig, "")}),
        "metadata.generateName: Invalid value: \"a/b\": may not contain '/'");
}

TEST_WITH(a_status_update_checks_only_the_status, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;
    struct doc old, object;

    rig_install(rig, rig_definition(rig,
                         "{type: object, required: [spec], properties: {spec: {type: object, "
                         "properties: {a: {type: integer}}}, "
                         "status: {type: object, properties: {a: {type: integer, maximum: 5}}}}}",
                         "subresources: {status: {}, scale: {specReplicasPath: .spec.a, "
                         "statusReplicasPath: .status.a}}"));
    old = rig_object(rig, "");
    object = rig_object(rig, "status: {a: 1}");
    assert_string_equal(rig_validate(rig, rig->kind, &object, &old), "");
    object = rig_object(rig, "status: {a: 6}");
    assert_string_equal(rig_validate(rig, rig->kind, &object, &old),
        "status.a: Invalid value: 6: a in body should be less than or equal to 5");
    object = rig_object(rig, "spec: {a: -1}");
    assert_string_equal(rig_validate(rig, rig->kind, &object, &old),
        ".spec.a: Invalid value: -1: should be a non-negative integer");
}

static struct doc numbers(struct rig *rig, int count)
{
    struct doc list = doc_array();

    for (int i = 0; i < count; i++) {
        tree_append(&rig->tree, &list, doc_int(i));
    }
    return list;
}

static const char *validate_value(struct rig *rig, struct doc value)
{
    struct doc object = rig_object(rig, "");

    tree_set(&rig->tree, &object, "v", value);
    return rig_validate(rig, rig->kind, &object, NULL);
}

#define SQUARE_RULE "x-kubernetes-validations: [{rule: 'self.all(a, self.all(b, a + b >= 0))'}]"

TEST_WITH(rules_stop_at_their_cost_limits, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;
    struct doc lists = doc_array();

    install(rig, "{type: array, maxItems: 900, items: {type: integer}, " SQUARE_RULE "}");
    assert_string_equal(validate_value(rig, numbers(rig, 10)), "");
    assert_non_null(strstr(validate_value(rig, numbers(rig, 900)), "call cost exceeds limit"));

    /* The estimate refuses this schema, but a stored one is not estimated again. */
    for (int i = 0; i < 20; i++) {
        tree_append(&rig->tree, &lists, numbers(rig, 330));
    }
    assert_int_equal(
        rig_compile(rig,
            (struct doc[]){rig_definition(rig,
                rig_root(rig,
                    "{type: array, items: {type: array, items: {type: integer}, " SQUARE_RULE "}}"),
                "")}),
        ERR_OK);
    assert_non_null(strstr(validate_value(rig, lists), "running out of cost budget"));
    assert_int_equal(rig->issues.count, 1);
}

TEST_WITH(validation_stops_at_its_step_limit, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;
    struct doc choices = numbers(rig, 7000);

    install(rig,
        RIG_TEXT(rig, "{type: array, items: {type: integer, enum: %s}}", rig_json(rig, &choices)));
    assert_string_equal(validate_value(rig, numbers(rig, 100)), "");
    assert_string_equal(validate_value(rig, choices),
        "<nil>: Forbidden: validation against the schema exceeds the limit of 20000000 steps");
}

static struct doc letters(struct rig *rig, size_t count)
{
    uint8_t *text = arena_alloc_text(&rig->arena, count);

    memset(text, 'a', count);
    return doc_string(bytes_of(text, count));
}

TEST_WITH(a_pattern_is_charged_for_its_work_and_named_at_the_limit, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;

    install(rig, "{type: string, pattern: 'b[ab]{1000}c|a$'}");
    assert_string_equal(validate_value(rig, letters(rig, 1000000)), "");
    install(rig, "{type: string, pattern: 'a[ab]{1000}c'}");
    assert_non_null(strstr(validate_value(rig, letters(rig, 1000000)),
        "v: Forbidden: matching the pattern 'a[ab]{1000}c' was stopped at the step limit"));
    assert_non_null(strstr(rig_messages(rig, &rig->issues), "the limit of 20000000 steps"));
}

static bool stop(struct meter *meter)
{
    (void)meter;
    return true;
}

static void assert_interrupted(struct rig *rig, struct doc value, const char *rule)
{
    struct meter meter = {.should_stop = stop};
    struct doc object = rig_object(rig, "");

    tree_set(&rig->tree, &object, "v", value);
    issues_init(&rig->issues, &rig->arena);
    rig->issues.meter = &meter;
    schema_validate(rig->kind, &object, NULL, &rig->issues);
    assert_int_equal(rig->issues.err, ERR_CANCELED);
    assert_in_range(meter.steps, METER_INTERVAL, 2 * METER_INTERVAL);
    assert_string_equal(meter.rule.text, rule);
}

TEST_WITH(a_meter_interrupts_patterns_and_rules, rig_create, rig_destroy)
{
    struct rig *rig = *cmocka_state;

    install(rig, "{type: string, pattern: 'a[ab]{100}c'}");
    assert_interrupted(rig, letters(rig, 10000), "v: pattern 'a[ab]{100}c'");
    install(rig, "{type: array, maxItems: 900, items: {type: integer}, " SQUARE_RULE "}");
    assert_interrupted(rig, numbers(rig, 900), "v: rule 'self.all(a, self.all(b, a + b >= 0))'");
}
