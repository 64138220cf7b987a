/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/ruleset.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static void host_ports_and_masquerade_are_one_transaction(void **cmocka_state)
{
    static const struct network_port ports[] = {
        {NETWORK_TCP, 8080, 80, NULL}, {NETWORK_UDP, 53, 5353, "192.0.2.1"}};
    const struct network_pod pod = {.pod_uid = "uid", .ports = ports, .ports_count = 2};
    struct pod_record *record = NULL;
    struct list pods;
    struct ruleset ruleset = {.bridge = "reckon0", .pods = &pods};
    struct buffer text;
    const char *start;
    struct error error;
    (void)cmocka_state;

    list_init(&pods);
    buffer_init(&text, 1 << 16);
    assert_true(cidr_read("10.244.1.0/24", &ruleset.pod_cidr));
    assert_true(cidr_read("10.244.0.0/16", &ruleset.cluster));
    assert_int_equal(pod_record_create(&pod, &record, &error), ERR_OK);
    assert_true(cidr_read_address("10.244.1.7", &record->address));
    list_push_back(&pods, &record->link);
    assert_int_equal(ruleset_write(&ruleset, &text), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    start = (const char *)text.base;
    assert_non_null(strstr(start, "    tcp dport 8080 dnat to 10.244.1.7:80\n"));
    assert_non_null(strstr(start, "    ip daddr 192.0.2.1 udp dport 53 dnat to 10.244.1.7:5353\n"));
    assert_non_null(strstr(start, "ip saddr 10.244.1.0/24 ip daddr != 10.244.0.0/16"));
    assert_null(strstr(start, "ip6"));
    buffer_clear(&text);
    assert_true(ip_network_read(bytes_of_string("fd00:10:244:1::/64"), &ruleset.pod_cidr6));
    assert_true(ip_network_read(bytes_of_string("fd00:10:244::/48"), &ruleset.cluster6));
    assert_int_equal(ruleset_write(&ruleset, &text), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    start = (const char *)text.base;
    assert_non_null(strstr(start, "    tcp dport 8080 dnat to [fd00:10:244:1::7]:80\n"));
    assert_null(strstr(start, "[fd00:10:244:1::7]:5353"));
    assert_non_null(strstr(start, "ip6 saddr fd00:10:244:1::/64 ip6 daddr != fd00:10:244::/48"));
    assert_ptr_equal(strstr(start, "table ip reckon {\n}\ndelete table ip reckon\n"), start);
    pod_record_destroy(&record);
    buffer_deinit(&text);
}

static void a_host_port_goes_to_the_newest_pod(void **cmocka_state)
{
    static const char *const addresses[] = {"10.244.1.7", "10.244.1.8"};
    static const struct network_port port = {NETWORK_TCP, 8080, 80, NULL};
    const struct network_pod pod = {.pod_uid = "uid", .ports = &port, .ports_count = 1};
    struct pod_record *records[2] = {0};
    struct list pods;
    struct ruleset ruleset = {.bridge = "reckon0", .pods = &pods};
    struct buffer text = {.size_max = 1 << 16};
    struct error error;
    (void)cmocka_state;

    list_init(&pods);
    assert_true(cidr_read("10.244.1.0/24", &ruleset.pod_cidr));
    assert_true(cidr_read("10.244.0.0/16", &ruleset.cluster));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(pod_record_create(&pod, &records[i], &error), ERR_OK);
        assert_true(cidr_read_address(addresses[i], &records[i]->address));
        list_push_back(&pods, &records[i]->link);
    }
    assert_int_equal(ruleset_write(&ruleset, &text), ERR_OK);
    assert_int_equal(buffer_append(&text, "", 1), ERR_OK);
    assert_non_null(strstr((const char *)text.base,
        "dnat to 10.244.1.8:80\n    tcp dport 8080 dnat to 10.244.1.7:80\n"));
    pod_record_destroy(&records[0]);
    pod_record_destroy(&records[1]);
    buffer_deinit(&text);
}

static void a_buffer_that_is_too_small_is_said(void **cmocka_state)
{
    struct list pods;
    struct ruleset ruleset = {.bridge = "reckon0", .pods = &pods};
    struct buffer text;
    (void)cmocka_state;

    list_init(&pods);
    for (size_t size = 0; size < 800; size += 50) {
        buffer_init(&text, size);
        assert_int_equal(ruleset_write(&ruleset, &text), ERR_TOO_BIG);
        buffer_deinit(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(host_ports_and_masquerade_are_one_transaction),
        cmocka_unit_test(a_host_port_goes_to_the_newest_pod),
        cmocka_unit_test(a_buffer_that_is_too_small_is_said),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
