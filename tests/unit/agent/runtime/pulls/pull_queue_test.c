/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/pulls/pull_queue.h"

#include "unit/unit.h"

enum { MINUTE_MS = 60000 };

static struct pull_queue queue;
static struct queued_pull pulls[10];

static void fill(const char *const *references)
{
    queue = (struct pull_queue){0};
    list_init(&queue.waiting);
    for (size_t i = 0; references[i] != NULL; i++) {
        pull_queue_add(&queue, &pulls[i], references[i], 0);
    }
}

TEST(two_more_pulls_start_each_minute_until_eight_run)
{
    fill((const char *[]){"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", NULL});
    for (size_t minute = 0; minute < 4; minute++) {
        assert_ptr_equal(pull_queue_start(&queue, minute * MINUTE_MS), &pulls[2 * minute]);
        assert_ptr_equal(pull_queue_start(&queue, minute * MINUTE_MS), &pulls[2 * minute + 1]);
        assert_null(pull_queue_start(&queue, (minute + 1) * MINUTE_MS - 1));
    }
    assert_null(pull_queue_start(&queue, UINT32_MAX));
    queue.running[pulls[3].slot] = NULL;
    assert_ptr_equal(pull_queue_start(&queue, UINT32_MAX), &pulls[8]);
    assert_int_equal(pulls[8].slot, pulls[3].slot);
    assert_null(pull_queue_start(&queue, UINT32_MAX));
}

TEST(another_image_overtakes_the_replicas_of_a_slow_one)
{
    fill((const char *[]){"a", "a", "a", "b", NULL});
    assert_ptr_equal(pull_queue_start(&queue, 0), &pulls[0]);
    assert_ptr_equal(pull_queue_start(&queue, 0), &pulls[1]);
    assert_ptr_equal(pull_queue_start(&queue, MINUTE_MS), &pulls[3]);
    assert_null(pull_queue_start(&queue, UINT32_MAX));
    queue.running[pulls[0].slot] = NULL;
    assert_ptr_equal(pull_queue_start(&queue, UINT32_MAX), &pulls[2]);
}

TEST(a_delay_is_reported_after_a_minute_and_then_every_five)
{
    const uint64_t minute_ms = MINUTE_MS;

    fill((const char *[]){"a", NULL});
    assert_false(pull_queue_take_report(&pulls[0], minute_ms - 1));
    assert_true(pull_queue_take_report(&pulls[0], minute_ms));
    assert_false(pull_queue_take_report(&pulls[0], 6 * minute_ms - 1));
    assert_true(pull_queue_take_report(&pulls[0], 6 * minute_ms));
    assert_ptr_equal(pull_queue_start(&queue, 7 * minute_ms), &pulls[0]);
    assert_false(pull_queue_is_delayed(&pulls[0], 8 * minute_ms - 1));
    assert_true(pull_queue_take_report(&pulls[0], 8 * minute_ms));
}
