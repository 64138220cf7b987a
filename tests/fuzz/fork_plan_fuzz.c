/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of a fork, as the client sends it to /record/rollback. The first part has the members of
 * the plan in JSON, without "from". The others are requests (fuzz_cluster.h) that come first: the
 * last one after the fork, and the rest before it. */
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "support/fuzzing/fuzz_cluster.h"
#include "support/fuzzing/fuzz_input.h"

enum { REQUESTS_MAX = 4 };

int LLVMFuzzerInitialize(int *count, char ***arguments);
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerInitialize(int *count, char ***arguments)
{
    (void)count, (void)arguments;
    fuzz_cluster_prepare();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static struct fuzz_cluster cluster;
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    struct bytes rest = bytes_of(base, size), plan, request;
    unsigned code, writes;

    if (!fuzz_input_next(&rest, &plan)) {
        return 0;
    }
    fuzz_cluster_init(&cluster);
    api_rig_keep_past(&cluster.api, 0);
    for (int i = 0; i < REQUESTS_MAX && fuzz_input_next(&rest, &request); i++) {
        api_rig_keep_past(&cluster.api, 0);
        (void)fuzz_cluster_request(&cluster, request);
    }
    writes = cluster.api.writes;
    code = fuzz_cluster_request(
        &cluster, text_format(&arena,
                      "POST /record/rollback\nContent-Type: application/json\n\n"
                      "{\"changes\":{\"from\":%llu,%.*s}}",
                      (unsigned long long)view_stat(cluster.api.past)->revision, TEXT_OF(plan)));
    CHECK(code < 400 || cluster.api.writes == writes); /* A refused plan changes nothing. */
    fuzz_cluster_deinit(&cluster);
    return 0;
}
