/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/local/host_monitor.h"

#include <stdio.h>

#include "cli/local/host_firewall_linux.h"
#include "cli/up_host_linux.h"

enum { WAITS_UNTIL_HINT = 4 };

static void report(const struct host_monitor *monitor, const char *problem, const char *detail)
{
    char text[2 * ERROR_TEXT_MAX];

    (void)snprintf(text, sizeof text, "%s %s", problem, detail);
    monitor->on_progress(monitor->data, text);
}

static void check_host(void *data)
{
    struct host_monitor *monitor = data;
    char command[HOST_FIREWALL_COMMAND_SIZE];
    struct error error = {0};
    const bool lacks_egress = up_host_lead_out(monitor->record, &error) != ERR_OK;
    const bool is_blocked = host_firewall_blocks_nodes(command);

    if (lacks_egress && !monitor->lacks_egress) {
        report(monitor, "nodes cannot reach other machines:", error.text);
    }
    if (is_blocked && !monitor->is_blocked) {
        report(monitor, "the host's firewall may block the nodes; to allow them, run:", command);
    }
    /* nft does not show iptables-legacy, and any rule can drop packets. */
    if (monitor->awaits_node && ++monitor->waits == WAITS_UNTIL_HINT) {
        report(monitor, "no node is ready yet (see node1.trace); if the firewall blocks them, run:",
            is_blocked ? command : "iptables -I INPUT -i reckon+ -j ACCEPT");
    }
    monitor->lacks_egress = lacks_egress;
    monitor->is_blocked = is_blocked;
}

enum err host_monitor_start(struct host_monitor *monitor, struct env *env, struct error *error)
{
    if (env_timer_create(env, check_host, monitor, &monitor->timer) != ERR_OK) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    env_timer_start(monitor->timer, HOST_MONITOR_INTERVAL_MS, HOST_MONITOR_INTERVAL_MS);
    check_host(monitor);
    return ERR_OK;
}

void host_monitor_stop(struct host_monitor *monitor)
{
    env_timer_destroy(&monitor->timer);
}
