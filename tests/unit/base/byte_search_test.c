/* SPDX-License-Identifier: Apache-2.0 */
#include "base/byte_search.h"

#include <stdlib.h>

#include "unit/unit.h"

/* Fillers with the rare character cause misses, before and beyond the switch to memmem(). */
TEST(the_result_is_that_of_memmem_at_every_position)
{
    static const char word[] = "a\xb5zq";

    for (const char *filler = "-aq\xb5"; *filler != '\0'; filler++) {
        for (size_t size = 1; size < 40; size++) {
            for (size_t at = 0; at <= size; at++) {
                uint8_t *text = malloc(size);

                assert_non_null(text);
                memset(text, *filler, size);
                memcpy(text + at, word, size - at < 4 ? size - at : 4);
                for (const char *rare = word; *rare != '\0'; rare++) {
                    assert_ptr_equal(byte_search(bytes_of(text, size), word, *rare),
                        memmem(text, size, word, 4));
                }
                free(text);
            }
        }
    }
}

TEST(an_empty_text_has_no_match)
{
    assert_null(byte_search(bytes_of(NULL, 0), "a", 'a'));
}
