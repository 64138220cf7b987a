/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/child/dns_relay.h"

#include <stdio.h>

#include "agent/dns/child/dns_service.h"
#include "support/confinement/child_rig.h"
#include "support/upstream_paper.h"
#include "unit/unit.h"

enum { NAMES = 10000 };

static struct child_rig rig;
static struct dns_table *table;
static struct dns_relay *relay;
static int code, lookups;

static void on_name_found(void *data, const struct ip *client, const char *name)
{
    (void)data, (void)client;
    assert_string_equal(name, "cluster.local");
    lookups++;
}

static int setup(void **cmocka_state)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];

    (void)cmocka_state;
    child_rig_init(&rig, INLINE_DNS);
    assert_int_equal(dns_table_create(seed, "cluster.local", &table), ERR_OK);
    assert_int_equal(dns_relay_create(&(struct dns_relay_options){.env = rig.env,
                                          .launcher = &rig.child.launcher,
                                          .observer = inline_child_observer(&rig.child),
                                          .table = table,
                                          .on_name_found = on_name_found},
                         &relay),
        ERR_OK);
    return (int)dns_relay_serve(relay, "node", 53, 53, NULL);
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    dns_relay_destroy(&relay);
    dns_table_destroy(&table);
    child_rig_deinit(&rig);
    return 0;
}

static void on_answered(void *data, const struct env_peer *from, struct bytes message)
{
    (void)data, (void)from;
    code = message.size > 3 ? message.base[3] & 15 : -1;
}

static int ask(const char *name)
{
    struct buffer message = {.size_max = DNS_MESSAGE_MAX};
    struct env_udp *udp;

    child_rig_run(&rig, 1000);
    code = -1;
    assert_int_equal(
        dns_message_write_query(&(struct dns_upstream_query){.question = {name, DNS_A}}, &message),
        ERR_OK);
    assert_int_equal(env_udp_connect(rig.env, "node:53", on_answered, NULL, &udp, NULL), ERR_OK);
    env_udp_send(udp, NULL, buffer_bytes(&message));
    child_rig_run(&rig, 1000);
    env_udp_destroy(&udp);
    buffer_deinit(&message);
    return code;
}

TEST_WITH(each_child_gets_a_large_zone_and_its_changes, setup, teardown)
{
    char name[64];

    assert_int_equal(ask("s0.cluster.local"), DNS_UNKNOWN);
    for (int i = 0; i < NAMES; i++) {
        (void)snprintf(name, sizeof name, "s%d.cluster.local", i);
        assert_int_equal(
            dns_table_restore(table, name, &(struct dns_value){.type = DNS_A}), ERR_OK);
    }
    assert_int_equal(ask(name), DNS_FOUND);
    assert_int_equal(dns_relay_metrics(relay)->udp_requests, 2);
    inline_child_kill(&rig.child);
    assert_int_equal(ask(name), DNS_FOUND);
    dns_table_drop_restored(table);
    assert_int_equal(ask(name), DNS_UNKNOWN);
    assert_int_equal(rig.child.failures, 1);
}

TEST_WITH(each_child_gets_the_resolvers_and_reports_their_metrics, setup, teardown)
{
    const struct dns_config config = {
        .stubs = {{.domain = "example.com", .resolvers = {{"node:5353"}, 1}}}, .stubs_count = 1};
    struct upstream_paper upstream;

    upstream_paper_init(&upstream, rig.env, "node:5353");
    assert_int_equal(ask("7.example.com"), DNS_FAILED);
    dns_relay_configure(relay, &config);
    assert_int_equal(ask("7.example.com"), DNS_FOUND);
    inline_child_kill(&rig.child);
    assert_int_equal(ask("8.example.com"), DNS_FOUND);
    assert_int_equal(dns_relay_metrics(relay)->upstreams_count, 1);
    assert_string_equal(dns_relay_metrics(relay)->upstreams[0].address, "node:5353");
    upstream_paper_deinit(&upstream);
}

TEST_WITH(only_names_of_the_zone_are_passed_on, setup, teardown)
{
    child_rig_run(&rig, 10);
    assert_false(child_rig_is_refused(
        &rig, DNS_LOOKUPS, CHILD_RIG_BYTES("\304\4abcd\304\1x\304\4abcd\304\15cluster.local")));
    assert_int_equal(lookups, 1);
    assert_true(child_rig_is_refused(&rig, DNS_LOOKUPS, CHILD_RIG_BYTES("\304\3abc\304\1x")));
    assert_true(child_rig_is_refused(&rig, DNS_LOOKUPS, CHILD_RIG_BYTES("\304\4abcd\304\1\0")));
    assert_true(child_rig_is_refused(&rig, DNS_LOOKUPS, CHILD_RIG_BYTES("\304\4abcd")));
}

static int checks;

static void count_check(struct dns_launcher *launcher, struct child_observer observer)
{
    (void)launcher, (void)observer;
    checks++;
}

TEST_WITH(heartbeats_that_arrive_together_check_the_holder_once, setup, teardown)
{
    child_rig_run(&rig, 10);
    rig.child.launcher.check_holder = count_check;
    for (int i = 0; i < 20; i++) {
        child_link_send(rig.child.link, CHILD_LINK_HEARTBEAT, bytes_of(NULL, 0));
    }
    child_rig_run(&rig, 10);
    assert_int_equal(checks, 1);
    child_rig_run(&rig, CHILD_LINK_HEARTBEAT_MS);
    assert_int_equal(checks, 2);
}

TEST_WITH(invalid_reports_are_refused, setup, teardown)
{
    static struct dns_metrics metrics[2] = {{.upstreams_count = SIZE_MAX}};
    const size_t size = sizeof metrics[0], each = sizeof metrics[0].upstreams[0];

    child_rig_run(&rig, 10);
    assert_false(child_rig_is_refused(&rig, DNS_METRICS, bytes_of(metrics, size)));
    assert_int_equal(dns_relay_metrics(relay)->upstreams_count, DNS_METRICS_UPSTREAMS_MAX);
    assert_true(child_rig_is_refused(&rig, DNS_METRICS, bytes_of(metrics, size + each)));
    assert_true(child_rig_is_refused(&rig, DNS_METRICS, bytes_of(metrics, size - 1)));
    assert_true(child_rig_is_refused(&rig, DNS_METRICS, bytes_of(metrics, 0)));
    memset(metrics[0].upstreams[1].address, 'a', ENV_ADDRESS_MAX);
    assert_true(child_rig_is_refused(&rig, DNS_METRICS, bytes_of(metrics, size)));
    memcpy(metrics[0].upstreams[1].address, "\n", 2);
    assert_true(child_rig_is_refused(&rig, DNS_METRICS, bytes_of(metrics, size)));
    assert_true(child_rig_is_refused(&rig, DNS_SERVING, bytes_of(NULL, 0)));
    assert_true(child_rig_is_refused(&rig, DNS_CHANGE, bytes_of(NULL, 0)));
}
