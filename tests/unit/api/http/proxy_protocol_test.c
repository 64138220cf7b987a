/* SPDX-License-Identifier: Apache-2.0 */
/* The headers follow the specification. e2e/rolling_restart has those of a real HAProxy. */
#include "api/http/proxy_protocol.h"

#include "unit/unit.h"

#define BYTES(literal) bytes_of(literal, sizeof(literal) - 1)
#define V2 "\r\n\r\n\0\r\nQUIT\n"
#define V4_ADDRESSES "\xc0\x00\x02\x07\x0a\x00\x00\x01\xc0\x01\x19\x2b"
#define ZEROS "\0\0\0\0\0\0\0\0\0\0"

/* Also checks that each prefix is incomplete, and that the bytes after the header are left. */
static void assert_client(struct bytes input, const char *expected)
{
    struct proxy_protocol_header header;
    uint8_t longer[PROXY_PROTOCOL_SIZE_MAX] = {0};
    char client[IP_TEXT_MAX] = "";

    for (size_t size = 0; size < input.size; size++) {
        assert_int_equal(proxy_protocol_decode(bytes_of(input.base, size), &header), ERR_OK);
        assert_int_equal(header.size, 0);
    }
    memcpy(longer, input.base, input.size);
    assert_int_equal(proxy_protocol_decode(bytes_of(longer, sizeof longer), &header), ERR_OK);
    assert_int_equal(header.size, input.size);
    if (header.client.size > 0) {
        ip_write(&header.client, client);
    }
    assert_string_equal(client, expected);
}

static enum err decode(struct bytes input)
{
    struct proxy_protocol_header header;

    return proxy_protocol_decode(input, &header);
}

TEST(version_1_names_the_client)
{
    assert_client(BYTES("PROXY TCP4 192.0.2.7 10.0.0.1 49153 6443\r\n"), "192.0.2.7");
    assert_client(BYTES("PROXY TCP6 2001:db8::7 ::1 0 65535\r\n"), "2001:db8::7");
    assert_client(BYTES("PROXY TCP6 ::ffff:192.0.2.7 ::1 1 2\r\n"), "192.0.2.7");
    assert_client(BYTES("PROXY UNKNOWN\r\n"), "");
    assert_client(BYTES("PROXY UNKNOWN 192.0.2.7 10.0.0.1 1 2\r\n"), "");
}

TEST(version_2_names_the_client)
{
    assert_client(BYTES(V2 "\x21\x11\x00\x0c" V4_ADDRESSES), "192.0.2.7");
    assert_client(BYTES(V2 "\x21\x11\x00\x10" V4_ADDRESSES "\x04\x00\x01\x00"), "192.0.2.7");
    assert_client(BYTES(V2 "\x21\x21\x00\x24\xfd\x00" ZEROS "\0\0\0\x07" ZEROS ZEROS), "fd00::7");
    assert_client(BYTES(V2 "\x20\x00\x00\x00"), "");
    assert_client(BYTES(V2 "\x20\x11\x00\x0c" V4_ADDRESSES), "");
    assert_client(BYTES(V2 "\x21\x12\x00\x0c" V4_ADDRESSES), "");
}

TEST(other_protocols_are_no_header)
{
    assert_int_equal(decode(BYTES("\x16")), ERR_NOT_FOUND);
    assert_int_equal(decode(BYTES("PRI")), ERR_NOT_FOUND);
    assert_int_equal(decode(BYTES("\r\nGET")), ERR_NOT_FOUND);
}

TEST(malformed_headers_are_refused)
{
    const struct bytes inputs[] = {BYTES("PROXY \r\n"),
        BYTES("PROXY TCP4 192.0.2.7 10.0.0.1 1\r\n"),
        BYTES("PROXY TCP4 192.0.2.7 10.0.0.1 1 2 3\r\n"), BYTES("PROXY TCP4 name 10.0.0.1 1 2\r\n"),
        BYTES("PROXY TCP6 192.0.2.7 10.0.0.1 1 2\r\n"), BYTES("PROXY TCP4 192.0.2.7 ::1 1 2\r\n"),
        BYTES("PROXY TCP4 192.0.2.7 name 1 2\r\n"), BYTES("PROXY TCP6 ::1 ::1 65536 2\r\n"),
        BYTES("PROXY TCP6 ::1 ::1 1 -2\r\n"),
        BYTES("PROXY UNKNOWN " ZEROS ZEROS ZEROS ZEROS ZEROS ZEROS ZEROS ZEROS ZEROS ZEROS "\r\n"),
        BYTES(V2 "\x11\x11\x00\x0c"), BYTES(V2 "\x22\x11\x00\x0c"), BYTES(V2 "\x21\x11\x0f\xf1"),
        BYTES(V2 "\x21\x11\x00\x0a" ZEROS), BYTES(V2 "\x21\x21\x00\x0c" V4_ADDRESSES)};

    for (size_t i = 0; i < sizeof inputs / sizeof inputs[0]; i++) {
        assert_int_equal(decode(inputs[i]), ERR_MALFORMED);
    }
}

TEST(senders_are_addresses_and_networks)
{
    const struct bytes senders = BYTES("10.0.0.100,192.0.2.0/24,fd00::/64");

    assert_true(proxy_protocol_are_senders(senders));
    assert_false(proxy_protocol_are_senders(BYTES("")));
    assert_false(proxy_protocol_are_senders(BYTES("10.0.0.100,balancer")));
    assert_true(proxy_protocol_is_sender(senders, BYTES("10.0.0.100")));
    assert_true(proxy_protocol_is_sender(senders, BYTES("::ffff:192.0.2.7")));
    assert_true(proxy_protocol_is_sender(senders, BYTES("fd00::7")));
    assert_false(proxy_protocol_is_sender(senders, BYTES("10.0.0.101")));
    assert_false(proxy_protocol_is_sender(senders, BYTES("a00:64::")));
    assert_false(proxy_protocol_is_sender(senders, BYTES("balancer")));
    assert_false(proxy_protocol_is_sender(BYTES(""), BYTES("10.0.0.100")));
}
