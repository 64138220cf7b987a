/* SPDX-License-Identifier: Apache-2.0 */
/* Whole API requests, through admission and validation into the state, and from there through all
 * controllers. Their decisions must also replay to the same result (crew_rig.h). Each part is a
 * request (fuzz_cluster.h), or "+" and the seconds to wait. */
#include "base/check.h"
#include "base/text.h"
#include "support/fuzzing/fuzz_cluster.h"
#include "support/fuzzing/fuzz_input.h"

enum { STEPS_MAX = 8, WAIT_MAX_S = 1000 };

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
    struct bytes rest = bytes_of(base, size), step;

    fuzz_cluster_init(&cluster);
    for (int i = 0; i < STEPS_MAX && fuzz_input_next(&rest, &step); i++) {
        unsigned writes = cluster.api.writes;

        if (text_begins(step, "+")) {
            fuzz_cluster_run(&cluster, fuzz_input_number(&step, '\n', 10) % WAIT_MAX_S * 1000);
            continue;
        }
        (void)fuzz_cluster_request(&cluster, step);
        if (cluster.api.writes != writes) {
            fuzz_cluster_run(&cluster, 0);
        }
    }
    CHECK(fuzz_cluster_request(&cluster, bytes_of_string("GET /version")) == 200);
    fuzz_cluster_deinit(&cluster);
    return 0;
}
