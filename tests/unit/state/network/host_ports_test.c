/* SPDX-License-Identifier: Apache-2.0 */
#include "state/network/host_ports.h"

#include "support/crew_rig.h"
#include "unit/unit.h"

#define CONTAINERS(list, port) list ": [{name: c, ports: [{containerPort: 1, " port "}]}]"
#define POD(spec, phase)                                                                           \
    "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {" spec "}, status: {phase: " phase "}}"
#define WORKLOAD(kind, spec)                                                                       \
    "{apiVersion: apps/v1, kind: " kind ", metadata: {name: a}, spec: {template: {spec: {" spec    \
    "}}}}"
#define PORT_80 CONTAINERS("containers", "hostPort: 80")

enum use { UNUSED, USED, LISTENING };

static void on_port(void *data, const struct host_port *port)
{
    assert_int_equal(port->key, 80);
    *(enum use *)data = port->is_listener ? LISTENING : USED;
}

TEST(ports_of_placed_pods_and_of_templates_are_in_use)
{
    static const struct {
        const char *object;
        enum use use;
    } rows[] = {
        {POD("nodeName: a, " PORT_80, "Running"), USED},
        {POD("nodeName: a, " CONTAINERS("initContainers", "hostPort: 80"), "Pending"), USED},
        {POD("nodeName: a, hostNetwork: true, " PORT_80, "Running"), LISTENING},
        {POD("nodeName: a, hostNetwork: true, " PORT_80, "Pending"), USED},
        {POD(PORT_80, "Pending"), UNUSED},
        {POD("nodeName: a, " PORT_80, "Succeeded"), UNUSED},
        {POD("nodeName: a, " PORT_80, "Failed"), UNUSED},
        {POD("nodeName: a, " CONTAINERS("containers", "name: hostPort"), "Running"), UNUSED},
        {POD("nodeName: a, " CONTAINERS("containers", "hostPort: 80, hostIP: 127.0.0.1"),
             "Running"),
            UNUSED},
        {WORKLOAD("DaemonSet", "hostNetwork: true, " PORT_80), USED},
        {WORKLOAD("Deployment", PORT_80), USED},
        {WORKLOAD("StatefulSet", PORT_80), USED},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct crew_rig rig;
        struct view *view;
        enum use use = UNUSED;

        crew_rig_init(&rig, NULL, 0);
        crew_rig_put(&rig, rows[i].object);
        view = state_view(rig.state);
        assert_int_equal(host_ports_each(view, on_port, &use), ERR_OK);
        view_release(&view);
        crew_rig_deinit(&rig);
        if (use != rows[i].use) {
            fail_msg("%s: %d", rows[i].object, use);
        }
    }
}
