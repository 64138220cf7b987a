/* SPDX-License-Identifier: Apache-2.0 */
/* The validation rules of real CustomResourceDefinitions, with the types of their schemas. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <unistd.h>

#include "base/auto.h"
#include "cel_rig.h"

#define DATA TESTS_DIR RIG_DATA

struct survey {
    struct arena *arena;
    size_t rules, failures;
    uint64_t cost_max;
};

static void compile(
    struct survey *survey, const struct doc *rule, const char *key, const struct cel_type *type)
{
    AUTO(cel_program_destroy) struct cel_program *program = NULL;
    struct cel_type optional = {.kind = CEL_OPTIONAL, .element = type};
    struct cel_variable variables[] = {
        {"self", type}, {"oldSelf", rig_flag(rule, "optionalOldSelf") ? &optional : type}};
    struct cel_environment environment = {.variables = variables, .count = 2};
    bool is_rule = strcmp(key, "rule") == 0;
    struct bytes source = rig_text(rule, key);
    struct error error = {0};

    if (source.size == 0) {
        return;
    }
    survey->rules += is_rule;
    if (cel_compile(source, &environment, &program, &error) == ERR_OK) {
        uint64_t cost = cel_program_cost(program);

        survey->cost_max = cost > survey->cost_max ? cost : survey->cost_max;
        if (cel_program_type(program)->kind == (is_rule ? CEL_BOOL : CEL_STRING) &&
            cost <= CEL_ESTIMATED_COST_MAX) {
            return;
        }
        error_set(&error, ERR_INVALID, "wrong type, or too costly at %zu", (size_t)cost);
    }
    survey->failures++;
    print_error("%.*s: %s\n", TEXT_OF(source), error.text);
}

static void visit(struct survey *survey, const struct doc *schema, const struct cel_type *type)
{
    const struct doc *rules = doc_lookup(schema, "x-kubernetes-validations");
    const struct rig_type *rig = type->context;

    for (size_t i = 0; rules != NULL && i < rules->count; i++) {
        compile(survey, &rules->elements[i], "rule", type);
        compile(survey, &rules->elements[i], "messageExpression", type);
    }
    if (type->element != NULL) {
        visit(survey, doc_lookup(schema, type->kind == CEL_MAP ? "additionalProperties" : "items"),
            type->element);
    }
    for (size_t i = 0; rig->properties != NULL && i < rig->properties->count; i++) {
        visit(survey, &rig->properties->members[i].value, rig->fields[i]);
    }
}

static void assert_rules_compile(FILE *file)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct survey survey = {.arena = &arena};

    assert_non_null(file);
    arena_init(&arena, RIG_ARENA_MAX);
    for (const struct doc *json; (json = rig_next(&arena, file)) != NULL; arena_reset(&arena)) {
        const struct doc *versions = doc_lookup(
            json, doc_lookup(json, "object") != NULL ? "object.spec.versions" : "spec.versions");

        for (size_t i = 0; versions != NULL && i < versions->count; i++) {
            const struct doc *schema = doc_lookup(&versions->elements[i], "schema.openAPIV3Schema");

            visit(&survey, schema, rig_type(&arena, schema, true));
        }
    }
    print_message("%zu rules, highest estimated cost %zu\n", survey.rules, (size_t)survey.cost_max);
    assert_int_equal(survey.failures, 0);
    assert_true(survey.rules > 100);
}

static void rules_of_gateway_api_compile(void **state)
{
    FILE *file = fopen(DATA "gateway-definitions.jsonl", "r");

    (void)state;
    assert_rules_compile(file);
    fclose(file);
}

static void rules_of_other_projects_compile(void **state)
{
    FILE *pipe = popen("xz -dc '" DATA "definitions.jsonl.xz'", "r");

    (void)state;
    assert_rules_compile(pipe);
    assert_int_equal(pclose(pipe), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rules_of_gateway_api_compile),
        cmocka_unit_test(rules_of_other_projects_compile),
    };

    if (access(DATA, R_OK) != 0) {
        printf("not tested: there is no %s\n", DATA);
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
