/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the streams of columnar entries. The input is the count, and the uncompressed streams
 * behind the sizes of the first two. */
#include "base/auto.h"
#include "base/check.h"
#include "base/compression.h"
#include "log/columns/entry_columns.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = RUN_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer out = {.size_max = RUN_SIZE_MAX};
    size_t at = 3;

    if (size < at || size < at + base[1] + base[2]) {
        return 0;
    }
    CHECK(buffer_append(&encoded, (uint8_t[8]){0}, 8) == ERR_OK);
    for (size_t i = 0; i < 2; at += base[++i]) {
        size_t before = encoded.size;

        CHECK(compression_pack(bytes_of(base + at, base[i + 1]), &encoded) == ERR_OK);
        bytes_put_u32(encoded.base + 4 * i, (uint32_t)(encoded.size - before));
    }
    CHECK(buffer_append(&encoded, base + at, size - at) == ERR_OK);
    if (entry_columns_decode(buffer_bytes(&encoded), base[0], &out) == ERR_OK) {
        CHECK(out.size >= (size_t)base[0] * RUN_ENTRY_OVERHEAD);
    }
    return 0;
}
