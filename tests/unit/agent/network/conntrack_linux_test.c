/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/conntrack_linux.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <sched.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/rtnetlink_linux.h"
#include "unit/unit.h"

#define FRONT_PORT 5300

/* The loopback address of one IP family. */
struct loopback {
    const char *table;   /* "ip", for nftables. */
    const char *address; /* As nftables writes it. */
    const char *place;   /* As an IPv6 socket uses it. */
    const char *client;
    const char *addresses[3]; /* An unrelated one, the client's and the server's. */
};

static struct sockaddr_in6 place(const struct loopback *loopback, uint16_t port)
{
    struct sockaddr_in6 made = {.sin6_family = AF_INET6, .sin6_port = htons(port)};

    assert_int_equal(inet_pton(AF_INET6, loopback->place, &made.sin6_addr), 1);
    return made;
}

static int open_server(const struct loopback *loopback, uint16_t *out_port)
{
    struct timeval patience = {.tv_sec = 5};
    struct sockaddr_in6 here = place(loopback, 0);
    socklen_t size = sizeof here;
    int server = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(server, (struct sockaddr *)&here, size), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&here, &size), 0);
    assert_int_equal(setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    *out_port = ntohs(here.sin6_port);
    return server;
}

static void lead_to(const struct loopback *loopback, uint16_t port)
{
    struct error error;
    char text[256];

    snprintf(text, sizeof text,
        "table %s t {\n}\ndelete table %s t\ntable %s t {\n chain a {\n type nat hook output "
        "priority -100;\n udp dport %d dnat to %s:%u\n }\n}\n",
        loopback->table, loopback->table, loopback->table, FRONT_PORT, loopback->address, port);
    assert_int_equal(nftables_run(text, &error), ERR_OK);
}

static void assert_gets(int client, int server)
{
    char byte;

    assert_int_equal(send(client, "x", 1, 0), 1);
    assert_int_equal(recv(server, &byte, 1, 0), 1);
}

static void assert_follows(const struct loopback *loopback, const struct ip *address)
{
    struct udp_end end = {.front = *address, .front_port = FRONT_PORT, .end = *address};
    struct sockaddr_in6 front = place(loopback, FRONT_PORT);
    struct sockaddr_in6 source = place(&(struct loopback){.place = loopback->client}, 0);
    struct error error;
    uint16_t ports[2];
    int servers[2], client;

    servers[0] = open_server(loopback, &ports[0]);
    servers[1] = open_server(loopback, &ports[1]);
    client = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(client, (struct sockaddr *)&source, sizeof source), 0);
    lead_to(loopback, ports[0]);
    assert_int_equal(connect(client, (struct sockaddr *)&front, sizeof front), 0);
    assert_gets(client, servers[0]);
    lead_to(loopback, ports[1]);
    /* A flow to an endpoint that still exists is kept. */
    end.end_port = ports[0];
    assert_int_equal(conntrack_delete_stale_udp(&end, 1, &error), ERR_OK);
    assert_gets(client, servers[0]);
    end.end_port = ports[1];
    assert_int_equal(conntrack_delete_stale_udp(&end, 1, &error), ERR_OK);
    assert_gets(client, servers[1]);
    /* A flow is deleted with the address of either end, and with no other. */
    for (int i = 0; i < 3; i++) {
        struct ip freed;

        assert_true(ip_read(bytes_of_string(loopback->addresses[i]), &freed));
        lead_to(loopback, ports[i == 2]);
        assert_int_equal(conntrack_delete_addresses(&freed, 1, false, &error), ERR_OK);
        assert_gets(client, servers[i != 1]);
    }
    close(client);
    close(servers[0]);
    close(servers[1]);
}

static void enter_namespace(void)
{
    struct rtnetlink rtnetlink = {0};
    struct error error;
    uint32_t link;

    if (unshare(CLONE_NEWNET) != 0) {
        fail_msg("this needs the right to make network namespaces (root)");
    }
    assert_int_equal(rtnetlink_open(&rtnetlink, &error), ERR_OK);
    assert_int_equal(rtnetlink_find(&rtnetlink, "lo", &link, &error), ERR_OK);
    assert_int_equal(rtnetlink_set_up(&rtnetlink, link, &error), ERR_OK);
    rtnetlink_close(&rtnetlink);
}

