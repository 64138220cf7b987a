/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/evidence/word_set.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define TEXT bytes_of_string

TEST(words_are_encoded_as_hashes)
{
    struct word_set set = {0}, copy = {0};

    word_set_add(&set, TEXT("starting foobar\na Foobar, --io-x 1.2. ERROR"));
    word_set_remove(&set, TEXT("error"));
    assert_true(text_is(word_set_encode(&set, yaml_doc_arena()), "bf9cf9688c88ca04e94218cc"));
    assert_true(word_set_add_encoded(&copy, word_set_encode(&set, yaml_doc_arena())));
    assert_true(word_set_has_all(&copy, TEXT("IO-X/foobar")));
    assert_false(word_set_has_all(&copy, TEXT("foobar foo")));
    assert_false(word_set_has_all(&copy, TEXT("a")));
    assert_false(word_set_add_encoded(&copy, TEXT("1234567")));
    assert_false(word_set_add_encoded(&copy, TEXT("1234567x")));
}

TEST(only_uncommon_words_that_differ_are_shared)
{
    struct word_set set = {0};

    word_set_add(&set, TEXT("error: unknown mode quick"));
    word_set_remove_common(&set);
    assert_true(word_set_has_any(&set, TEXT("mode=quick"), TEXT("mode=fast")));
    assert_false(word_set_has_any(&set, TEXT("mode=error"), TEXT("mode=fast")));
}

TEST(only_the_words_of_errors_are_kept)
{
    struct word_set set = {0};

    word_set_add(&set, TEXT("api starting in frankfurt\nValueError: pool\ncan't open api"));
    word_set_keep_errors(&set);
    assert_true(word_set_has_all(&set, TEXT("pool open api")));
    assert_false(word_set_has_any(&set, TEXT("starting frankfurt"), TEXT("")));
}

TEST(a_part_of_a_word_or_a_setting_is_no_error)
{
    static const char *const lines[] = {"failover enabled", "Failover NOTICE", "fail_fast=true",
        "criteria=3 tool notes", "invalid=0 merry"};
    static const char *const errors[] = {
        "x failed", "FAILURES: 1", "msg=x err=\"y\"", "ERR_INVALID_ARG", "NullPointerException"};

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        struct word_set harmless = {0}, error = {0};

        word_set_add(&harmless, TEXT(lines[i]));
        word_set_keep_errors(&harmless);
        assert_int_equal(harmless.count, 0);
        word_set_add(&error, TEXT(errors[i]));
        word_set_keep_errors(&error);
        assert_int_not_equal(error.count, 0);
    }
}

TEST(a_full_set_ignores_further_words)
{
    struct word_set set = {0};

    for (int i = 0; i <= WORD_SET_MAX; i++) {
        word_set_add(&set, text_format(yaml_doc_arena(), "error%d", i));
    }
    assert_int_equal(word_set_encode(&set, yaml_doc_arena()).size, 8 * WORD_SET_MAX);
}
