/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/up_host_linux.h"

#include <arpa/inet.h>
#include <limits.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/rtnetlink_linux.h"
#include "base/auto.h"
#include "cli/local/cluster_name_linux.h"

/* Each test has a network namespace of its own: nothing is left of it. */
static const struct up_record record = {.name = 0xab, .subnet = 7, .servers = 3, .nodes = 2};
static struct rtnetlink here;
static struct error error;

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    error = (struct error){0};
    if (unshare(CLONE_NEWNET) != 0) {
        print_message("this needs the right to make network namespaces (root)\n");
        return -1;
    }
    return rtnetlink_open(&here, &error) == ERR_OK ? 0 : -1;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    rtnetlink_close(&here);
    return 0;
}

static void everything_has_a_name_and_an_address(void **cmocka_state)
{
    char name[UP_HOST_NAME_MAX + 1];
    char address[UP_HOST_ADDRESS_MAX];

    (void)cmocka_state;
    up_host_bridge(&record, name);
    assert_string_equal(name, "reckon00ab");
    up_host_link(&record, 12, name);
    assert_string_equal(name, "rk00abn12");
    up_host_cgroup(&record, name);
    assert_string_equal(name, "reckon-00ab");
    up_host_gateway(&record, address);
    assert_string_equal(address, "10.201.7.1");
    up_host_address(&record, 2, address);
    assert_string_equal(address, "10.201.7.12");
}

static void a_network_that_is_in_use_is_not_chosen(void **cmocka_state)
{
    uint8_t subnet = 255;
    uint32_t link;
    struct ip address;

    (void)cmocka_state;
    assert_int_equal(up_host_choose(&subnet, &error), ERR_OK);
    assert_int_equal(subnet, 255);
    assert_int_equal(rtnetlink_add_bridge(&here, "bridge", &error), ERR_OK);
    assert_int_equal(rtnetlink_find(&here, "bridge", &link, &error), ERR_OK);
    assert_true(ip_read(bytes_of_string("10.201.255.77"), &address));
    assert_int_equal(rtnetlink_add_address(&here, link, &address, 28, &error), ERR_OK);
    assert_int_equal(up_host_choose(&subnet, &error), ERR_OK);
    assert_int_equal(subnet, 0);
    assert_int_equal(rtnetlink_add_address(&here, link, &address, 16, &error), ERR_OK);
    assert_int_equal(up_host_choose(&subnet, &error), ERR_EXISTS);
}

static void opening_twice_is_opening_once_and_closing_leaves_nothing(void **cmocka_state)
{
    bool is_routed = false;
    uint32_t link;

    (void)cmocka_state;
    for (int i = 0; i < 2; i++) {
        assert_int_equal(up_host_open(&record, &is_routed, &error), ERR_OK);
        assert_true(is_routed);
    }
    assert_int_equal(rtnetlink_find(&here, "reckon00ab", &link, &error), ERR_OK);
    /* What a node that was killed may leave. */
    assert_int_equal(rtnetlink_add_veth(&here, "rk00abn2", "left", -1, 0, &error), ERR_OK);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(up_host_close(&record, &error), ERR_OK);
        assert_int_equal(error.code, ERR_OK);
    }
    assert_int_equal(rtnetlink_find(&here, "reckon00ab", &link, &error), ERR_NOT_FOUND);
    assert_int_equal(rtnetlink_find(&here, "rk00abn2", &link, &error), ERR_NOT_FOUND);
}

static void nodes_get_a_way_out_and_the_machine_is_as_before(void **cmocka_state)
{
    struct up_record own = record;
    bool is_routed;

    (void)cmocka_state;
    own.forwards = !up_host_forwards();
    for (int i = 0; i < 2; i++) {
        assert_int_equal(up_host_open(&own, &is_routed, &error), ERR_OK);
        assert_int_equal(up_host_lead_out(&own, &error), ERR_OK);
        assert_true(up_host_forwards());
    }
    assert_int_equal(nftables_run("list table ip reckon00ab", &error), ERR_OK);
    assert_int_equal(up_host_close(&own, &error), ERR_OK);
    assert_int_equal(nftables_run("list table ip reckon00ab", &error), ERR_UNSUPPORTED);
    assert_int_equal(up_host_forwards(), !own.forwards);
}

static void forwarding_stays_on_for_a_program_that_started_later(void **cmocka_state)
{
    static const char *const programs[] = {"ip link add docker0 type bridge",
        "ip link del docker0 && nft 'table ip vpn { chain out {"
        " type nat hook postrouting priority 100; masquerade; }; }'"};
    struct up_record own = record;
    bool is_routed;

    (void)cmocka_state;
    own.forwards = true;
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        assert_int_equal(up_host_open(&own, &is_routed, &error), ERR_OK);
        assert_int_equal(up_host_lead_out(&own, &error), ERR_OK);
        assert_int_equal(system(programs[i]), 0);
        assert_int_equal(up_host_close(&own, &error), ERR_OK);
        assert_true(up_host_forwards());
    }
}

static void assert_has_rules(bool wanted)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};

    assert_int_equal(nftables_ask("list chain ip filter DOCKER-USER", &text, &error), ERR_OK);
    assert_int_equal(memmem(text.base, text.size, "iifname \"reckon00ab\"", 20) != NULL, wanted);
    assert_int_equal(memmem(text.base, text.size, "oifname \"reckon00ab\"", 20) != NULL, wanted);
}

