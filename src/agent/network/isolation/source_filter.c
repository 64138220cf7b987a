/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/isolation/source_filter.h"

#include <netinet/icmp6.h>
#include <netinet/in.h>

#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include "base/check.h"

/* Offsets from the start of the Ethernet frame. */
enum {
    ETHERNET_SOURCE = 6,
    ETHERNET_TYPE = 12,
    IPV4_SOURCE = 26,
    ARP_SENDER_MAC = 22,
    ARP_SENDER = 28,
    IPV6_NEXT_HEADER = 20,
    IPV6_HOP_LIMIT = 21,
    IPV6_SOURCE = 22,
    IPV6_PAYLOAD = 54, /* An ICMPv6 type, or the Next Header field of an extension header. */
    NDP_TARGET = 62
};

enum { NDP_HOP_LIMIT = 255, MLD_HOP_LIMIT = 1 };

/* Jump targets. NEXT is the following instruction. */
enum label {
    NEXT,
    ARP,
    IPV6,
    LINK_LOCAL_SOURCE,
    NO_SOURCE,
    MLD,
    OWN_SOURCE,
    EXTENSION,
    ICMPV6,
    TARGET,
    LINK_LOCAL_TARGET,
    PASS,
    DROP,
    LABELS
};

/* Until link_jumps(), the jump fields of the instructions hold labels. */
struct assembler {
    struct source_filter *filter;
    uint16_t positions[LABELS];
};

static void emit(struct assembler *assembler, struct sock_filter instruction)
{
    struct source_filter *filter = assembler->filter;

    CHECK(filter->length < SOURCE_FILTER_LENGTH_MAX);
    filter->code[filter->length++] = instruction;
}

static void place(struct assembler *assembler, enum label label)
{
    assembler->positions[label] = assembler->filter->length;
}

/* A load beyond the end of the frame passes it. Its receiver then drops the truncated header. */
static void load(struct assembler *assembler, uint16_t size, uint32_t offset)
{
    emit(assembler, (struct sock_filter){.code = BPF_LD | BPF_ABS | size, .k = offset});
}

static void branch(struct assembler *assembler, uint32_t value, enum label equal, enum label other)
{
    emit(assembler, (struct sock_filter){BPF_JMP | BPF_JEQ | BPF_K, equal, other, value});
}

/* Compare the frame at `offset` with `expected`, whose size is even. */
static void compare(struct assembler *assembler, uint32_t offset, struct bytes expected,
    enum label equal, enum label other)
{
    for (size_t at = 0; at < expected.size;) {
        bool is_word = expected.size - at >= 4;
        size_t end = at + (is_word ? 4 : 2);
        uint32_t value = 0;

        load(assembler, is_word ? BPF_W : BPF_H, offset + (uint32_t)at);
        for (; at < end; at++) {
            value = value << 8 | expected.base[at];
        }
        branch(assembler, value, at == expected.size ? equal : NEXT, other);
    }
}

static void link_jumps(struct assembler *assembler)
{
    for (uint16_t i = 0; i < assembler->filter->length; i++) {
        struct sock_filter *jump = &assembler->filter->code[i];

        jump->jt = jump->jt == NEXT ? 0 : (uint8_t)(assembler->positions[jump->jt] - i - 1);
        jump->jf = jump->jf == NEXT ? 0 : (uint8_t)(assembler->positions[jump->jf] - i - 1);
    }
}

/* Receivers act on neighbor discovery only if its hop limit is 255 (RFC 4861). Extension headers
 * could hide it, so with that hop limit they may precede only TCP and UDP. */
static void check_neighbor_discovery(struct assembler *assembler)
{
    load(assembler, BPF_B, IPV6_HOP_LIMIT);
    branch(assembler, NDP_HOP_LIMIT, NEXT, PASS);
    load(assembler, BPF_B, IPV6_NEXT_HEADER);
    branch(assembler, IPPROTO_ICMPV6, ICMPV6, NEXT);
    branch(assembler, IPPROTO_HOPOPTS, EXTENSION, NEXT);
    branch(assembler, IPPROTO_ROUTING, EXTENSION, NEXT);
    branch(assembler, IPPROTO_FRAGMENT, EXTENSION, NEXT);
    branch(assembler, IPPROTO_AH, EXTENSION, NEXT);
    branch(assembler, IPPROTO_DSTOPTS, EXTENSION, PASS);
    place(assembler, EXTENSION);
    load(assembler, BPF_B, IPV6_PAYLOAD);
    branch(assembler, IPPROTO_TCP, PASS, NEXT);
    branch(assembler, IPPROTO_UDP, PASS, DROP);
    place(assembler, ICMPV6);
    load(assembler, BPF_B, IPV6_PAYLOAD);
    branch(assembler, ND_ROUTER_ADVERT, DROP, NEXT);
    branch(assembler, ND_REDIRECT, DROP, NEXT);
    branch(assembler, ND_NEIGHBOR_ADVERT, TARGET, PASS);
}

