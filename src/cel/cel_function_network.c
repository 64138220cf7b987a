/* SPDX-License-Identifier: Apache-2.0 */
/* Kubernetes' IP and CIDR libraries. Zones and IPv4-mapped IPv6 addresses are invalid. */
#include <stdio.h>

#include "base/ip.h"
#include "base/text.h"
#include "cel/cel_function.h"

/* Represents IPs and CIDRs. An IP is a prefix of full length; a CIDR keeps its host bits. */
struct prefix {
    struct ip ip;
    uint8_t bits;
};

enum scope {
    UNSPECIFIED,
    LOOPBACK,
    LINK_LOCAL_MULTICAST,
    LINK_LOCAL_UNICAST,
    GLOBAL_UNICAST,
    OTHER
};

static bool read_prefix(struct bytes text, enum cel_kind kind, struct prefix *out_prefix)
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    struct bytes address = text;
    uint64_t bits;

    if (kind == CEL_CIDR && !text_next(&text, '/', &address)) {
        return false;
    }
    if (!ip_read(address, &out_prefix->ip) ||
        memcmp(out_prefix->ip.bytes, mapped, sizeof mapped) == 0) {
        return false;
    }
    bits = out_prefix->ip.size * 8;
    if (kind == CEL_CIDR &&
        (!text_read_uint(text, &bits) || (text.size > 1 && text.base[0] == '0'))) {
        return false;
    }
    out_prefix->bits = (uint8_t)bits;
    return bits <= out_prefix->ip.size * 8u;
}

/* Parse `value` if it is a string, and return it unchanged otherwise. */
static struct cel_value convert(
    struct cel_context *context, struct cel_value value, enum cel_kind kind)
{
    struct prefix prefix;

    if (value.kind != CEL_STRING) {
        return value;
    }
    if (!read_prefix(cel_bytes(value), kind, &prefix)) {
        return cel_error_about(context,
            kind == CEL_IP ? "invalid IP address" : "invalid network address", cel_bytes(value));
    }
    return cel_opaque(context, kind, &prefix, sizeof prefix);
}

static struct prefix prefix_of(struct cel_value value)
{
    return *(const struct prefix *)value.opaque;
}

static struct prefix truncated(struct prefix prefix, unsigned bits)
{
    for (unsigned bit = bits; bit < IP_V6_SIZE * 8; bit++) {
        prefix.ip.bytes[bit / 8] &= (uint8_t) ~(0x80 >> bit % 8);
    }
    return prefix;
}

static struct cel_value from_string(const struct cel_call *call)
{
    return convert(call->context, call->arguments[0], call->variant);
}

static struct cel_value is_valid(const struct cel_call *call)
{
    struct prefix prefix;

    return cel_bool(read_prefix(cel_bytes(call->arguments[0]), call->variant, &prefix));
}

static struct cel_value to_string(const struct cel_call *call)
{
    struct prefix prefix = prefix_of(call->arguments[0]);
    char text[IP_TEXT_MAX + sizeof "/128"];

    ip_write(&prefix.ip, text);
    if (call->arguments[0].kind == CEL_CIDR) {
        snprintf(text + strlen(text), sizeof "/128", "/%u", prefix.bits);
    }
    return cel_copy_string(call->context, bytes_of_string(text));
}

static struct cel_value is_canonical(const struct cel_call *call)
{
    struct cel_value value = convert(call->context, call->arguments[0], CEL_IP);
    char text[IP_TEXT_MAX];

    if (value.kind == CEL_ERROR) {
        return value;
    }
    ip_write(&((const struct prefix *)value.opaque)->ip, text);
    return cel_bool(text_is(cel_bytes(call->arguments[0]), text));
}

static struct cel_value family(const struct cel_call *call)
{
    return cel_int(prefix_of(call->arguments[0]).ip.size == IP_V4_SIZE ? 4 : 6);
}

static enum scope classify(const struct ip *ip)
{
    static const uint8_t zeros[IP_V6_SIZE], loopback[IP_V6_SIZE] = {[15] = 1};
    const uint8_t *bytes = ip->bytes;
    uint32_t number = ip_number(ip);

