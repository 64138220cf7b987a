/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/ports/listening_ports.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "support/trace_record.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static void list_sockets(listening_socket_fn on_socket, void *data)
{
    static const struct {
        const char *address;
        uint32_t key;
    } sockets[] = {{"0.0.0.0", 5432}, {"::", 5432}, {"::", 25}, {"192.0.2.1", 80},
        {"127.0.0.1", 81}, {"10.96.0.10", PORT_LIST_KEY(PORT_UDP, 53)}, {"::", 10250},
        {"0.0.0.0", PORT_LIST_KEY(PORT_UDP, 51820)}};
    struct ip ip;

    for (size_t i = 0; i < sizeof sockets / sizeof sockets[0]; i++) {
        assert_true(ip_read(bytes_of_string(sockets[i].address), &ip));
        on_socket(data, &ip, sockets[i].key);
    }
}

TEST(lasting_sockets_on_the_nodes_address_are_reported)
{
    static const char json[] = "{\"status\":{\"addresses\":[{\"address\":\"192.0.2.1\"}]}}";
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct listening_ports ports = {.list = list_sockets};
    struct doc node;

    assert_int_equal(doc_json_decode(bytes_of_string(json), &arena, &node, NULL), ERR_OK);
    listening_ports_set_node(&ports, &node);
    assert_true(text_is(listening_ports_poll(&ports, &arena), "25/TCP,80/TCP,5432/TCP"));
    assert_true(text_is(listening_ports_poll(&ports, &arena), "25/TCP,80/TCP,5432/TCP,51820/UDP"));
}

static bool is_open;

static void list_one_socket(listening_socket_fn on_socket, void *data)
{
    if (is_open) {
        on_socket(data, &(struct ip){.size = 4}, 80);
    }
}

static void assert_polls(struct listening_ports *ports, unsigned count, const char *expected)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    for (unsigned i = 0; i < count; i++) {
        assert_true(text_is(listening_ports_poll(ports, &arena), expected));
    }
}

TEST(a_port_stays_listed_while_its_process_restarts)
{
    const struct doc *listed =
        yaml_doc("{metadata: {annotations: {" PORT_LIST_ANNOTATION ": 80/TCP}}}");
    struct listening_ports ports = {.list = list_one_socket};

    listening_ports_set_node(&ports, listed); /* The agent starts before the process. */
    assert_polls(&ports, 2 * LISTENING_PORTS_PERIOD - 1, "80/TCP");
    assert_polls(&ports, 1, "");
    is_open = true;
    assert_polls(&ports, LISTENING_PORTS_PERIOD - 1, "80/TCP");
    is_open = false;
    assert_polls(&ports, LISTENING_PORTS_PERIOD, "80/TCP");
    assert_polls(&ports, 1, "");
    is_open = true;
    assert_polls(&ports, 1, "80/TCP");
    is_open = false;
    listening_ports_set_node(&ports, yaml_doc("{}")); /* An administrator releases it. */
    assert_polls(&ports, 1, "");
}

static uint32_t open_count;

static void list_many_sockets(listening_socket_fn on_socket, void *data)
{
    for (uint32_t port = 1; port <= open_count; port++) {
        on_socket(data, &(struct ip){.size = 4}, PORT_LIST_KEY(PORT_UDP, port));
    }
}

static unsigned warnings_in_a_period(uint32_t count)
{
    struct listening_ports ports = {.list = list_many_sockets};
    struct buffer lines;
    unsigned warnings;

    open_count = count;
    listening_ports_set_node(&ports, yaml_doc("{}"));
    trace_record_start(&lines);
    for (unsigned i = 0; i < LISTENING_PORTS_PERIOD; i++) {
        AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

        assert_non_null(listening_ports_poll(&ports, &arena).base);
    }
    warnings = trace_record_count(&lines, "only 4096 open ports");
    trace_record_stop(&lines);
    return warnings;
}

TEST(too_many_ports_cause_one_warning_in_each_period)
{
    assert_int_equal(warnings_in_a_period(LISTENING_PORTS_MAX - 1), 0);
    assert_int_equal(warnings_in_a_period(LISTENING_PORTS_MAX + 1), 1);
}
