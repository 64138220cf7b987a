/* SPDX-License-Identifier: Apache-2.0 */
#include "base/short_text.h"

#include <stdlib.h>

#include "base/check.h"
#include "unit/unit.h"

/* The blocks have their exact size, so ASan reports an access outside them. */
TEST(every_byte_of_every_size_is_examined)
{
    for (size_t size = 1; size <= 40; size++) {
        uint8_t *text = calloc(size, 1), *copy = malloc(size);

        CHECK(text != NULL && copy != NULL);
        for (size_t at = 0; at < size; at++) {
            text[at] = (uint8_t)(at + 1);
            assert_true(short_text_is_ascii(bytes_of(text, size), copy));
            assert_memory_equal(text, copy, size);
            assert_true(short_text_words_are_equal(bytes_of(text, size), bytes_of(copy, size)));
            copy[at] |= 0x80;
            assert_false(short_text_words_are_equal(bytes_of(text, size), bytes_of(copy, size)));
            assert_false(short_text_is_ascii(bytes_of(copy, size), NULL));
        }
        free(text);
        free(copy);
    }
}
