/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/proxy_protocol.h"

#include <sys/param.h>

#include "base/text.h"

enum { V1_SIZE_MAX = 107, V1_WORDS = 6 };

/* Offsets in a header of version 2, and the values of its first two fields. */
enum { V2_COMMAND = 12, V2_FAMILY = 13, V2_LENGTH = 14, V2_ADDRESSES = 16, V2_PORTS_SIZE = 4 };
enum { V2_LOCAL = 0x20, V2_PROXY = 0x21, V2_TCP4 = 0x11, V2_TCP6 = 0x21 };

/* A dual-stack socket shows its IPv4 peers as IPv4-mapped addresses. */
static struct ip unmap(struct ip ip)
{
    static const uint8_t prefix[IP_V6_SIZE - IP_V4_SIZE] = {[10] = UINT8_MAX, [11] = UINT8_MAX};
    struct ip plain = {.size = IP_V4_SIZE};

    memcpy(plain.bytes, ip.bytes + sizeof prefix, IP_V4_SIZE);
    return memcmp(ip.bytes, prefix, sizeof prefix) == 0 ? plain : ip;
}

static bool is_port(struct bytes text)
{
    uint64_t port;

    return text_read_uint(text, &port) && port <= UINT16_MAX;
}

/* "PROXY TCP4 SOURCE DESTINATION SOURCE_PORT DESTINATION_PORT\r\n", or "PROXY UNKNOWN...\r\n". */
static enum err decode_v1(struct bytes input, struct proxy_protocol_header *header)
{
    const uint8_t *end = memmem(input.base, MIN(input.size, V1_SIZE_MAX), "\r\n", 2);
    struct bytes rest, words[V1_WORDS + 1] = {0};
    struct ip destination;
    size_t count = 0;

    if (end == NULL) {
        return input.size < V1_SIZE_MAX ? ERR_OK : ERR_MALFORMED;
    }
    rest = bytes_of(input.base, (size_t)(end - input.base));
    header->size = rest.size + 2;
    while (count <= V1_WORDS && text_next(&rest, ' ', &words[count])) {
        count++;
    }
    if (text_is(words[1], "UNKNOWN")) {
        return ERR_OK;
    }
    return count == V1_WORDS && ip_read(words[2], &header->client) &&
                   text_is(words[1], header->client.size == IP_V4_SIZE ? "TCP4" : "TCP6") &&
                   ip_read(words[3], &destination) && destination.size == header->client.size &&
                   is_port(words[4]) && is_port(words[V1_WORDS - 1])
               ? ERR_OK
               : ERR_MALFORMED;
}

static enum err decode_v2(struct bytes input, struct proxy_protocol_header *header)
{
    const uint8_t *base = input.base;
    size_t size;

    if (input.size < V2_ADDRESSES) {
        return ERR_OK;
    }
    size = V2_ADDRESSES + ((size_t)base[V2_LENGTH] << 8 | base[V2_LENGTH + 1]);
    if ((base[V2_COMMAND] != V2_LOCAL && base[V2_COMMAND] != V2_PROXY) ||
        size > PROXY_PROTOCOL_SIZE_MAX) {
        return ERR_MALFORMED;
    }
    if (input.size < size) {
        return ERR_OK;
    }
    header->size = size;
    if (base[V2_COMMAND] == V2_LOCAL ||
        (base[V2_FAMILY] != V2_TCP4 && base[V2_FAMILY] != V2_TCP6)) {
        return ERR_OK;
    }
    header->client.size = base[V2_FAMILY] == V2_TCP4 ? IP_V4_SIZE : IP_V6_SIZE;
    if (size < V2_ADDRESSES + (size_t)2 * header->client.size + V2_PORTS_SIZE) {
        return ERR_MALFORMED;
    }
    memcpy(header->client.bytes, base + V2_ADDRESSES, header->client.size);
    return ERR_OK;
}

static bool may_begin(struct bytes input, const char *signature, size_t size)
{
    return memcmp(input.base, signature, MIN(input.size, size)) == 0;
}

enum err proxy_protocol_decode(struct bytes input, struct proxy_protocol_header *out_header)
{
    static const char v1[] = "PROXY ", v2[] = "\r\n\r\n\0\r\nQUIT\n";
    struct proxy_protocol_header header = {0};
    enum err err = ERR_NOT_FOUND;

    if (input.size == 0 || may_begin(input, v2, sizeof v2 - 1)) {
        err = decode_v2(input, &header);
    } else if (may_begin(input, v1, sizeof v1 - 1)) {
        err = decode_v1(input, &header);
    }
    if (err == ERR_OK) {
        header.client = unmap(header.client);
        *out_header = header;
    }
    return err;
}

static bool read_sender(struct bytes text, struct ip_network *out_network)
{
    if (!ip_read(text, &out_network->base)) {
        return ip_network_read(text, out_network);
    }
    out_network->base = unmap(out_network->base);
    out_network->bits = out_network->base.size * 8U;
    return true;
}

bool proxy_protocol_are_senders(struct bytes senders)
{
    struct ip_network network;
    struct bytes sender;
    bool is_valid = senders.size > 0;

    while (is_valid && text_next(&senders, ',', &sender)) {
        is_valid = read_sender(sender, &network);
    }
    return is_valid;
}

bool proxy_protocol_is_sender(struct bytes senders, struct bytes host)
{
    struct ip_network network;
    struct bytes sender;
    struct ip ip;

    if (!ip_read(host, &ip)) {
        return false;
    }
    ip = unmap(ip);
    while (text_next(&senders, ',', &sender)) {
        if (read_sender(sender, &network) && ip_network_contains(&network, &ip)) {
            return true;
        }
    }
    return false;
}
