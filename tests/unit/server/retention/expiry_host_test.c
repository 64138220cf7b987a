/* SPDX-License-Identifier: Apache-2.0 */
/* e2e/quiet_retention covers the running host, because it needs a clock that jumps. */
#include "server/retention/expiry_host.h"

#include "unit/unit.h"

TEST(an_unopened_host_can_be_closed)
{
    struct expiry_host host = {0};

    expiry_host_close(&host);
    expiry_host_deinit(&host);
    assert_int_equal(host.status.oldest_revision, 0);
}
