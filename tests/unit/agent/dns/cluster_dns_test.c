/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <stdlib.h>

#include <ldns/ldns.h>
#include <unistd.h>

#include "agent/dns/cluster_dns.h"
#include "agent/dns/dns_link_linux.h"
#include "agent/dns/dns_message.h"
#include "support/api_rig.h"
#include "support/confinement/inline_child.h"
#include "support/own_network.h"
#include "support/upstream_paper.h"
#include "unit/unit.h"

#define SERVER "10.96.0.10"

/* Runs in its own network namespace, so that servers can use their real addresses. */
struct rig {
    struct api_rig api;
    struct api_client *client;
    struct service_feed *feed;
    struct cluster_dns *names;
    struct upstream_paper upstream;
    struct env_udp *udp;
    char dir[32], resolv_conf[64];
    struct inline_child child;
    int known, serving;
    int answered;
    char answer[256]; /* The last record. */
};

static struct rig rig;

static void on_known(void *data)
{
    ((struct rig *)data)->known++;
}

static void on_serving(struct dns_launcher *launcher, struct child_observer observer)
{
    (void)launcher, (void)observer;
    rig.serving++;
}

static void open_names(void)
{
    const char *address = front_address(rig.api.front);
    const struct api_client_options client = {
        .env = rig.api.world.env, .agent = "test", .addresses = &address, .addresses_count = 1};
    struct cluster_dns_options options = {.env = rig.api.world.env,
        .data_dir = rig.dir,
        .resolv_conf = rig.resolv_conf,
        .on_address_needed = dns_link_linux_set,
        .launcher = &rig.child.launcher,
        .on_known = on_known,
        .data = &rig};

    assert_int_equal(api_client_create(&client, &rig.client), ERR_OK);
    assert_int_equal(service_feed_create(rig.api.world.env, rig.client, &rig.feed), ERR_OK);
    options.feed = rig.feed;
    rig.child.kind = INLINE_DNS;
    inline_child_init(&rig.child, rig.api.world.env, "127.0.0.1");
    rig.child.launcher.on_serving = on_serving;
    rig.serving = 0;
    assert_int_equal(cluster_dns_create(&options, &rig.names), ERR_OK);
}

static void close_names(void)
{
    cluster_dns_destroy(&rig.names);
    inline_child_deinit(&rig.child);
    service_feed_destroy(&rig.feed);
    api_client_destroy(&rig.client);
    posix_world_run_for(&rig.api.world, 1);
}

static int setup(void **cmocka_state)
{
    FILE *file;

    (void)cmocka_state;
    if (own_network_enter() != 0) {
        return -1;
    }
    rig = (struct rig){.dir = "/tmp/cluster-names-XXXXXX"};
    assert_non_null(mkdtemp(rig.dir));
    snprintf(rig.resolv_conf, sizeof rig.resolv_conf, "%s/resolv.conf", rig.dir);
    file = fopen(rig.resolv_conf, "we");
    assert_non_null(file);
    assert_true(fputs("nameserver " SERVER "\nnameserver 127.0.0.1\n", file) >= 0);
    assert_int_equal(fclose(file), 0);
    api_rig_init(&rig.api, NULL);
    api_rig_make_cluster(&rig.api);
    upstream_paper_init(&rig.upstream, rig.api.world.env, "127.0.0.1:53");
    open_names();
    return 0;
}

static int teardown(void **cmocka_state)
{
    char path[64];

    (void)cmocka_state;
    env_udp_destroy(&rig.udp);
    close_names();
    upstream_paper_deinit(&rig.upstream);
    api_rig_deinit(&rig.api);
    snprintf(path, sizeof path, "%s/names", rig.dir);
    unlink(path);
    unlink(rig.resolv_conf);
    rmdir(rig.dir);
    return 0;
}