static void nodes_pass_docker_that_comes_before_them_or_later(void **cmocka_state)
{
    static const char docker[] = "table ip filter\ndelete table ip filter\n"
                                 "table ip filter {\n chain DOCKER-USER { counter return; }\n}\n";
    bool is_routed;

    (void)cmocka_state;
    assert_int_equal(nftables_run(docker, &error), ERR_OK);
    assert_int_equal(up_host_open(&record, &is_routed, &error), ERR_OK);
    assert_int_equal(up_host_lead_out(&record, &error), ERR_OK);
    assert_has_rules(true);
    assert_int_equal(nftables_run(docker, &error), ERR_OK);
    assert_has_rules(false);
    assert_int_equal(up_host_lead_out(&record, &error), ERR_OK);
    assert_has_rules(true);
    assert_int_equal(up_host_close(&record, &error), ERR_OK);
    assert_has_rules(false);
}

/* Servers write down from where somebody came. */
static void who_asks_from_the_machine_itself_keeps_the_address(void **cmocka_state)
{
    struct sockaddr_in address = {.sin_family = AF_INET}, peer = {0};
    socklen_t size = sizeof address;
    char gateway[UP_HOST_ADDRESS_MAX];
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    int client = socket(AF_INET, SOCK_STREAM, 0);
    bool is_routed;
    int accepted;

    (void)cmocka_state;
    assert_int_equal(system("ip link set lo up && ip link add other type bridge && "
                            "ip addr add 192.0.2.9/24 dev other && ip link set other up"),
        0);
    assert_int_equal(up_host_open(&record, &is_routed, &error), ERR_OK);
    assert_int_equal(up_host_lead_out(&record, &error), ERR_OK);
    up_host_gateway(&record, gateway);
    assert_int_equal(inet_pton(AF_INET, gateway, &address.sin_addr), 1);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&address, sizeof address), 0);
    size = sizeof peer;
    accepted = accept(listener, (struct sockaddr *)&peer, &size);
    assert_true(accepted >= 0);
    assert_int_equal(peer.sin_addr.s_addr, address.sin_addr.s_addr);
    assert_int_equal(close(accepted) | close(client) | close(listener), 0);
    assert_int_equal(up_host_close(&record, &error), ERR_OK);
}

static void a_second_cluster_leaves_the_way_to_the_pods_of_the_first(void **cmocka_state)
{
    const struct up_record other = {.name = 0xcd, .subnet = 8, .servers = 1, .nodes = 1};
    bool is_routed = false;

    (void)cmocka_state;
    assert_int_equal(up_host_open(&record, &is_routed, &error), ERR_OK);
    assert_true(is_routed);
    assert_int_equal(up_host_open(&other, &is_routed, &error), ERR_OK);
    assert_false(is_routed);
    assert_int_equal(up_host_close(&other, &error), ERR_OK);
    assert_int_equal(up_host_open(&record, &is_routed, &error), ERR_OK);
    assert_true(is_routed);
    assert_int_equal(up_host_close(&record, &error), ERR_OK);
}

static void control_groups_go_with_what_is_in_them(void **cmocka_state)
{
    static const char *const roots[] = {"/sys/fs/cgroup/pids", "/sys/fs/cgroup"};
    /* Its own name: the control groups are those of the machine. */
    const struct up_record own = {
        .name = cluster_name_choose((uint16_t)getpid()), .servers = 1, .nodes = 0};
    char name[UP_HOST_NAME_MAX + 1];
    char outer[128];
    char inner[160];
    const char *root = access(roots[0], F_OK) == 0 ? roots[0] : roots[1];

    (void)cmocka_state;
    up_host_cgroup(&own, name);
    snprintf(outer, sizeof outer, "%s/%s", root, name);
    snprintf(inner, sizeof inner, "%s/pod", outer);
    assert_int_equal(mkdir(outer, 0755), 0);
    assert_int_equal(mkdir(inner, 0755), 0);
    assert_int_equal(up_host_close(&own, &error), ERR_OK);
    assert_int_not_equal(access(outer, F_OK), 0);
}

static void small_questions_are_answered(void **cmocka_state)
{
    char path[PATH_MAX];

    (void)cmocka_state;
    assert_int_equal(up_host_program(path, &error), ERR_OK);
    assert_non_null(strstr(path, "up_host_linux"));
    assert_int_equal(up_host_resolve("/proc/../usr/./bin", path, &error), ERR_OK);
    assert_string_equal(path, "/usr/bin");
    assert_int_equal(up_host_resolve("/no/such/folder", path, &error), ERR_NOT_FOUND);
    assert_int_equal(up_host_pid(), getpid());
    assert_int_equal(up_host_signal(getpid(), 0), ERR_OK);
    assert_int_equal(up_host_signal(INT_MAX, 0), ERR_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(everything_has_a_name_and_an_address),
        cmocka_unit_test_setup_teardown(a_network_that_is_in_use_is_not_chosen, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            opening_twice_is_opening_once_and_closing_leaves_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            who_asks_from_the_machine_itself_keeps_the_address, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            nodes_get_a_way_out_and_the_machine_is_as_before, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            forwarding_stays_on_for_a_program_that_started_later, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            nodes_pass_docker_that_comes_before_them_or_later, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_second_cluster_leaves_the_way_to_the_pods_of_the_first, set_up, tear_down),
        cmocka_unit_test_setup_teardown(control_groups_go_with_what_is_in_them, set_up, tear_down),
        cmocka_unit_test(small_questions_are_answered),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
