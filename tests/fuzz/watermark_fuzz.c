/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes arbitrary bytes as a watermark, as they are and with a correct checksum. */
#include <xxhash.h>

#include "base/check.h"
#include "log/repair/watermark.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(struct bytes bytes)
{
    uint8_t first[WATERMARK_SIZE], second[WATERMARK_SIZE];
    struct watermark watermark;

    if (watermark_decode(bytes, &watermark) != ERR_OK) {
        return;
    }
    CHECK(strlen(watermark.repair.cause) < WATERMARK_CAUSE_MAX);
    watermark_encode(&watermark, first);
    CHECK(watermark_decode(bytes_of(first, sizeof first), &watermark) == ERR_OK);
    watermark_encode(&watermark, second);
    CHECK(memcmp(first, second, sizeof first) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t bytes[WATERMARK_SIZE] = {0};

    decode(bytes_of(data, size));
    memcpy(bytes, data, size < sizeof bytes ? size : sizeof bytes);
    bytes_put_u64(bytes + sizeof bytes - 8, XXH3_64bits(bytes, sizeof bytes - 8));
    decode(bytes_of(bytes, sizeof bytes));
    return 0;
}
