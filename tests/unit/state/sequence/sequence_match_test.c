/* SPDX-License-Identifier: Apache-2.0 */
#include "state/sequence/sequence_match.h"

#include "base/auto.h"
#include "unit/unit.h"

enum { ITEMS_MAX = 10 };

static struct sequence letters(const char *text, struct sequence_item *items)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        items[i].bytes = bytes_of(text + i, 1);
    }
    return (struct sequence){.items = items, .count = (uint32_t)strlen(text)};
}

/* The old index of each new letter, or a dash. */
static const char *match(const char *from, const char *to, bool pairs_replaced)
{
    static char result[ITEMS_MAX + 1];
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct sequence_item from_items[ITEMS_MAX], to_items[ITEMS_MAX];
    const struct sequence before = letters(from, from_items), after = letters(to, to_items);

    assert_int_equal(sequence_match(before, after, &arena), ERR_OK);
    if (pairs_replaced) {
        sequence_match_replaced(before, after);
    }
    memset(result, 0, sizeof result);
    for (uint32_t i = 0; i < after.count; i++) {
        const uint32_t index = to_items[i].match;

        assert_true(index == SEQUENCE_UNMATCHED || from_items[index].match == i);
        result[i] = (char)(index == SEQUENCE_UNMATCHED ? '-' : '0' + index);
    }
    return result;
}

TEST(equal_items_are_found_wherever_they_are)
{
    assert_string_equal(match("", "a", false), "-");
    assert_string_equal(match("a", "", false), "");
    assert_string_equal(match("abc", "axbc", false), "0-12");
    assert_string_equal(match("abc", "ac", false), "02");
    assert_string_equal(match("abcd", "dabc", false), "3012");
    assert_string_equal(match("abcd", "dcba", false), "3210");
}

TEST(a_repeated_item_is_matched_once_and_stays_beside_its_neighbour)
{
    assert_string_equal(match("aa", "aaa", false), "01-");
    assert_string_equal(match("axbxc", "cbxax", false), "42301");
    assert_string_equal(match("axbxcxd", "yxaxbxcxz", false), "--012345-");
    assert_string_equal(match("xaaay", "aaaa", false), "123-");
}

TEST(an_item_that_took_the_place_of_another_is_paired_with_it)
{
    assert_string_equal(match("abc", "xyz", true), "012");
    assert_string_equal(match("abcd", "xabyd", true), "-0123");
    assert_string_equal(match("abcd", "byd", true), "123");
}
