/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/field_compare.h"
#include "support/wire_vector.h"

struct fixture {
    struct arena arena;
    struct tree tree;
};

static int set_up(void **cmocka_state)
{
    struct fixture *fixture = test_malloc(sizeof *fixture);

    arena_init(&fixture->arena, 4 << 20);
    tree_init(&fixture->tree, &fixture->arena);
    *cmocka_state = fixture;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(fixture->tree.err, ERR_OK);
    arena_deinit(&fixture->arena);
    test_free(fixture);
    return 0;
}

static struct doc parse(struct fixture *fixture, const char *text)
{
    return wire_vector_json(text, &fixture->arena);
}

static void assert_doc(struct fixture *fixture, const struct doc *made, const char *expected)
{
    struct doc wanted = parse(fixture, expected);

    wire_vector_assert_equal(made, &wanted);
}

static const struct schema_struct *config_map(void)
{
    return schema_struct_find("io.k8s.api.core.v1.ConfigMap");
}

static void differences_are_told_apart(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct field_comparison comparison;
    struct doc before = parse(fixture,
        "{\"metadata\":{\"name\":\"a\"},\"data\":{\"x\":\"1\",\"y\":\"1\"},\"immutable\":false}");
    struct doc after = parse(fixture,
        "{\"metadata\":{\"name\":\"a\",\"labels\":{\"l\":\"1\"},\"finalizers\":[\"f\"]},"
        "\"data\":{\"x\":\"2\",\"z\":\"1\"}}");

    field_compare(&fixture->tree, config_map(), &before, &after, &comparison);
    assert_doc(fixture, &comparison.added,
        "{\"f:metadata\":{\"f:labels\":{\".\":{},\"f:l\":{}},"
        "\"f:finalizers\":{\".\":{},\"v:\\\"f\\\"\":{}}},\"f:data\":{\"f:z\":{}}}");
    assert_doc(fixture, &comparison.modified, "{\"f:data\":{\"f:x\":{}}}");
    assert_doc(fixture, &comparison.removed, "{\"f:data\":{\"f:y\":{}},\"f:immutable\":{}}");
}

#define ELEMENT_A(fields) "{\"f:env\":{\"k:{\\\"name\\\":\\\"A\\\"}\":{" fields "}}}"
#define REPEATED ELEMENT_A("")
#define SINGLE ELEMENT_A("\".\":{},\"f:name\":{},\"f:value\":{}")

static void elements_with_one_name_count_together(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    const struct schema_struct *spec = schema_struct_find("io.k8s.api.core.v1.Container");
    struct field_comparison comparison;
    struct doc before = parse(
        fixture, "{\"env\":[{\"name\":\"A\",\"value\":\"1\"},{\"name\":\"A\",\"value\":\"2\"}]}");
    struct doc after = parse(
        fixture, "{\"env\":[{\"name\":\"A\",\"value\":\"1\"},{\"name\":\"A\",\"value\":\"3\"}]}");

    field_compare(&fixture->tree, spec, &before, &after, &comparison);
    assert_doc(fixture, &comparison.modified, REPEATED);

    after = parse(fixture, "{\"env\":[{\"name\":\"A\",\"value\":\"1\"}]}");
    field_compare(&fixture->tree, spec, &before, &after, &comparison);
    assert_doc(fixture, &comparison.removed, REPEATED);
    assert_doc(fixture, &comparison.added, SINGLE);
    field_compare(&fixture->tree, spec, &after, &before, &comparison);
    assert_doc(fixture, &comparison.removed, SINGLE);
    assert_doc(fixture, &comparison.added, REPEATED);
    assert_doc(fixture, &comparison.modified, "{}");
}

static void what_is_applied_is_a_set(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    const struct schema_struct *container = schema_struct_find("io.k8s.api.core.v1.Container");
    struct doc set;
    struct error error = {0};
    struct doc config = parse(fixture,
        "{\"name\":\"c\",\"command\":[\"a\"],\"resources\":{},\"ports\":[{\"containerPort\":80}],"
        "\"unknown\":1}");
    struct doc twice = parse(
        fixture, "{\"ports\":[{\"containerPort\":80},{\"containerPort\":80,\"name\":\"x\"}]}");

    assert_int_equal(field_set_of(&fixture->tree, container, &config, &set, &error), ERR_OK);
    assert_doc(fixture, &set,
        "{\"f:name\":{},\"f:command\":{},\"f:resources\":{},\"f:ports\":"
        "{\"k:{\\\"containerPort\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\":"
        "{\".\":{},\"f:containerPort\":{}}}}");
    assert_int_equal(field_set_of(&fixture->tree, container, &twice, &set, &error), ERR_DUPLICATE);
    assert_string_equal(
        error.text, ".ports: duplicate entries for key [containerPort=80,protocol=\"TCP\"]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(differences_are_told_apart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(elements_with_one_name_count_together, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_applied_is_a_set, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
