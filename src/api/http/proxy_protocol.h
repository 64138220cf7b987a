/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The PROXY protocol, versions 1 and 2: a header before the first byte of a connection, in which a
 * TCP load balancer names its client (haproxy/haproxy, doc/proxy-protocol.txt, section 2).
 *
 * Thread   any: pure functions.
 * Limit    PROXY_PROTOCOL_SIZE_MAX bytes of a header. Its extensions (TLVs) are skipped.
 */
#ifndef API_HTTP_PROXY_PROTOCOL_H
#define API_HTTP_PROXY_PROTOCOL_H

#include "base/err.h"
#include "base/ip.h"

#define PROXY_PROTOCOL_SIZE_MAX 4096

struct proxy_protocol_header {
    size_t size;      /* In bytes; 0 if the header is not complete yet. */
    struct ip client; /* Its size is 0 if the header names none, as that of a health check. */
};

/* Decode the header at the start of `input`. ERR_NOT_FOUND if the input starts with something else;
 * ERR_MALFORMED. */
MUST_USE enum err proxy_protocol_decode(
    struct bytes input, struct proxy_protocol_header *out_header);

/* Whether `senders` is a comma-separated list of IP addresses and CIDRs. */
bool proxy_protocol_are_senders(struct bytes senders);

/* Whether that list contains the IP address `host`. */
bool proxy_protocol_is_sender(struct bytes senders, struct bytes host);

#endif