static void request(const char *method, const char *path, const char *body)
{
    struct api_answer answer;

    api_rig_request(&rig.api, method, path,
        method[1] == 'A' ? "Content-Type: application/merge-patch+json\r\n"
                         : "Content-Type: application/json\r\n",
        bytes_of_string(body), &answer);
    if (answer.code >= 300) {
        fail_msg("%s: %.*s", path, (int)answer.text.size, (const char *)answer.text.base);
    }
    api_answer_deinit(&answer);
}

static void on_answered(void *data, const struct env_peer *from, struct bytes message)
{
    ldns_pkt *packet = NULL;
    const ldns_rr_list *answers;

    (void)data;
    (void)from;
    assert_int_equal(ldns_wire2pkt(&packet, message.base, message.size), LDNS_STATUS_OK);
    answers = ldns_pkt_answer(packet);
    rig.answer[0] = '\0';
    if (ldns_rr_list_rr_count(answers) > 0) {
        char *text = ldns_rdf2str(
            ldns_rr_rdf(ldns_rr_list_rr(answers, ldns_rr_list_rr_count(answers) - 1), 0));
        snprintf(rig.answer, sizeof rig.answer, "%s", text);
        free(text);
    }
    ldns_pkt_free(packet);
    rig.answered++;
}

static const char *ask(const char *name)
{
    const struct dns_upstream_query question = {.id = 1, .question = {name, DNS_A}};
    struct buffer message;

    buffer_init(&message, DNS_MESSAGE_MAX);
    assert_int_equal(dns_message_write_query(&question, &message), ERR_OK);
    if (rig.udp == NULL) {
        assert_int_equal(
            env_udp_connect(rig.api.world.env, SERVER ":53", on_answered, &rig, &rig.udp, NULL),
            ERR_OK);
    }
    env_udp_send(rig.udp, NULL, buffer_bytes(&message));
    buffer_deinit(&message);
    posix_world_run_until(&rig.api.world, &rig.answered, rig.answered + 1);
    return rig.answer;
}

static void wait_for_answer(const char *name, const char *expected)
{
    for (int i = 0; i < 3000 && strcmp(ask(name), expected) != 0; i++) {
        posix_world_run_for(&rig.api.world, 10);
    }
    assert_string_equal(rig.answer, expected);
}

/* Run the loop until the server listens. */
static void wait_for_server(void)
{
    posix_world_run_until(&rig.api.world, &rig.serving, 1);
}

TEST_WITH(dns_follows_the_configured_address_and_the_cluster_state, setup, teardown)
{
    wait_for_server();
    assert_int_equal(rig.known, 1);
    assert_string_equal(ask("kube-dns.kube-system.svc.cluster.local"), SERVER);
    request("POST", "/api/v1/namespaces/default/services",
        "{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"name\":\"store\"},"
        "\"spec\":{\"type\":\"ExternalName\",\"externalName\":\"7.example.com\"}}");
    wait_for_answer("store.default.svc.cluster.local", "192.0.2.7");
    request("PATCH", "/api/v1/namespaces/default/services/store",
        "{\"spec\":{\"externalName\":\"8.example.com\"}}");
    wait_for_answer("store.default.svc.cluster.local", "192.0.2.8");
    assert_int_equal(rig.known, 1);
}

TEST_WITH(an_agent_without_an_api_serves_its_cached_records, setup, teardown)
{
    wait_for_server();
    posix_world_run_for(&rig.api.world, 100); /* Let the records be saved. */
    close_names();
    rig.api.propose_refusal = ERR_NO_LEADER;
    rig.api.read_refusal = ERR_NO_LEADER;
    rig.known = 0;
    open_names();
    posix_world_run_until(&rig.api.world, &rig.known, 1);
    assert_true(cluster_dns_is_known(rig.names));
    assert_false(service_feed_is_synced(rig.feed));
    wait_for_server();
    assert_string_equal(ask("kube-dns.kube-system.svc.cluster.local"), SERVER);
    assert_string_equal(ask("9.example.com"), "192.0.2.9");
}