TEST(a_flow_follows_its_service_once_the_endpoint_is_gone)
{
    static const struct loopback ipv4 = {"ip", "127.0.0.1", "::ffff:127.0.0.1", "::ffff:127.0.0.2",
        {"127.0.0.3", "127.0.0.2", "127.0.0.1"}};
    static const struct loopback ipv6 = {"ip6", "[::1]", "::1", "::1", {"::3", "::1", "::1"}};
    const struct ip first = ip_of_v4(INADDR_LOOPBACK);
    struct ip second;

    enter_namespace();
    assert_true(ip_read(bytes_of_string("::1"), &second));
    assert_follows(&ipv4, &first);
    assert_follows(&ipv6, &second);
}

/* -- A client reuses its port between the dump and the deletion ---------------------------------
 */

#define OLD_POD "127.0.0.11"
#define NEW_POD "127.0.0.12"
#define CLIENT_PORT 5301

static struct {
    int listener, client, server;
    bool reconnects; /* Before the next deletion. */
} tcp;

static int bind_tcp(const char *address, uint16_t port)
{
    struct sockaddr_in6 here = place(&(struct loopback){.place = address}, port);
    struct timeval timeout = {.tv_sec = 5};
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&here, sizeof here), 0);
    return fd;
}

/* Connect to the Service, always from the same port. */
static void connect_to_pod(const char *pod)
{
    struct sockaddr_in6 front = place(&(struct loopback){.place = "::ffff:127.0.0.10"}, FRONT_PORT);
    struct error error;
    char text[256];

    snprintf(text, sizeof text,
        "flush ruleset\ntable ip t {\n chain a {\n type nat hook output priority -100;\n"
        " tcp dport %d dnat to %s\n }\n}\n",
        FRONT_PORT, pod);
    assert_int_equal(nftables_run(text, &error), ERR_OK);
    tcp.client = bind_tcp("::ffff:127.0.0.2", CLIENT_PORT);
    assert_int_equal(connect(tcp.client, (struct sockaddr *)&front, sizeof front), 0);
    tcp.server = accept4(tcp.listener, NULL, NULL, SOCK_CLOEXEC);
    assert_true(tcp.server >= 0);
}

/* A reset frees the client's port at once. */
static void reset_connection(void)
{
    struct linger linger = {.l_onoff = 1};
    char byte;

    assert_int_equal(setsockopt(tcp.client, SOL_SOCKET, SO_LINGER, &linger, sizeof linger), 0);
    close(tcp.client);
    assert_int_equal(recv(tcp.server, &byte, 1, 0), -1);
    close(tcp.server);
}

/* Replaces libmnl's function. */
ssize_t mnl_socket_sendto(const struct mnl_socket *nl, const void *req, size_t siz)
{
    const struct nlmsghdr *head = req;

    if (tcp.reconnects && head->nlmsg_type == (NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE)) {
        tcp.reconnects = false;
        reset_connection();
        connect_to_pod(NEW_POD);
    }
    return send(mnl_socket_get_fd(nl), req, siz, 0);
}

TEST(a_connection_to_another_pod_survives_if_it_reuses_the_port_of_a_stale_flow)
{
    struct ip freed[2]; /* With IPv6, every kernel needs the dump. */
    struct error error;

    assert_true(ip_read(bytes_of_string(OLD_POD), &freed[0]));
    assert_true(ip_read(bytes_of_string("fd00::11"), &freed[1]));
    enter_namespace();
    tcp.listener = bind_tcp("::", FRONT_PORT);
    assert_int_equal(listen(tcp.listener, 1), 0);
    connect_to_pod(OLD_POD);
    tcp.reconnects = true;
    assert_int_equal(conntrack_delete_addresses(freed, 2, false, &error), ERR_OK);
    assert_false(tcp.reconnects);
    assert_gets(tcp.server, tcp.client);
    reset_connection();
    close(tcp.listener);
}
