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
