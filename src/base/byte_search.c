/* SPDX-License-Identifier: Apache-2.0 */
#include "base/byte_search.h"

#include "base/check.h"

enum { MISSES_MAX = 16 }; /* Then memmem() searches the rest. */

const uint8_t *byte_search(struct bytes text, const char *word, char rare)
{
    const size_t size = strlen(word);
    const char *anchor = memchr(word, rare, size);
    size_t at = 0, offset;

    CHECK(anchor != NULL);
    offset = (size_t)(anchor - word);
    for (unsigned i = 0; i < MISSES_MAX && at + size <= text.size; i++) {
        const uint8_t *found = memchr(text.base + at + offset, rare, text.size - size - at + 1);

        if (found == NULL) {
            return NULL;
        }
        if (memcmp(found - offset, word, size) == 0) {
            return found - offset;
        }
        at = (size_t)(found - text.base) - offset + 1;
    }
    return at + size <= text.size ? memmem(text.base + at, text.size - at, word, size) : NULL;
}
