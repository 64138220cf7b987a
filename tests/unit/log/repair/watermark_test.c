/* SPDX-License-Identifier: Apache-2.0 */
#include "log/repair/watermark.h"

#include "base/auto.h"
#include "support/golden_file.h"
#include "unit/unit.h"

static const struct watermark sample = {
    .identity = {.cluster_id = "fifteen letters", .server_id = 3},
    .sequence = 4,
    .term = 5,
    .voted_for = 6,
    .last = {7, 8},
    .is_closed = true,
    .rebuild = REBUILD_STORE,
    .repair = {.loss = {{9, 10}, {11, 12}},
        .first = 13,
        .quarantines = 2,
        .has_peers = true,
        .cause = "data/archive is missing"}};

TEST(the_golden_file_is_read_and_written)
{
    AUTO(buffer_deinit) struct buffer golden = golden_file_read("watermark-1.bin");
    uint8_t bytes[WATERMARK_SIZE];
    struct watermark decoded;

    watermark_encode(&sample, bytes);
    assert_int_equal(golden.size, sizeof bytes);
    assert_memory_equal(bytes, golden.base, sizeof bytes);
    assert_int_equal(watermark_decode(buffer_bytes(&golden), &decoded), ERR_OK);
    watermark_encode(&decoded, bytes);
    assert_memory_equal(bytes, golden.base, sizeof bytes);
}

TEST(every_flipped_bit_and_every_truncation_is_detected)
{
    uint8_t bytes[WATERMARK_SIZE];
    struct watermark decoded;

    watermark_encode(&sample, bytes);
    for (size_t bit = 0; bit < 8 * sizeof bytes; bit++) {
        assert_int_equal(watermark_decode(bytes_of(bytes, bit / 8), &decoded), ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_equal(watermark_decode(bytes_of(bytes, sizeof bytes), &decoded), ERR_CORRUPT);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}
