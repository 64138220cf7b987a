/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/backup_hashes.h"

#include "unit/unit.h"

static enum err on_tile_read(void *data, const struct tree_tile *tile, struct bytes hashes)
{
    assert_int_equal(hashes.size, 64);
    *(struct tree_tile *)data = *tile;
    return ERR_OK;
}

TEST(a_tile_is_decoded_only_if_it_is_whole)
{
    const uint8_t part[13 + 64] = {1, 7, [9] = 2};
    struct tree_tile tile = {0};

    for (size_t size = 1; size <= sizeof part; size++) {
        assert_int_equal(backup_hashes_decode(bytes_of(part, size), on_tile_read, &tile),
            size < sizeof part ? ERR_MALFORMED : ERR_OK);
    }
    assert_int_equal(tile.level, 1);
    assert_int_equal(tile.number, 7);
}
