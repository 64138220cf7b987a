/* SPDX-License-Identifier: Apache-2.0 */
#include "support/repeated.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/buffer.h"
#include "base/check.h"

static void append(struct buffer *out, const char *from, const char *end, unsigned number)
{
    for (; from < end; from++) {
        char text[16] = {(char)(*from == '\'' ? '"' : *from)};

        if (*from == '#') {
            (void)snprintf(text, sizeof text, "%u", number);
        } else if (*from == '@') {
            (void)snprintf(text, sizeof text, "%02x", number % 256);
        } else if (*from == '^') {
            (void)snprintf(text, sizeof text, "%u.%u", number / 256, number % 256);
        }
        CHECK(buffer_append(out, text, strlen(text)) == ERR_OK);
    }
}

const char *repeated_text(struct arena *arena, const char *pattern)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = SIZE_MAX};
    const char *open, *copy;

    while ((open = strchr(pattern, '<')) != NULL) {
        char *mark;
        unsigned count = (unsigned)strtoul(open + 1, &mark, 10);
        const char *close = strchr(mark, '>');

        CHECK(close != NULL);
        append(&out, pattern, open, 0);
        for (unsigned i = 1; i <= count; i++) {
            CHECK(i == 1 || *mark == '*' || buffer_append(&out, ",", 1) == ERR_OK);
            append(&out, mark + 1, close, i);
        }
        pattern = close + 1;
    }
    append(&out, pattern, pattern + strlen(pattern), 0);
    CHECK(buffer_append(&out, "", 1) == ERR_OK);
    copy = (const char *)arena_copy(arena, buffer_bytes(&out));
    CHECK(copy != NULL);
    return copy;
}
