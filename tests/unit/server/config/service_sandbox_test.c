/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/service_sandbox.h"

#include "unit/unit.h"

TEST(only_whole_components_are_hidden)
{
    assert_int_equal(service_sandbox_check("/tmp", NULL), ERR_INVALID);
    assert_int_equal(service_sandbox_check("/root/backup", NULL), ERR_INVALID);
    assert_int_equal(service_sandbox_check("/homes/backup", NULL), ERR_OK);
}
