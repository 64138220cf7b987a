/* SPDX-License-Identifier: Apache-2.0 */
#include "log/checkpoint.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

#define ROOT "CsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I="

TEST(a_checkpoint_is_three_lines_of_text)
{
    const struct bytes text = bytes_of_string("example.com/log\n15368405\n" ROOT "\n");
    AUTO(buffer_deinit) struct buffer again = {.size_max = 1000};
    struct checkpoint checkpoint;

    assert_int_equal(checkpoint_decode(text, &checkpoint), ERR_OK);
    assert_true(text_is(checkpoint.origin, "example.com/log"));
    assert_int_equal(checkpoint.size, 15368405);
    assert_int_equal(checkpoint.root.bytes[0], 0x0a);
    assert_int_equal(checkpoint_encode(&checkpoint, &again), ERR_OK);
    assert_true(bytes_are_equal(buffer_bytes(&again), text));
}

TEST(malformed_checkpoints_are_refused)
{
    static const char *const texts[] = {"", "\n", "a\n", "a\n1\n", "a\n1\n" ROOT, "\n1\n" ROOT "\n",
        "a\n01\n" ROOT "\n", "a\n-1\n" ROOT "\n", "a\n1\n" ROOT "A=\n", "a\n1\nAAAA\n",
        "a\n99999999999999999999\n" ROOT "\n"};
    struct checkpoint checkpoint;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_int_equal(checkpoint_decode(bytes_of_string(texts[i]), &checkpoint), ERR_MALFORMED);
    }
}

static bool is_of_branch(const char *checkpoint, const char *log)
{
    return checkpoint_is_of_branch(
        &(struct checkpoint){.origin = bytes_of_string(checkpoint)}, bytes_of_string(log));
}

TEST(a_restore_excuses_only_the_log_that_it_did_not_replace)
{
    assert_true(is_of_branch("a/timeline-2-01", "a"));
    assert_true(is_of_branch("a/timeline-2-01", "a/timeline-2-02"));
    assert_true(is_of_branch("a/timeline-10-01", "a/timeline-9-02"));
    assert_false(is_of_branch("a", "a/timeline-2-01"));
    assert_false(is_of_branch("a/timeline-2-01", "a/timeline-3-01"));
    assert_false(is_of_branch("a/timeline-2-01", "a/timeline-2-01"));
    assert_false(is_of_branch("a/timeline-2-01", "b"));
    assert_false(is_of_branch("a/timeline-", "a"));
}
