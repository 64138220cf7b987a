/* SPDX-License-Identifier: Apache-2.0 */
#include "server/repair/purge_list.h"

#include "base/auto.h"
#include "unit/unit.h"

TEST(every_flipped_bit_and_truncation_is_detected)
{
    AUTO(buffer_deinit) struct buffer file = {.size_max = 256};
    struct purge_list list;

    assert_int_equal(purge_list_encode((uint64_t[]){3, 5}, 2, 9, &file), ERR_OK);
    for (size_t bit = 0; bit < 8 * file.size; bit++) {
        file.base[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_equal(purge_list_decode(buffer_bytes(&file), &list), ERR_CORRUPT);
        file.base[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t size = 1; size < file.size; size++) {
        assert_int_equal(purge_list_decode(bytes_of(file.base, size), &list), ERR_CORRUPT);
    }
    assert_int_equal(purge_list_decode(buffer_bytes(&file), &list), ERR_OK);
    assert_int_equal(list.indexes.size, 16);
    assert_int_equal(bytes_get_u64(list.indexes.base + 8), 5);
    assert_int_equal(list.cleaning, 9);
}

TEST(a_file_without_a_checksum_is_read)
{
    static const uint8_t file[16] = {3, [8] = 9, [15] = 0x80};
    struct purge_list list;

    assert_int_equal(purge_list_decode(bytes_of(file, sizeof file), &list), ERR_OK);
    assert_int_equal(list.indexes.size, 8);
    assert_int_equal(bytes_get_u64(list.indexes.base), 3);
    assert_int_equal(list.cleaning, 9);
}
