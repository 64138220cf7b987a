/* SPDX-License-Identifier: Apache-2.0 */
#include "base/shell_quote.h"

#include <string.h>

struct bytes shell_quote(struct bytes word, struct arena *arena)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:@";
    static const uint8_t escaped[] = {'\'', '\\', '\'', '\''};
    size_t size = 0;
    uint8_t *quoted;

    while (size < word.size && memchr(plain, word.base[size], sizeof plain - 1) != NULL) {
        size++;
    }
    if (size == word.size && size > 0) {
        return word;
    }
    quoted = arena_alloc_array(arena, word.size + 1, sizeof escaped);
    if (quoted == NULL) {
        return bytes_of(NULL, 0);
    }
    quoted[0] = '\'';
    size = 1;
    for (size_t i = 0; i < word.size; i++) {
        if (word.base[i] == '\'') {
            memcpy(quoted + size, escaped, sizeof escaped);
            size += sizeof escaped;
        } else {
            quoted[size++] = word.base[i];
        }
    }
    quoted[size++] = '\'';
    return bytes_of(quoted, size);
}
