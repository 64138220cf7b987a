/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/policies.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/packet_filter_linux.h"
#include "agent/network/table_listing_linux.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "support/bridge_rig.h"
#include "support/repeated.h"
#include "unit/unit.h"

#define FIRST "0c6f1f1e-0d5e-4a5e-9a51-1f4c5b1b7f10"
#define SECOND "1c6f1f1e-0d5e-4a5e-9a51-1f4c5b1b7f11"
#define DENY                                                                                       \
    "{\"metadata\":{\"namespace\":\"one\"},\"spec\":{\"podSelector\":{\"matchLabels\":"            \
    "{\"app\":\"web\"}},\"policyTypes\":[\"Ingress\"]}}"
#define ALLOW(app)                                                                                 \
    "{\"metadata\":{\"namespace\":\"one\"},\"spec\":{\"podSelector\":{},\"policyTypes\":"          \
    "[\"Ingress\"],\"ingress\":[{\"from\":[{\"podSelector\":{\"matchLabels\":{\"app\":\"" app      \
    "\"}}}]}]}}"
#define NO_WAY_OUT                                                                                 \
    "{\"metadata\":{\"namespace\":\"one\"},\"spec\":{\"podSelector\":{\"matchLabels\":"            \
    "{\"app\":\"client\"}},\"policyTypes\":[\"Egress\"],\"egress\":[{\"to\":[{\"ipBlock\":"        \
    "{\"cidr\":\"192.0.2.0/24\"}}]}]}}"

/* Two pods of a real node: "web" with a listener, and "client". */
struct node {
    struct bridge_rig *rig;
    char web[NETWORK_PATH_MAX];
    char client[NETWORK_PATH_MAX];
    struct packet_filter *filter;
    struct table_sync *keepers[SERVICE_RULES_FAMILIES];
    struct policies *policies;
    struct arena arena;
    struct doc docs[64];
    uint32_t count;
    int listener;
    int warnings;
    uint16_t port;
};

static const struct doc *decode(struct node *node, const char *json)
{
    struct doc *doc = &node->docs[node->count++];

    assert_int_equal(doc_json_decode(bytes_of_string(repeated_text(&node->arena, json)),
                         &node->arena, doc, NULL),
        ERR_OK);
    return doc;
}

static void take_pod(struct node *node, const char *app, const char *address)
{
    char json[256];

    snprintf(json, sizeof json,
        "{\"metadata\":{\"namespace\":\"one\",\"labels\":{\"app\":\"%s\"}},\"spec\":"
        "{\"nodeName\":\"here\"},\"status\":{\"podIP\":\"%s\",\"podIPs\":[{\"ip\":\"%s\"},{\"ip\":"
        "\"fd00:10:244:1::%s\"}]}}",
        app, address, address, strrchr(address, '.') + 1);
    policies_take_pod(node->policies, bytes_of_string(address), decode(node, json));
}

static void on_warning(void *data, const struct doc *policy, const char *message)
{
    assert_non_null(doc_lookup(policy, "spec"));
    assert_non_null(strstr(message, "isolates its pods"));
    ((struct node *)data)->warnings++;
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

static void open_node(struct node *node, void **cmocka_state)
{
    struct table_sync_options options = {.parts = 1};
    struct env *env;

    *node = (struct node){.rig = *cmocka_state};
    env = node->rig->world.env;
    arena_init(&node->arena, 256 << 20);
    bridge_rig_configure(node->rig, "10.244.1.0/24,fd00:10:244:1::/64");
    bridge_rig_start(node->rig, FIRST, NULL);
    memcpy(node->web, node->rig->netns, sizeof node->web);
    bridge_rig_start(node->rig, SECOND, NULL);
    memcpy(node->client, node->rig->netns, sizeof node->client);
    assert_int_equal(packet_filter_linux_create(env, &node->filter, &node->rig->error), ERR_OK);
    options.env = env;
    options.filter = node->filter;
    for (int i = 0; i < SERVICE_RULES_FAMILIES; i++) {
        options.table = (struct service_rules_table){&service_rules_families[i], "reckon0"};
        assert_int_equal(table_sync_create(&options, &node->keepers[i]), ERR_OK);
    }
    assert_int_equal(policies_create(env, node->keepers, "here", &node->policies), ERR_OK);
    policies_set_sink(node->policies, (struct warning_sink){on_warning, node});
    take_pod(node, "web", "10.244.1.2");
    take_pod(node, "client", "10.244.1.3");
    policies_begin(node->policies);
    settle(node);
    node->listener = bridge_rig_listen(node->rig, node->web, &node->port);
}

static void close_node(struct node *node)
{
    close(node->listener);
    node->filter->ops->destroy(node->filter);
    policies_destroy(&node->policies);
    table_sync_destroy(&node->keepers[0]);
    table_sync_destroy(&node->keepers[1]);
    arena_deinit(&node->arena);
}

enum { TRIES_MAX = 60 };

/* Whether the client can connect. A dropped connection shows as a timeout. */
static bool is_open_by(struct node *node, const char *address)
{
    struct timeval patience = {.tv_usec = 300000};
    struct sockaddr_in6 there = bridge_rig_place(address, node->port);
    int client = bridge_rig_socket(node->rig, node->client);
    bool is_through;

    assert_int_equal(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience), 0);
    is_through = connect(client, (struct sockaddr *)&there, sizeof there) == 0;
    close(client);
    if (is_through) {
        close(accept(node->listener, NULL, NULL));
    }
    return is_through;
}

