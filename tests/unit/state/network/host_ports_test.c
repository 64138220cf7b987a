/* SPDX-License-Identifier: Apache-2.0 */
#include "state/network/host_ports.h"

#include "support/crew_rig.h"
#include "unit/unit.h"

#define CONTAINERS(list, port) list ": [{name: c, ports: [{containerPort: 1, " port "}]}]"
#define POD(spec, phase)                                                                           \
    "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {" spec "}, status: {phase: " phase "}}"
#define PORT_80 CONTAINERS("containers", "hostPort: 80")
#define ON(ip) CONTAINERS("containers", "hostPort: 80, hostIP: " ip)

enum use { UNUSED, USED, RUNNING, ONE_ADDRESS };

static void on_port(void *data, const struct host_port *port)
{
    enum use *use = data;

    assert_int_equal(port->key, 80);
    if (port->ip != NULL) {
        *use = ONE_ADDRESS;
    } else if (port->is_running) {
        *use = RUNNING;
    } else {
        *use = USED;
    }
}

TEST(the_ports_of_placed_pods_are_in_use)
{
    static const struct {
        const char *object, *node;
        enum use use;
    } rows[] = {
        {POD("nodeName: a, " PORT_80, "Running"), "", RUNNING},
        {POD("nodeName: a, " PORT_80, "Running"), "a", RUNNING},
        {POD("nodeName: a, " PORT_80, "Running"), "b", UNUSED},
        {POD("nodeName: a, " CONTAINERS("initContainers", "hostPort: 80"), "Pending"), "", USED},
        {POD(PORT_80, "Pending"), "", UNUSED},
        {POD("nodeName: a, " PORT_80, "Succeeded"), "", UNUSED},
        {POD("nodeName: a, " PORT_80, "Failed"), "", UNUSED},
        {POD("nodeName: a, " CONTAINERS("containers", "name: hostPort"), "Running"), "", UNUSED},
        {POD("nodeName: a, " ON("127.0.0.1"), "Running"), "", ONE_ADDRESS},
        {POD("nodeName: a, " ON("0.0.0.0"), "Running"), "", RUNNING},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct crew_rig rig;
        struct view *view;
        enum use use = UNUSED;

        crew_rig_init(&rig, NULL, 0);
        crew_rig_put(&rig, rows[i].object);
        view = state_view(rig.state);
        assert_int_equal(
            host_ports_each(view, bytes_of_string(rows[i].node), on_port, &use), ERR_OK);
        view_release(&view);
        crew_rig_deinit(&rig);
        if (use != rows[i].use) {
            fail_msg("%s: %d", rows[i].object, use);
        }
    }
}
