/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the balancer asks of the node's packet filter.
 *
 * packet_filter_linux.h is the real one (nftables); tests have one on paper.
 *
 * Owner    create by the implementation.
 * Thread   loop thread. Work that blocks happens on the implementation's worker.
 * Promise  every ask() and list() is answered exactly once, never before it has returned; calls are
 *          carried out in their order.
 */
#ifndef AGENT_NETWORK_PACKET_FILTER_H
#define AGENT_NETWORK_PACKET_FILTER_H

#include "base/buffer.h"
#include "base/error.h"

struct packet_filter;

/* `listing` lives until the callback returns; transactions have none. */
typedef void (*packet_filter_answered_fn)(
    void *data, const struct error *error, struct bytes listing);

struct packet_filter_ops {
    /* Carry out `text`, which ends with NUL, as nft(8) reads it: one transaction. Takes the bytes
     * out of the buffer. */
    void (*ask)(struct packet_filter *, struct buffer *text, packet_filter_answered_fn, void *data);
    /* Tell what the table "ip NAME" has, as table_listing_linux.h does. `table` stays as it is. */
    void (*list)(struct packet_filter *, const char *table, packet_filter_answered_fn, void *data);
    /* Forget flows as udp_flows_linux.h does: `ends` are structs of udp_end.h. A failure is traced.
     * Takes the bytes out of the buffer. */
    void (*forget)(struct packet_filter *, struct buffer *ends);
    /* As ask(), for tables with `flags owner`: they last until the filter is destroyed or the
     * process ends. A failure is traced. NULL if the implementation has no such tables. */
    void (*hold)(struct packet_filter *, struct buffer *text);
    /* Calls that wait are carried out and answered first. The rules stay. */
    void (*destroy)(struct packet_filter *);
};

/* Implementations begin with this. */
struct packet_filter {
    const struct packet_filter_ops *ops;
};

#endif
