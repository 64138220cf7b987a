/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/status/finalizer_counts.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

TEST(names_are_sorted_counted_and_limited)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct tree tree = {.arena = &arena};
    struct finalizer_counts counts = {0};

    for (int i = 0; i < 3; i++) {
        finalizer_counts_add(&counts, bytes_of_string(i == 1 ? "a" : "b"));
    }
    assert_true(text_is(finalizer_counts_describe(&counts, &tree),
        "a in 1 resource instances, b in 2 resource instances"));
    for (int i = 0; i < FINALIZER_COUNTS_MAX; i++) {
        finalizer_counts_add(&counts, text_format(&arena, "%d", i));
    }
    assert_int_equal(counts.count, FINALIZER_COUNTS_MAX);
}
