/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/host_monitor.h"

#include <string.h>

#include "agent/network/nftables_linux.h"
#include "cli/local/host_firewall_linux.h"
#include "support/api_rig.h"
#include "support/own_network.h"
#include "unit/unit.h"

static void count_report(void *data, const char *text)
{
    assert_non_null(strstr(text, "firewall"));
    ++*(unsigned *)data;
}

TEST(a_firewall_reload_is_repaired_and_reported_once)
{
    static const char reload[] =
        "flush ruleset\n"
        "table inet host { chain in { type filter hook input priority 0; policy drop; }; }";
    static struct api_rig rig;
    const struct up_record record = {.name = 0xab, .subnet = 7};
    unsigned reports = 0;
    struct host_monitor monitor = {
        .record = &record, .on_progress = count_report, .data = &reports};
    struct error error = {0};

    assert_int_equal(own_network_enter(), 0);
    api_rig_init_simulated(&rig);
    assert_int_equal(host_monitor_start(&monitor, rig.world.env, &error), ERR_OK);
    assert_int_equal(reports, 0);
    assert_int_equal(nftables_run(reload, &error), ERR_OK);
    assert_false(host_firewall_masquerades());
    api_rig_run_for(&rig, 6 * HOST_MONITOR_INTERVAL_MS);
    assert_true(host_firewall_masquerades());
    assert_int_equal(reports, 1);
    monitor.awaits_node = true;
    api_rig_run_for(&rig, 6 * HOST_MONITOR_INTERVAL_MS);
    assert_int_equal(reports, 2);
    host_monitor_stop(&monitor);
    api_rig_deinit(&rig);
}
