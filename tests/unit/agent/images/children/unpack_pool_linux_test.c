/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <signal.h>

#include "agent/images/children/unpack_pool_linux.h"
#include "unit/unit.h"

static bool is_gone(int pid)
{
    return kill(pid, 0) != 0 && errno == ESRCH;
}

TEST(a_pool_starts_once_and_can_start_again_after_a_stop)
{
    struct unpack_pool pool = {0};
    struct error error = {0};

    unpack_pool_stop(&pool);
    for (int round = 0; round < 2; round++) {
        int decompressor, zygote;

        assert_int_equal(unpack_pool_start(&pool, &error), ERR_OK);
        decompressor = pool.decompressor.child.process.pid;
        zygote = pool.zygote.child.process.pid;
        assert_int_equal(unpack_pool_start(&pool, &error), ERR_OK);
        assert_int_equal(pool.decompressor.child.process.pid, decompressor);
        assert_int_equal(pool.zygote.child.process.pid, zygote);
        assert_false(is_gone(decompressor) || is_gone(zygote));
        unpack_pool_stop(&pool);
        assert_true(is_gone(decompressor) && is_gone(zygote));
    }
}
