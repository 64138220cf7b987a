/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/location.h"

#include <stdio.h>

#include "base/check.h"
#include "base/doc.h"

/* A step for each level of a document, and as many again for what messages add. */
enum { STEPS_MAX = 2 * DOC_DEPTH_MAX };

struct location location_field(const struct location *above, const char *name)
{
    return (struct location){.above = above, .name = bytes_of_string(name), .kind = LOCATION_FIELD};
}

struct location location_index(const struct location *above, uint32_t index)
{
    return (struct location){.above = above, .index = index, .kind = LOCATION_INDEX};
}

struct location location_key(const struct location *above, struct bytes key)
{
    return (struct location){.above = above, .name = key, .kind = LOCATION_KEY};
}

static enum err write_step(const struct location *step, bool is_first, struct buffer *buffer)
{
    char number[16];
    enum err err = ERR_OK;

    if (step->kind == LOCATION_INDEX) {
        int size = snprintf(number, sizeof number, "[%u]", step->index);

        return buffer_append(buffer, number, (size_t)size);
    }
    if (step->name.size == 0) {
        return buffer_append(buffer, "[]", 2);
    }
    if (step->kind == LOCATION_KEY) {
        err = buffer_append(buffer, "[", 1);
    } else if (!is_first) {
        err = buffer_append(buffer, ".", 1);
    }
    if (err == ERR_OK) {
        err = buffer_append(buffer, step->name.base, step->name.size);
    }
    if (err == ERR_OK && step->kind == LOCATION_KEY) {
        err = buffer_append(buffer, "]", 1);
    }
    return err;
}

enum err location_write(const struct location *location, struct buffer *buffer)
{
    const struct location *steps[STEPS_MAX];
    enum err err = ERR_OK;
    int count = 0;

    for (; location != NULL; location = location->above) {
        CHECK(count < STEPS_MAX);
        steps[count++] = location;
    }
    for (int i = count - 1; err == ERR_OK && i >= 0; i--) {
        err = write_step(steps[i], i == count - 1, buffer);
    }
    return err;
}
