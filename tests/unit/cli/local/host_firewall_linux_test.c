/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/host_firewall_linux.h"

#include <stdlib.h>

#include "agent/network/nftables_linux.h"
#include "support/own_network.h"
#include "unit/unit.h"

#define INPUT(policy) " { chain in { type filter hook input priority 0; policy " policy "; }; }"

static char command[HOST_FIREWALL_COMMAND_SIZE];

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    return own_network_enter();
}

static bool blocks_after(const char *rules)
{
    struct error error = {0};

    assert_int_equal(nftables_run(rules, &error), ERR_OK);
    return host_firewall_blocks_nodes(command);
}

TEST_WITH(the_command_adds_the_missing_exception, set_up, NULL)
{
    assert_false(blocks_after("table inet open" INPUT("accept")));
    assert_false(blocks_after("table ip6 other" INPUT("drop")));
    assert_true(blocks_after("table inet closed" INPUT("drop")));
    assert_int_equal(system(command), 0);
    assert_false(host_firewall_blocks_nodes(command));
}

TEST_WITH(a_managed_firewall_gets_its_own_command, set_up, NULL)
{
    assert_true(blocks_after("table ip filter" INPUT("drop") "\nchain ip filter ufw-user-input"));
    assert_string_equal(command, "ufw allow in on reckon+");
    assert_true(blocks_after("delete table ip filter\ntable inet firewalld" INPUT("accept")));
    assert_string_equal(command, "firewall-cmd --zone=trusted --add-interface=reckon+");
}
