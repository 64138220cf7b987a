/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/apply/client_side_apply.h"

#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/schema_decode.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define ENTRY(manager, fields)                                                                     \
    "{manager: " manager ", operation: Update, apiVersion: v1, fieldsType: FieldsV1, fieldsV1: "   \
    "{" fields "}}"
#define ANNOTATION "'f:metadata': {'f:annotations': {'f:" CLIENT_SIDE_APPLY_ANNOTATION "': {}}}"
#define CLIENT ENTRY("kubectl-client-side-apply", "'f:data': {'f:a': {}, 'f:b': {}}, " ANNOTATION)
#define LAST "{\"apiVersion\":\"v1\",\"data\":{\"a\":\"x\",\"b\":\"x\",\"c\":\"x\"}}"
/* Somebody else has changed the key c since the client-side apply. */
#define MANAGERS CLIENT "," ENTRY("kubectl-edit", "'f:data': {'f:c': {}}")

static struct managed_fields_apply result;

static enum err apply(const char *manager, const char *managers, const char *last, const char *data)
{
    const struct managed_fields_writer writer = {
        .manager = bytes_of_string(manager), .version = bytes_of_string("v1")};
    struct doc live;
    const struct client_side_apply input = {yaml_doc_tree(), builtin_kind(KIND_CONFIG_MAP)->object,
        &live, yaml_doc("{metadata: {name: m}, data: {%s}}", data), &writer};
    struct error error = {0};
    enum err err = schema_decode(input.object,
        yaml_doc("{metadata: {name: m, uid: u, managedFields: [%s], annotations: {%s: '%s'}},"
                 " data: {a: x, b: x, c: edited}}",
            managers, CLIENT_SIDE_APPLY_ANNOTATION, last),
        yaml_doc_arena(), &live, NULL, NULL);

    assert_int_equal(err, ERR_OK);
    result = (struct managed_fields_apply){0};
    TRY(client_side_apply_merge(&input, &result, &error));
    return client_side_apply_migrate(&input, &result, &error);
}

static const char *managers(void)
{
    struct bytes text = bytes_of_string("");

    FOR_EACH (entry, &result.managers) {
        text = text_format(yaml_doc_arena(), "%.*s%.*s ", TEXT_OF(text),
            TEXT_OF(GET_TEXT(entry, ManagedFieldsEntry.manager)));
    }
    return (const char *)text.base;
}

static bool has_annotation(void)
{
    return GET_COUNT(&result.merged, Object.metadata.annotations) > 0;
}

TEST(a_value_changes_and_a_dropped_key_is_removed)
{
    assert_int_equal(apply("kubectl", MANAGERS, LAST, "a: new"), ERR_OK);
    yaml_doc_assert(GET(&result.merged, ConfigMap.data), "{a: new, c: edited}");
    assert_string_equal(managers(), "kubectl kubectl-last-applied kubectl-edit ");
    assert_true(has_annotation());
}

TEST(a_value_that_others_changed_is_still_a_conflict)
{
    assert_int_equal(apply("kubectl", MANAGERS, LAST, "a: new, c: new"), ERR_CONFLICT);
    assert_int_equal(result.conflicts_count, 1);
    assert_true(text_is(result.conflicts[0].field, ".data.c"));
}

TEST(another_manager_has_conflicts_and_drops_the_annotation)
{
    assert_int_equal(apply("ci", MANAGERS, LAST, "a: new"), ERR_CONFLICT);
    assert_int_equal(apply("ci", MANAGERS, LAST, "a: x"), ERR_OK);
    yaml_doc_assert(GET(&result.merged, ConfigMap.data), "{a: x, c: edited}");
    assert_string_equal(managers(), "ci kubectl-edit ");
    assert_false(has_annotation());
}

TEST(an_unusable_annotation_excuses_no_conflict)
{
    assert_int_equal(apply("kubectl", MANAGERS, "{", "a: new"), ERR_CONFLICT);
    assert_int_equal(apply("kubectl", MANAGERS, "[]", "a: new"), ERR_CONFLICT);
    assert_int_equal(
        apply("kubectl", MANAGERS, "{\"apiVersion\":\"v2\",\"data\":{\"a\":\"x\"}}", "a: new"),
        ERR_CONFLICT);
}

TEST(an_object_without_managers_is_migrated_too)
{
    assert_int_equal(apply("kubectl", "", LAST, "a: new, c: new"), ERR_CONFLICT);
    assert_int_equal(result.conflicts_count, 1);
    assert_int_equal(apply("kubectl", "", LAST, "a: new, c: edited"), ERR_OK);
    yaml_doc_assert(GET(&result.merged, ConfigMap.data), "{a: new, c: edited}");
}
