/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/packet_filter_linux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/network/rtnetlink_linux.h"
#include "agent/network/service_proxy.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "support/bridge_rig.h"
#include "unit/unit.h"

#define FIRST "0c6f1f1e-0d5e-4a5e-9a51-1f4c5b1b7f10"
#define SECOND "1c6f1f1e-0d5e-4a5e-9a51-1f4c5b1b7f11"
#define NODE_PORT 30080

/* The test addresses of one IP family. */
struct names {
    const char *type; /* The addressType. */
    const char *service, *node, *first, *second, *elsewhere;
    const char *loopback; /* NULL: node ports do not listen there. */
};

static const struct names of_ipv4 = {
    "IPv4", "10.96.0.7", "10.244.1.1", "10.244.1.2", "10.244.1.3", "10.244.1.250", "127.0.0.1"};
static const struct names of_ipv6 = {"IPv6", "fd00:10:96::7", "fd00:10:244:1::1",
    "fd00:10:244:1::2", "fd00:10:244:1::3", "fd00:10:244:1::fa", NULL};
static const struct names *names; /* For the current test. */

/* A real node with two pods and a Service proxy. */
struct node {
    struct bridge_rig *rig;
    char first[NETWORK_PATH_MAX];
    char second[NETWORK_PATH_MAX];
    struct packet_filter *filter;
    struct table_sync *keepers[SERVICE_RULES_FAMILIES];
    struct service_proxy *balancer;
    struct arena arena;
    struct doc service, slice;
};

static void write_file(const char *path, const char *text)
{
    int file = open(path, O_WRONLY | O_CLOEXEC);

    assert_true(file >= 0);
    assert_int_equal(write(file, text, 1), 1);
    close(file);
}

/* Addresses of Services are found by the default route, as on any node. */
static void add_default_route(struct node *node)
{
    struct rtnetlink_route route = {0};
    struct rtnetlink rtnetlink = {0};

    assert_true(ip_read(bytes_of_string(names->elsewhere), &route.gateway));
    assert_int_equal(rtnetlink_open(&rtnetlink, &node->rig->error), ERR_OK);
    assert_int_equal(rtnetlink_find(&rtnetlink, "reckon0", &route.link, &node->rig->error), ERR_OK);
    assert_int_equal(rtnetlink_set_route(&rtnetlink, &route, &node->rig->error), ERR_OK);
    rtnetlink_close(&rtnetlink);
}

static bool is_settled(const struct node *node)
{
    return table_sync_is_settled(node->keepers[0]) && table_sync_is_settled(node->keepers[1]);
}

static void settle(struct node *node)
{
    posix_world_run_for(&node->rig->world, 5);
    for (int i = 0; i < 20000 && !is_settled(node); i++) {
        posix_world_run_for(&node->rig->world, 5);
    }
    assert_true(is_settled(node));
}

static void open_node(struct node *node, void **cmocka_state, const char *does_bridge_filter)
{
    struct table_sync_options options = {.parts = 1};
    struct env *env;

    *node = (struct node){.rig = *cmocka_state};
    env = node->rig->world.env;
    arena_init(&node->arena, 1 << 20);
    if (access("/proc/sys/net/bridge/bridge-nf-call-iptables", F_OK) == 0) {
        write_file("/proc/sys/net/bridge/bridge-nf-call-iptables", does_bridge_filter);
    }
    bridge_rig_configure(node->rig, "10.244.1.0/24,fd00:10:244:1::/64");
    bridge_rig_start(node->rig, FIRST, NULL);
    memcpy(node->first, node->rig->netns, sizeof node->first);
    bridge_rig_start(node->rig, SECOND, NULL);
    memcpy(node->second, node->rig->netns, sizeof node->second);
    assert_string_equal(node->rig->error.text, "");
    add_default_route(node);
    assert_int_equal(packet_filter_linux_create(env, &node->filter, &node->rig->error), ERR_OK);
    options.env = env;
    options.filter = node->filter;
    for (int i = 0; i < SERVICE_RULES_FAMILIES; i++) {
        options.table = (struct service_rules_table){&service_rules_families[i], "reckon0"};
        assert_int_equal(table_sync_create(&options, &node->keepers[i]), ERR_OK);
    }
    assert_int_equal(service_proxy_create(env, node->keepers, "here", &node->balancer), ERR_OK);
    service_proxy_begin(node->balancer);
    settle(node);
}

