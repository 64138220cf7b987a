/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "schema/discovery.h"
#include "support/wire_vector.h"

static void assert_recorded(const char *name, const struct doc *made, struct arena *arena)
{
    struct wire_vector vector;

    wire_vector_load(&vector, name, arena);
    assert_true(wire_vector_matches(&vector, made, arena, name));
}

static const struct discovery *builtin(struct arena *arena)
{
    static struct discovery discovery;

    assert_int_equal(discovery_init(&discovery, NULL, 0, arena), ERR_OK);
    return &discovery;
}

static void resources_are_listed_as_recorded(void **cmocka_state)
{
    static const struct {
        const char *name, *group;
    } cases[] = {{"004-api-v1-resources", ""}, {"005-apps-v1-resources", "apps"},
        {"008-rbac-v1-resources", "rbac.authorization.k8s.io"}};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 24};
    struct doc made;
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(discovery_resources(builtin(&arena), bytes_of_string(cases[i].group),
                             bytes_of_string("v1"), &made),
            ERR_OK);
        assert_recorded(cases[i].name, &made, &arena);
    }
    assert_int_equal(
        discovery_resources(builtin(&arena), bytes_of_string("apps"), bytes_of_string("v2"), &made),
        ERR_NOT_FOUND);
}

static void groups_are_listed_as_recorded(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 24};
    struct doc made;
    (void)cmocka_state;

    assert_int_equal(discovery_groups(builtin(&arena), &made), ERR_OK);
    assert_recorded("003-apis-legacy", &made, &arena);
    assert_int_equal(discovery_group(builtin(&arena), bytes_of_string("apps"), &made), ERR_OK);
    assert_recorded("009-apigroup-apps", &made, &arena);
    assert_int_equal(
        discovery_group(builtin(&arena), bytes_of_string("nope"), &made), ERR_NOT_FOUND);
    assert_int_equal(discovery_group(builtin(&arena), bytes_of_string(""), &made), ERR_NOT_FOUND);
}

static void the_core_has_one_version(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc made, expected;
    (void)cmocka_state;

    arena_init(&arena, 1 << 16);
    assert_int_equal(discovery_core_versions("192.0.2.10:6443", &arena, &made), ERR_OK);
    expected = wire_vector_json(
        "{\"kind\":\"APIVersions\",\"versions\":[\"v1\"],\"serverAddressByClientCIDRs\":[{"
        "\"clientCIDR\":\"0.0.0.0/0\",\"serverAddress\":\"192.0.2.10:6443\"}]}",
        &arena);
    wire_vector_assert_equal(&made, &expected);
}

static void aggregated_discovery_is_as_recorded(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 24};
    struct doc made;
    (void)cmocka_state;

    assert_int_equal(discovery_aggregated(builtin(&arena), true, &made), ERR_OK);
    assert_recorded("149-agg-discovery-api", &made, &arena);
    assert_int_equal(discovery_aggregated(builtin(&arena), false, &made), ERR_OK);
    assert_recorded("150-agg-discovery-apis", &made, &arena);
}

static void a_small_arena_is_an_error(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct doc made;
    (void)cmocka_state;

    arena_init(&arena, 16384);
    assert_int_equal(discovery_aggregated(builtin(&arena), true, &made), ERR_TOO_BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(resources_are_listed_as_recorded),
        cmocka_unit_test(groups_are_listed_as_recorded),
        cmocka_unit_test(the_core_has_one_version),
        cmocka_unit_test(aggregated_discovery_is_as_recorded),
        cmocka_unit_test(a_small_arena_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
