/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/doc_json.h"
#include "schema/builtin.h"
#include "schema/removal.h"

#define NOW 1767323045 /* 2026-01-02T03:04:05Z */

struct fixture {
    struct arena arena;
    struct tree tree;
    struct doc doc;
};

static int set_up(void **cmocka_state)
{
    struct fixture *fixture = test_malloc(sizeof *fixture);

    arena_init(&fixture->arena, 1 << 20);
    tree_init(&fixture->tree, &fixture->arena);
    *cmocka_state = fixture;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    arena_deinit(&fixture->arena);
    test_free(fixture);
    return 0;
}

static enum removal_outcome begin(struct fixture *fixture, const char *plural, const char *text,
    int64_t grace, enum removal_propagation propagation)
{
    struct removal_options options = {
        .grace_seconds = grace, .propagation = propagation, .now = NOW};
    const struct schema_kind *kind =
        schema_resource_find(bytes_of_string(""), bytes_of_string("v1"), bytes_of_string(plural));
    enum removal_outcome outcome;

    assert_int_equal(
        doc_json_decode(bytes_of_string(text), &fixture->arena, &fixture->doc, NULL), ERR_OK);
    outcome = removal_begin(&fixture->tree, kind, &options, &fixture->doc);
    assert_int_equal(fixture->tree.err, ERR_OK);
    return outcome;
}

static void assert_metadata(struct fixture *fixture, const char *expected)
{
    struct doc wanted;

    assert_int_equal(
        doc_json_decode(bytes_of_string(expected), &fixture->arena, &wanted, NULL), ERR_OK);
    assert_true(doc_is_equal(doc_get(&fixture->doc, bytes_of_string("metadata")), &wanted));
}

#define RUNNING                                                                                    \
    "\"spec\":{\"nodeName\":\"n\",\"terminationGracePeriodSeconds\":30},"                          \
    "\"status\":{\"phase\":\"Running\"}}"

static void a_running_pod_gets_its_time(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(
        begin(fixture, "pods", "{\"metadata\":{\"name\":\"p\",\"generation\":1}," RUNNING,
            REMOVAL_GRACE_DEFAULT, REMOVAL_BACKGROUND),
        REMOVAL_MARKED);
    assert_metadata(fixture,
        "{\"name\":\"p\",\"generation\":2,\"deletionTimestamp\":\"2026-01-02T03:04:35Z\","
        "\"deletionGracePeriodSeconds\":30}");
    assert_false(removal_is_complete(builtin_kind(KIND_POD), &fixture->doc));
}

static void the_time_of_a_pod_is_only_shortened(void **cmocka_state)
{
    static const char pod[] =
        "{\"metadata\":{\"generation\":2,\"deletionTimestamp\":\"2026-01-02T03:04:35Z\","
        "\"deletionGracePeriodSeconds\":30}," RUNNING;
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(
        begin(fixture, "pods", pod, REMOVAL_GRACE_DEFAULT, REMOVAL_AS_SET), REMOVAL_PENDING);
    assert_int_equal(begin(fixture, "pods", pod, 60, REMOVAL_AS_SET), REMOVAL_PENDING);
    assert_int_equal(begin(fixture, "pods", pod, 10, REMOVAL_AS_SET), REMOVAL_MARKED);
    assert_metadata(fixture, "{\"generation\":2,\"deletionTimestamp\":\"2026-01-02T03:04:15Z\","
                             "\"deletionGracePeriodSeconds\":10}");
    assert_int_equal(begin(fixture, "pods", pod, 0, REMOVAL_AS_SET), REMOVAL_NOW);
}

static void a_shorter_grace_period_does_not_end_in_the_past(void **cmocka_state)
{
    static const char pod[] = "{\"metadata\":{\"deletionTimestamp\":\"2026-01-02T03:04:35Z\","
                              "\"deletionGracePeriodSeconds\":600}," RUNNING;
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(begin(fixture, "pods", pod, 5, REMOVAL_AS_SET), REMOVAL_MARKED);
    assert_metadata(fixture,
        "{\"deletionTimestamp\":\"2026-01-02T03:04:05Z\",\"deletionGracePeriodSeconds\":1}");
    assert_int_equal(begin(fixture, "pods", pod, 0, REMOVAL_AS_SET), REMOVAL_NOW);
}