/* Until its link-local address is confirmed, a pod sends duplicate address detection (RFC 4862) and
 * multicast listener reports (RFC 3590) from the unspecified address. */
static void check_unspecified_source(struct assembler *assembler)
{
    static const uint8_t unspecified[IP_V6_SIZE];

    compare(assembler, IPV6_SOURCE, bytes_of(unspecified, sizeof unspecified), NEXT, DROP);
    load(assembler, BPF_B, IPV6_NEXT_HEADER);
    branch(assembler, IPPROTO_ICMPV6, NEXT, MLD);
    load(assembler, BPF_B, IPV6_PAYLOAD);
    branch(assembler, ND_NEIGHBOR_SOLICIT, TARGET, DROP);
    place(assembler, MLD);
    branch(assembler, IPPROTO_HOPOPTS, NEXT, DROP);
    load(assembler, BPF_B, IPV6_HOP_LIMIT);
    branch(assembler, MLD_HOP_LIMIT, NEXT, DROP);
    load(assembler, BPF_B, IPV6_PAYLOAD);
    branch(assembler, IPPROTO_ICMPV6, PASS, DROP);
}

static void check_ipv6(struct assembler *assembler, const struct source_filter_pod *pod)
{
    const uint8_t *mac = pod->mac;
    /* The modified EUI-64 format of RFC 4291. */
    const uint8_t eui64[IP_V6_SIZE] = {
        0xfe, 0x80, [8] = mac[0] ^ 2, mac[1], mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]};
    const struct bytes link_local = bytes_of(eui64, sizeof eui64);
    const struct bytes own = bytes_of(pod->address6.bytes, IP_V6_SIZE);

    compare(assembler, IPV6_SOURCE, own, OWN_SOURCE, LINK_LOCAL_SOURCE);
    place(assembler, LINK_LOCAL_SOURCE);
    compare(assembler, IPV6_SOURCE, link_local, OWN_SOURCE, NO_SOURCE);
    place(assembler, NO_SOURCE);
    check_unspecified_source(assembler);
    place(assembler, OWN_SOURCE);
    check_neighbor_discovery(assembler);
    place(assembler, TARGET);
    compare(assembler, NDP_TARGET, own, PASS, LINK_LOCAL_TARGET);
    place(assembler, LINK_LOCAL_TARGET);
    compare(assembler, NDP_TARGET, link_local, PASS, DROP);
}

void source_filter_build(const struct source_filter_pod *pod, struct source_filter *out_filter)
{
    struct assembler assembler = {.filter = out_filter};
    const struct bytes mac = bytes_of(pod->mac, sizeof pod->mac);
    const struct bytes address = bytes_of(pod->address.bytes, IP_V4_SIZE);
    bool has_ipv6 = pod->address6.size > 0;

    out_filter->length = 0;
    /* The bridge forwards tagged frames without showing them to the IP packet filter. */
    load(&assembler, BPF_W, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT));
    branch(&assembler, 0, NEXT, DROP);
    compare(&assembler, ETHERNET_SOURCE, mac, NEXT, DROP);
    load(&assembler, BPF_H, ETHERNET_TYPE);
    branch(&assembler, ETH_P_IP, NEXT, ARP);
    compare(&assembler, IPV4_SOURCE, address, PASS, DROP);
    place(&assembler, ARP);
    branch(&assembler, ETH_P_ARP, NEXT, has_ipv6 ? IPV6 : DROP);
    compare(&assembler, ARP_SENDER_MAC, mac, NEXT, DROP);
    compare(&assembler, ARP_SENDER, address, PASS, NEXT);
    branch(&assembler, 0, PASS, DROP); /* An ARP probe (RFC 5227) has no sender address. */
    if (has_ipv6) {
        place(&assembler, IPV6);
        branch(&assembler, ETH_P_IPV6, NEXT, DROP);
        check_ipv6(&assembler, pod);
    }
    place(&assembler, PASS);
    emit(&assembler, (struct sock_filter){.code = BPF_RET | BPF_K, .k = (uint32_t)TC_ACT_UNSPEC});
    place(&assembler, DROP);
    emit(&assembler, (struct sock_filter){.code = BPF_RET | BPF_K, .k = TC_ACT_SHOT});
    link_jumps(&assembler);
}