/* Check both IP families. On a busy machine, an allowed connection may time out too. */
static void assert_open(struct node *node, bool is_wanted)
{
    static const char *const addresses[] = {"10.244.1.2", "fd00:10:244:1::2"};

    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        int tries = 0;
        while (is_open_by(node, addresses[i]) != is_wanted) {
            assert_true(++tries < TRIES_MAX);
        }
    }
}

static void take_policy(struct node *node, const char *name, const char *json)
{
    policies_take_policy(
        node->policies, bytes_of_string(name), json == NULL ? NULL : decode(node, json));
    settle(node);
}

TEST_WITH(an_isolated_pod_accepts_only_allowed_peers, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct node node;

    open_node(&node, cmocka_state);
    assert_open(&node, true);
    take_policy(&node, "one/deny", DENY);
    assert_open(&node, false);
    bridge_rig_assert_connects(node.rig, NULL, "10.244.1.2", node.port, node.listener);
    /* Policies are additive. */
    take_policy(&node, "one/allow", ALLOW("client"));
    assert_open(&node, true);
    take_policy(&node, "one/allow", ALLOW("other"));
    assert_open(&node, false);
    take_pod(&node, "other", "10.244.1.3");
    settle(&node);
    assert_open(&node, true);
    take_policy(&node, "one/allow", NULL);
    assert_open(&node, false);
    take_policy(&node, "one/deny", NULL);
    assert_open(&node, true);
    close_node(&node);
}

TEST_WITH(
    no_selector_matches_a_namespace_that_is_not_known_yet, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct node node;

    open_node(&node, cmocka_state);
    take_policy(&node, "one/a",
        "{'metadata':{'namespace':'one'},'spec':{'ingress':[{'from':[{'namespaceSelector':"
        "{'matchExpressions':[{'key':'untrusted','operator':'DoesNotExist'}]}}]}]}}");
    assert_open(&node, false);
    policies_take_namespace(node.policies, bytes_of_string("one"), decode(&node, "{}"));
    settle(&node);
    assert_open(&node, true);
    close_node(&node);
}

TEST_WITH(egress_can_be_blocked, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct node node;

    open_node(&node, cmocka_state);
    take_policy(&node, "one/stay", NO_WAY_OUT);
    assert_open(&node, false);
    take_policy(&node, "one/stay", NULL);
    assert_open(&node, true);
    close_node(&node);
}

/* Connect from a fixed port. The server resets the connection, so that conntrack keeps its entry
 * and takes the next SYN from that port for a part of it. */
