/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/pod_resources.h"

#include "base/auto.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define FULL "{\"cpu\":\"1\",\"memory\":\"1Gi\"}"

TEST(qos_classes_follow_requests_and_limits)
{
    static const struct {
        const char *spec, *expected;
    } cases[] = {
        {"{\"containers\":[{\"resources\":{}}]}", "BestEffort"},
        {"{\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"0\"}}}]}", "BestEffort"},
        {"{\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"1m\"}}}]}", "Burstable"},
        {"{\"containers\":[{\"resources\":{\"limits\":" FULL
         ",\"requests\":{\"cpu\":\"1000m\",\"memory\":\"1Gi\"}}}]}",
            "Guaranteed"},
        {"{\"containers\":[{\"resources\":{\"limits\":" FULL
         ",\"requests\":{\"cpu\":\"500m\",\"memory\":\"1Gi\"}}}]}",
            "Burstable"},
        {"{\"containers\":[{\"resources\":{\"limits\":" FULL ",\"requests\":" FULL
         "}}],\"initContainers\":[{}]}",
            "Burstable"},
        /* Pod-level resources override those of the containers. */
        {"{\"resources\":{\"limits\":" FULL ",\"requests\":" FULL
         "},\"containers\":[{\"resources\":{\"requests\":{\"cpu\":\"1m\"}}}]}",
            "Guaranteed"},
        {"{\"resources\":{\"limits\":{\"memory\":\"20Mi\"}},\"containers\":[{}]}", "Burstable"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        AUTO(arena_deinit) struct arena arena = {0};
        struct doc spec;

        arena_init(&arena, 1 << 16);
        spec = wire_vector_json(cases[i].spec, &arena);
        assert_string_equal(pod_resources_class(&spec), cases[i].expected);
    }
}

TEST(concurrent_containers_are_summed)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct pod_resources sum;
    struct doc spec;

    arena_init(&arena, 1 << 16);
    spec = wire_vector_json(
        "{\"initContainers\":["
        "{\"restartPolicy\":\"Always\",\"resources\":{\"limits\":{\"cpu\":\"1\"}}},"
        "{\"resources\":{\"limits\":{\"cpu\":\"9\",\"memory\":\"7Mi\"}}}],"
        "\"containers\":[{\"resources\":{\"limits\":{\"cpu\":\"3\"}}},"
        "{\"resources\":{\"limits\":{\"cpu\":\"4\"}}}]}",
        &arena);
    sum = pod_resources_of_containers(&spec, "limits", "cpu");
    assert_int_equal(quantity_units(&sum.amount),
        10); /* The init container is summed only with the sidecar before it. */
    assert_true(sum.is_whole);
    sum = pod_resources_of_containers(&spec, "limits", "memory");
    assert_int_equal(quantity_units(&sum.amount), 7 << 20);
    assert_true(sum.is_any);
    assert_false(sum.is_whole);
    assert_false(pod_resources_of_containers(&spec, "requests", "cpu").is_any);
}

TEST(the_pods_own_limits_win_and_its_overhead_is_added)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct pod_resources sum;
    struct doc spec;

    arena_init(&arena, 1 << 16);
    spec = wire_vector_json("{\"resources\":{\"limits\":{\"memory\":\"20Mi\"}},"
                            "\"overhead\":{\"memory\":\"5Mi\",\"cpu\":\"1\"},\"containers\":["
                            "{\"resources\":{\"limits\":{\"memory\":\"3Mi\",\"cpu\":\"1\"}}},{}]}",
        &arena);
    sum = pod_resources_of_pod(&spec, "limits", "memory");
    assert_int_equal(quantity_units(&sum.amount), 25 << 20);
    assert_true(sum.is_whole);
    sum = pod_resources_of_pod(&spec, "limits", "cpu");
    assert_int_equal(quantity_units(&sum.amount), 2);
    assert_false(sum.is_whole);
    spec = wire_vector_json("{\"overhead\":{\"cpu\":\"1\"},\"containers\":[{}]}", &arena);
    sum = pod_resources_of_pod(&spec, "requests", "cpu");
    assert_int_equal(quantity_units(&sum.amount), 1);
    sum = pod_resources_of_pod(&spec, "limits", "cpu");
    assert_int_equal(quantity_units(&sum.amount), 0);
}