static void close_node(struct node *node)
{
    node->filter->ops->destroy(node->filter);
    service_proxy_destroy(&node->balancer);
    table_sync_destroy(&node->keepers[0]);
    table_sync_destroy(&node->keepers[1]);
    arena_deinit(&node->arena);
}

static void decode(struct node *node, struct bytes json, struct doc *out_doc)
{
    assert_int_equal(doc_json_decode(json, &node->arena, out_doc, &node->rig->error), ERR_OK);
}

/* Create the Service with a local endpoint. `more` is added to its spec. */
static void serve(struct node *node, const char *more, const char *address, uint16_t port)
{
    decode(node,
        text_format(&node->arena,
            "{\"spec\":{\"clusterIP\":\"%s\"%s,\"ports\":[{\"port\":80,\"protocol\":"
            "\"TCP\",\"nodePort\":%d}]}}",
            names->service, more, NODE_PORT),
        &node->service);
    decode(node,
        text_format(&node->arena,
            "{\"metadata\":{\"namespace\":\"one\",\"labels\":{\"kubernetes.io/service-name\":"
            "\"web\"}},\"addressType\":\"%s\",\"ports\":[{\"port\":%u,\"protocol\":\"TCP\"}],"
            "\"endpoints\":[{\"addresses\":[\"%s\"],\"nodeName\":\"here\"}]}",
            names->type, port, address),
        &node->slice);
    service_proxy_set_service(node->balancer, bytes_of_string("one/web"), &node->service);
    service_proxy_set_slice(node->balancer, NULL, &node->slice);
    service_proxy_begin(node->balancer);
    settle(node);
}

static void assert_refuses(struct node *node, const char *path)
{
    struct sockaddr_in6 there = bridge_rig_place(names->service, 80);
    int client = bridge_rig_socket(node->rig, path);

    assert_int_equal(connect(client, (struct sockaddr *)&there, sizeof there), -1);
    assert_int_equal(errno, ECONNREFUSED);
    close(client);
}

/* Check the source address that the server sees. */
static void assert_seen_as(struct node *node, const char *path, const char *address, int listener)
{
    struct sockaddr_in6 there = bridge_rig_place(names->service, 80);
    struct sockaddr_in6 peer = {0};
    struct sockaddr_in6 expected;
    socklen_t size = sizeof peer;
    int client = bridge_rig_socket(node->rig, path);
    int server;

    assert_int_equal(connect(client, (struct sockaddr *)&there, sizeof there), 0);
    server = accept(listener, (struct sockaddr *)&peer, &size);
    assert_true(server >= 0);
    expected = bridge_rig_place(address, 0);
    assert_memory_equal(&peer.sin6_addr, &expected.sin6_addr, sizeof peer.sin6_addr);
    close(server);
    close(client);
}

static void reach(void **cmocka_state, const char *does_bridge_filter, const char *more)
{
    struct node node;
    uint16_t port;
    int listener;

    open_node(&node, cmocka_state, does_bridge_filter);
    listener = bridge_rig_listen(node.rig, node.first, &port);
    serve(&node, more, names->first, port);
    for (int i = 0; i < 3; i++) {
        const char *const paths[] = {node.second, node.first, NULL};
        const char *path = paths[i];

        bridge_rig_assert_connects(node.rig, path, names->service, 80, listener);
        bridge_rig_assert_connects(node.rig, path, names->node, NODE_PORT, listener);
    }
    if (names->loopback != NULL) {
        bridge_rig_assert_connects(node.rig, NULL, names->loopback, NODE_PORT, listener);
    }
    assert_seen_as(&node, node.second, names->second, listener);
    service_proxy_set_slice(node.balancer, &node.slice, NULL);
    settle(&node);
    assert_refuses(&node, node.second);
    assert_refuses(&node, NULL);
    close(listener);
    close_node(&node);
}

static int set_up(void **cmocka_state)
{
    names = &of_ipv4;
    return bridge_rig_set_up(cmocka_state);
}

static int set_up_ipv6(void **cmocka_state)
{
    names = &of_ipv6;
    return bridge_rig_set_up(cmocka_state);
}