static bool connects_from(struct node *node, uint16_t port, const char *address, long timeout_ms)
{
    const struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000};
    const struct linger reset = {.l_onoff = 1};
    struct sockaddr_in6 here = bridge_rig_place("::", port);
    struct sockaddr_in6 there = bridge_rig_place(address, node->port);
    int client = bridge_rig_socket(node->rig, node->client);
    bool is_connected;

    assert_int_equal(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout), 0);
    assert_int_equal(bind(client, (struct sockaddr *)&here, sizeof here), 0);
    is_connected = connect(client, (struct sockaddr *)&there, sizeof there) == 0;
    if (is_connected) {
        int server = accept(node->listener, NULL, NULL);
        char byte;

        assert_int_equal(setsockopt(server, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
        close(server);
        assert_int_equal(recv(client, &byte, 1, 0), -1);
    }
    close(client);
    return is_connected;
}

TEST_WITH(a_new_connection_does_not_inherit_the_verdict_of_its_port, bridge_rig_set_up,
    bridge_rig_tear_down)
{
    static const char *const addresses[] = {"10.244.1.2", "fd00:10:244:1::2"};
    static const char *const denials[] = {DENY, NO_WAY_OUT};
    struct node node;

    open_node(&node, cmocka_state);
    for (uint16_t i = 0; i < 4; i++) {
        const uint16_t port = 5000 + i;

        take_policy(&node, "one/a", ALLOW("client"));
        assert_true(connects_from(&node, port, addresses[i % 2], 60000));
        assert_true(connects_from(&node, port, addresses[i % 2], 60000));
        take_policy(&node, "one/a", denials[i / 2]);
        assert_false(connects_from(&node, port, addresses[i % 2], 300));
    }
    close_node(&node);
}

TEST_WITH(an_isolated_pod_may_reuse_a_port_to_reach_itself_through_a_service, bridge_rig_set_up,
    bridge_rig_tear_down)
{
    static const char service[] =
        "add element ip reckon-services itself { 10.244.1.2 . 10.244.1.2 }\n"
        "table ip service {\n chain a {\n type nat hook prerouting priority -110;\n"
        " ip daddr 10.96.0.5 dnat to 10.244.1.2\n }\n}\n";
    struct node node;

    open_node(&node, cmocka_state);
    memcpy(node.client, node.web, sizeof node.client);
    take_policy(&node, "one/a", DENY);
    assert_int_equal(nftables_run(service, &node.rig->error), ERR_OK);
    assert_true(connects_from(&node, 5000, "10.96.0.5", 60000));
    /* A retransmission would pass once the entry has expired, after 10 s. */
    assert_true(connects_from(&node, 5000, "10.96.0.5", 9000));
    close_node(&node);
}

#define INGRESS(rules)                                                                             \
    "{'metadata':{'namespace':'one'},'spec':{'podSelector':{'matchLabels':{'app':'web'}},"         \
    "'ingress':[" rules "]}}"
#define BLOCKS(count, more, more6)                                                                 \
    INGRESS("{'from':[{'ipBlock':{'cidr':'0.0.0.0/0','except':[<" count ":'11.^.0/25'>" more       \
            "]}},{'ipBlock':{'cidr':'::/0','except':[<" count ":'fc00:#::/64'>" more6 "]}}]}")

/* The kernel takes no more than 128 expressions in one rule. */
TEST_WITH(a_block_may_have_thousands_of_exceptions, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct node node;

    open_node(&node, cmocka_state);
    take_policy(&node, "one/a", BLOCKS("63", ",'10.244.1.3/32'", ",'fd00:10:244:1::3/128'"));
    assert_open(&node, false);
    take_policy(&node, "one/a", BLOCKS("3000", "", ""));
    assert_open(&node, true);
    take_policy(&node, "one/a", BLOCKS("3000", ",'10.244.0.0/16'", ",'fd00::/8'"));
    assert_open(&node, false);
    take_policy(&node, "one/a", BLOCKS("1", "", ""));
    assert_open(&node, true);
    assert_int_equal(node.warnings, 0);
    close_node(&node);
}

TEST_WITH(
    blocks_at_the_ends_of_the_address_space_are_programmed, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct node node;

    open_node(&node, cmocka_state);
    take_policy(&node, "one/a",
        INGRESS("{'from':[{'ipBlock':{'cidr':'0.0.0.0/32'}},{'ipBlock':{'cidr':'::/128'}},"
                "{'ipBlock':{'cidr':'255.255.255.255/32'}},{'ipBlock':{'cidr':'::ffff:0:0/96'}},"
                "{'ipBlock':{'cidr':'ffff::/16'}},{'ipBlock':{'cidr':'1:2:3:4:5:6:7:8/128'}}]},"
                "{'from':[{'ipBlock':{'cidr':'0.0.0.0/0'}},{'ipBlock':{'cidr':'::/0'}}],'ports':"
                "[{'port':1},{'port':65535},{'protocol':'UDP'},{'protocol':'SCTP','port':1,"
                "'endPort':65535}]}"));
    assert_open(&node, false);
    take_policy(&node, "one/a",
        INGRESS("{'from':[{'ipBlock':{'cidr':'0.0.0.0/0'}},{'ipBlock':{'cidr':'::/0'}}],'ports':"
                "[{'port':1},{'port':1024,'endPort':65535}]}"));
    assert_open(&node, true);
    close_node(&node);
}

static void give_web_a_named_port(struct node *node, const char *name)
{
    char json[512];

    snprintf(json, sizeof json,
        "{'metadata':{'namespace':'one','labels':{'app':'web'}},'spec':{'nodeName':'here',"
        "'containers':[{'ports':[{'name':'%s','containerPort':%u}]}]},'status':{'podIPs':"
        "[{'ip':'10.244.1.2'},{'ip':'fd00:10:244:1::2'}]}}",
        name, node->port);
    policies_take_pod(node->policies, bytes_of_string("10.244.1.2"), decode(node, json));
    settle(node);
}

TEST_WITH(many_selectors_and_named_ports_make_two_sets, bridge_rig_set_up, bridge_rig_tear_down)
{
    AUTO(buffer_deinit) struct buffer listing = {.size_max = 1 << 20};
    struct node node;
    int sets = 0;

    open_node(&node, cmocka_state);
    take_policy(&node, "one/a",
        "{'metadata':{'namespace':'one'},'spec':{'podSelector':{},'policyTypes':['Egress'],"
        "'egress':[{'to':[<100:{'podSelector':{'matchLabels':{'app':'a#'}}}>,{'podSelector':"
        "{'matchLabels':{'app':'web'}}}],'ports':[<100:{'port':'p#'}>,{'port':1},{'port':3}]}]}}");
    assert_open(&node, false);
    give_web_a_named_port(&node, "p77");
    assert_open(&node, true);
    assert_int_equal(table_listing_read("ip reckon-services", &listing, &node.rig->error), ERR_OK);
    assert_int_equal(buffer_append(&listing, "", 1), ERR_OK);
    for (const char *at = (const char *)listing.base; (at = strstr(at + 1, "\nset ")) != NULL;) {
        sets += strncmp(at, "\nset peers-", 11) == 0 || strncmp(at, "\nset ends-", 10) == 0;
    }
    assert_int_equal(sets, 2);
    give_web_a_named_port(&node, "other");
    assert_open(&node, false);
    close_node(&node);
}

/* Each would let the client in, if it were programmed. */
TEST_WITH(a_policy_beyond_a_limit_isolates_its_pods, bridge_rig_set_up, bridge_rig_tear_down)
{
    static const char *const policies[] = {
        BLOCKS("20000", "", ""),
        INGRESS("{},<1001:{'from':[{'podSelector':{'matchLabels':{'app':'a#'}}}]}>"),
        INGRESS("{},{'from':[<5001:{'podSelector':{'matchLabels':{'app':'a#'}}}>]}"),
        INGRESS("{},<1001:{'ports':[{'port':#},{'port':9999}]}>"),
        INGRESS("<200000:{}>"),
    };
    struct node node;

    open_node(&node, cmocka_state);
    for (int i = 0; i < (int)(sizeof policies / sizeof policies[0]); i++) {
        take_policy(&node, "one/b", BLOCKS("1", "", ""));
        take_policy(&node, "one/z", policies[i]);
        assert_open(&node, true);
        take_policy(&node, "one/b", NULL);
        assert_open(&node, false);
        assert_int_equal(node.warnings, i + 1);
    }
    close_node(&node);
}

TEST_WITH(policies_at_the_limits_are_programmed, bridge_rig_set_up, bridge_rig_tear_down)
{
    struct node node;

    open_node(&node, cmocka_state);
    take_policy(&node, "one/a",
        INGRESS("<999:{'from':[{'podSelector':{'matchLabels':{'app':'a#'}}}],'ports':"
                "[{'port':#},{'port':9999}]}>,{'from':[{'podSelector':{}}]}"));
    assert_open(&node, true);
    take_policy(&node, "one/a", DENY);
    assert_open(&node, false);
    assert_int_equal(node.warnings, 0);
    close_node(&node);
}
