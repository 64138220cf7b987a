/* SPDX-License-Identifier: Apache-2.0 */
/* The kernel runs the filter: a pod writes frames to its interface, and the test sees which of them
 * reach the node's bridge. */
#include "agent/network/isolation/source_filter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "agent/network/bridge_linux_impl.h"
#include "agent/network/nftables_linux.h"
#include "base/text.h"
#include "support/bridge_rig.h"
#include "unit/unit.h"

#define POD_UID "00000000-0000-0000-0000-00000000000a"
#define DUAL_STACK "10.244.1.0/24,fd00:10:244:1::/64"

#define MAC "0a580af40102"
#define OTHER_MAC "0a580af40103"
#define OWN "0af40102"
#define OTHER "0af40103"
#define OWN6 "fd000010024400010000000000000002"
#define OTHER6 "fd000010024400010000000000000003"
#define LOCAL6 "fe8000000000000008580afffef40102"
#define OTHER_LOCAL6 "fe8000000000000008580afffef40103"
#define NONE6 "00000000000000000000000000000000"

#define TO_NODE "0a580af40101"
#define IPV4_PACKET(source) "0800450000140000000040fd0000" source "0af40101"
#define IPV4(source) TO_NODE MAC IPV4_PACKET(source)
#define ARP(mac, sender) TO_NODE MAC "08060001080006040002" mac sender TO_NODE "0af40101"
#define IPV6(source, next_header, hop_limit, payload)                                              \
    TO_NODE MAC "86dd600000000018" next_header hop_limit source                                    \
                "fd000010024400010000000000000001" payload
#define NDP(source, type, target) IPV6(source, "3a", "ff", type "00000000000000" target)
#define EXTENDED(source, header, hop_limit, next_header)                                           \
    IPV6(source, header, hop_limit, next_header "00000000000000" NONE6)

enum { FRAME_SIZE = 200, ATTEMPTS_MAX = 2000 };

/* A packet socket on a link of the pod or, if `path` is NULL, of the node. */
static int open_link(const struct bridge_rig *rig, const char *path, const char *name)
{
    const struct timeval patience = {.tv_sec = 60};
    int space = path == NULL ? dup(rig->home) : open(path, O_RDONLY | O_CLOEXEC);
    struct sockaddr_ll link = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
    int made;

    assert_int_equal(setns(space, CLONE_NEWNET), 0);
    made = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    link.sll_ifindex = (int)if_nametoindex(name);
    assert_int_equal(bind(made, (const struct sockaddr *)&link, sizeof link), 0);
    assert_int_equal(setsockopt(made, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience), 0);
    assert_int_equal(setns(rig->home, CLONE_NEWNET), 0);
    close(space);
    return made;
}

static void send_frame(int link, const char *hex, size_t size)
{
    uint8_t frame[FRAME_SIZE + 1] = {0};

    for (size_t i = 0; hex[2 * i] != '\0'; i++) {
        unsigned value;

        assert_true(text_read_hex(bytes_of(&hex[2 * i], 2), &value));
        frame[i] = (uint8_t)value;
    }
    assert_int_equal(send(link, frame, size, 0), size);
}

/* A valid frame follows, and marks the end. Frames from one CPU keep their order. */
static bool passes(const struct bridge_rig *rig, const char *hex)
{
    int node = open_link(rig, NULL, NETWORK_BRIDGE);
    int pod = open_link(rig, rig->netns, "eth0");
    uint8_t frame[FRAME_SIZE + 2];
    bool has_arrived = false;
    cpu_set_t all, one;
    ssize_t size;

    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    assert_int_equal(sched_setaffinity(0, sizeof one, &one), 0);
    send_frame(pod, hex, FRAME_SIZE);
    send_frame(pod, ARP(MAC, OWN), FRAME_SIZE + 1);
    assert_int_equal(sched_setaffinity(0, sizeof all, &all), 0);
    while ((size = recv(node, frame, sizeof frame, 0)) != FRAME_SIZE + 1) {
        assert_true(size > 0 || errno == EINTR);
        has_arrived |= size == FRAME_SIZE || size == FRAME_SIZE - 4; /* Without its VLAN tag. */
    }
    close(pod);
    close(node);
    return has_arrived;
}

