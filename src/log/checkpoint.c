/* SPDX-License-Identifier: Apache-2.0 */
#include "log/checkpoint.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/try.h"

enum { NUMBER_SIZE = 24 };

enum err checkpoint_encode(const struct checkpoint *checkpoint, struct buffer *out_text)
{
    char number[NUMBER_SIZE];
    int size = snprintf(number, sizeof number, "\n%" PRIu64 "\n", checkpoint->size);

    TRY(buffer_append(out_text, checkpoint->origin.base, checkpoint->origin.size));
    TRY(buffer_append(out_text, number, (size_t)size));
    TRY(base64_encode(bytes_of(checkpoint->root.bytes, sizeof checkpoint->root.bytes), out_text));
    return buffer_append(out_text, "\n", 1);
}

/* Only the canonical form is accepted, without leading zeros. */
static bool read_size(struct bytes text, uint64_t *out_size)
{
    return text_read_uint(text, out_size) && (text.size == 1 || text.base[0] != '0');
}

enum err checkpoint_decode(struct bytes text, struct checkpoint *out_checkpoint)
{
    AUTO(buffer_deinit) struct buffer root = {.size_max = ENTRY_HASH_SIZE + 2};
    struct checkpoint checkpoint = {0};
    struct bytes size;
    struct bytes hash;

    if (text.size == 0 || text.base[text.size - 1] != '\n' ||
        !text_next(&text, '\n', &checkpoint.origin) || checkpoint.origin.size == 0 ||
        !text_next(&text, '\n', &size) || !read_size(size, &checkpoint.size) ||
        !text_next(&text, '\n', &hash) || base64_decode(hash, &root) != ERR_OK ||
        root.size != sizeof checkpoint.root.bytes) {
        return ERR_MALFORMED;
    }
    memcpy(checkpoint.root.bytes, root.base, root.size);
    *out_checkpoint = checkpoint;
    return ERR_OK;
}

struct bytes checkpoint_cluster(const struct checkpoint *checkpoint)
{
    const struct bytes origin = checkpoint->origin;
    const uint8_t *found = origin.size == 0 ? NULL
                                            : memmem(origin.base, origin.size, CHECKPOINT_TIMELINE,
                                                  sizeof CHECKPOINT_TIMELINE - 1);

    return found != NULL ? bytes_of(origin.base, (size_t)(found - origin.base)) : origin;
}

/* The number of the origin's timeline; 0 if it names none. */
static uint64_t timeline_of(const struct checkpoint *checkpoint)
{
    const size_t skipped = checkpoint_cluster(checkpoint).size + sizeof CHECKPOINT_TIMELINE - 1;
    struct bytes rest, digits = {0};
    uint64_t number = 0;

    if (skipped >= checkpoint->origin.size) {
        return 0;
    }
    rest = bytes_of(checkpoint->origin.base + skipped, checkpoint->origin.size - skipped);
    return text_next(&rest, '-', &digits) && text_read_uint(digits, &number) ? number : 0;
}

bool checkpoint_is_of_branch(const struct checkpoint *checkpoint, struct bytes origin)
{
    const struct checkpoint own = {.origin = origin};

    return timeline_of(checkpoint) != 0 && timeline_of(checkpoint) >= timeline_of(&own) &&
           !bytes_are_equal(checkpoint->origin, origin) &&
           bytes_are_equal(checkpoint_cluster(checkpoint), checkpoint_cluster(&own));
}
