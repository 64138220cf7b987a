/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/host/host_linux.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static void a_machine_has_processors_memory_and_a_disk(void **cmocka_state)
{
    struct host_facts facts;
    struct host_load load;

    (void)cmocka_state;
    host_linux_read("/", &facts);
    assert_true(facts.cpu_millis >= 1000);
    assert_true(facts.memory > 1 << 20);
    assert_true(facts.disk > 0);
    assert_true(facts.hostname[0] != '\0');
    assert_true(facts.kernel[0] != '\0');
    assert_true(facts.architecture[0] != '\0');
    assert_true(facts.os_image[0] != '\0');
    host_linux_load("/", &load);
    assert_true(load.memory.free > 0 && load.memory.free < load.memory.size);
    assert_true(load.disk.free > 0 && load.disk.free < load.disk.size);
    assert_true(load.inodes.free <= load.inodes.size);
    assert_true(load.pids.free > 0 && load.pids.free < load.pids.size);
}

static void the_own_address_is_that_of_the_route(void **cmocka_state)
{
    char address[HOST_TEXT_MAX];

    (void)cmocka_state;
    host_linux_address("127.0.0.1:0", address);
    assert_string_equal(address, "127.0.0.1");
    host_linux_address("nonsense", address);
    assert_string_equal(address, "");
}

static void the_address_of_ipv6_is_one_by_which_others_reach_the_machine(void **cmocka_state)
{
    char address[HOST_TEXT_MAX];

    (void)cmocka_state;
    host_linux_address6("127.0.0.1", address);
    assert_string_equal(address, "");
    host_linux_address6("nonsense", address);
    assert_string_equal(address, "");
}

/* A VXLAN interface counts as running at once; the carrier of a bridge comes later. */
static void container_bridges_are_not_the_primary_address(void **cmocka_state)
{
    static const char script[] =
        "n=0; for name in docker0 reckon0 br-0123456789ab podman0 cni0 br-lan; do n=$((n + 1)); "
        "ip link add $name up type vxlan id $n dstport 4789 && "
        "ip addr add 192.0.2.$n/32 dev $name || exit; done";
    char address[HOST_TEXT_MAX];

    (void)cmocka_state;
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    assert_int_equal(system(script), 0);
    host_linux_primary_address(address);
    assert_string_equal(address, "192.0.2.6");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_machine_has_processors_memory_and_a_disk),
        cmocka_unit_test(the_own_address_is_that_of_the_route),
        cmocka_unit_test(the_address_of_ipv6_is_one_by_which_others_reach_the_machine),
        cmocka_unit_test(container_bridges_are_not_the_primary_address),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
