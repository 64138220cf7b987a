/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/cluster_name_linux.h"

#include <sched.h>
#include <unistd.h>

#include "cli/up_host_linux.h"
#include "unit/unit.h"

TEST(a_reserved_name_is_not_chosen_until_its_cluster_is_closed)
{
    const uint16_t name = cluster_name_choose((uint16_t)getpid());
    struct error error = {0};
    uint16_t other;

    if (unshare(CLONE_NEWNET) != 0) {
        print_message("not tested: network namespaces need root\n");
        skip();
    }
    cluster_name_reserve(name);
    other = cluster_name_choose(name);
    assert_int_equal(up_host_close(&(struct up_record){.name = name}, &error), ERR_OK);
    assert_int_not_equal(other, name);
    assert_int_equal(cluster_name_choose(name), name);
}
