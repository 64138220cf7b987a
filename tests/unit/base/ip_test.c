/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ip.h"
#include "unit/unit.h"

static struct ip ip_of(const char *text)
{
    struct ip ip = {0};

    assert_true(ip_read(bytes_of_string(text), &ip));
    return ip;
}

TEST(an_address_has_one_canonical_form)
{
    static const char *const wrong[] = {
        "", "1.2.3", "1.2.3.04", "1.2.3.256", "1.2.3.4 ", "::g", "1:2:3:4:5:6:7:8:9", "a"};
    static const char *const pairs[][2] = {
        {"10.0.0.1", "10.0.0.1"}, {"fd00:0:0::1", "fd00::1"}, {"FD00::A", "fd00::a"}, {"::", "::"}};
    char text[IP_TEXT_MAX];
    struct ip ip;

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_false(ip_read(bytes_of_string(wrong[i]), &ip));
    }
    assert_false(ip_read(bytes_of("1.2.3.4\0", 8), &ip));
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        ip = ip_of(pairs[i][0]);
        ip_write(&ip, text);
        assert_string_equal(text, pairs[i][1]);
    }
}

TEST(addresses_have_an_order_and_numbers)
{
    struct ip one = ip_of("10.0.0.1"), next = ip_of("10.0.1.0"), other = ip_of("::1");
    struct ip made = ip_of_v4(0x0a000001);

    assert_int_equal(ip_compare(&one, &made), 0);
    assert_true(ip_compare(&one, &next) < 0);
    assert_true(ip_compare(&other, &next) > 0);
    assert_int_equal(ip_number(&next), 0x0a000100);
    assert_int_equal(ip_number(&other), 0);
}

TEST(a_network_widens_to_hold_another_address)
{
    struct ip_network network = {.base = ip_of("fd00:10:96::9"), .bits = 128};
    struct ip near = ip_of("fd00:10:96::1"), far = ip_of("fd00:10:97::");

    ip_network_widen(&network, &near);
    assert_int_equal(network.bits, 124);
    assert_true(ip_network_contains(&network, &near));
    ip_network_widen(&network, &far);
    assert_int_equal(network.bits, 47);
    near = ip_of("fd00:10:96::");
    assert_int_equal(ip_compare(&network.base, &near), 0);
}

TEST(a_network_knows_its_addresses)
{
    static const char *const wrong[] = {
        "", "/", "10.0.0.0", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/08", "10.0/8", "::/129"};
    struct ip_network network;
    struct ip inside = ip_of("10.97.1.2"), outside = ip_of("10.112.0.0"), other = ip_of("::1");
    char text[IP_TEXT_MAX];

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_false(ip_network_read(bytes_of_string(wrong[i]), &network));
    }
    assert_true(ip_network_read(bytes_of_string("10.96.0.7/12"), &network));
    assert_int_equal(ip_network_size(&network), 1 << 20);
    assert_true(ip_network_contains(&network, &inside));
    assert_false(ip_network_contains(&network, &outside));
    assert_false(ip_network_contains(&network, &other));
    inside = ip_network_at(&network, 0x10203);
    ip_write(&inside, text);
    assert_string_equal(text, "10.97.2.3");
    assert_true(ip_network_read(bytes_of_string("fd00::/8"), &network));
    assert_true(ip_network_size(&network) == UINT64_MAX);
    assert_true(ip_network_read(bytes_of_string("0.0.0.0/0"), &network));
    assert_true(ip_network_contains(&network, &outside));
}

TEST(loopback_and_link_local_addresses_are_special)
{
    struct ip ip = ip_of("127.1.2.3");

    assert_string_equal(ip_special(&ip), "may not be in the loopback range (127.0.0.0/8, ::1/128)");
    ip = ip_of("fe80::1");
    assert_non_null(ip_special(&ip));
    ip = ip_of("10.0.0.1");
    assert_null(ip_special(&ip));
    ip = ip_of("fd00::1");
    assert_null(ip_special(&ip));
}

TEST(another_spelling_of_a_special_address_is_special)
{
    static const char *const special[] = {
        "::ffff:127.0.0.1", "::ffff:169.254.0.1", "::ffff:0.0.0.0", "::ffff:224.0.0.1", "ff12::1"};
    struct ip ip;

    for (size_t i = 0; i < sizeof special / sizeof special[0]; i++) {
        ip = ip_of(special[i]);
        assert_non_null(ip_special(&ip));
    }
    ip = ip_of("::ffff:10.0.0.1");
    assert_null(ip_special(&ip));
    ip = ip_of("ff15::1");
    assert_null(ip_special(&ip));
}
