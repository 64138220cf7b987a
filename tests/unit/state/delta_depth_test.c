/* SPDX-License-Identifier: Apache-2.0 */
#include "state/delta.h"

#include "base/auto.h"
#include "base/pack.h"
#include "unit/unit.h"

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
