/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "schema/field_merge.h"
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

static const struct schema_struct *container(void)
{
    return schema_struct_find("io.k8s.api.core.v1.Container");
}

static void lists_with_keys_are_merged_in_the_new_order(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc live =
        parse(fixture, "{\"name\":\"c\",\"args\":[\"1\"],\"env\":[{\"name\":\"A\",\"value\":\"1\"},"
                       "{\"name\":\"X\"},{\"name\":\"B\",\"value\":\"1\"}]}");
    struct doc config =
        parse(fixture, "{\"args\":[\"2\"],\"env\":[{\"name\":\"B\"},{\"name\":\"N\"},"
                       "{\"name\":\"A\",\"value\":\"2\"}]}");
    struct doc made = field_merge(&fixture->tree, container(), &live, &config);

    assert_doc(fixture, &made,
        "{\"name\":\"c\",\"args\":[\"2\"],\"env\":[{\"name\":\"X\"},{\"name\":\"B\",\"value\":"
        "\"1\"},"
        "{\"name\":\"N\"},{\"name\":\"A\",\"value\":\"2\"}]}");
}

static void what_is_new_comes_behind_what_others_have(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc live =
        parse(fixture, "{\"env\":[{\"name\":\"X\"},{\"name\":\"A\"},{\"name\":\"Y\"}]}");
    struct doc config = parse(fixture, "{\"env\":[{\"name\":\"N\"},{\"name\":\"A\"}]}");
    struct doc made = field_merge(&fixture->tree, container(), &live, &config);

    assert_doc(fixture, &made,
        "{\"env\":[{\"name\":\"X\"},{\"name\":\"N\"},{\"name\":\"A\"},{\"name\":\"Y\"}]}");
}

static void fields_and_elements_are_taken_out(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc doc =
        parse(fixture, "{\"name\":\"c\",\"image\":\"i\",\"env\":[{\"name\":\"A\",\"value\":\"1\"},"
                       "{\"name\":\"B\",\"value\":\"1\"}]}");
    struct doc set =
        parse(fixture, "{\"f:image\":{},\"f:env\":{\"k:{\\\"name\\\":\\\"A\\\"}\":{\".\":{}},"
                       "\"k:{\\\"name\\\":\\\"B\\\"}\":{\"f:value\":{}}}}");
    struct doc made = field_remove(&fixture->tree, container(), &doc, &set);

    assert_doc(fixture, &made, "{\"name\":\"c\",\"env\":[{\"name\":\"B\"}]}");
}

static void an_apply_removes_a_structure_with_its_last_field(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc doc = parse(fixture, "{\"name\":\"c\",\"securityContext\":{\"runAsUser\":1}}");
    struct doc set = parse(fixture, "{\"f:securityContext\":{\"f:runAsUser\":{}}}");
    struct doc made = field_prune(&fixture->tree, container(), &doc, &set);

    assert_doc(fixture, &made, "{\"name\":\"c\"}");
    made = field_remove(&fixture->tree, container(), &doc, &set);
    assert_doc(fixture, &made, "{\"name\":\"c\",\"securityContext\":{}}");
}

static void fields_that_lead_to_others_are_named(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    const struct schema_struct *object = schema_struct_find("io.k8s.api.core.v1.ConfigMap");
    struct doc set = parse(fixture, "{\"f:metadata\":{\"f:labels\":{\"f:a\":{}}}}");
    struct doc made = field_set_named(&fixture->tree, object, &set);

    assert_doc(fixture, &made, "{\"f:metadata\":{\".\":{},\"f:labels\":{\".\":{},\"f:a\":{}}}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            lists_with_keys_are_merged_in_the_new_order, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            what_is_new_comes_behind_what_others_have, set_up, tear_down),
        cmocka_unit_test_setup_teardown(fields_and_elements_are_taken_out, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            an_apply_removes_a_structure_with_its_last_field, set_up, tear_down),
        cmocka_unit_test_setup_teardown(fields_that_lead_to_others_are_named, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