static void await_verdict(struct bridge_rig *rig, const char *hex, bool is_passed)
{
    for (int i = 0; passes(rig, hex) != is_passed; i++) {
        assert_true(i < ATTEMPTS_MAX);
        posix_world_run_for(&rig->world, 10);
    }
}

static void exempt(struct bridge_rig *rig, const char *namespaces)
{
    struct buffer text = {.size_max = 64};

    assert_int_equal(buffer_append(&text, namespaces, strlen(namespaces)), ERR_OK);
    rig->network->ops->exempt(rig->network, &text);
}

/* With br_netfilter, the bridge would drop the test's frames for their checksums. */
static void start_pod(struct bridge_rig *rig, const char *cidrs)
{
    uint16_t port;
    int listener = bridge_rig_listen(rig, NULL, &port);

    (void)!bridge_sysctl("bridge/bridge-nf-call-iptables", "0", &rig->error);
    (void)!bridge_sysctl("bridge/bridge-nf-call-ip6tables", "0", &rig->error);
    bridge_rig_configure(rig, cidrs);
    bridge_rig_start(rig, POD_UID, NULL);
    assert_string_equal(rig->error.text, "");
    /* The kernel enables a new bridge port asynchronously. TCP retries until then. */
    bridge_rig_assert_connects(rig, rig->netns, "10.244.1.1", port, listener);
    close(listener);
}

static void remove_filter(struct bridge_rig *rig)
{
    struct rtnetlink rtnetlink = {0};
    char name[IF_NAMESIZE];

    bridge_link_name(POD_UID, name);
    assert_int_equal(rtnetlink_open(&rtnetlink, &rig->error), ERR_OK);
    assert_int_equal(
        rtnetlink_remove_filter(&rtnetlink, if_nametoindex(name), &rig->error), ERR_OK);
    rtnetlink_close(&rtnetlink);
}

static const char *const allowed[] = {IPV4(OWN), ARP(MAC, OWN), ARP(MAC, "00000000"),
    IPV6(OWN6, "11", "40", ""), IPV6(LOCAL6, "11", "40", ""), IPV6(OWN6, "11", "ff", ""),
    NDP(OWN6, "87", OTHER6), NDP(OWN6, "88", OWN6), NDP(LOCAL6, "88", LOCAL6),
    NDP(NONE6, "87", LOCAL6), EXTENDED(NONE6, "00", "01", "3a"), EXTENDED(OWN6, "2c", "40", "3a"),
    EXTENDED(OWN6, "2c", "ff", "11"), EXTENDED(OWN6, "3c", "ff", "06")};

static const char *const refused[] = {IPV4(OTHER), IPV4("00000000"), IPV4("7f000001"),
    TO_NODE OTHER_MAC IPV4_PACKET(OWN), TO_NODE "0a590af40102" IPV4_PACKET(OWN),
    TO_NODE MAC "81000000" IPV4_PACKET(OWN), TO_NODE MAC "88b5", ARP(MAC, OTHER),
    ARP(OTHER_MAC, OWN), IPV6(OTHER6, "11", "40", ""), IPV6(OTHER_LOCAL6, "11", "40", ""),
    NDP(OTHER6, "87", OWN6), NDP(OWN6, "88", OTHER6), NDP(LOCAL6, "88", OTHER_LOCAL6),
    NDP(LOCAL6, "86", OWN6), NDP(LOCAL6, "89", OWN6), NDP(NONE6, "87", OTHER_LOCAL6),
    NDP(NONE6, "88", OWN6), EXTENDED(NONE6, "11", "01", "3a"), EXTENDED(NONE6, "00", "ff", "3a"),
    EXTENDED(NONE6, "00", "01", "11"), EXTENDED(OWN6, "00", "ff", "3a"),
    EXTENDED(OWN6, "2b", "ff", "3a"), EXTENDED(OWN6, "2c", "ff", "3a"),
    EXTENDED(OWN6, "33", "ff", "3a"), EXTENDED(OWN6, "3c", "ff", "3c")};