    if (memcmp(bytes, zeros, sizeof zeros) == 0) {
        return UNSPECIFIED;
    }
    if (ip->size == IP_V4_SIZE) {
        if (bytes[0] >> 4 == 0xe || number == UINT32_MAX) {
            return number >> 8 == 0xe00000 ? LINK_LOCAL_MULTICAST : OTHER;
        }
        if (bytes[0] == 127) {
            return LOOPBACK;
        }
        return number >> 16 == 0xa9fe ? LINK_LOCAL_UNICAST : GLOBAL_UNICAST;
    }
    if (bytes[0] == 0xff) {
        return (bytes[1] & 0x0f) == 2 ? LINK_LOCAL_MULTICAST : OTHER;
    }
    if (memcmp(bytes, loopback, sizeof loopback) == 0) {
        return LOOPBACK;
    }
    return bytes[0] == 0xfe && (bytes[1] & 0xc0) == 0x80 ? LINK_LOCAL_UNICAST : GLOBAL_UNICAST;
}

static struct cel_value is_in_scope(const struct cel_call *call)
{
    struct prefix prefix = prefix_of(call->arguments[0]);

    return cel_bool((int)classify(&prefix.ip) == call->variant);
}

static struct cel_value contains(const struct cel_call *call)
{
    struct cel_value other = convert(call->context, call->arguments[1], call->variant);
    struct prefix outer = prefix_of(call->arguments[0]), inner;

    if (other.kind == CEL_ERROR) {
        return other;
    }
    outer = truncated(outer, outer.bits);
    inner = truncated(prefix_of(other), outer.bits);
    return cel_bool(inner.bits >= outer.bits && ip_compare(&inner.ip, &outer.ip) == 0);
}

/* Implements ip() if the variant is CEL_IP, and masked() otherwise. */
static struct cel_value derive(const struct cel_call *call)
{
    struct prefix prefix = prefix_of(call->arguments[0]);

    prefix.bits = call->variant == CEL_IP ? prefix.ip.size * 8 : prefix.bits;
    prefix = truncated(prefix, prefix.bits);
    return cel_opaque(call->context, call->variant, &prefix, sizeof prefix);
}

static struct cel_value prefix_length(const struct cel_call *call)
{
    return cel_int(prefix_of(call->arguments[0]).bits);
}

const struct cel_overload cel_network_overloads[] = {
    {"ip", "s:p", from_string, CEL_COST_SCAN, CEL_IP},
    {"isIP", "s:b", is_valid, CEL_COST_SCAN, CEL_IP},
    {"ip.isCanonical", "s:b", is_canonical, CEL_COST_REWRITE},
    {"string", "p:s", to_string},
    {".family", "p:i", family},
    {".isUnspecified", "p:b", is_in_scope, CEL_COST_UNIT, UNSPECIFIED},
    {".isLoopback", "p:b", is_in_scope, CEL_COST_UNIT, LOOPBACK},
    {".isLinkLocalMulticast", "p:b", is_in_scope, CEL_COST_UNIT, LINK_LOCAL_MULTICAST},
    {".isLinkLocalUnicast", "p:b", is_in_scope, CEL_COST_UNIT, LINK_LOCAL_UNICAST},
    {".isGlobalUnicast", "p:b", is_in_scope, CEL_COST_UNIT, GLOBAL_UNICAST},
    {"cidr", "s:c", from_string, CEL_COST_SCAN, CEL_CIDR},
    {"isCIDR", "s:b", is_valid, CEL_COST_SCAN, CEL_CIDR},
    {"string", "c:s", to_string},
    {".containsIP", "cp:b", contains, CEL_COST_UNIT, CEL_IP},
    {".containsIP", "cs:b", contains, CEL_COST_SEEK, CEL_IP},
    {".containsCIDR", "cc:b", contains, CEL_COST_UNIT, CEL_CIDR},
    {".containsCIDR", "cs:b", contains, CEL_COST_SEEK, CEL_CIDR},
    {".ip", "c:p", derive, CEL_COST_UNIT, CEL_IP},
    {".masked", "c:c", derive, CEL_COST_UNIT, CEL_CIDR},
    {".prefixLength", "c:i", prefix_length},
    {0},
};
