/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/api_servers.h"

#include "base/auto.h"
#include "unit/unit.h"

static void expect(const char *known, const char *local, const char *endpoints, const char *in_use,
    const char *lines)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4096};
    struct host_list list = {0};

    assert_int_equal(host_list_read(&list, bytes_of_string(known), NULL), ERR_OK);
    assert_int_equal(
        api_servers_merge(&list, bytes_of_string(local), bytes_of_string(endpoints), in_use, &out),
        ERR_OK);
    assert_int_equal(buffer_append(&out, "", 1), ERR_OK);
    assert_string_equal((const char *)out.base, lines);
}

TEST(a_local_server_that_moved_comes_first)
{
    expect("127.0.0.1:0", "10.0.0.1:1", "", "", "10.0.0.1:1\n127.0.0.1:0\n");
    expect("10.0.0.1:1,10.0.0.2:1", "10.0.0.2:1", "", "", "10.0.0.1:1\n10.0.0.2:1\n");
}

TEST(endpoints_displace_all_but_two_former_addresses)
{
    expect("10.0.0.1:1,10.0.0.2:1,10.0.0.3:1,10.0.0.4:1", "", "10.0.0.9:1\n10.0.0.1:1\n", "",
        "10.0.0.9:1\n10.0.0.1:1\n10.0.0.2:1\n10.0.0.3:1\n");
}

TEST(names_and_the_address_in_use_are_never_dropped)
{
    expect("10.0.0.1:1,10.0.0.2:1,10.0.0.3:1,10.0.0.4:1,api:1,[::1]:0", "", "10.0.0.9:1\n",
        "10.0.0.4:1", "10.0.0.9:1\n10.0.0.1:1\n10.0.0.2:1\n10.0.0.4:1\napi:1\n[::1]:0\n");
}

TEST(without_endpoints_nothing_is_dropped)
{
    expect("10.0.0.1:1,10.0.0.2:1,10.0.0.3:1", "", "", "", "10.0.0.1:1\n10.0.0.2:1\n10.0.0.3:1\n");
}

TEST(given_addresses_are_extended_only_if_they_are_restored_servers)
{
    const struct bytes servers = bytes_of_string("10.0.0.1:1\n10.0.0.2:1\n");
    struct host_list direct = {0}, balanced = {0};

    assert_int_equal(host_list_read(&direct, bytes_of_string("10.0.0.2:1"), NULL), ERR_OK);
    assert_int_equal(
        host_list_read(&balanced, bytes_of_string("10.0.0.2:1,10.0.0.100:1"), NULL), ERR_OK);
    assert_true(api_servers_may_extend(&direct, 7, servers));
    assert_false(api_servers_may_extend(&direct, 0, servers));
    assert_false(api_servers_may_extend(&balanced, 7, servers));
}
