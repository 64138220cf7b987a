/* SPDX-License-Identifier: Apache-2.0 */
#include "state/delta.h"

#include "base/auto.h"
#include "base/pack.h"
#include "unit/unit.h"

/* The delta sets a value `levels` maps down in the body. Each level takes two in the delta. */
static void check_depth(size_t levels, size_t arrays)
{
    static const uint8_t edit_map[] = {0x81, 0xa1, 'a', 0x92, 2}; /* {a: [2, ...]} */
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1024};
    uint8_t body[3 * DELTA_DEPTH_MAX + 1] = {0};
    uint8_t delta[sizeof edit_map * DELTA_DEPTH_MAX + PACK_DEPTH_MAX + 1] = {0};
    size_t size = sizeof edit_map * levels;

    for (size_t i = 0; i < levels; i++) {
        memcpy(body + 3 * i, edit_map, 3);
        memcpy(delta + sizeof edit_map * i, edit_map, sizeof edit_map);
    }
    delta[size - 1] = 1; /* The last edit sets [[...[0]...]]. */
    memset(delta + size, 0x91, arrays);
    assert_int_equal(
        delta_apply(bytes_of(body, 3 * levels + 1), bytes_of(delta, size + arrays + 1), &out),
        levels + arrays <= PACK_DEPTH_MAX && 2 * (levels - 1) + arrays <= PACK_DEPTH_MAX
            ? ERR_OK
            : ERR_TOO_DEEP);
}

TEST(a_delta_is_refused_exactly_if_its_operand_or_result_is_too_deep)
{
    for (size_t levels = 1; levels <= DELTA_DEPTH_MAX; levels++) {
        for (size_t arrays = 0; arrays <= PACK_DEPTH_MAX; arrays++) {
            check_depth(levels, arrays);
        }
    }
}

/* delta_apply() parses its result only if the copied values are deep. */
TEST(a_result_is_refused_exactly_if_it_is_too_deep)
{
    static const uint8_t no_edits[] = {0x80};

    for (size_t arrays = 0; arrays <= PACK_DEPTH_MAX; arrays++) {
        AUTO(buffer_deinit) struct buffer out = {.size_max = 1024};
        uint8_t body[PACK_DEPTH_MAX + 4] = {0x81, 0xa1, 'a'}; /* {a: [[...[0]...]]} */

        memset(body + 3, 0x91, arrays);
        assert_int_equal(delta_apply(bytes_of(body, arrays + 4), bytes_of(no_edits, 1), &out),
            arrays < PACK_DEPTH_MAX ? ERR_OK : ERR_TOO_DEEP);
    }
}
