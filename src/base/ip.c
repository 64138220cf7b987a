/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ip.h"

#include <arpa/inet.h>

#include "base/check.h"
#include "base/text.h"

bool ip_read(struct bytes text, struct ip *out_ip)
{
    struct ip ip = {0};
    char copy[IP_TEXT_MAX];
    bool is_v6;

    if (text.size == 0 || text.size >= sizeof copy || memchr(text.base, '\0', text.size) != NULL) {
        return false;
    }
    memcpy(copy, text.base, text.size);
    copy[text.size] = '\0';
    is_v6 = strchr(copy, ':') != NULL;
    ip.size = is_v6 ? IP_V6_SIZE : IP_V4_SIZE;
    if (inet_pton(is_v6 ? AF_INET6 : AF_INET, copy, ip.bytes) != 1) {
        return false;
    }
    *out_ip = ip;
    return true;
}

void ip_write(const struct ip *ip, char out_text[IP_TEXT_MAX])
{
    CHECK(ip->size == IP_V4_SIZE || ip->size == IP_V6_SIZE);
    CHECK(inet_ntop(ip->size == IP_V4_SIZE ? AF_INET : AF_INET6, ip->bytes, out_text,
              IP_TEXT_MAX) != NULL);
}

struct ip ip_of_v4(uint32_t number)
{
    struct ip ip = {.size = IP_V4_SIZE};

    for (unsigned i = 0; i < IP_V4_SIZE; i++) {
        ip.bytes[i] = (uint8_t)(number >> (24 - 8 * i));
    }
    return ip;
}

uint32_t ip_number(const struct ip *ip)
{
    uint32_t number = 0;

    for (unsigned i = 0; ip->size == IP_V4_SIZE && i < IP_V4_SIZE; i++) {
        number = number << 8 | ip->bytes[i];
    }
    return number;
}

int ip_compare(const struct ip *one, const struct ip *other)
{
    return one->size != other->size ? one->size - other->size
                                    : memcmp(one->bytes, other->bytes, sizeof one->bytes);
}

/* Clear the host bits. */
static struct ip mask(struct ip ip, unsigned bits)
{
    for (unsigned i = 0; i < ip.size; i++) {
        unsigned kept = bits > i * 8 ? bits - i * 8 : 0;

        ip.bytes[i] = kept >= 8 ? ip.bytes[i] : (uint8_t)(ip.bytes[i] & ~(0xffu >> kept));
    }
    return ip;
}

bool ip_network_read(struct bytes text, struct ip_network *out_network)
{
    const uint8_t *slash = text.size == 0 ? NULL : memchr(text.base, '/', text.size);
    size_t size = slash == NULL ? 0 : (size_t)(slash - text.base);
    struct bytes number;
    struct ip ip;
    uint64_t bits;

    if (slash == NULL) {
        return false;
    }
    number = bytes_of(slash + 1, text.size - size - 1);
    if (!ip_read(bytes_of(text.base, size), &ip) || !text_read_uint(number, &bits) ||
        bits > ip.size * 8u || (number.size > 1 && number.base[0] == '0')) {
        return false;
    }
    *out_network = (struct ip_network){.base = mask(ip, (unsigned)bits), .bits = (unsigned)bits};
    return true;
}

bool ip_network_contains(const struct ip_network *network, const struct ip *ip)
{
    struct ip masked = mask(*ip, network->bits);

    return ip->size == network->base.size &&
           memcmp(masked.bytes, network->base.bytes, ip->size) == 0;
}

void ip_network_widen(struct ip_network *network, const struct ip *ip)
{
    CHECK(ip->size == network->base.size);
    while (!ip_network_contains(network, ip)) {
        network->base = mask(network->base, --network->bits);
    }
}

uint64_t ip_network_size(const struct ip_network *network)
{
    unsigned bits = network->base.size * 8u - network->bits;

    return bits >= 64 ? UINT64_MAX : UINT64_C(1) << bits;
}

struct ip ip_network_at(const struct ip_network *network, uint64_t index)
{
    struct ip ip = network->base;

    for (int i = ip.size - 1; i >= 0 && index > 0; i--, index >>= 8) {
        ip.bytes[i] = (uint8_t)(ip.bytes[i] | (index & 0xff));
    }
    return ip;
}

const char *ip_special(const struct ip *ip)
{
    static const struct {
        const char *network;
        const char *words;
    } specials[] = {
        {"0.0.0.0/32", "may not be unspecified (0.0.0.0)"},
        {"::/128", "may not be unspecified (::)"},
        {"127.0.0.0/8", "may not be in the loopback range (127.0.0.0/8, ::1/128)"},
        {"::1/128", "may not be in the loopback range (127.0.0.0/8, ::1/128)"},
        {"169.254.0.0/16", "may not be in the link-local range (169.254.0.0/16, fe80::/10)"},
        {"fe80::/10", "may not be in the link-local range (169.254.0.0/16, fe80::/10)"},
        {"224.0.0.0/24", "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"},
        {"ff02::/16", "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"},
    };
    static const uint8_t v4_mapped[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, UINT8_MAX, UINT8_MAX};
    struct ip plain = *ip;

    if (ip->size == IP_V6_SIZE && memcmp(ip->bytes, v4_mapped, sizeof v4_mapped) == 0) {
        plain = (struct ip){.size = IP_V4_SIZE};
        memcpy(plain.bytes, ip->bytes + sizeof v4_mapped, IP_V4_SIZE);
    } else if (ip->size == IP_V6_SIZE && ip->bytes[0] == UINT8_MAX) {
        plain.bytes[1] &= 0x0f; /* The flags of a multicast address do not affect its scope. */
    }
    for (size_t i = 0; i < sizeof specials / sizeof *specials; i++) {
        struct ip_network network;

        CHECK(ip_network_read(bytes_of_string(specials[i].network), &network));
        if (ip_network_contains(&network, &plain)) {
            return specials[i].words;
        }
    }
    return NULL;
}
