/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text_match.h"

#include <string.h>

bool text_ends_with(struct bytes text, const char *suffix)
{
    size_t size = strlen(suffix);

    return size == 0 ||
           (text.size >= size && memcmp(text.base + text.size - size, suffix, size) == 0);
}

bool text_contains(struct bytes text, const char *part)
{
    return text.size > 0 && memmem(text.base, text.size, part, strlen(part)) != NULL;
}
