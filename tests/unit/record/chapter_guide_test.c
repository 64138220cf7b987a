/* SPDX-License-Identifier: Apache-2.0 */
#include "record/chapter_guide.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"

static void add(struct chapter_guide *guide, uint32_t piece, const char *key)
{
    const struct chapter_section section = {.piece = piece, .key = bytes_of_string(key)};

    guide->encoded.size_max = 100;
    assert_int_equal(chapter_guide_add(&guide->encoded, &section), ERR_OK);
}

static void a_key_stands_in_the_last_section_that_begins_before_it(void **cmocka_state)
{
    static const uint8_t golden[] = {1, 0, 0, 0, 1, 0, 'g', 4, 0, 0, 0, 2, 0, 'p', 'p'};
    AUTO(chapter_guide_deinit) struct chapter_guide guide = {0};

    (void)cmocka_state;
    add(&guide, 1, "g");
    add(&guide, 4, "pp");
    assert_true(bytes_are_equal(buffer_bytes(&guide.encoded), bytes_of(golden, sizeof golden)));
    assert_int_equal(chapter_guide_decode(&guide, 5), ERR_OK);
    assert_int_equal(guide.count, 3);
    assert_int_equal(guide.sections[2].piece, 4);
    assert_int_equal(chapter_guide_find(&guide, bytes_of_string("f")), 0);
    assert_int_equal(chapter_guide_find(&guide, bytes_of_string("g")), 1);
    assert_int_equal(chapter_guide_find(&guide, bytes_of_string("p")), 1);
    assert_int_equal(chapter_guide_find(&guide, bytes_of_string("z")), 2);
}

static void sections_ascend_and_lie_in_their_chapter(void **cmocka_state)
{
    static const struct {
        uint32_t piece;
        const char *key;
        size_t cut;
    } wrong[] = {{2, "h", 0}, {3, "g", 0}, {5, "h", 0}, {3, "hh", 1}, {3, "h", 2}};

    (void)cmocka_state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        AUTO(chapter_guide_deinit) struct chapter_guide guide = {0};

        add(&guide, 2, "g");
        add(&guide, wrong[i].piece, wrong[i].key);
        guide.encoded.size -= wrong[i].cut;
        assert_int_equal(chapter_guide_decode(&guide, 5), ERR_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_stands_in_the_last_section_that_begins_before_it),
        cmocka_unit_test(sections_ascend_and_lie_in_their_chapter),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