/* Define a test that runs once with IPv4 and once with IPv6. */
#define TEST_BOTH_FAMILIES(name)                                                                   \
    static void name(void **cmocka_state);                                                         \
    TEST_WITH(name##_by_ipv6, set_up_ipv6, bridge_rig_tear_down)                                   \
    {                                                                                              \
        name(cmocka_state);                                                                        \
    }                                                                                              \
    TEST_WITH(name, set_up, bridge_rig_tear_down)

TEST_BOTH_FAMILIES(a_service_is_reached_from_pods_itself_and_the_node)
{
    reach(cmocka_state, "0", "");
}

TEST_BOTH_FAMILIES(the_same_where_the_kernel_filters_on_bridges)
{
    reach(cmocka_state, "1", "");
}

TEST_BOTH_FAMILIES(the_same_with_affinity_and_a_local_policy)
{
    reach(
        cmocka_state, "0", ",\"sessionAffinity\":\"ClientIP\",\"externalTrafficPolicy\":\"Local\"");
}

/* -- Session affinity -------------------------------------------------------------------------- */

enum { FIRST_POD, SECOND_POD, PODS };

/* A Service with affinity, and a slice for each of two pods. */
struct homes {
    struct node node;
    struct doc slices[PODS];
    int listeners[PODS];
};

static void open_homes(struct homes *homes, void **cmocka_state)
{
    struct node *node = &homes->node;

    open_node(node, cmocka_state, "0");
    for (int i = 0; i < PODS; i++) {
        uint16_t port;
        homes->listeners[i] =
            bridge_rig_listen(node->rig, i == FIRST_POD ? node->first : node->second, &port);
        serve(node, ",\"sessionAffinity\":\"ClientIP\"",
            i == FIRST_POD ? names->first : names->second, port);
        homes->slices[i] = node->slice;
        service_proxy_set_slice(node->balancer, &node->slice, NULL);
    }
}

static void close_homes(struct homes *homes)
{
    close(homes->listeners[FIRST_POD]);
    close(homes->listeners[SECOND_POD]);
    close_node(&homes->node);
}

static void add_home(struct homes *homes, int pod)
{
    service_proxy_set_slice(homes->node.balancer, NULL, &homes->slices[pod]);
    settle(&homes->node);
}

static void drop_home(struct homes *homes, int pod)
{
    service_proxy_set_slice(homes->node.balancer, &homes->slices[pod], NULL);
    settle(&homes->node);
}

/* Connect several times, because one connection could reach the right pod by chance. */
static void assert_stays(struct homes *homes, const char *client, int pod)
{
    struct sockaddr_in6 there = bridge_rig_place(names->service, 80);

    for (int i = 0; i < 12; i++) {
        struct pollfd ready = {.fd = homes->listeners[pod], .events = POLLIN};
        int made = bridge_rig_socket(homes->node.rig, client);

        assert_int_equal(connect(made, (struct sockaddr *)&there, sizeof there), 0);
        assert_int_equal(poll(&ready, 1, 1000), 1);
        close(accept(homes->listeners[pod], NULL, NULL));
        close(made);
    }
}

TEST_BOTH_FAMILIES(a_client_keeps_its_endpoint_until_that_one_is_gone)
{
    struct homes homes;
    const char *const clients[] = {NULL, homes.node.first};

    open_homes(&homes, cmocka_state);
    for (size_t i = 0; i < sizeof clients / sizeof clients[0]; i++) {
        add_home(&homes, FIRST_POD);
        assert_stays(&homes, clients[i], FIRST_POD);
        add_home(&homes, SECOND_POD);
        assert_stays(&homes, clients[i], FIRST_POD);
        drop_home(&homes, FIRST_POD);
        assert_stays(&homes, clients[i], SECOND_POD);
        add_home(&homes, FIRST_POD);
        assert_stays(&homes, clients[i], SECOND_POD);
        drop_home(&homes, FIRST_POD);
        drop_home(&homes, SECOND_POD);
    }
    close_homes(&homes);
}

/* One address that nft(8) could not read would fail the transaction of all Services. */
TEST_BOTH_FAMILIES(unusual_external_ips_are_programmed)
{
    reach(cmocka_state, "0",
        ",\"externalIPs\":[\"255.255.255.255\",\"0.0.0.1\",\"::2\",\"1::\",\"::102:304\","
        "\"::ffff:102:304\",\"1:2:3:4:5:6:7:0\",\"0:2:3:4:5:6:7:8\",\"a:b:c:d:e:f:a:b\","
        "\"ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff\"]");
}