static void a_pod_that_runs_nowhere_goes_at_once(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(
        begin(fixture, "pods", "{\"metadata\":{},\"spec\":{\"terminationGracePeriodSeconds\":30}}",
            REMOVAL_GRACE_DEFAULT, REMOVAL_AS_SET),
        REMOVAL_NOW);
    assert_int_equal(begin(fixture, "pods",
                         "{\"metadata\":{},\"spec\":{\"nodeName\":\"n\"},"
                         "\"status\":{\"phase\":\"Failed\"}}",
                         30, REMOVAL_AS_SET),
        REMOVAL_NOW);
    assert_int_equal(
        begin(fixture, "pods", "{\"metadata\":{}," RUNNING, 0, REMOVAL_AS_SET), REMOVAL_NOW);
    assert_true(removal_is_complete(builtin_kind(KIND_POD), &fixture->doc));
}

static void finalizers_hold_an_object(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(begin(fixture, "configmaps", "{\"metadata\":{\"finalizers\":[\"a/b\"]}}", 5,
                         REMOVAL_BACKGROUND),
        REMOVAL_MARKED);
    assert_metadata(fixture,
        "{\"finalizers\":[\"a/b\"],\"deletionTimestamp\":\"2026-01-02T03:04:05Z\","
        "\"deletionGracePeriodSeconds\":0}");
    assert_int_equal(begin(fixture, "configmaps",
                         "{\"metadata\":{\"finalizers\":[\"a/b\"],\"deletionTimestamp\":"
                         "\"2026-01-02T03:04:05Z\",\"deletionGracePeriodSeconds\":0}}",
                         5, REMOVAL_BACKGROUND),
        REMOVAL_PENDING);
    assert_int_equal(
        begin(fixture, "configmaps", "{\"metadata\":{}}", 5, REMOVAL_BACKGROUND), REMOVAL_NOW);
}

static void the_way_of_dependents_is_a_finalizer(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(begin(fixture, "configmaps", "{\"metadata\":{\"finalizers\":[\"orphan\"]}}",
                         REMOVAL_GRACE_DEFAULT, REMOVAL_FOREGROUND),
        REMOVAL_MARKED);
    assert_metadata(fixture, "{\"finalizers\":[\"foregroundDeletion\"],\"deletionTimestamp\":"
                             "\"2026-01-02T03:04:05Z\",\"deletionGracePeriodSeconds\":0}");
    assert_int_equal(begin(fixture, "configmaps", "{\"metadata\":{\"finalizers\":[\"orphan\"]}}",
                         REMOVAL_GRACE_DEFAULT, REMOVAL_BACKGROUND),
        REMOVAL_NOW);
    assert_int_equal(
        begin(fixture, "configmaps", "{\"metadata\":{}}", REMOVAL_GRACE_DEFAULT, REMOVAL_ORPHAN),
        REMOVAL_MARKED);
}

static void who_does_not_say_may_keep_dependents(void **cmocka_state)
{
    struct fixture *fixture = *cmocka_state;

    assert_int_equal(begin(fixture, "configmaps", "{\"metadata\":{}}", REMOVAL_GRACE_DEFAULT,
                         REMOVAL_AS_SET_ELSE_ORPHAN),
        REMOVAL_MARKED);
    assert_metadata(fixture, "{\"finalizers\":[\"orphan\"],\"deletionTimestamp\":"
                             "\"2026-01-02T03:04:05Z\",\"deletionGracePeriodSeconds\":0}");
    assert_int_equal(
        begin(fixture, "configmaps", "{\"metadata\":{\"finalizers\":[\"foregroundDeletion\"]}}",
            REMOVAL_GRACE_DEFAULT, REMOVAL_AS_SET_ELSE_ORPHAN),
        REMOVAL_MARKED);
    assert_metadata(fixture, "{\"finalizers\":[\"foregroundDeletion\"],\"deletionTimestamp\":"
                             "\"2026-01-02T03:04:05Z\",\"deletionGracePeriodSeconds\":0}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_running_pod_gets_its_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_time_of_a_pod_is_only_shortened, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_shorter_grace_period_does_not_end_in_the_past, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pod_that_runs_nowhere_goes_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(finalizers_hold_an_object, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_way_of_dependents_is_a_finalizer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_does_not_say_may_keep_dependents, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
