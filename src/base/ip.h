/* SPDX-License-Identifier: Apache-2.0 */
/*
 * IP addresses and networks of both families as numbers (RFC 791, RFC 4291, RFC 4632).
 *
 * Owner    the caller's storage.
 * Thread   any: pure functions.
 */
#ifndef BASE_IP_H
#define BASE_IP_H

#include "base/bytes.h"

#define IP_V4_SIZE 4
#define IP_V6_SIZE 16
#define IP_TEXT_MAX 46 /* With a NUL. */

struct ip {
    uint8_t bytes[IP_V6_SIZE]; /* In the order of the network; what is behind `size` is zero. */
    uint8_t size;              /* IP_V4_SIZE or IP_V6_SIZE. */
};

struct ip_network {
    struct ip base; /* Its first address. */
    unsigned bits;  /* Of the prefix. */
};

/* "10.1.2.3" without leading zeros, or "fd00::1"; false for anything else. */
bool ip_read(struct bytes text, struct ip *out_ip);

/* The one text that an address has (RFC 5952). */
void ip_write(const struct ip *ip, char out_text[IP_TEXT_MAX]);

/* Of IPv4, by its number in host order. */
struct ip ip_of_v4(uint32_t number);

/* The inverse of ip_of_v4(); 0 for IPv6. */
uint32_t ip_number(const struct ip *ip);

/* By their numbers, IPv4 first: below 0, 0 for the same one, above 0. */
int ip_compare(const struct ip *one, const struct ip *other);

/* "10.96.0.0/12"; bits behind the prefix do not count. False for anything else. */
bool ip_network_read(struct bytes text, struct ip_network *out_network);

bool ip_network_contains(const struct ip_network *network, const struct ip *ip);

/* Make the prefix as much shorter as it takes to hold `ip`, too, which is of its family. */
void ip_network_widen(struct ip_network *network, const struct ip *ip);

/* How many addresses it has; UINT64_MAX for more. */
uint64_t ip_network_size(const struct ip_network *network);

/* The address behind `place` others. */
struct ip ip_network_at(const struct ip_network *network, uint64_t place);

/* Whether it leads nowhere else: 0.0.0.0, ::, the loopback and link-local networks. NULL where it
 * does not, else what Kubernetes says of it. */
const char *ip_special(const struct ip *ip);

#endif
