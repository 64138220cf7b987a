/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/ports/socket_table_linux.h"

#include <sys/socket.h>
#include <unistd.h>

#include "support/bridge_rig.h"
#include "unit/unit.h"

struct found {
    char address[IP_TEXT_MAX];
    uint32_t key;
    int count;
};

static void on_socket(void *data, const struct ip *address, uint32_t key)
{
    struct found *found = data;

    ip_write(address, found->address);
    found->key = key;
    found->count++;
}

static void expect_only(const char *address, uint32_t key)
{
    struct found found = {0};

    socket_table_linux_list(on_socket, &found);
    assert_int_equal(found.count, 1);
    assert_string_equal(found.address, address);
    assert_int_equal(found.key, key);
}

TEST_WITH(tcp_listeners_are_listed_but_no_connections, bridge_rig_set_up, bridge_rig_tear_down)
{
    uint16_t port;
    int listener = bridge_rig_listen(*cmocka_state, NULL, &port);

    bridge_rig_assert_connects(*cmocka_state, NULL, "127.0.0.1", port, listener);
    expect_only("::", PORT_LIST_KEY(PORT_TCP, port));
    close(listener);
}

TEST_WITH(udp_sockets_are_listed_until_they_connect, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct sockaddr_in6 here = bridge_rig_place("127.0.0.1", 0);
    socklen_t size = sizeof here;
    int server = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int client = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(server, (struct sockaddr *)&here, size), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&here, &size), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&here, size), 0);
    expect_only("127.0.0.1", PORT_LIST_KEY(PORT_UDP, ntohs(here.sin6_port)));
    close(client);
    close(server);
}