static void expect_all(
    struct bridge_rig *rig, const char *const *frames, size_t count, bool is_passed)
{
    for (size_t i = 0; i < count; i++) {
        if (passes(rig, frames[i]) != is_passed) {
            fail_msg("%s: %s", is_passed ? "dropped" : "passed", frames[i]);
        }
    }
}

TEST_WITH(a_pod_sends_only_from_its_own_addresses, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;

    start_pod(rig, DUAL_STACK);
    assert_int_equal(nftables_run("flush ruleset", &rig->error), ERR_OK);
    expect_all(rig, allowed, sizeof allowed / sizeof allowed[0], true);
    expect_all(rig, refused, sizeof refused / sizeof refused[0], false);
    remove_filter(rig);
    expect_all(rig, refused, sizeof refused / sizeof refused[0], true);
}

TEST_WITH(a_pod_without_an_ipv6_address_sends_no_ipv6, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;

    start_pod(rig, "10.244.1.0/24");
    assert_true(passes(rig, IPV4(OWN)));
    assert_false(passes(rig, IPV6(LOCAL6, "11", "40", "")));
}

TEST_WITH(an_exemption_applies_to_running_pods, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;

    exempt(rig, "defaul,default-2,");
    start_pod(rig, DUAL_STACK);
    assert_false(passes(rig, IPV4(OTHER)));
    exempt(rig, "vpn,default,");
    await_verdict(rig, IPV4(OTHER), true);
    exempt(rig, "vpn,");
    await_verdict(rig, IPV4(OTHER), false);
}

TEST_WITH(a_removed_filter_is_restored, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;

    exempt(rig, "vpn,");
    start_pod(rig, DUAL_STACK);
    remove_filter(rig);
    await_verdict(rig, IPV4(OTHER), false);
}

TEST_WITH(an_adopted_pod_is_filtered_once_the_exemptions_are_known, bridge_rig_set_up,
    bridge_rig_tear_down)
{
    struct bridge_rig *rig = *cmocka_state;

    start_pod(rig, DUAL_STACK);
    rig->network->ops->destroy(rig->network);
    rig->network = NULL;
    assert_false(passes(rig, IPV4(OTHER)));
    remove_filter(rig); /* As release 0.8.0 leaves a pod. */
    bridge_rig_open(rig);
    start_pod(rig, DUAL_STACK);
    assert_true(passes(rig, IPV4(OTHER)));
    exempt(rig, "vpn,");
    await_verdict(rig, IPV4(OTHER), false);
}

/* CVE-2020-8558: the node sets route_localnet for its node ports. */
TEST_WITH(a_pod_does_not_reach_the_loopback_of_its_node, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof here;
    char datagram[FRAME_SIZE];
    struct bridge_rig *rig = *cmocka_state;
    int daemon = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    char byte;

    assert_int_equal(bind(daemon, (const struct sockaddr *)&here, sizeof here), 0);
    assert_int_equal(getsockname(daemon, (struct sockaddr *)&here, &size), 0);
    /* One byte of UDP from the pod to 127.0.0.1. */
    (void)snprintf(datagram, sizeof datagram,
        TO_NODE MAC "08004500001d000000004011efd9" OWN "7f0000010400%04x00090000",
        ntohs(here.sin_port));
    start_pod(rig, "10.244.1.0/24");
    assert_true(passes(rig, datagram));
    assert_int_equal(recv(daemon, &byte, 1, MSG_DONTWAIT), -1);
    assert_int_equal(nftables_run("flush chain ip reckon guard", &rig->error), ERR_OK);
    assert_true(passes(rig, datagram));
    assert_int_equal(recv(daemon, &byte, 1, MSG_DONTWAIT), 1);
    close(daemon);
}
