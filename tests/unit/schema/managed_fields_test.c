/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "schema/managed_fields.h"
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

static struct managed_fields_writer writer(const char *manager)
{
    return (struct managed_fields_writer){.manager = bytes_of_string(manager),
        .version = bytes_of_string("v1"),
        .now = bytes_of_string("2026-01-02T03:04:05Z")};
}

/* Apply `config` to `live`, which becomes the result with its managers. */
static enum err apply(struct fixture *fixture, struct doc *live, const char *config,
    const char *manager, bool is_forced, struct managed_fields_apply *out_apply)
{
    struct managed_fields_writer who = writer(manager);
    struct doc wanted = parse(fixture, config);
    struct error error = {0};
    enum err err;

    *out_apply = (struct managed_fields_apply){.is_forced = is_forced};
    err =
        managed_fields_apply(&fixture->tree, config_map(), live, &wanted, &who, out_apply, &error);
    if (err == ERR_OK) {
        struct doc metadata =
            tree_shallow(&fixture->tree, doc_get(&out_apply->merged, bytes_of_string("metadata")));
        tree_set(&fixture->tree, &metadata, "managedFields", out_apply->managers);
        tree_set(&fixture->tree, &out_apply->merged, "metadata", metadata);
        *live = out_apply->merged;
    }
    return err;
}

static void an_update_gives_the_changed_fields_to_its_manager(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct managed_fields_writer who = writer("a");
    struct doc empty = parse(fixture, "{\"metadata\":{}}");
    struct doc first =
        parse(fixture, "{\"metadata\":{\"name\":\"m\"},\"data\":{\"x\":\"1\",\"y\":\"1\"}}");
    struct doc list =
        managed_fields_update(&fixture->tree, config_map(), &empty, &first, true, &who);
    struct doc second;

    assert_doc(fixture, &list,
        "[{\"manager\":\"a\",\"operation\":\"Update\",\"apiVersion\":\"v1\",\"time\":"
        "\"2026-01-02T03:04:05Z\",\"fieldsType\":\"FieldsV1\",\"fieldsV1\":"
        "{\"f:data\":{\".\":{},\"f:x\":{},\"f:y\":{}}}}]");
    tree_set(&fixture->tree, tree_member(&first, "metadata"), "managedFields", list);
    second = parse(fixture, "{\"metadata\":{\"name\":\"m\"},\"data\":{\"x\":\"2\"}}");
    who = writer("b");
    list = managed_fields_update(&fixture->tree, config_map(), &first, &second, false, &who);
    assert_int_equal(list.count, 2);
    assert_true(text_is(tree_text(&list.elements[1], "manager"), "b"));
    assert_null(doc_lookup(&list.elements[0], "fieldsV1.f:data.f:x"));
    assert_null(doc_lookup(&list.elements[0], "fieldsV1.f:data.f:y"));
    assert_non_null(doc_lookup(&list.elements[1], "fieldsV1.f:data.f:x"));
}

static void an_apply_conflicts_with_what_others_own(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct managed_fields_apply made;
    struct doc live = parse(fixture, "{\"metadata\":{}}");

    assert_int_equal(apply(fixture, &live, "{\"metadata\":{\"name\":\"m\"},\"data\":{\"x\":\"1\"}}",
                         "a", false, &made),
        ERR_OK);
    assert_int_equal(apply(fixture, &live, "{\"metadata\":{\"name\":\"m\"},\"data\":{\"x\":\"2\"}}",
                         "b", false, &made),
        ERR_CONFLICT);
    assert_int_equal(made.conflicts_count, 1);
    assert_true(text_is(made.conflicts[0].manager, "\"a\""));
    assert_true(text_is(made.conflicts[0].field, ".data.x"));
    assert_int_equal(apply(fixture, &live, "{\"metadata\":{\"name\":\"m\"},\"data\":{\"x\":\"2\"}}",
                         "b", true, &made),
        ERR_OK);
    assert_int_equal(made.managers.count, 1);
    assert_true(text_is(tree_text(&made.managers.elements[0], "manager"), "b"));
}

static void what_is_no_longer_applied_goes_unless_somebody_else_has_it(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct managed_fields_apply made;
    struct doc live = parse(fixture, "{\"metadata\":{}}");

    assert_int_equal(apply(fixture, &live,
                         "{\"metadata\":{\"name\":\"m\",\"labels\":{\"l\":\"1\"}},"
                         "\"data\":{\"x\":\"1\",\"y\":\"1\"}}",
                         "a", false, &made),
        ERR_OK);
    assert_int_equal(apply(fixture, &live, "{\"metadata\":{\"name\":\"m\"},\"data\":{\"x\":\"1\"}}",
                         "b", false, &made),
        ERR_OK);
    assert_int_equal(
        apply(fixture, &live, "{\"metadata\":{\"name\":\"m\"},\"data\":{}}", "a", false, &made),
        ERR_OK);
    assert_true(text_is(doc_bytes(doc_lookup(&live, "data.x")), "1"));
    assert_null(doc_lookup(&live, "data.y"));
    assert_null(doc_lookup(&live, "metadata.labels"));
    assert_true(text_is(doc_bytes(doc_lookup(&live, "metadata.name")), "m"));
}

static void objects_are_alike_whatever_the_times(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc a = parse(fixture, "{\"metadata\":{\"managedFields\":[{\"time\":\"1\"}]}}");
    struct doc b = parse(fixture, "{\"metadata\":{\"managedFields\":[{\"time\":\"2\"}]}}");
    struct doc c = parse(fixture, "{\"metadata\":{\"managedFields\":[{\"manager\":\"m\"}]}}");

    assert_true(managed_fields_are_alike(&fixture->tree, &a, &b));
    assert_false(managed_fields_are_alike(&fixture->tree, &a, &c));
}

static void too_many_updaters_are_put_together(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;
    struct doc live = parse(fixture, "{\"metadata\":{\"name\":\"m\"}}");

    for (unsigned i = 0; i < 15; i++) {
        struct doc next = tree_shallow(&fixture->tree, &live);
        struct doc data = doc_object();
        const struct doc *old = doc_get(&live, bytes_of_string("data"));
        struct doc metadata =
            tree_shallow(&fixture->tree, doc_get(&live, bytes_of_string("metadata")));
        struct managed_fields_writer who = writer("");
        if (old != NULL) {
            data = tree_shallow(&fixture->tree, old);
        }
        who.manager = text_format(&fixture->arena, "m%u", i);
        who.now = text_format(&fixture->arena, "2026-01-02T03:04:%02uZ", i);
        tree_set_bytes(
            &fixture->tree, &data, text_format(&fixture->arena, "k%u", i), doc_text("1"));
        tree_set(&fixture->tree, &next, "data", data);
        tree_set(&fixture->tree, &metadata, "managedFields",
            managed_fields_update(&fixture->tree, config_map(), &live, &next, i == 0, &who));
        tree_set(&fixture->tree, &next, "metadata", metadata);
        live = next;
    }
    assert_int_equal(
        tree_count(doc_lookup(&live, "metadata.managedFields")), MANAGED_FIELDS_UPDATERS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            an_update_gives_the_changed_fields_to_its_manager, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_apply_conflicts_with_what_others_own, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            what_is_no_longer_applied_goes_unless_somebody_else_has_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(objects_are_alike_whatever_the_times, set_up, tear_down),
        cmocka_unit_test_setup_teardown(too_many_updaters_are_put_together, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
