/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/oom_score.h"

#include <stdio.h>

#include "base/auto.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

#define FULL "{\"cpu\":\"1\",\"memory\":\"1Gi\"}"
#define ASKS(memory) "\"resources\":{\"requests\":{\"memory\":\"" memory "\"}}"

/* On a node with 4 GiB. */
TEST(pods_with_more_guaranteed_memory_are_killed_later)
{
    static const struct {
        const char *spec;
        uint32_t container;
        int score;
    } cases[] = {
        {"\"containers\":[{\"name\":\"c\"}]", 0, 1000},
        {"\"containers\":[{\"name\":\"c\",\"resources\":{\"limits\":" FULL ",\"requests\":" FULL
         "}}]",
            0, -997},
        {"\"containers\":[{\"name\":\"c\"," ASKS("1Gi") "}]", 0, 750},
        {"\"containers\":[{\"name\":\"c\"," ASKS("1") "}]", 0, 999},
        {"\"containers\":[{\"name\":\"c\"," ASKS("4Gi") "}]", 0, 3},
        {"\"containers\":[{\"name\":\"c\"," ASKS("9Gi") "}]", 0, 3},
        {"\"priority\":2000001000,\"containers\":[{\"name\":\"c\"}]", 0, -997},
        /* Extra pod-level requests are shared. A sidecar scores like the regular container. */
        {ASKS("3Gi") ",\"containers\":[{\"name\":\"c\"," ASKS("1Gi") "},{\"name\":\"d\"}]", 1, 750},
        {"\"initContainers\":[{\"name\":\"s\",\"restartPolicy\":\"Always\"}],"
         "\"containers\":[{\"name\":\"c\"," ASKS("2Gi") "}]",
            0, 500},
        {ASKS("3Gi") ",\"initContainers\":[{\"name\":\"s\",\"restartPolicy\":\"Always\"}],"
                     "\"containers\":[{\"name\":\"c\"," ASKS("1Gi") "}]",
            0, 500},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        AUTO(arena_deinit) struct arena arena = {0};
        struct pod_spec spec;
        struct doc pod;
        char text[1024];

        arena_init(&arena, 1 << 20);
        snprintf(text, sizeof text,
            "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\"},\"spec\":{%s}}",
            cases[i].spec);
        pod = wire_vector_json(text, &arena);
        assert_int_equal(pod_spec_read(&pod, &spec), ERR_OK);
        assert_int_equal(oom_score_of(&spec, cases[i].container, INT64_C(4) << 30), cases[i].score);
    }
}
