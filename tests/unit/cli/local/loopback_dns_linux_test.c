/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include <arpa/inet.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/dns/cluster_dns.h"
#include "cli/local/loopback_dns_linux.h"
#include "support/own_network.h"
#include "unit/unit.h"

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    return own_network_enter();
}

static struct sockaddr_in dns_at(const char *address)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
        .sin_port = htons(CLUSTER_DNS_PORT),
        .sin_addr = {inet_addr(address)}};
}

/* A query to `address` arrives at the machine's resolver, and the node's file is `expected`. */
static void check(const char *content, const char *address, const char *expected)
{
    static const char query[] = "id\1\0\0\1\0\0\0\0\0\0\7example\0\0\1\0\1";
    const struct sockaddr_in at = dns_at("127.0.0.11"), relay = dns_at(address);
    int machine = open("/proc/thread-self/ns/net", O_RDONLY);
    int resolver = socket(AF_INET, SOCK_DGRAM, 0);
    char received[512], text[512] = "";

    assert_int_equal(bind(resolver, (const struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("tmpfs", "/run", "tmpfs", 0, NULL), 0);
    assert_true(dprintf(creat("/run/machine.conf", 0644), "%s", content) > 0);
    assert_int_equal(own_network_enter(), 0);
    loopback_dns_linux_start("/run/machine.conf", machine, "127.0.0.99", "/run");
    assert_true(read(open("/run/machine.conf", O_RDONLY), text, sizeof text - 1) > 0);
    assert_string_equal(text, expected);
    assert_true(sendto(socket(AF_INET, SOCK_DGRAM, 0), query, sizeof query - 1, 0,
                    (const struct sockaddr *)&relay, sizeof relay) > 0);
    assert_true(read(resolver, received, sizeof received) >= (ssize_t)sizeof query - 1);
    assert_string_equal(received + 12, "\7example");
}

TEST_WITH(a_query_reaches_the_resolver_in_the_machines_namespace, set_up, NULL)
{
    static const char content[] = "nameserver 127.0.0.11\nnameserver 192.0.2.1\n";

    check(content, "127.0.0.11", content);
}

TEST_WITH(the_nodes_address_replaces_the_only_resolver, set_up, NULL)
{
    check("search lan\nnameserver 127.0.0.11\noptions ndots:0", "127.0.0.99",
        "nameserver 127.0.0.99\nsearch lan\noptions ndots:0\n");
}
